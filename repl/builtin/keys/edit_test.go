//go:build slow

package keys_test

import (
	"errors"
	"strings"
	"testing"

	"kv/repl/command"
	"kv/repl/shelltest/transcript"
)

// TestEditorFails: the person decides on a text that the editor saved before it failed, and a no does not lose it.
func TestEditorFails(t *testing.T) {
	t.Parallel()
	s := transcript.Start(t, table, 1)
	must(t, s, "put k one")
	s.Env.Audience = command.AtPrompt
	transcript.PersonIn(s.Env).Edits = func(text []byte) ([]byte, error) {
		return append(text, '!'), errors.New("exit status 1")
	}
	transcript.PersonIn(s.Env).Confirms = func(string) bool { return false }
	if said := must(t, s, "edit k"); value(t, s, "k") != "one" || !strings.Contains(said, "Your text is kept") {
		t.Errorf("after a no: %s", said)
	}
	transcript.PersonIn(s.Env).Confirms = func(string) bool { return true }
	must(t, s, "edit k; expect get k == 'one!!'")

	transcript.PersonIn(s.Env).Edits = func([]byte) ([]byte, error) { return nil, errors.New("not found") }
	if code, said := run(t, s, "edit k"); code == 0 || strings.Contains(said, "Your text") {
		t.Errorf("without a saved text: exit code %d, %s", code, said)
	}
	transcript.PersonIn(s.Env).Edits = func(text []byte) ([]byte, error) { return text, nil }
	if said := must(t, s, "edit k"); !strings.Contains(said, "Nothing was changed") {
		t.Errorf("without a change: %s", said)
	}
}
