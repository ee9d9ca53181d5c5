//go:build slow

package repl

import (
	"slices"
	"strings"
	"testing"

	"kv/node/nodetest/testsched"
	"kv/repl/print"
	"kv/repl/script"
	"kv/repl/shelltest/transcript"
)

// TestHelpOnATerminal: `help` fits on a screen and names each command for this cluster. A pipe gets the whole list.
func TestHelpOnATerminal(t *testing.T) {
	t.Parallel()
	s := transcript.Start(t, Commands, 1)
	answer := func(line string, columns int) string {
		t.Helper()
		var out strings.Builder
		*s.Out = print.Printer{Out: &out, Format: print.Table, Terminal: columns > 0, Size: func() (int, int) { return columns, 24 }}
		if code, _ := s.Run(t.Context(), line); code != 0 {
			t.Errorf("%s: exit code %d", line, code)
		}
		return out.String()
	}
	if all := answer("help all", 200); all != answer("help", 0) || strings.Count(all, "\n") < len(Commands.All()) {
		t.Errorf("`help all` is not the whole list:\n%s", all)
	}
	if group := answer("help cluster", 80); !strings.Contains(group, "\n  members") || strings.Contains(group, "put KEY") {
		t.Errorf("`help cluster` is\n%s", group)
	}
	if both, one := answer("help keys", 200), answer("help keys", 0); !strings.HasPrefix(both, "Keys\n  put") || !strings.HasSuffix(both, "\n"+one) {
		t.Errorf("`help keys` is\n%s\nand in a pipe\n%s", both, one)
	}
	page := answer("help help", 60)
	if !strings.Contains(page, "`help GROUP` lists the commands of a\n") || strings.Contains(answer("help help", 0), "lists the commands of a") {
		t.Errorf("only a narrow terminal wraps a paragraph again; at 60 columns, `help help` is\n%s", page)
	}
	for _, playground := range []bool{true, false} {
		if !playground {
			s.Env.Playground = nil
		}
		for _, columns := range []int{40, 60, 80, 120} {
			text := answer("help", columns)
			rows := strings.Split(strings.TrimSuffix(text, "\n"), "\n")
			if len(rows) > 22 || slices.ContainsFunc(rows, func(row string) bool { return print.Width(row) > columns }) {
				t.Errorf("at %d columns, `help` is\n%s", columns, text)
			}
			explains := func(name string) bool { return strings.Contains(text, "\n  "+name+" ") }
			if columns >= 80 && (!explains("explain") || explains("start") != playground) {
				t.Errorf("at %d columns, `help` is wrong about `explain` or `start`:\n%s", columns, text)
			}
			for _, g := range Commands {
				for _, c := range g.Commands {
					want := g.Title != "Users" && (playground || !c.Playground)
					named := slices.Contains(strings.Fields(text), strings.Fields(c.Name)[0])
					if !c.Hidden && columns >= 60 && want && !named || c.Name == "whoami" && named || c.Name == "kill" && !want && named {
						t.Errorf("at %d columns, `help` is wrong about %s:\n%s", columns, c.Name, text)
					}
				}
			}
		}
	}
}

// TestHelpOnWords: each word has a few lines, a command that works and a lesson that exists. A command keeps its help.
func TestHelpOnWords(t *testing.T) {
	t.Parallel()
	testsched.Virtual(t, func(t *testing.T) {
		s := transcript.Start(t, Commands, 3)
		answer := func(line string, terminal bool) string {
			t.Helper()
			var out strings.Builder
			*s.Out = print.Printer{Out: &out, Format: print.Table, Terminal: terminal, Size: func() (int, int) { return 80, 24 }}
			s.Err.Out = &out
			if code, _ := s.Run(t.Context(), line); code != 0 {
				t.Errorf("%s: exit code %d: %s", line, code, &out)
			}
			return out.String()
		}
		answer("put color red; put color blue; compact 3 -y", false) // as on any cluster that is an hour old
		lessons, listed := answer("learn -o json", false), answer("help words -o plain", false)
		for _, w := range script.Terms() {
			answer(w.Command, false)
			if !strings.Contains(lessons, `"name":"`+w.Lesson+`"`) || !strings.Contains(listed, w.Name+"\n") {
				t.Errorf("%s is not listed, or there is no lesson %s", w.Name, w.Lesson)
			}
			own := w.Plain() + "\n"
			if got := answer("help "+w.Name, true); !strings.Contains(got, own) || strings.Count(own, "\n") > 7 {
				t.Errorf("`help %s` is\n%s", w.Name, got)
			}
		}
		for line, want := range map[string]string{
			"help Terms": "term: ", "help majority": "quorum: ", "help next_index": "nextIndex: ", "help prevote": "pre-vote: ",
			"help commit index": "commit: ", "help leader": "Show which", "help commit": "Change several",
			"help raft": "Raft: ", "help safety": "safety: ", "help election safety": "Election Safety: ",
			"help leader append-only": "Leader Append-Only: ", "help log matching": "Log Matching: ",
			"help leader-completeness": "Leader Completeness: ", "help state machine safety": "State Machine Safety: ",
		} {
			if got := answer(line, false); !strings.HasPrefix(got, want) || strings.Count(got, "see it") != strings.Count(want, ":") {
				t.Errorf("in a pipe, `%s` is\n%s", line, got)
			}
		}
		if got := answer("help raft", true); !strings.HasPrefix(got, "Raft: ") || strings.Contains(got, "settings") {
			t.Errorf("on a terminal, `help raft` is\n%s", got)
		}
		if got := answer("help leader", true); !strings.HasPrefix(got, answer("help leader", false)) {
			t.Errorf("a terminal gets\n%s", got)
		}
	})
}
