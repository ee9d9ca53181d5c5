package node_test

import (
	"os"
	"path/filepath"
	"testing"
	"time"

	"kv/node"
	"kv/node/nodetest/testsched"
	kvv1 "kv/proto/kv/v1"
)

// Two copies of a directory are recovered one after the other. A member that joins gets the same revision.
func TestLaterRecoveryContinuesHigher(t *testing.T) {
	testsched.Slow(t)
	t.Parallel()
	survivor := survivorDir(t)
	testsched.Virtual(t, func(t *testing.T) {
		time.Sleep(time.Until(time.Date(2027, 1, 6, 0, 0, 0, 0, time.UTC)))
		ctx, last := testContext(t), uint64(kvv1.RevisionGap)
		for range 2 {
			cfg := node.Config{DataDir: filepath.Join(t.TempDir(), "data")}
			must(0, os.CopyFS(cfg.DataDir, os.DirFS(survivor)))
			recovered := runRecovery(t, cfg.DataDir).Revision
			if recovered <= last {
				t.Fatalf("the revision is %d after %d", recovered, last)
			}
			bind(t, &cfg)
			n := must(node.Open(cfg))
			defer n.Kill()
			awaitReady(ctx, t, n)

			cfg = node.Config{Name: "new", DataDir: t.TempDir()}
			bind(t, &cfg)
			joined := must(node.Open(cfg))
			defer joined.Kill()
			must(0, joined.Join(ctx, []string{n.KVAddress()}))
			awaitReady(ctx, t, joined)
			if last = put(ctx, t, n, "k", "v"); last != recovered+1 {
				t.Errorf("the first write after revision %d has %d", recovered, last)
			}
			time.Sleep(time.Second)
			joined.Kill()
			n.Kill()
			r := must(node.OpenRecovery(canceled(), cfg.DataDir))
			if r.Close(); r.Revision != last {
				t.Errorf("the new member is at revision %d, not %d", r.Revision, last)
			}
		}
	})
}
