package node_test

import (
	"context"
	"errors"
	"testing"
	"time"

	"kv/node"
	"kv/node/nodetest/testsched"
	"kv/node/storage"
	kvv1 "kv/proto/kv/v1"
)

// openHungNode returns a node whose disk hangs at the sync of a put, and the channel of its result.
func openHungNode(ctx context.Context, t *testing.T, d *disks, stall time.Duration) (n *node.Node, dir string, result chan error) {
	t.Helper()
	n = openNode(ctx, t, func(cfg *node.Config) {
		d.tune(cfg)
		cfg.StallTimeout, dir = stall, cfg.DataDir
	})
	hung := d.hang(t, "n1")
	result = make(chan error, 1)
	go func() {
		_, err := api(t, n).Put(ctx, &kvv1.PutRequest{Key: []byte("k")})
		result <- err
	}()
	<-hung.reached
	return n, dir, result
}

// awaitUnlocked waits until a node has released its directory.
func awaitUnlocked(ctx context.Context, t *testing.T, dir string) {
	t.Helper()
	await(ctx, t, "the directory to be unlocked", func() bool {
		held, err := storage.OpenDir(dir, nil)
		if err != nil {
			return false
		}
		held.Close()
		return true
	})
}

// A node whose disk hangs for long stops with an error and closes its ports. Its directory stays locked
// until the disk results.
func TestHungDiskStopsNode(t *testing.T) {
	t.Parallel()
	testsched.Virtual(t, func(t *testing.T) {
		ctx := testContext(t)
		var d disks
		n, dir, result := openHungNode(ctx, t, &d, 500*time.Millisecond)
		select {
		case <-n.Done():
		case <-ctx.Done():
			t.Fatal("the node waits for its disk")
		}
		if n.Err() == nil {
			t.Error("the node stopped without an error")
		}
		for _, addr := range []string{n.KVAddress(), n.RaftAddress()} {
			if conn, err := testsched.TCP(t).Dial(t.Context(), addr, 0); err == nil {
				conn.Close()
				t.Errorf("%s is still served", addr)
			}
		}
		n.Stop(ctx)
		n.Kill()
		if held, err := storage.OpenDir(dir, nil); !errors.Is(err, storage.ErrLocked) {
			t.Errorf("the directory of a node that waits for its disk: %v", err)
			if err == nil {
				held.Close()
			}
		}
		d.free("n1", nil)
		if err := <-result; err == nil {
			t.Error("a put succeeds after the node has stopped")
		}
		awaitUnlocked(ctx, t, dir)
	})
}

// Stop returns at its deadline, also if the disk still hangs.
func TestStopWithHungDisk(t *testing.T) {
	t.Parallel()
	testsched.Virtual(t, func(t *testing.T) {
		ctx := testContext(t)
		var d disks
		n, dir, result := openHungNode(ctx, t, &d, time.Hour)
		stopping, cancel := context.WithCancel(ctx)
		cancel()
		n.Stop(stopping)
		select {
		case <-n.Done():
			t.Error("the node has stopped before its disk resulted")
		default:
		}
		d.free("n1", nil)
		<-result
		<-n.Done()
		awaitUnlocked(ctx, t, dir)
	})
}
