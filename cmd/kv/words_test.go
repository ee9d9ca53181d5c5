package main

import (
	"slices"
	"strings"
	"testing"
)

// answerOf runs kv in this process, and returns all that it prints.
func answerOf(t *testing.T, args ...string) (string, int) {
	var out strings.Builder
	code := run(t.Context(), args, streams{strings.NewReader(""), &out, &out})
	return out.String(), code
}

// TestProgramsAtThePrompt: the shell explains each program of kv, and says where to run it.
func TestProgramsAtThePrompt(t *testing.T) {
	t.Parallel()
	for _, c := range (streams{}).programs(nil).Commands {
		if c.Name == "context" { // the shell has it, too
			continue
		}
		for _, line := range []string{"help " + c.Name, "help kv " + c.Name} {
			got, code := answerOf(t, "repl", "localhost:1", "-c", line)
			// These names are also those of other subjects. Only a terminal gets both pages.
			isOtherSubject := slices.Contains([]string{"node", "playground", "version"}, c.Name)
			if code != 0 || (!isOtherSubject && !strings.Contains(got, c.Help)) {
				t.Errorf("`%s` has exit code %d:\n%s", line, code, got)
			}
		}
		got, _ := answerOf(t, "repl", "localhost:1", "-c", c.Name)
		if c.Name != "man" && !strings.Contains(got, "`kv "+c.Name+"` is a program of its own") {
			t.Errorf("`%s` answers %s", c.Name, got)
		}
	}
}

func TestFlagOfAnotherProgram(t *testing.T) {
	t.Parallel()
	for line, want := range map[string]string{
		"playground -data-dir lab": "did you mean -data?",
		"node -data lab":           "did you mean -data-dir?",
		"init -addr db1:8080":      "usage: init HOST:PORT",
		"version --json":           "write -o json",
	} {
		got, code := answerOf(t, strings.Fields(line)...)
		if code != 2 || !strings.Contains(got, want) {
			t.Errorf("`kv %s` has exit code %d: %s", line, code, got)
		}
	}
}
