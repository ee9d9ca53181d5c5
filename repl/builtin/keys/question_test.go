//go:build slow

package keys_test

import (
	"fmt"
	"strings"
	"testing"

	"kv/client"
	"kv/repl/command"
	"kv/repl/print"
	"kv/repl/script"
)

// answering is a person who answers each question with a function.
type answering struct {
	command.Nobody
	confirm func(question string) bool
}

func (a answering) Confirm(question string) bool { return a.confirm(question) }

// askingShell returns an admin's shell whose questions go to a function.
func (s *shop) askingShell(audience command.Audience, confirm func(question string) bool) *script.Session {
	shell := s.shellOf(s.admin)
	shell.Env.Audience, shell.Env.Person = audience, answering{confirm: confirm}
	return shell
}

func TestUndoQuestionCountsKeysByFolder(t *testing.T) {
	inShop(t, func(t *testing.T, s *shop) {
		var asked string
		shell := s.askingShell(command.Typed, func(question string) bool {
			asked = question
			return false
		})
		for keys, want := range map[string]string{
			"a/1 a/2 a/3 a/4 a/5 a/x/6 s/db": "6 keys in a/ and 1 key in s/. Undo?",
			"p/a/1 p/b/1 p/c":                "1 key directly in p/, 1 key in p/a/ and 1 key in p/b/. Undo?",
			"top b/ c/ d/ e/ f/ g/":          "1 key in d/, 1 key in e/ and 2 keys in other folders. Undo?",
			"q/1 q/2":                        "because of a lease. Undo?",
		} {
			txn := "txn 'put " + strings.ReplaceAll(keys, " ", " v; put ") + " v'"
			must(t, s.shell, txn)
			revision := strings.Fields(must(t, s.shell, "history '' -prefix -limit 1 -o plain"))[1]
			run(t, shell, "undo "+revision)
			if !strings.Contains(asked, want) {
				t.Errorf("for %s, the question lacks %q:\n%s", keys, want, asked)
			}
		}
	})
}

func TestHistoryCountsOnlyReadableKeysOutside(t *testing.T) {
	inShop(t, func(t *testing.T, s *shop) {
		reader := s.shellOf(s.user("reader", client.Grants{Read: []string{"p/", "q/"}}))
		must(t, s.shell, "txn 'put p/a 1; put q/a 1; put secret/a 1'; txn 'put p/b 1; put secret/a 2'")
		expectOutput(t, reader, "history p/ -prefix", print.ExitOK, "put p/b\n", "put p/a, and 1 key outside")
		expectOutput(t, s.shell, "history p/ -prefix", print.ExitOK, "put p/a, and 2 keys outside")

		orPanic(0, s.admin.SetGrants(t.Context(), "reader", client.Grants{Read: []string{"p/", "q/", "secret/"}}))
		expectOutput(t, reader, "history p/ -prefix", print.ExitOK, "put p/b\n", "put p/a, and 1 key outside")
	})
}

func TestRevertSparesAWriteDuringItsQuestion(t *testing.T) {
	inShop(t, func(t *testing.T, s *shop) {
		must(t, s.shell, "put p/other 1; put p/k seen")
		shell := s.askingShell(command.Typed, func(string) bool {
			must(t, s.shell, "put p/k later")
			return true
		})
		expectOutput(t, shell, "revert p/k 2", print.ExitFailed, "p/k was written during the question")
		must(t, s.shell, "expect get p/k == later")
	})
}

func TestRevertOnThePageShowsValuesThatLookEqual(t *testing.T) {
	inShop(t, func(t *testing.T, s *shop) {
		long := strings.Repeat("x", 200)
		for _, c := range []struct{ old, now, want string }{
			{"\x01", `\x01`, "-at byte 0: 5c 78 30 31\n  +at byte 0: 01\n"},
			{long + "1", long + "2", "x2\n  +" + long + "1\n"},
		} {
			old := orPanic(s.admin.Put(t.Context(), "p/k", []byte(c.old))).Revision
			orPanic(s.admin.Put(t.Context(), "p/k", []byte(c.now)))
			var asked string
			shell := s.askingShell(command.OnPage, func(question string) bool {
				asked = question
				return false
			})
			run(t, shell, fmt.Sprint("revert p/k ", old))
			if !strings.Contains(asked, c.want) {
				t.Errorf("the question lacks %q:\n%s", c.want, asked)
			}
		}
	})
}
