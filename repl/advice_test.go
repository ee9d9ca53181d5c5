//go:build slow

package repl

import (
	"context"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"kv/client"
	"kv/node"
	"kv/node/nodetest/testsched"
	"kv/node/playground"
	"kv/proto/fault"
	"kv/repl/builtin/cluster"
	"kv/repl/command"
	"kv/repl/print"
	"kv/repl/script"
	"kv/repl/syntax"
)

// newcomer uses a temporary playground of three nodes in virtual time, and knows only what its answers say.
type newcomer struct {
	t     *testing.T
	shell *script.Session
}

// newNewcomer returns a newcomer who has run some lines, and has given the nodes time to notice each of them.
func newNewcomer(t *testing.T, lines ...string) *newcomer {
	p, err := playground.Open(t.Context(), playground.Config{FreePorts: true, Tune: func(c *node.Config) {
		c.Network, c.SegmentBytes = testsched.TCP(t).Network, testsched.SegmentBytes
	}})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { p.Close() })
	c, err := client.Dial(p.Addresses(), client.WithDialOptions(testsched.DialOption(t)))
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { c.Close() })
	n := &newcomer{t: t, shell: New(Config{Client: c, Playground: p, Format: print.Table})}
	t.Cleanup(n.shell.Close)
	for _, line := range lines {
		n.succeeds(line)
		time.Sleep(3 * time.Second)
	}
	return n
}

// sitDown makes the following lines typed ones. Before that, they are those of a script.
func (n *newcomer) sitDown() {
	n.shell.Env.Audience = command.AtPrompt
	for _, p := range []*print.Printer{n.shell.Out, n.shell.Err} {
		p.Terminal, p.Size = true, func() (int, int) { return 200, 24 }
	}
}

// answer is what a line has printed.
type answer struct {
	text string // includes the waiting lines, which are gone at the end
	code int
	// isInterrupted: the line was still running when the newcomer pressed Ctrl-C.
	isInterrupted bool
}

// run runs a line, and presses Ctrl-C after some time.
func (n *newcomer) run(line string, patience time.Duration) answer {
	return n.runOn(new(screen), line, patience)
}

// runOn is run for a test that looks at the screen meanwhile.
func (n *newcomer) runOn(shown *screen, line string, patience time.Duration) answer {
	n.shell.Out.Out, n.shell.Err.Out = shown, shown
	ctx, interrupt := context.WithCancel(n.t.Context())
	defer interrupt()
	ctrlC := time.AfterFunc(patience, interrupt)
	code, _ := n.shell.Run(ctx, line)
	a := answer{strings.Join(strings.Fields(shown.ever.String()), " "), code, !ctrlC.Stop()}
	n.t.Logf("> %s\n%s", line, shown)
	return a
}

func (n *newcomer) succeeds(line string) answer {
	n.t.Helper()
	a := n.run(line, time.Hour)
	if a.code != print.ExitOK || a.isInterrupted {
		n.t.Fatalf("%s: exit code %d: %s", line, a.code, a.text)
	}
	return a
}

// sees fails the test unless the answer to a line has an exit code, and matches a regular expression.
func (n *newcomer) sees(line string, code int, pattern string) {
	n.t.Helper()
	if a := n.try(line); a.code != code || !regexp.MustCompile(pattern).MatchString(a.text) {
		n.t.Errorf("%s: exit code %d and %q, want %d and %q", line, a.code, a.text, code, pattern)
	}
}

var (
	// forRealNodes matches advice for nodes that are processes. A flag is such advice unless it is in a command.
	forRealNodes = regexp.MustCompile("kv (help )?(node|recover)|help (node|recover)|^[^`]*(`[^`]*`[^`]*)* -[a-z]+")
	saysWait     = regexp.MustCompile("`add` is waiting.*`(start|resume|heal|release|health)|waiting for ")
)

// try runs a line. The line must end, unless it is an `add` that has said what it waits for.
func (n *newcomer) try(line string) answer {
	n.t.Helper()
	isAdd, patience := strings.HasPrefix(line, "add"), time.Minute
	if isAdd {
		patience = 10 * time.Second
	}
	a := n.run(line, patience)
	if a.isInterrupted && (!isAdd || !saysWait.MatchString(a.text)) {
		n.t.Fatalf("%s does not end: %s", line, a.text)
	}
	if forRealNodes.MatchString(a.text) {
		n.t.Errorf("%s has advice for a real cluster: %s", line, a.text)
	}
	return a
}

