package repl

import (
	"flag"
	"io"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"kv/client"
	"kv/repl/cluster"
	"kv/repl/command"
	"kv/repl/internal/transcript"
	"kv/repl/keys"
	labcommands "kv/repl/playground"
	"kv/repl/print"
	"kv/repl/syntax"
)

// Programs append commands of their own to these lists, also on several goroutines.
func TestCommandListsHaveNoSpareRoom(t *testing.T) {
	t.Parallel()
	for title, list := range map[string][]*command.Command{
		"keys": keys.Commands, "cluster": cluster.Commands, "playground": labcommands.Commands,
	} {
		if cap(list) > len(list) {
			t.Errorf("two appends to the commands of package %s would overwrite each other", title)
		}
	}
}

func TestPromptText(t *testing.T) {
	t.Parallel()
	healthy := client.Health{ClusterName: "lab", Leader: client.Leader{Name: "n1"}, Quorum: true, Voters: 3, Reachable: 3,
		Member: "n1", Role: client.RoleLeader, Term: 5}
	change := func(f func(*client.Health)) client.Health {
		h := healthy
		f(&h)
		return h
	}
	for _, c := range []struct {
		health  client.Health
		running []string
		want    string
	}{
		{healthy, nil, "lab n1[leader] t5 3/3> "},
		{healthy, []string{"learn 1/4", "load 500/s"}, "[learn 1/4] [load 500/s] lab n1[leader] t5 3/3> "},
		{change(func(h *client.Health) { h.Reachable = 2 }), nil, "lab n1[leader] t5 2/3> "},
		{change(func(h *client.Health) { h.Member, h.Role = "n2", client.RoleFollower }), nil, "lab n2[follower] t5 3/3> "},
		{change(func(h *client.Health) { h.Leader, h.Role = client.Leader{}, client.RoleCandidate }), nil, "lab n1[candidate] t5 NO LEADER 3/3> "},
		{change(func(h *client.Health) { h.Quorum, h.Reachable = false, 1 }), nil, "lab n1[leader] t5 NO QUORUM 1/3> "},
		{change(func(h *client.Health) { h.Quorum, h.Reachable = false, 2 }), nil, "lab n1[leader] t5 2/3> "}, // the third has a higher term
		{client.Health{ClusterName: "lab", Member: "n2", Role: client.RoleFollower, Term: 5}, nil, "lab n2[follower] t5 NO LEADER> "},
		{client.Health{}, []string{"load 0/s"}, "[load 0/s] (no member answers)> "},
	} {
		if got := print.Uncolored(promptText(c.health, 0, "", c.running)); got != c.want {
			t.Errorf("the prompt is %q, want %q", got, c.want)
		}
	}
	if got := promptText(healthy, 0, "", nil); !strings.Contains(got, "\x1b[32m3/3") {
		t.Errorf("a healthy cluster is not green: %q", got)
	}
	if got := promptText(client.Health{}, 0, "", nil); !strings.Contains(got, "\x1b[31m(no member") {
		t.Errorf("a silent cluster is not red: %q", got)
	}
}

func TestGreeting(t *testing.T) {
	t.Parallel()
	healthy := client.Health{ClusterName: "lab", Leader: client.Leader{Name: "n1"}, Voters: 3, Reachable: 2}
	leaderless := client.Health{ClusterName: "lab", Voters: 3, Reachable: 1}
	for _, c := range []struct {
		health               client.Health
		playground, newcomer bool
		lines                int
		want                 string
	}{
		{healthy, true, false, 1, "Cluster lab: n1 is the leader, 2 of 3 voters are up."},
		{leaderless, false, false, 1, "Cluster lab has no leader; 1 of 3 voters are up."},
		{client.Health{}, false, false, 2, "localhost:8080 does not answer"},
		{client.Health{}, false, true, 2, "\n  kv repl localhost:8081"},
		{healthy, false, true, 3, "`members`"},
		{healthy, true, true, 3, "`kill n1`"},
	} {
		got := greeting(c.health, []string{"localhost:8080"}, c.playground, c.newcomer)
		if len(got) != c.lines || !strings.Contains(strings.Join(got, "\n"), c.want) {
			t.Errorf("%+v: greeted with %q, want %d lines with %q", c, got, c.lines, c.want)
		}
	}
}

// TestCompleter: what Tab offers and what is hinted while a person types. Package command tests the rest.
func TestCompleter(t *testing.T) {
	t.Parallel()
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
		for deadline := time.Now().Add(10 * time.Second); got != want && time.Now().Before(deadline); time.Sleep(50 * time.Millisecond) {
			got = strings.Join(c.complete(text).Words, " ") // a busy node can take longer than Tab waits
		}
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
