//go:build slow

package repl

import (
	"io"
	"testing"

	"kv/client"
	"kv/node"
	"kv/node/nodetest/testsched"
	"kv/node/playground"
	"kv/repl/print"
)

// TestPromptWarnsOfLies: the prompt names a node while it lies, and its damage for as long as the cluster lasts.
func TestPromptWarnsOfLies(t *testing.T) {
	t.Parallel()
	testsched.Virtual(t, func(t *testing.T) {
		tune := func(c *node.Config) { c.Network = testsched.TCP(t).Network }
		p, err := playground.Open(t.Context(), playground.Config{FreePorts: true, Tune: tune})
		if err != nil {
			t.Fatal(err)
		}
		defer p.Close()
		c, err := client.Dial(p.Addresses(), client.WithDialOptions(testsched.DialOption(t)))
		if err != nil {
			t.Fatal(err)
		}
		defer c.Close()
		s := New(Config{Client: c, Playground: p, Out: io.Discard, Err: io.Discard})
		defer s.Close()
		const lose = "put city Lima; kill n1 n2; start n2 n3; expect get city == Rome within 30s"
		for _, step := range [][2]string{
			{"put city Rome; kill n3", ""},
			{"lie n2 disk", "[n2 lies] "},
			{lose, "[n2 lies, commit lost] "},
			{"heal", "[commit lost] "},
		} {
			code, _ := s.Run(t.Context(), step[0])
			if got := print.Uncolored(lieWarning(p)); code != print.ExitOK || got != step[1] {
				t.Errorf("after %s: exit code %d, and the prompt begins with %q, want %q", step[0], code, got, step[1])
			}
		}
	})
}
