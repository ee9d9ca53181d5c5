//go:build slow

package repl

import (
	"strings"
	"testing"

	"kv/node/nodetest/testsched"
	"kv/repl/command"
	"kv/repl/shelltest/transcript"
)

// TestSlipsShowTheWayOn: a line that a beginner tries gets advice, and no question that is asked in vain.
func TestSlipsShowTheWayOn(t *testing.T) {
	t.Parallel()
	testsched.Virtual(t, func(t *testing.T) {
		s := transcript.Start(t, Commands, 1)
		var said strings.Builder
		s.Out.Out, s.Err.Out, s.Out.Terminal = &said, &said, true
		s.Env.Audience = command.AtPrompt
		transcript.PersonIn(s.Env).Confirms = func(question string) bool {
			t.Errorf("asked in vain: %s", question)
			return false
		}
		for _, c := range []struct{ line, want string }{
			{"show leader", "such as `leader`"},
			{"cluster nodes", "write `members`"},
			{"leases", "did you mean lease?"},
			{"show color", "write `get KEY`"},
			{"tansfr n2", "did you mean transfer?"},
			{"join n4", "write `add n4`"},
			{"join n1", "n1 is a member already"},
			{"start n4", "write `add n4`"},
			{"add localhost:8083", "write `join localhost:8083`"},
			{"stop load", "`load stop`"},
			{"stop watch", "Ctrl-C"},
			{"chaos stop", "Ctrl-C"},
			{"put stop 1; watch stop -from-rev 1 -count 1", "To end a watch, press Ctrl-C"},
			{"remove node n1", "write `remove NAME`"},
			{"remove n1", "it is the only voter"},
			{"add; add; kill n3; remove n2", "only 1 of 2 voters would be reachable"},
		} {
			said.Reset()
			s.Run(t.Context(), c.line)
			if !strings.Contains(said.String(), c.want) {
				t.Errorf("%s: %q is missing in:\n%s", c.line, c.want, &said)
			}
		}
	})
}
