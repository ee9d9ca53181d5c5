//go:build slow

package keys_test

import (
	"strings"
	"testing"
	"time"

	"kv/node"
	"kv/node/nodetest/testsched"
	kvv1 "kv/proto/kv/v1"
	"kv/repl/print"
	"kv/repl/shelltest/transcript"
)

// At the prompt, `compare -since` also works for a time of which the cluster has no record.
func TestCompareSinceAtThePrompt(t *testing.T) {
	t.Parallel()
	for version, tooOld := range map[uint32]string{kvv1.Version4: "only for", kvv1.Version5: "does not reach"} {
		testsched.Virtual(t, func(t *testing.T) {
			s := transcript.Start(t, table, 1, func(c *node.Config) { c.MaxClusterVersion = version })
			for _, key := range []string{"first", "second", "third"} {
				status, _ := s.Env.Client.Status(t.Context(), "")
				s.Env.State.Revisions.Note(status)
				time.Sleep(40 * time.Second)
				must(t, s, "put "+key+" v")
			}
			for since, want := range map[string]int{"10s": 1, "1m": 2, "1h": 3} {
				code, text := run(t, s, "compare -since "+since)
				isExplained := strings.Contains(text, tooOld) == (since == "1h")
				if code != print.ExitFailed || strings.Count(text, "add  ") != want || !isExplained {
					t.Errorf("version %d, -since %s: exit code %d\n%s", version, since, code, text)
				}
			}
		})
	}
}
