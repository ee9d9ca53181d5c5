//go:build slow

package cluster_test

import (
	"strings"
	"testing"
	"time"

	"kv/node/nodetest/testsched"
	"kv/repl/print"
)

func TestHealthNamesBlockedPorts(t *testing.T) {
	for name, c := range map[string]struct {
		blocks   [][2]string
		want     []string
		exitCode int
	}{
		"one follower": {[][2]string{{"n2", "n1"}}, []string{
			"warning  links      n2 cannot reach the Raft port of n1 at ", "reads fail at n2\n",
		}, print.ExitOK},
		"both followers, and no handover": {[][2]string{{"n2", "n1"}, {"n3", "n1"}, {"n2", "n3"}}, []string{
			"bad      links      n2 and n3 cannot reach the Raft port of n1 at ", "reads fail at n2 and n3\n",
		}, print.ExitFailed},
		"the leader cannot call a follower": {[][2]string{{"n1", "n3"}}, []string{
			"n1 cannot reach the Raft port of n3 at ", "so n3 gets no data, because the leader must open",
		}, print.ExitOK},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			testsched.Virtual(t, func(t *testing.T) {
				s := startThree(t)
				for _, b := range c.blocks {
					s.Env.Playground.Network().Block(b[0], b[1])
				}
				time.Sleep(3 * time.Second)
				s.Env.Playground = nil
				var out strings.Builder
				s.Out.Out, s.Err.Out = &out, &out
				if code, _ := s.Run(t.Context(), "health"); code != c.exitCode {
					t.Errorf("the exit code is %d, want %d", code, c.exitCode)
				}
				for _, want := range c.want {
					if !strings.Contains(out.String(), want) {
						t.Errorf("want %q, got:\n%s", want, &out)
					}
				}
			})
		})
	}
}
