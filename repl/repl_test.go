//go:build slow

package repl

import (
	"flag"
	"io"
	"regexp"
	"slices"
	"strings"
	"testing"

	"kv/client"
	"kv/node/nodetest/testsched"
	"kv/repl/builtin/cluster"
	"kv/repl/builtin/faults"
	"kv/repl/builtin/keys"
	"kv/repl/command"
	"kv/repl/condition"
	"kv/repl/print"
	"kv/repl/shelltest/transcript"
	"kv/repl/syntax"
)

// Programs append commands of their own to these lists, also on several goroutines.
func TestCommandListsHaveNoSpareRoom(t *testing.T) {
	t.Parallel()
	for title, list := range map[string][]*command.Command{
		"keys": keys.Commands, "cluster": cluster.Commands, "playground": faults.Commands,
	} {
		if cap(list) > len(list) {
			t.Errorf("two appends to the commands of package %s would overwrite each other", title)
		}
	}
}

// answering returns the condition of a cluster whose members answer, of which the first one has a role. change may be
// nil.
func answering(role client.Role, change func(*condition.Condition), names ...string) condition.Condition {
	c := condition.Condition{ClusterName: "lab", Voters: len(names), Reachable: len(names)}
	for _, name := range names {
		c.Members = append(c.Members, condition.Member{Name: name, Voter: true, InContact: true})
	}
	c.Via.Member, c.Via.Role, c.Via.Term = names[0], role, 5
	if role != client.RoleCandidate {
		c.Leader = names[0]
	}
	if change != nil {
		change(&c)
	}
	return c
}

// down takes the last n members out of contact.
func down(n int) func(*condition.Condition) {
	return func(c *condition.Condition) {
		for c.Reachable > c.Voters-n {
			c.Reachable--
			c.Members[c.Reachable].InContact, c.Members[c.Reachable].Trouble = false, condition.CutOff
		}
	}
}

func TestPromptText(t *testing.T) {
	t.Parallel()
	const leader, candidate = client.RoleLeader, client.RoleCandidate
	short, readme := []string{"n1", "n2", "n3"}, []string{"node-9090", "node-9091", "node-9092"}
	healthy := answering(leader, nil, short...)
	for _, c := range []struct {
		condition condition.Condition
		where     string
		running   []string
		want      string
	}{
		{healthy, "", nil, "lab n1[leader] t5 3/3> "},
		{healthy, "", []string{"learn 1/4", "load 500/s"}, "[learn 1/4] [load 500/s] lab n1[leader] t5 3/3> "},
		{answering(leader, down(1), short...), "", nil, "lab n1[leader] t5 2/3> "},
		{answering(client.RoleFollower, nil, short...), "", nil, "lab n1[follower] t5 3/3> "},
		{answering(candidate, nil, short...), "", nil, "lab n1[candidate] t5 NO LEADER 3/3> "},
		{answering(leader, down(2), short...), "", nil, "lab n1[leader] t5 NO QUORUM 1/3> "},
		{answering(leader, func(c *condition.Condition) { c.Members[1].Trouble = condition.SlowDisk }, short...), "",
			nil,
			"lab n1[leader] t5 3/3 (1 slow)> "},
		{answering(client.RoleFollower, func(c *condition.Condition) { c.Voters = 0 }, short...), "", nil,
			"lab n1[follower] t5 NO LEADER> "},
		{condition.Condition{}, "", []string{"load 0/s"}, "[load 0/s] (no member answers)> "},
		{answering(leader, nil, readme...), "localhost:8080", nil, "lab@localhost:8080 node-9090[leader] t5 3/3> "},
		{answering(candidate, down(2), readme...), "localhost:8080", nil,
			"lab@localhost:8080 node-9090 t5 NO QUORUM 1/3> "},
		{answering(leader, nil, "kv-0.kv-headless.production.svc.cluster.local"), "prod", nil, "lab@prod 1/1> "},
	} {
		if got := print.Uncolored(promptText(c.condition, c.where, c.running, 80)); got != c.want {
			t.Errorf("the prompt is %q, want %q", got, c.want)
		}
	}
	if got := promptText(healthy, "", nil, 80); !strings.Contains(got, "\x1b[32m3/3") {
		t.Errorf("a healthy cluster is not green: %q", got)
	}
	if got := promptText(condition.Condition{}, "", nil, 80); !strings.Contains(got, "\x1b[31m(no member") {
		t.Errorf("a silent cluster is not red: %q", got)
	}
}

func TestGreeting(t *testing.T) {
	t.Parallel()
	healthy := answering(client.RoleLeader, nil, "n1", "n2", "n3")
	for _, c := range []struct {
		condition            condition.Condition
		playground, newcomer bool
		lines                int
		want                 string
	}{
		{healthy, true, false, 1, "Cluster lab: n1 is the leader, 3 of 3 voters are up."},
		{answering(client.RoleLeader, down(1), "n1", "n2", "n3"), true, false, 2,
			"2 of 3 voters are up.\nn3 answers this shell, but"},
		{answering(client.RoleCandidate, down(2), "n1", "n2", "n3"), false, false, 2,
			"Cluster lab has no leader; 1 of 3 voters are up."},
		{condition.Condition{}, false, false, 2, "localhost:8080 does not answer"},
		{condition.Condition{}, false, true, 2, "\n  kv repl localhost:8081"},
		{healthy, false, true, 3, "`members`"},
		{healthy, true, true, 3, "`kill n1`"},
	} {
		got := greeting(c.condition, []string{"localhost:8080"}, c.playground, c.newcomer)
		if len(got) != c.lines || !strings.Contains(strings.Join(got, "\n"), c.want) {
			t.Errorf("%+v: greeted with %q, want %d lines with %q", c, got, c.lines, c.want)
		}
	}
}

