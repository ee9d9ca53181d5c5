package playground

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"kv/client"
	"kv/node"
	"kv/node/nodetest/testsched"
	"kv/node/storage"
	kvv1 "kv/proto/kv/v1"
	"kv/proto/kverr"
)

func TestMinorityReads(t *testing.T) {
	t.Parallel()
	testsched.Virtual(t, func(t *testing.T) {
		c := newCluster(t, 3, nil)
		cl := dial(t, c)
		put(t, cl, "k", "old")
		waitAgree(t, c)
		minority := waitLeader(t, c, "")
		alone, err := client.Dial([]string{kvAddress(c, minority)}, client.WithTimeout(2*time.Second), client.WithDialOptions(testsched.DialOption(t)))
		must(t, err)
		defer alone.Close()
		isolate(t, c, minority)
		waitLeader(t, c, minority)
		put(t, dial(t, c, others(c, minority)...), "k", "new")

		got, err := alone.Get(testContext(t), "k", client.Stale(), client.At(kvAddress(c, minority)))
		must(t, err)
		if string(got.KV.Value) != "old" || got.Freshness == nil {
			t.Errorf("a stale read from the minority returns %q (%v), want old, with its freshness", got.KV.Value, got.Freshness)
		}
		ctx, cancel := context.WithTimeout(testContext(t), 2*time.Second)
		defer cancel()
		if got, err := alone.Get(ctx, "k", client.At(kvAddress(c, minority))); err == nil {
			t.Errorf("a linearizable read from the minority returns %q", got.KV.Value)
		}
		heal(t, c)
		waitFor(t, c, "the minority to come back", func() bool {
			got, err := alone.Get(testContext(t), "k", client.At(kvAddress(c, minority)))
			return err == nil && string(got.KV.Value) == "new"
		})
		waitAgree(t, c)
	})
}

func kvAddress(c *Cluster, name string) string {
	kv := info(c, name).KVAddress
	return kv
}

// A leader that does not know yet that another was elected must not answer linearizable reads. Its long
// timeouts keep it from stepping down.
func TestDeposedLeaderReads(t *testing.T) {
	t.Parallel()
	testsched.Virtual(t, func(t *testing.T) {
		var slowTimers atomic.Bool
		c := newCluster(t, 3, func(cfg *node.Config) {
			if cfg.Name == "n1" && slowTimers.Load() {
				cfg.HeartbeatTimeout = 30 * time.Second
			}
		})
		slowTimers.Store(true)
		must(t, c.Kill(testContext(t), "n1"))
		must(t, c.Start(testContext(t), "n1"))
		cl, majority := dial(t, c), dial(t, c, "n2", "n3")
		put(t, cl, "k", "old")
		waitAgree(t, c)
		waitFor(t, c, "n1 to lead and be isolated before the others start an election", func() bool {
			_, err := c.Heal() // the last attempt
			must(t, err)
			if l, err := cl.TransferLeadership(testContext(t), "n1"); err != nil || l.Name != "n1" {
				return false
			}
			if _, err := cl.Get(testContext(t), "k", client.At(kvAddress(c, "n1"))); err != nil {
				return false
			}
			isolate(t, c, "n1")
			put(t, majority, "k", "new")
			_, leads := c.Node("n1").Leads()
			return leads
		})
		deposed, err := client.Dial([]string{kvAddress(c, "n1")}, client.WithDialOptions(testsched.DialOption(t)))
		must(t, err)
		defer deposed.Close()
		for range 3 {
			ctx, cancel := context.WithTimeout(testContext(t), 300*time.Millisecond)
			got, err := deposed.Get(ctx, "k", client.At(kvAddress(c, "n1")))
			cancel()
			if err == nil && string(got.KV.Value) == "old" {
				t.Fatal("the deposed leader read its old state")
			}
		}
		heal(t, c)
		get(t, majority, "k", "new")
	})
}

// A node stops at the first error of its disk. When the disk works again, it starts and catches up.
func TestFollowerAfterDiskFailure(t *testing.T) {
	t.Parallel()
	testsched.Virtual(t, func(t *testing.T) {
		var broken atomic.Pointer[string]
		c := newCluster(t, 3, func(cfg *node.Config) {
			name := cfg.Name
			cfg.DiskHook = cfg.DiskHook.Before(func(op storage.DiskOp) error {
				if b := broken.Load(); b != nil && *b == name && op.Kind == storage.Sync {
					return errors.New("input/output error")
				}
				return nil
			})
		})
		cl := dial(t, c)
		put(t, cl, "before", "x")
		victim := others(c, c.Leader())[0]
		broken.Store(&victim)
		putMany(t, cl, "k", 20)
		n := c.Node(victim)
		select {
		case <-n.Done():
		case <-testContext(t).Done():
			t.Fatal("the node is still running with a broken disk")
		}
		if n.Err() == nil {
			t.Error("the node stopped without an error")
		}
		broken.Store(nil)
		must(t, c.Start(testContext(t), victim))
		waitAgree(t, c)
		get(t, cl, "k0019", "value of k", client.At(victim))
	})
}