// cures matches a command that an answer names: in backquotes, or as in "wipe it".
var cures = regexp.MustCompile("`((?:start|resume|wipe|remove|add|heal|release)(?: n\\d)*)`( (?:is|was) waiting)?|" +
	`\b(start|resume|wipe|remove|add) it\b`)

// namedIn returns the commands that an answer names, each once.
func namedIn(a answer, it string) (lines []string) {
	for _, found := range cures.FindAllStringSubmatch(a.text, -1) {
		line := found[1]
		if line == "" {
			line = found[3] + " " + it
		}
		if found[2] == "" && !slices.Contains(lines, line) {
			lines = append(lines, line)
		}
	}
	return lines
}

// hasFault reports whether the cluster has a fault. One that has left the cluster with a removed node does not count.
func (n *newcomer) hasFault() bool {
	p := n.shell.Env.Playground
	counts := func(f fault.Fault) bool { return f.Node == "" || slices.Contains(p.Voters(), f.Node) }
	return slices.ContainsFunc(p.Faults(), counts)
}

const neverElects = "No election can ever succeed"

// follow runs the commands that an answer about a node names, and those that their answers name. When none is left, it
// asks `health`. It reports whether that has healed the cluster; otherwise `health` has given the cluster up.
func (n *newcomer) follow(a answer, it string) (isHealed bool) {
	n.t.Helper()
	const mostCommands = 6
	next := namedIn(a, it)
	for count := 0; ; count++ {
		q := cluster.QuorumNow(n.t.Context(), n.shell.Env)
		if q.Reachable >= 3 && q.Reachable == q.Voters && !n.hasFault() {
			n.succeeds("put healed yes")
			return true
		}
		if len(next) == 0 {
			verdict := n.try("health")
			if strings.Contains(verdict.text, neverElects) {
				return false
			}
			next = namedIn(verdict, it)
		}
		if len(next) == 0 || count == mostCommands {
			n.t.Fatalf("after %d commands, %v, and the advice is %q", count, q, next)
		}
		next = append(next[1:len(next):len(next)], namedIn(n.try(next[0]), it)...)
		time.Sleep(3 * time.Second)
	}
}

// playgroundStates are the states that each command is tried in. node is the node that the commands name.
var playgroundStates = []struct {
	name, node string
	lines      []string
	isHopeless bool
}{
	{name: "stopped", node: "n3", lines: []string{"stop n3"}},
	{name: "killed", node: "n3", lines: []string{"kill n3"}},
	{name: "paused", node: "n3", lines: []string{"pause n3"}},
	{name: "failed", node: "n3", lines: []string{"fail-disk n3; put a 1"}},
	{name: "wiped", node: "n3", lines: []string{"kill n3; wipe n3"}},
	{name: "removed", node: "n3", lines: []string{"remove n3"}},
	{name: "diverged", node: "n1", lines: []string{
		"kill n3; lie n2 disk; put a 1", "kill n1 n2; start n2 n3; expect leader succeeds within 1m", "start n1",
		"heal; expect nodes contains diverged within 1m",
	}},
	{name: "lost majority", node: "n3", lines: []string{"kill n2 n3"}},
	{name: "wiped majority", node: "n3", lines: []string{"kill n2 n3; wipe n2; wipe n3"}, isHopeless: true},
	{name: "partition", node: "n3", lines: []string{"partition n1 n2 | n3"}},
	{name: "hold", node: "n3", lines: []string{"hold"}},
}

// commandsOnNodes are the commands that are tried in each state, with IT for the node.
var commandsOnNodes = []string{
	"health", "nodes", "add", "add IT", "remove IT",
	"start IT", "restart IT", "resume IT", "stop IT", "kill IT", "pause IT", "wipe IT",
}

// In each state of a playground, each command ends or says what it waits for, and its advice leads to a healthy
// cluster. `make slow` runs the commands as a script, and `make long` also types them.
func TestAdviceLeadsOn(t *testing.T) {
	t.Parallel()
	ways := testsched.Size(t, []string{"script"}, []string{"script", "typed"})
	for _, state := range playgroundStates {
		for _, line := range commandsOnNodes {
			line = strings.Replace(line, "IT", state.node, 1)
			for _, way := range ways {
				t.Run(state.name+"/"+line+"/"+way, func(t *testing.T) {
					t.Parallel()
					testsched.Virtual(t, func(t *testing.T) {
						n := newNewcomer(t, state.lines...)
						if way == "typed" {
							n.sitDown()
						}
						first := n.try(line)
						time.Sleep(3 * time.Second)
						if isHealed := n.follow(first, state.node); isHealed == state.isHopeless {
							t.Errorf("healed is %t", isHealed)
						}
					})
				})
			}
		}
	}
}

