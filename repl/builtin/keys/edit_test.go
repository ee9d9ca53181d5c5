package keys_test

import (
	"errors"
	"strings"
	"testing"

	"kv/repl/shelltest/transcript"
)

// TestEditorFails: the person decides on a text that the editor saved before it failed, and a no does not lose it.
func TestEditorFails(t *testing.T) {
	t.Parallel()
	s := transcript.Start(t, table, 1)
	must(t, s, "put k one")
	s.Env.Above = func(string) {}
	s.Env.Offer = func(string) bool { return true }
	s.Env.Edit = func(text []byte) ([]byte, error) { return append(text, '!'), errors.New("exit status 1") }
	s.Env.Confirm = func(string) bool { return false }
	if said := must(t, s, "edit k"); value(t, s, "k") != "one" || !strings.Contains(said, "Your text is kept") {
		t.Errorf("after a no: %s", said)
	}
	s.Env.Confirm = func(string) bool { return true }
	must(t, s, "edit k; expect get k == 'one!!'")

	s.Env.Edit = func([]byte) ([]byte, error) { return nil, errors.New("not found") }
	if code, said := run(t, s, "edit k"); code == 0 || strings.Contains(said, "Your text") {
		t.Errorf("without a saved text: exit code %d, %s", code, said)
	}
	s.Env.Edit = func(text []byte) ([]byte, error) { return text, nil }
	if said := must(t, s, "edit k"); !strings.Contains(said, "Nothing was changed") {
		t.Errorf("without a change: %s", said)
	}
}