// TestCompleter: what Tab offers and what is hinted while a person types. Package command tests the rest.
func TestCompleter(t *testing.T) {
	t.Parallel()
	testsched.Virtual(t, testCompleter)
}

func testCompleter(t *testing.T) {
	s := transcript.Start(t, Commands, 1)
	if code, _ := s.Run(t.Context(), "put user/1 ann; put user/2 bob; put 'two words' 2; set who ann"); code != print.ExitOK {
		t.Fatalf("exit code %d", code)
	}
	c := &completer{t.Context(), s}
	for text, want := range map[string]string{
		"get us":           "user/",
		"find user/":       "user/1 user/2",
		"get user/1 -at ":  "n1",
		"kill ":            "n1",
		"chaos -faults ki": "kill kill-all",
		"put $w":           "$who",
		"put ${w":          "${who}",
		"source ../README": "../README.md",
		"partition n1 | ":  "n1",
		"list | cat comm":  "command/",
		"list > comm":      "command/",
	} {
		got := strings.Join(c.complete(text).Words, " ")
		if got != want {
			t.Errorf("%q offers %q, want %q", text, got, want)
		}
	}
	for text, want := range map[string]string{"get t": `wo\ words `, "get 't": "wo words' ", "source comm": "and/", "mem": "bers "} {
		if found := c.complete(text); len(found.Tails) != 1 || found.Tails[0] != want {
			t.Errorf("%q is completed with %q, want %q", text, found.Tails, want)
		}
	}
	for text, want := range map[string]string{
		"lease grant": " TTL [-id N]", "lease grant ": "TTL [-id N]", "lease grant 'a": "", "lease grant >": "", "lease grant | cat ": "", "": "",
	} {
		if got := c.hint(text); got != want {
			t.Errorf("the hint after %q is %q, want %q", text, got, want)
		}
	}
}

// TestCommandsExplainThemselves: help is short, and its example is a use of the command.
func TestCommandsExplainThemselves(t *testing.T) {
	t.Parallel()
	s := New(Config{Out: io.Discard, Err: io.Discard})
	defer s.Close()
	var names []string
	for _, c := range s.Table().All() {
		if slices.Contains(names, c.Name) {
			t.Errorf("two commands have the name %s", c.Name)
		}
		names = append(names, c.Name)
		if !strings.HasSuffix(c.Help, ".") || len(c.Help) > 60 {
			t.Errorf("%s: the help line %q is no short sentence", c.Name, c.Help)
		}
		manual := c.Manual()
		for line := range strings.Lines(manual) {
			if len([]rune(line)) > 121 && !strings.Contains(line, c.Usage()) {
				t.Errorf("%s: a line of the manual is too long: %s", c.Name, line)
			}
		}
		statements, err := syntax.Parse(c.Example)
		if err != nil || !strings.Contains(c.Example, c.Name) && c.Example != "" {
			t.Errorf("%s: example %q is no use of it: %v", c.Name, c.Example, err)
		}
		for _, st := range statements {
			used, n, err := s.Table().Find(syntax.Texts(st.Words))
			if err == nil {
				_, _, err = used.Parse(syntax.Texts(st.Words[n:]), nil)
			}
			if err != nil {
				t.Errorf("%s: example %q: %v", c.Name, c.Example, err)
			}
		}
	}
}

// TestValuesHaveNames: the usage and the Tab key take the name of a flag's value from the first backquotes of its help,
// as package flag does. A help text that is reworded must keep it there.
func TestValuesHaveNames(t *testing.T) {
	t.Parallel()
	s := New(Config{Out: io.Discard, Err: io.Discard})
	defer s.Close()
	name := regexp.MustCompile(`^([A-Z][A-Z_:]*|\w+(\|\w+)+)$`)
	for _, c := range s.Table().All() {
		flags := new(flag.FlagSet)
		if c.New != nil {
			c.New(flags)
		}
		flags.VisitAll(func(f *flag.Flag) {
			value, _ := flag.UnquoteUsage(f)
			b, ok := f.Value.(interface{ IsBoolFlag() bool })
			isSwitch := ok && b.IsBoolFlag()
			if f.Usage != command.Hidden && (isSwitch && value != "" || !isSwitch && !name.MatchString(value)) {
				t.Errorf("%s -%s: its value has the name %q", c.Name, f.Name, value)
			}
		})
	}
}

func TestUnfinished(t *testing.T) {
	t.Parallel()
	for text, want := range map[string]bool{
		"put a 1": false, "put a 'one": true, `put a "one`: true, `put a \`: true, "put a # '": false, "put a '\ntwo'": false,
	} {
		if got := unfinished(text); got != want {
			t.Errorf("%q is unfinished: %t", text, got)
		}
	}
}