// In a script, `add` says once what keeps the node out, and then waits for as long as that lasts.
func TestAddRemarksAndWaits(t *testing.T) {
	t.Parallel()
	const keptOut = " for `heal`, because the new node is kept from the leader by "
	for _, c := range []struct{ before, line, remark, cure string }{
		{"kill n2 n3", "add", ": no majority: n2 and n3 are not running. `start n2` starts n2 again.", "start n2"},
		{"pause n2 n3", "set n = add", ": no majority: n2 and n3 are paused. `resume n2` lets n2 go on.", "resume n2"},
		{"hold", "add", ": messages are held. `deliver` or `release` them.", "release"},
		{"partition n1 n2 | n3", "add", keptOut + "`partition n1 n2 | n3`.", "heal"},
		{"kill n3; wipe n3; remove n3; cut n1 n3", "add n3", keptOut + "`cut n1 n3`.", "heal"},
		{"kill n3; wipe n3; remove n3; delay n1 n3 20s", "add n3", keptOut + "`delay n1 n3 20s`.", "heal"},
	} {
		testsched.Virtual(t, func(t *testing.T) {
			n := newNewcomer(t, c.before)
			want := "`add` is waiting" + c.remark
			shown, ended := new(screen), make(chan answer)
			go func() { ended <- n.runOn(shown, c.line, time.Hour) }()
			time.Sleep(10 * time.Second)
			early := shown.String()
			time.Sleep(time.Minute)
			if late := shown.String(); early != want || late != want {
				t.Errorf("%s; %s prints %q, and later %q, want %q", c.before, c.line, early, late, want)
			}
			if _, err := n.shell.Ask(t.Context(), c.cure); err != nil {
				t.Error(err)
			}
			if a := <-ended; a.code != print.ExitOK || a.isInterrupted {
				t.Errorf("%s; %s does not succeed after %s: %s", c.before, c.line, c.cure, a.text)
			}
		})
	}
}

// An `add` that goes on by itself makes no remark, however long it takes.
func TestAddWithoutObstacle(t *testing.T) {
	t.Parallel()
	for before, least := range map[string]time.Duration{
		"put a 1": 0, "restart n1": 0, "throttle n1 n3 1Mbit/s": 15 * time.Second,
	} {
		testsched.Virtual(t, func(t *testing.T) {
			n := newNewcomer(t, "kill n3; wipe n3; remove n3")
			for range 20 {
				if _, err := n.shell.Env.Client.Put(t.Context(), "large", make([]byte, 100_000)); err != nil {
					t.Fatal(err)
				}
			}
			n.succeeds(before)
			began := time.Now()
			a := n.succeeds("add n3")
			if took := time.Since(began); !strings.HasPrefix(a.text, "OK n3 3 of 3 voters") || took < least {
				t.Errorf("after %s, add takes %v and prints %q", before, took, a.text)
			}
		})
	}
}

// A Go program may run the commands of a playground in a session that has no client.
func TestAddWaitsWithoutClient(t *testing.T) {
	t.Parallel()
	testsched.Virtual(t, func(t *testing.T) {
		n := newNewcomer(t, "kill n2 n3")
		n.shell = New(Config{Playground: n.shell.Env.Playground})
		defer n.shell.Close()
		if a := n.run("add", 20*time.Second); !a.isInterrupted {
			t.Errorf("add has ended: %s", a.text)
		}
	})
}

// At the prompt, the waiting line and the error after Ctrl-C name the fault that keeps a new node out.
func TestTypedAddNamesTheFault(t *testing.T) {
	t.Setenv("TERM", "xterm")
	for _, partition := range []string{"partition n1 n2 | n3", "partition n2 n3"} { // n1 leads when the second begins
		testsched.Virtual(t, func(t *testing.T) {
			n := newNewcomer(t)
			n.succeeds(partition)
			n.sitDown()
			waiting := "waiting for `heal`, because the new node is kept from the leader by `" + partition + "`"
			a := n.try("add")
			if !strings.Contains(a.text, waiting+" (9 s;") || !strings.HasSuffix(a.text, waiting+".") {
				t.Errorf("after %s: %s", partition, a.text)
			}
		})
	}
}

