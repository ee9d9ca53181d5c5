//go:build slow

package repl

import (
	"strings"
	"testing"
	"time"

	"kv/client"
	"kv/node/nodetest/testsched"
	"kv/repl/lab"
	"kv/repl/print"
	"kv/repl/shelltest/transcript"
)

// The tests of this file need a timeout to expire between two attempts, which is certain only in virtual time.

// failing prepares a playground of three nodes, and returns a function that runs a line with a short timeout. That
// function returns what the line prints, and fails the test unless its exit code is ExitNoQuorum.
func failing(t *testing.T, prepare string) func(line string) string {
	t.Helper()
	s := transcript.Start(t, Commands, 3)
	var out strings.Builder
	s.Out.Out, s.Err.Out = &out, &out
	if code, _ := s.Run(t.Context(), prepare); code != print.ExitOK {
		t.Fatal(&out)
	}
	c := s.Env.Client.Clone(client.WithTimeout(2 * time.Second))
	t.Cleanup(func() { c.Close() })
	s.Env.Client = c
	lab.MotionOf(s.Env).KeepUsualTimeout(true)
	return func(line string) string {
		t.Helper()
		out.Reset()
		if code, _ := s.Run(t.Context(), line); code != print.ExitNoQuorum {
			t.Errorf("%s: exit code %d: %s", line, code, &out)
		}
		return out.String()
	}
}

func TestWriteWithoutMajority(t *testing.T) {
	t.Parallel()
	testsched.Virtual(t, func(t *testing.T) {
		run := failing(t, `kill n2; kill n3 -y; expect status n1 -o json contains '"leader":""' within 30s`)
		if got := run("put a 1"); !strings.Contains(got, "Nothing was changed.") {
			t.Error(got)
		}
		if got := run("put a 1 -o json"); !strings.Contains(got, `"outcome":"not done"`) || !strings.Contains(got, `"exit_code":5}`) {
			t.Error(got)
		}
	})
}

// TestDeadLeaderIsStillFollowed: while the timers stand still, a follower that cannot reach its leader says so plainly.
func TestDeadLeaderIsStillFollowed(t *testing.T) {
	t.Parallel()
	testsched.Virtual(t, func(t *testing.T) {
		run := failing(t, "kill n2; hold -pace step; kill n1 -y")
		for line, want := range map[string]string{"put a 1": "No majority: n1 and n2", "get a": "cannot be reached"} {
			got := strings.Join(strings.Fields(run(line)), " ")
			if !strings.Contains(got, want) || strings.Contains(got, "dialing") {
				t.Errorf("%s: %s", line, got)
			}
		}
	})
}

// TestCutOffMember: an error of the one member that was asked does not blame the cluster.
func TestCutOffMember(t *testing.T) {
	t.Parallel()
	testsched.Virtual(t, func(t *testing.T) {
		run := failing(t, `isolate n3; expect status n3 -o json contains '"leader":""' within 30s`)
		for _, line := range []string{"put x 1 -at n3", "get x -at n3"} {
			if got := run(line); strings.Count(got, "n3 cannot reach a leader") != 1 || strings.Contains(got, "cluster has no leader") {
				t.Errorf("%s: %s", line, got)
			}
		}
	})
}
