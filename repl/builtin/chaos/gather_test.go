//go:build slow

package chaos

import (
	"slices"
	"testing"

	"kv/node/nodetest/testsched"
	"kv/node/playground"
	"kv/repl/command"
	"kv/repl/shelltest/transcript"
)

// TestGather: members run again whatever their state was, and nodes that were removed stay out.
func TestGather(t *testing.T) {
	t.Parallel()
	testsched.Virtual(t, func(t *testing.T) {
		s := transcript.Start(t, command.Table{}, 5)
		ctx, c := t.Context(), s.Env.Playground
		must := func(err error) {
			t.Helper()
			if err != nil {
				t.Fatal(err)
			}
		}
		for _, name := range []string{"n4", "n5"} {
			must(c.Kill(ctx, name)) // so it does not learn of its removal
			_, err := s.Env.Client.RemoveMember(ctx, name)
			must(err)
		}
		must(c.Wipe(ctx, "n4"))
		must(c.Kill(ctx, "n3"))
		must(c.Wipe(ctx, "n3"))
		must(c.Stop(ctx, "n2"))

		r := &run{cluster: c, client: s.Env.Client}
		must(r.gather(ctx, t.Logf))
		must(r.heal(ctx))
		members, err := r.members(ctx)
		must(err)
		if want := []string{"n1", "n2", "n3"}; !slices.Equal(r.names(), want) || !slices.Equal(members, want) {
			t.Errorf("%q take part, and %q are members", r.names(), members)
		}
		for _, node := range c.Nodes()[:3] {
			if node.State != playground.Running {
				t.Errorf("%s is %s", node.Name, node.State)
			}
		}
	})
}