func TestAdviceForRemovedNode(t *testing.T) {
	t.Parallel()
	const advice = "n3 was removed from the cluster: wipe it, then add it as a new node"
	testsched.Virtual(t, func(t *testing.T) {
		n := newNewcomer(t, "remove n3")
		for _, line := range []string{"start n3", "add n3", "kill n3"} {
			n.sees(line+" -o json", print.ExitFailed, `^{"error":"`+advice+`","reason":"removed"`)
		}
		n.sees("nodes", print.ExitOK, `\S `+advice+`\.$`)
	})
}

func TestAdviceForBrokenDisk(t *testing.T) {
	t.Parallel()
	const advice = "First repair its disk with `heal n3`.$"
	testsched.Virtual(t, func(t *testing.T) {
		n := newNewcomer(t, "fail-disk n3")
		n.sees("start n3", print.ExitFailed, "^error: n3 is running$")
		n.succeeds("put a 1; expect nodes contains failed within 10s")
		for _, line := range []string{"start n3", "restart n3", "add n3"} {
			n.sees(line, print.ExitFailed, advice)
		}
		n.sees("health", print.ExitOK, "`heal n3` repairs the disk, and then `start n3`")
		n.succeeds("remove n3; wipe n3")
		n.sees("add n3", print.ExitFailed, advice)
		n.sees("heal n3; add n3", print.ExitOK, "3 of 3 voters")
	})
}

func TestHealthNamesCommandsOfPlayground(t *testing.T) {
	t.Parallel()
	const slowLinks = "delay n1 n2 2s; delay n1 n3 2s; delay n2 n3 2s"
	for _, c := range []struct {
		before  string
		code    int
		pattern string
	}{
		{"pause n3", print.ExitOK, "`resume n3` lets n3 go on"},
		{"remove n3", print.ExitOK, "until there are three: `add` starts one"},
		{"pause all", print.ExitNoQuorum, "`resume all`"},
		{"kill all; wipe n1", print.ExitNoQuorum, "`start all`"},
		{"kill all; wipe n1; wipe n2; wipe n3", print.ExitNoQuorum, neverElects + ", unless .* new playground"},
		{"hold; kill n2 n3", print.ExitNoQuorum, "bad writes (no write was confirmed|refused)"},
		{"delay n1 n2 400ms", print.ExitOK, "link to the leader is slow.* `heal` ends the faults"},
		{"cut n1 n2; cut n2 n3; cut n1 n3", print.ExitNoQuorum, "`heal` ends the faults"},
		{slowLinks, print.ExitNoQuorum, "`heal` ends the faults"},
	} {
		testsched.Virtual(t, func(t *testing.T) {
			n := newNewcomer(t, c.before)
			n.sitDown()
			n.sees("health", c.code, c.pattern)
		})
	}
}

// `health` names a backup only if a node has the keys, and does not spoil that backup with its own write.
func TestAdviceForWipedMajority(t *testing.T) {
	t.Parallel()
	const wipe = "kill n2 n3; wipe n2; wipe n3"
	backup := func(t *testing.T) string {
		return "backup " + syntax.Quote(filepath.Join(t.TempDir(), "keys.kv")) + " -stale -at n1"
	}
	testsched.Virtual(t, func(t *testing.T) {
		n := newNewcomer(t, "put a 1")
		n.sees(wipe+"; health", print.ExitNoQuorum, neverElects+". `backup FILE -stale -at n1` .* new playground")
		n.sees(backup(t), print.ExitOK, "1 key saved")
		n.sees("restart n1; health", print.ExitNoQuorum, neverElects+". To go on, start a new playground")
	})
	testsched.Virtual(t, func(t *testing.T) {
		n := newNewcomer(t, "put a 1", wipe+"; expect put b 2 fails")
		n.sees(backup(t), print.ExitFailed, "may lack keys.* `list -stale -at n1` To save .* `-rev 2`")
		n.sees(backup(t)+" -rev 2", print.ExitOK, "1 key saved")
		n.sees("list -stale -at n1", print.ExitOK, " a 1 ")
	})
}

// n1 has missed that n2 and n3 were replaced, so it must not be believed that the cluster is lost.
func TestOldListOfVotersIsNoProof(t *testing.T) {
	t.Parallel()
	testsched.Virtual(t, func(t *testing.T) {
		n := newNewcomer(t, "add; add; kill n1; expect leader succeeds within 1m", "remove n2", "remove n3",
			"wipe n2; wipe n3; remove n1", "remove n4", "wipe n4; kill n5; start n1")
		if a := n.try("health"); strings.Contains(a.text, neverElects) || !strings.Contains(a.text, "`start n5`") {
			t.Error(a.text)
		}
		n.succeeds("start n5; expect put a 1 succeeds within 1m")
	})
}
