package main

import (
	"os"
	"reflect"
	"regexp"
	"runtime"
	"slices"
	"strings"
	"testing"
	"time"

	"kv/client"
)

// commandsWithoutRow lists, for each reason, the commands that have no row.
var commandsWithoutRow = map[string]string{
	"it needs no cluster":    "secret, completion, man, version, context, logout, echo, help, clear, exit",
	"it runs until it ends":  "node, playground, web",
	"it waits for a person":  "edit",
	"it needs a new cluster": "init, recover, migrate",
	"it moves all data, as the groups restart and catch-up do": "join, remove",
	"it needs kv's own CA, and this program has another":       "login, whoami",
}

// callsWithoutRow is commandsWithoutRow for the methods of the client.
var callsWithoutRow = map[string]string{
	"it sends no request": "Addresses, Clone, Close, Credentials, LimitOutage, Reconnect, Resolve, SavedCredentials, " +
		"String, Timeout",
	"it sends the request of another row": "Grant, GrantMigrated, IsEtcd, Leases, MembersAt, RevisionAt",
	"a command with a row does little but call it": "AddUser, BackupState, CheckLinks, CheckPeers, Compact, " +
		"CreateToken, DemoteMember, Differences, DifferencesOf, Erase, EraseRange, Events, LeaseInfo, " +
		"PromoteMember, RangeHistory, RecordBackup, RemoveUser, RevisionAgo, SetGrants, Settings, Snapshot, Trace, " +
		"TransferLeadership, Users",
	"it waits for a change":                                    "Changed",
	"it needs a new cluster":                                   "AdvanceRevision",
	"it moves all data, as the groups restart and catch-up do": "AddLearner, AddMember, RemoveMember",
	"it needs kv's own CA, and this program has another":       "Renew",
}

// checkRows checks that each name has either a row or a reason, and that each reason is for a name.
func checkRows(t *testing.T, names []string, hasRow func(name string) bool, reasons map[string]string) {
	var excused []string
	for _, list := range reasons {
		excused = append(excused, strings.Split(list, ", ")...)
	}
	for _, name := range excused {
		if !slices.Contains(names, name) {
			t.Errorf("%s has a reason, but does not exist", name)
		}
	}
	for _, name := range names {
		if row, reason := hasRow(name), slices.Contains(excused, name); row == reason {
			t.Errorf("%s needs either a row or a reason; it has a row: %t, a reason: %t", name, row, reason)
		}
	}
}

// TestReference in cmd/kv keeps docs/commands.md equal to kv's table of commands.
func TestEachCommandHasARow(t *testing.T) {
	t.Parallel()
	var names []string
	for group := range strings.SplitSeq(string(must(os.ReadFile("../../docs/commands.md"))), "\n## Group: ") {
		title, _, _ := strings.Cut(group, "\n")
		if title == "Playground" || title == "Lessons" { // these commands do not work on a cluster of processes
			continue
		}
		for _, heading := range regexp.MustCompile(`\n### (.*)`).FindAllStringSubmatch(group, -1) {
			if heading[1] != "chaos" { // nor does this one
				names = append(names, heading[1])
			}
		}
	}
	checkRows(t, names, func(name string) bool {
		runs := regexp.MustCompile(`(kv |; |-c "|each ')` + name + `\b`)
		return slices.ContainsFunc(commandRows, func(w row) bool {
			isScript := strings.Contains(w.kv, ".kv")
			return runs.MatchString(w.kv) || (isScript && runs.MatchString(w.given))
		})
	}, commandsWithoutRow)
}

func TestEachCallHasARow(t *testing.T) {
	t.Parallel()
	var names []string
	for method := range reflect.TypeFor[*client.Client]().Methods() {
		names = append(names, method.Name)
	}
	checkRows(t, names, func(name string) bool {
		return slices.ContainsFunc(calls, func(c call) bool { return c.name == name })
	}, callsWithoutRow)
}

func TestRowsHaveDifferentNames(t *testing.T) {
	t.Parallel()
	seen := map[string]bool{}
	for _, w := range allRows() {
		if seen[w.kv] {
			t.Errorf("two rows are named %s", w.kv)
		}
		seen[w.kv] = true
	}
}

func TestWorstRowIsFirst(t *testing.T) {
	t.Parallel()
	r := newResults(new(defaults()), []string{"kv", "etcd"}, false)
	add := func(row, system string, usual, large time.Duration) {
		for i, ms := range []time.Duration{usual, large} {
			ms *= time.Millisecond
			r.Costs[job{row, system, i == 1}] = []cost{{ms, 2 * ms, int64(i+1) << 20}}
		}
	}
	add(getRow, "kv", 8, 8)
	add(getRow, "etcd", 10, 10)
	add(listRow, "kv", 10, 100)
	add(listRow, "etcd", 50, 500)
	add("kv ping", "kv", 10, 350)
	var b strings.Builder
	if err := r.write(&b); err != nil {
		t.Fatal(err)
	}
	text := strings.Join(strings.Fields(b.String()), " ")
	for _, want := range []string{
		"| kv ping | 10000, 100000 | 10, 350 | 20, 700 | 1, 2 | 35.0 | - | - | - | " +
			`| kv get "$KEY" | 10000, 100000 | 8, 8 | 16, 16 | 1, 2 | 1.0 | 0.80 | 0.80 | 1.00 | | kv list k/ |`,
		"| one get : etcdctl | 0.80 | 0.9 |", "| list into a pipe : etcdctl | 0.20 | 0.5 |",
		"| watch -run : etcdctl | - | 1.5 |", "| the highest growth | 35.00 | 13 |",
	} {
		if !strings.Contains(text, want) {
			t.Errorf("%q is missing in\n%s", want, b.String())
		}
	}
}

// The peak of a line is that of its own programs, and not that of the much larger test.
func TestRunLine(t *testing.T) {
	t.Parallel()
	if runtime.GOOS != "linux" {
		t.Skip("the group width needs Linux")
	}
	const big = 64 << 20
	ballast := strings.Repeat("x", big)
	run := func(line string) (cost, error) { return runLine(t.Context(), t.TempDir(), os.Environ(), line) }
	if c, err := run("echo"); err != nil || c.peakBytes > big/4 {
		t.Errorf("echo has used %+v: %v", c, err)
	}
	if c, err := run("dd if=/dev/zero bs=64M count=1; echo"); err != nil || c.peakBytes < big || c.program == 0 {
		t.Errorf("dd has used %+v: %v", c, err)
	}
	if _, err := run("echo why >&2; false; echo"); err == nil || !strings.HasSuffix(err.Error(), ": why\n") {
		t.Errorf("a line whose second command fails: %v", err)
	}
	runtime.KeepAlive(ballast)
}
