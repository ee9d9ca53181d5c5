//go:build slow

package trace

import (
	"flag"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"kv/client"
	kvv1 "kv/proto/kv/v1"
	"kv/repl/print"
)

var colors = regexp.MustCompile("\x1b\\[[0-9;]*m")

// golden compares a drawing with a file of testdata.
func golden(t *testing.T, name, got string) {
	t.Helper()
	file := filepath.Join("testdata", name+".golden")
	if flag.Lookup("rewrite").Value.String() == "true" {
		if err := os.WriteFile(file, []byte(got+"\n"), 0o644); err != nil {
			t.Fatal(err)
		}
	}
	want, err := os.ReadFile(file)
	if err != nil {
		t.Fatal(err)
	}
	if got+"\n" != string(want) {
		t.Errorf("%s is now\n%s\ninstead of\n%s", name, got, want)
	}
}

// draw returns a drawing without colors, and checks that no line is wider than the terminal.
func draw(t *testing.T, name string, d print.Drawer, width int) string {
	t.Helper()
	text := colors.ReplaceAllString(d.Draw(width), "")
	for line := range strings.SplitSeq(text, "\n") {
		if n := print.Width(line); width > 0 && n > width {
			t.Errorf("%s: a line has %d of %d columns: %s", name, n, width, line)
		}
	}
	return text
}

// at is a moment of the tests.
func at(seconds float64) time.Time {
	return time.Date(2026, 1, 2, 12, 3, 0, 0, time.UTC).Add(time.Duration(seconds * float64(time.Second)))
}

// terms makes a log from the terms of its entries, of which the first has the index first.
func terms(member string, role kvv1.Role, term, first, commit uint64, terms ...uint64) memberLog {
	l := &kvv1.LogEntriesResponse{Header: &kvv1.Header{Term: term}, Role: role, FirstIndex: first, CommitIndex: commit, AppliedIndex: commit, SnapshotIndex: first - 1}
	for i, term := range terms {
		l.LastIndex = first + uint64(i)
		l.Entries = append(l.Entries, &kvv1.LogEntry{Index: l.LastIndex, Term: term, Kind: kvv1.LogEntry_KIND_COMMAND})
	}
	return logOf(member, l)
}

func TestLogs(t *testing.T) {
	t.Parallel()
	const leader, follower, candidate = kvv1.Role_ROLE_LEADER, kvv1.Role_ROLE_FOLLOWER, kvv1.Role_ROLE_CANDIDATE
	n := func(term uint64, count int) []uint64 { return slices.Repeat([]uint64{term}, count) }
	common := slices.Concat(n(1, 3), n(2, 6))
	repaired := terms("n2", follower, 4, 1, 14, append(common, n(4, 6)...)...)
	repaired.Overwritten = []event{eventOf(client.Event{Member: "n2", Kind: kvv1.Event_KIND_OVERWRITTEN, Time: at(0), Index: 10, Count: 3, LogTerm: 2, Peer: "n1"})}
	long := slices.Concat(n(9, 100), n(118, 100))
	for name, l := range map[string]logs{
		"behind":    {terms("n1", leader, 4, 1, 14, append(common, n(4, 6)...)...), repaired, terms("n3", follower, 4, 1, 10, append(common, n(4, 3)...)...)},
		"differing": {terms("n1", leader, 2, 1, 9, append(common, n(2, 3)...)...), terms("n2", leader, 4, 1, 14, append(common, n(4, 6)...)...), {Member: "n3"}},
		"long":      {terms("node-9091", leader, 118, 12200, 12399, long...), terms("node-9092", follower, 118, 12380, 12398, n(118, 20)...)},
		"no-leader": {terms("n1", candidate, 3, 1, 9, n(2, 12)...), terms("n2", follower, 3, 1, 9, n(2, 10)...)},
		"snapshot":  {terms("n1", leader, 3, 8, 7), terms("n2", follower, 3, 5, 7, 3, 3, 3)},
	} {
		golden(t, "log-"+name, draw(t, name, l, 100)+"\n\n"+draw(t, name, l, 60))
	}
}
