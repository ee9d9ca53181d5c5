package playground

import (
	"context"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"kv/client"
	"kv/node"
	"kv/node/nodetest/testsched"
	"kv/node/storage"
	"kv/proto/fault"
)

// killAll cuts the power of all nodes at the same time, and starts them again.
func killAll(t *testing.T, c *Cluster) {
	t.Helper()
	var all sync.WaitGroup
	for _, name := range c.Names() {
		all.Go(func() {
			if err := c.Kill(testContext(t), name); err != nil {
				t.Error(err)
			}
		})
	}
	all.Wait()
	for _, name := range c.Names() {
		must(t, c.Start(testContext(t), name))
	}
}

// Acknowledged writes survive repeated power cuts of all nodes.
func TestPowerCutOfAllNodes(t *testing.T) {
	testsched.Slow(t)
	t.Parallel()
	testsched.Virtual(t, func(t *testing.T) {
		c := newCluster(t, 3, snapshotting)
		cl := dial(t, c)
		put(t, cl, "first", "x")
		for round := range 3 {
			ctx, cancel := context.WithCancel(testContext(t))
			var done atomic.Int64
			acked := make([][]string, 4)
			var writers sync.WaitGroup
			for w := range acked {
				writers.Go(func() {
					for i := 0; ctx.Err() == nil; i++ {
						key := fmt.Sprintf("%d/%d/%d", round, w, i)
						attempt, stop := context.WithTimeout(ctx, 2*time.Second)
						if _, err := cl.Put(attempt, key, make([]byte, 1000)); err == nil {
							acked[w] = append(acked[w], key)
							done.Add(1)
						}
						stop()
					}
				})
			}
			waitFor(t, c, "some writes", func() bool { return done.Load() > 100 })
			killAll(t, c)
			cancel()
			writers.Wait()
			waitLeader(t, c, "")
			for _, keys := range acked {
				for _, key := range keys {
					if got, err := cl.Get(testContext(t), key); err != nil || got.KV == nil {
						t.Fatalf("round %d: %s was acknowledged and is lost: %v", round, key, err)
					}
				}
			}
		}
		waitAgree(t, c)
	})
}

// The followers have slow disks. All nodes lose power right after a write is confirmed, and the leader stays down.
func TestConfirmedWriteIsOnTheDisksOfAMajority(t *testing.T) {
	t.Parallel()
	testsched.Virtual(t, func(t *testing.T) {
		c, leader, followers, _, _ := quiet(t, 3)
		for _, name := range followers {
			must(t, c.Break(fault.Fault{Kind: fault.SlowDisk, Node: name, Delay: 500 * time.Millisecond}))
		}
		put(t, dial(t, c, leader), "k", "confirmed")
		isolate(t, c, leader)
		for _, name := range append(followers, leader) {
			must(t, c.Kill(testContext(t), name))
		}
		heal(t, c)
		for _, name := range followers {
			must(t, c.Start(testContext(t), name))
		}
		waitLeader(t, c, leader)
		got, err := dial(t, c, followers...).Get(testContext(t), "k")
		must(t, err)
		if got.KV == nil || string(got.KV.Value) != "confirmed" {
			t.Errorf("a confirmed write was on no follower's disk: the key is %+v", got.KV)
		}
	})
}

// ignoreSyncs omits the syncs of some files, as a store with a bug might.
func ignoreSyncs(cfg *node.Config, ignore func(path string) bool) {
	hook := cfg.DiskHook
	cfg.DiskHook = func(op storage.DiskOp) (func(error) error, error) {
		if op.Kind == storage.Sync && ignore(op.Path) {
			return nil, nil
		}
		return hook(op)
	}
}

// A store that acknowledges a write before its sync loses the write in a power cut.
func TestPowerCutLosesUnsyncedWrite(t *testing.T) {
	t.Parallel()
	testsched.Virtual(t, func(t *testing.T) {
		var ignored atomic.Bool
		c := newCluster(t, 1, func(cfg *node.Config) {
			ignoreSyncs(cfg, func(path string) bool { return ignored.Load() && strings.HasSuffix(path, ".seg") })
		})
		cl := dial(t, c)
		put(t, cl, "a", "synced")
		ignored.Store(true)
		put(t, cl, "b", "not synced")
		must(t, c.Kill(testContext(t), "n1"))
		ignored.Store(false)
		must(t, c.Start(testContext(t), "n1"))
		waitLeader(t, c, "")
		get(t, cl, "a", "synced")
		if got, err := cl.Get(testContext(t), "b"); err != nil || got.KV != nil {
			t.Errorf("b is %v, %v, but it was never synced", got.KV, err)
		}
	})
}

