package node_test

import (
	"context"
	"errors"
	"os"
	"strings"
	"testing"
	"time"

	"kv/node"
	"kv/node/consensus"
	"kv/node/nodetest/testsched"
	"kv/proto/fault"
	kvv1 "kv/proto/kv/v1"
)

// A member whose disk is replaced by an older copy has forgotten entries that it had acknowledged. With a
// member that was stopped it forms a majority, which overwrites entries that the third one has applied.
// The third one must stop, because its state has diverged.
func TestOverwrittenAppliedEntries(t *testing.T) {
	t.Parallel()
	testsched.Virtual(t, func(t *testing.T) {
		ctx := testContext(t)
		dirs := make(map[string]string)
		c := newCluster(ctx, t, func(cfg *node.Config) { dirs[cfg.Name] = cfg.DataDir })
		must := func(err error) {
			t.Helper()
			if err != nil {
				t.Fatal(err)
			}
		}
		awaitApplied(ctx, t, c)
		const survivor, stopped, restored = "n1", "n2", "n3"
		must(c.Kill(ctx, restored))
		copied := t.TempDir()
		must(os.CopyFS(copied, os.DirFS(dirs[restored])))
		must(c.Start(ctx, restored))
		must(c.Kill(ctx, stopped))
		await(ctx, t, "a write that two members have", func() bool {
			_, err := api(t, c.Node(survivor)).Put(ctx, &kvv1.PutRequest{Key: []byte("k"), Value: []byte("v")})
			return err == nil
		})

		lost := c.Node(survivor)
		inject(t, c, fault.Fault{Kind: fault.Isolate, Node: survivor})
		must(c.Kill(ctx, restored))
		must(os.RemoveAll(dirs[restored]))
		must(os.CopyFS(dirs[restored], os.DirFS(copied)))
		must(c.Start(ctx, restored))
		must(c.Start(ctx, stopped))
		await(ctx, t, "a write that the other two have", func() bool {
			ctx, cancel := context.WithTimeout(ctx, time.Second)
			defer cancel()
			_, err := api(t, c.Node(stopped)).Put(ctx, &kvv1.PutRequest{Key: []byte("k"), Value: []byte("w")})
			return err == nil
		})
		if _, err := c.Heal(); err != nil {
			t.Fatal(err)
		}
		select {
		case <-lost.Done():
		case <-ctx.Done():
			resp, err := api(t, lost).Get(context.Background(), &kvv1.GetRequest{Key: []byte("k"), Consistency: kvv1.Consistency_CONSISTENCY_STALE})
			t.Fatalf("the member still runs, with %v, %v", resp.GetKv(), err)
		}
		if err := lost.Err(); err == nil || !strings.Contains(err.Error(), "lost data") {
			t.Errorf("the member stopped with %v", err)
		}

		// A service manager starts it again. The operator then saves the lost write.
		cfg := node.Config{DataDir: dirs[survivor], Network: testsched.TCP(t).Network}
		if _, err := node.Open(cfg); !errors.Is(err, consensus.ErrDiverged) || !strings.Contains(err.Error(), "kv recover") {
			t.Fatalf("the next start: %v", err)
		}
		r, err := node.OpenRecovery(ctx, cfg.DataDir)
		must(err)
		must(errors.Join(r.Run(), r.Close()))
		saved := openNode(ctx, t, func(c *node.Config) { c.DataDir = cfg.DataDir })
		if value, _ := get(ctx, t, saved, "k"); value != "v" {
			t.Errorf("the recovered member has the value %q", value)
		}
	})
}
