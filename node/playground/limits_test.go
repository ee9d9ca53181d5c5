package playground

import (
	"bytes"
	"testing"

	"kv/client/backup"
	"kv/node"
	"kv/node/nodetest/testsched"
)

// A leader may accept larger values than the other members, for example during a restart with new
// limits. They replicate its log all the same.
func TestReplicateAboveOwnLimits(t *testing.T) {
	testsched.Slow(t)
	if testing.Short() {
		t.Skip("the race detector takes long for 15 MB")
	}
	t.Parallel()
	size := testsched.Size(t, 9<<20, 15<<20) // above the default limit of a message
	testsched.Virtual(t, func(t *testing.T) {
		c := newCluster(t, 3, func(cfg *node.Config) {
			if cfg.Name == "n1" {
				cfg.Limits.MaxValueBytes = size
			}
		})
		cl, ctx := dial(t, c), testContext(t)
		_, err := cl.Put(ctx, "small", nil) // finds the leader
		must(t, err)
		_, err = cl.Put(ctx, "large", make([]byte, size))
		must(t, err)
		waitAgree(t, c)
	})
}

// A value that fits into a put also fits into the transaction of a restore.
func TestRestoreLargeValue(t *testing.T) {
	testsched.Slow(t)
	if testing.Short() {
		t.Skip("the race detector takes long for 15 MB")
	}
	t.Parallel()
	size := testsched.Size(t, 9<<20, 15<<20) // above the default limit of a message
	testsched.Virtual(t, func(t *testing.T) {
		c := newCluster(t, 1, func(cfg *node.Config) { cfg.Limits.MaxKeyBytes, cfg.Limits.MaxValueBytes = 8, size })
		cl, ctx := dial(t, c), testContext(t)
		_, err := cl.Put(ctx, "largekey", make([]byte, size))
		must(t, err)
		var file bytes.Buffer
		_, err = backup.Write(ctx, backup.Of(cl), &file, backup.Options{})
		must(t, err)
		_, err = cl.Delete(ctx, "largekey")
		must(t, err)
		p, err := backup.NewPlan(ctx, backup.Of(cl), &file, nil)
		must(t, err)
		defer p.Close()
		r, err := p.Apply(ctx, backup.Of(cl), nil)
		must(t, err)
		got, err := cl.Get(ctx, "largekey")
		must(t, err)
		if r.Put != 1 || got.KV == nil || len(got.KV.Value) != size {
			t.Errorf("%+v", r)
		}
	})
}
