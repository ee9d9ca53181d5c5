//go:build slow

package repl

import (
	"flag"
	"runtime"
	"strings"
	"testing"

	"kv/node/nodetest/testsched"
	"kv/repl/command"
)

// A single command shows the waiting line only to a person who has typed it, and never moves the cursor up.
func TestWaitingLineOfSingleCommand(t *testing.T) {
	t.Setenv("TERM", "xterm")
	inScript := 0
	if runtime.GOOS == "windows" {
		inScript = 1
	}
	for _, c := range []struct {
		typed          bool
		format         string
		columns, lines int
		erases         bool
	}{
		{true, "table", 80, 2, true},
		{true, "table", 40, 1, false},
		{true, "json", 80, 0, false},
		{true, "plain", 80, 0, false},
		{false, "table", 80, inScript, false},
		{false, "json", 80, 0, false},
	} {
		testsched.Virtual(t, func(t *testing.T) {
			s, _ := attended(t, "put a 1")
			var written strings.Builder
			s.Single, s.Env.Audience = true, command.Unattended
			if c.typed {
				s.Env.Audience = command.Typed
			}
			s.Global = func(*flag.FlagSet) func(*command.Env) error { return nil }
			s.Err.Out, s.Err.Size = &written, func() (int, int) { return c.columns, 24 }
			s.Run(t.Context(), "expect -o "+c.format+" get a == 2 within 2500ms")
			got := written.String()
			if strings.Count(got, "waiting") != c.lines || strings.Contains(got, "\x1b") != c.erases ||
				strings.Contains(got, "A\r") {
				t.Errorf("%+v: %q", c, got)
			}
		})
	}
}