// Heartbeats go on while the disk of a leader hangs, so the leader has to step down by itself.
func TestLeaderWithHungDisk(t *testing.T) {
	t.Parallel()
	testsched.Virtual(t, func(t *testing.T) {
		var hung atomic.Pointer[string]
		release := make(chan struct{})
		c := newCluster(t, 3, func(cfg *node.Config) {
			name := cfg.Name
			cfg.StallTimeout = 500 * time.Millisecond
			cfg.DiskHook = cfg.DiskHook.Before(func(op storage.DiskOp) error {
				if h := hung.Load(); h != nil && *h == name && op.Kind == storage.Sync {
					<-release
				}
				return nil
			})
		})
		var once sync.Once
		unblock := func() { once.Do(func() { hung.Store(nil); close(release) }) }
		t.Cleanup(unblock)
		cl := dial(t, c)
		put(t, cl, "before", "x")
		leader := waitLeader(t, c, "")
		hung.Store(&leader)
		ctx, cancel := context.WithTimeout(testContext(t), time.Second)
		cl.Put(ctx, "during", []byte("x")) // it may fail
		cancel()
		waitFor(t, c, "the others to elect a leader", func() bool {
			for _, name := range others(c, leader) {
				if n := c.Node(name); n != nil {
					if _, leads := n.Leads(); leads {
						return true
					}
				}
			}
			return false
		})
		put(t, dial(t, c, others(c, leader)...), "after", "x")
		unblock()
	})
}

// A burst of writes commits, and the members agree afterwards.
func TestBurstOfWrites(t *testing.T) {
	t.Parallel()
	testsched.Virtual(t, func(t *testing.T) {
		c := newCluster(t, 3, nil)
		cl := dial(t, c)
		var writers sync.WaitGroup
		errs := make(chan error, 3000)
		ctx := testContext(t)
		for i := range 3000 {
			writers.Go(func() {
				_, err := cl.Put(ctx, fmt.Sprintf("k%04d", i), make([]byte, 200))
				for err != nil && ctx.Err() == nil { // there may be an election on a busy machine
					_, err = cl.Put(ctx, fmt.Sprintf("k%04d", i), make([]byte, 200))
				}
				errs <- err
			})
		}
		writers.Wait()
		for range 3000 {
			must(t, <-errs)
		}
		waitAgree(t, c)
	})
}

// snapshotting makes a node take snapshots often and keep few log entries.
func snapshotting(cfg *node.Config) {
	cfg.SnapshotBytes = 32 << 10
	cfg.TrailingEntries = 4
}

func TestSnapshotToLaggingAndNewNodes(t *testing.T) {
	testsched.Slow(t)
	t.Parallel()
	testsched.Virtual(t, func(t *testing.T) {
		c := newCluster(t, 3, snapshotting)
		cl := dial(t, c)
		put(t, cl, "first", "x")
		behind := others(c, c.Leader())[0]
		must(t, c.Kill(testContext(t), behind))
		waitEvent(t, c, c.Leader(), "the lost member", isKind(kvv1.Event_KIND_PEER_LOST, behind)) // until then the log is kept for it
		value := string(make([]byte, 4<<10))
		for i := range 60 {
			put(t, cl, fmt.Sprintf("k%d", i), value)
		}
		waitSnapshot(t, c, c.Leader(), 20)
		must(t, c.Start(testContext(t), behind))
		waitAgree(t, c)

		empty := newNode(t, "n9", node.Config{SnapshotBytes: 32 << 10})
		must(t, empty.Join(testContext(t), c.Addresses()))
		get(t, cl, "k59", value, client.At(empty.KVAddress()))
	})
}

// waitSnapshot writes until a node has a snapshot up to index or later.
func waitSnapshot(t *testing.T, c *Cluster, name string, index uint64) {
	t.Helper()
	cl := dial(t, c, name)
	waitFor(t, c, "a snapshot of "+name, func() bool {
		put(t, cl, "more", string(make([]byte, 4<<10)))
		s, err := cl.Status(testContext(t), kvAddress(c, name))
		return err == nil && s.LastSnapshotIndex >= index
	})
}

func TestWriteOutcomes(t *testing.T) {
	t.Parallel()
	testsched.Virtual(t, func(t *testing.T) {
		c := newCluster(t, 3, nil)
		leader := waitLeader(t, c, "")
		// The first attempt may still be committed, so its outcome is unknown. Later attempts fail,
		// but do not change that.
		alone, err := client.Dial([]string{kvAddress(c, leader)}, client.WithTimeout(4*time.Second), client.WithDialOptions(testsched.DialOption(t)))
		must(t, err)
		defer alone.Close()
		isolate(t, c, leader)
		_, err = alone.Put(t.Context(), "k", []byte("v"))
		if client.OutcomeOf(err) != kverr.Unknown {
			t.Errorf("a write that a leader accepted and could not commit: %v (%v), want an unknown outcome", err, client.OutcomeOf(err))
		}
		waitFor(t, c, "the old leader to step down", func() bool { _, leads := c.Node(leader).Leads(); return !leads })
		waitFor(t, c, "a deadline that passes between two attempts", func() bool { // during one, the outcome is unknown
			ctx, cancel := context.WithTimeout(testContext(t), 300*time.Millisecond)
			defer cancel()
			_, err = alone.Put(ctx, "k", []byte("v"), client.Via(kvAddress(c, leader)))
			return client.OutcomeOf(err) != kverr.Unknown
		})
		if err == nil || client.OutcomeOf(err) != kverr.NotDone {
			t.Errorf("a write without a leader: %v (%v), want not done", err, client.OutcomeOf(err))
		}
	})
}