// A node that does not sync its term and vote loses them in a power cut.
func TestPowerCutLosesUnsyncedVote(t *testing.T) {
	t.Parallel()
	testsched.Virtual(t, func(t *testing.T) {
		var ignored atomic.Bool
		c := newCluster(t, 1, func(cfg *node.Config) {
			ignoreSyncs(cfg, func(path string) bool { return ignored.Load() && filepath.Base(path) == "vote" })
		})
		vote := func() string {
			b, err := os.ReadFile(filepath.Join(c.dir, "n1", "vote"))
			must(t, err)
			return string(b)
		}
		before := vote()
		ignored.Store(true)
		must(t, c.Stop(testContext(t), "n1"))
		must(t, c.Start(testContext(t), "n1"))
		waitLeader(t, c, "")
		if vote() == before {
			t.Fatal("no vote was written")
		}
		must(t, c.Kill(testContext(t), "n1"))
		if vote() != before {
			t.Error("a vote that was never synced has survived a power cut")
		}
	})
}

// A power cut during a snapshot leaves the previous one.
func TestPowerCutDuringSnapshot(t *testing.T) {
	t.Parallel()
	testsched.Virtual(t, func(t *testing.T) {
		var ignored atomic.Bool
		c := newCluster(t, 1, func(cfg *node.Config) {
			snapshotting(cfg)
			ignoreSyncs(cfg, func(path string) bool { return ignored.Load() && strings.Contains(path, "snapshots") })
		})
		cl := dial(t, c)
		waitSnapshot(t, c, "n1", 2)
		snapshots := func() int {
			found, err := filepath.Glob(filepath.Join(c.dir, "n1", "snapshots", "*", "meta.json"))
			must(t, err)
			return len(found)
		}
		must(t, c.Kill(testContext(t), "n1"))
		if snapshots() == 0 {
			t.Fatal("a snapshot that was synced is lost")
		}
		must(t, c.Start(testContext(t), "n1"))
		waitLeader(t, c, "")
		s, err := cl.Status(testContext(t), kvAddress(c, "n1"))
		must(t, err)
		if s.LastSnapshotIndex == 0 {
			t.Error("the node started without its snapshot")
		}
		ignored.Store(true)
		waitSnapshot(t, c, "n1", s.LastSnapshotIndex+1)
		must(t, c.Kill(testContext(t), "n1"))
		ignored.Store(false)
		if err := c.Start(testContext(t), "n1"); err == nil {
			if now, err := dial(t, c).Status(testContext(t), kvAddress(c, "n1")); err == nil && now.LastSnapshotIndex > s.LastSnapshotIndex {
				t.Errorf("a snapshot up to %d was not synced and has survived a power cut", now.LastSnapshotIndex)
			}
		}
	})
}

// The identity of a node survives a power cut right after its first start.
func TestPowerCutAfterFirstStart(t *testing.T) {
	t.Parallel()
	testsched.Virtual(t, func(t *testing.T) {
		c := newCluster(t, 3, nil)
		killAll(t, c)
		waitLeader(t, c, "")
		put(t, dial(t, c), "k", "v")
		waitAgree(t, c)
	})
}

// A follower starts after a power cut at any moment.
func TestPowerCutsOfFollower(t *testing.T) {
	testsched.Slow(t)
	t.Parallel()
	testsched.Virtual(t, func(t *testing.T) {
		c := newCluster(t, 3, snapshotting)
		cl := dial(t, c)
		put(t, cl, "first", "x")
		victim := others(c, c.Leader())[0]
		ctx, cancel := context.WithCancel(testContext(t))
		var done atomic.Int64
		var writer sync.WaitGroup
		writer.Go(func() {
			for i := 0; ctx.Err() == nil; i++ {
				if _, err := cl.Put(ctx, fmt.Sprint(i), make([]byte, 2000)); err == nil {
					done.Add(1)
				}
			}
		})
		for range 8 {
			seen := done.Load()
			waitFor(t, c, "writes", func() bool { return done.Load() > seen+5 })
			must(t, c.Kill(ctx, victim))
			must(t, c.Start(ctx, victim))
		}
		cancel()
		writer.Wait()
		waitAgree(t, c)
		put(t, cl, "last", "x")
		get(t, dial(t, c, victim), "last", "x", client.At(victim))
	})
}
