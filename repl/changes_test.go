//go:build slow

package repl

import (
	"context"
	"io"
	"testing"
	"time"

	"kv/node/nodetest/testsched"
	"kv/repl/session"
	"kv/repl/shelltest/transcript"
)

// TestChanges: these are the lines that the undo of a browser tab takes back, and those that it skips.
func TestChanges(t *testing.T) {
	t.Parallel()
	testsched.Virtual(t, func(t *testing.T) {
		s := transcript.Start(t, Commands, 3)
		s.Out.Out, s.Err.Out = io.Discard, io.Discard
		transcript.PersonIn(s.Env).Confirms = func(string) bool { return false }
		for _, c := range []struct {
			line string
			want int
		}{
			{"put a 1", 1},
			{"get a; why; log; members; nodes; messages; faults; learn; help put; put -help", 0},
			{"ptu a 1", 0},
			{"put a 2; ptu a 3", 1},
			{"put a 3 -if-absent", 0},
			{"every -n 2 1ms put b 1", 2},
			{"expect get a == 2", 0},
			{"delete '' -prefix", 0}, // the answer to its question is no
			{"snapshot n1", 1},
			{"load 10; load; load stop", 2},
			{"kill n9", 0},
			{"kill n3", 1},
			{"kill n3", 0},
			{"hold", 1},
			{"put a 4", 1}, // its outcome is unknown
		} {
			got := 0
			ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
			s.Run(session.CountChanges(ctx, func(difference int) { got += difference }), c.line)
			cancel()
			if got != c.want {
				t.Errorf("%s: %d changes, want %d", c.line, got, c.want)
			}
		}
	})
}
