package node_test

import (
	"errors"
	"fmt"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"kv/client"
	"kv/node"
	"kv/node/nodetest/testsched"
	"kv/node/playground"
	kvv1 "kv/proto/kv/v1"
)

// The survivor lacks writes that clients have seen.
func TestRecoveryReusesNoRevision(t *testing.T) {
	t.Parallel()
	testsched.Virtual(t, func(t *testing.T) {
		ctx, dir := testContext(t), t.TempDir()
		c := must(playground.Open(ctx, playground.Config{Nodes: 3, Dir: dir, FreePorts: true, Tune: onNetwork(t, nil)}))
		defer c.Close()
		survivor := otherThan(c, c.Leader())
		address := c.Node(survivor).KVAddress()
		cl := must(client.Dial([]string{c.Node(c.Leader()).KVAddress(), address}, client.WithDialOptions(testsched.DialOption(t))))
		defer cl.Close()
		watch := must(cl.Watch(ctx, client.Prefix("")))
		if err := c.Kill(ctx, survivor); err != nil {
			t.Fatal(err)
		}
		var seen uint64
		for i := range 20 {
			seen = must(cl.Put(ctx, "k", fmt.Append(nil, i))).Revision
		}
		c.Close()

		runRecovery(t, filepath.Join(dir, survivor))
		n := openNode(ctx, t, func(cfg *node.Config) {
			cfg.Name, cfg.DataDir, cfg.Advertise = "", filepath.Join(dir, survivor), address
			cfg.KVListener.Close()
			await(ctx, t, "the old port", func() bool {
				var err error
				cfg.KVListener, err = testsched.TCP(t).Listen(address)
				return err == nil
			})
		})
		if got := put(ctx, t, n, "k", "new"); got < kvv1.RevisionGap {
			t.Errorf("after revision %d comes %d", seen, got)
		}
		fresh := must(client.Dial([]string{address}, client.WithDialOptions(testsched.DialOption(t))))
		defer fresh.Close()
		if _, err := fresh.Watch(ctx, client.Prefix(""), client.FromRevision(seen+1)); !errors.Is(err, client.ErrCompacted) {
			t.Errorf("a watch that resumes: %v", err)
		}
		for _, err := range watch.All() {
			if err != nil && (!errors.Is(err, client.ErrClusterMismatch) || !strings.Contains(err.Error(), "the cluster was replaced")) {
				t.Errorf("the old watch ends with: %v", err)
			}
		}
	})
}

func TestRevisionBeyondTheHistoryLimitReachesWatchers(t *testing.T) {
	t.Parallel()
	testsched.Virtual(t, func(t *testing.T) {
		const keys = 1200
		ctx := testContext(t)
		n := openNode(ctx, t, func(cfg *node.Config) { cfg.HistoryRevisions, cfg.HeartbeatTimeout = 1000, time.Second })
		cl := must(client.Dial([]string{n.KVAddress()}, client.WithDialOptions(testsched.DialOption(t))))
		defer cl.Close()
		for i := 0; i < keys; {
			var txn client.Txn
			for end := i + 100; i < end; i++ {
				txn.Then = append(txn.Then, client.OpPut(fmt.Sprint("k/", i), nil))
			}
			must(cl.Txn(ctx, txn))
		}
		deleted := must(cl.DeleteRange(ctx, client.Prefix("k/"))).Revision
		put(ctx, t, n, "other", "1")
		await(ctx, t, "a compaction", func() bool { return must(cl.Status(ctx, "")).OldestRevision >= deleted })
		for changes, err := range must(cl.Watch(ctx, client.Prefix("k/"), client.FromRevision(deleted))).All() {
			if len(must(changes, err).Changes) != keys {
				t.Errorf("%d changes", len(changes.Changes))
			}
			break
		}
		if r := must(cl.Revert(ctx, "k/1", deleted-1)); r.KV == nil {
			t.Error("the key is not back")
		}
	})
}
