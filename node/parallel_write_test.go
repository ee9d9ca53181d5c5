package node_test

import (
	"context"
	"errors"
	"path/filepath"
	"sync"
	"testing"
	"time"

	"kv/node"
	"kv/node/nodetest/testsched"
	"kv/node/playground"
	"kv/node/storage"
	kvv1 "kv/proto/kv/v1"
	"kv/proto/kverr"
)

// disks are the disks of the members of a cluster. Each can be made to hang at a sync.
type disks struct {
	mu   sync.Mutex
	hung map[string]*hangingDisk // by the member's name
}

type hangingDisk struct {
	reached chan struct{} // closed when a sync of the log hangs
	once    sync.Once
	freed   chan struct{} // closed when the syncs continue
	err     error         // the result of the syncs
}

func (d *disks) tune(cfg *node.Config) {
	name := cfg.Name
	cfg.StallTimeout = time.Minute // so that the node does not stop by itself
	cfg.DiskHook = cfg.DiskHook.Before(func(op storage.DiskOp) error {
		d.mu.Lock()
		h := d.hung[name]
		d.mu.Unlock()
		if h == nil || op.Kind != storage.Sync || filepath.Ext(op.Path) != ".seg" {
			return nil
		}
		h.once.Do(func() { close(h.reached) })
		<-h.freed
		return h.err
	})
}

func (d *disks) hang(t *testing.T, name string) *hangingDisk {
	h := &hangingDisk{reached: make(chan struct{}), freed: make(chan struct{})}
	d.mu.Lock()
	defer d.mu.Unlock()
	if d.hung == nil {
		d.hung = make(map[string]*hangingDisk)
	}
	d.hung[name] = h
	t.Cleanup(func() { d.free(name, nil) })
	return h
}

// free lets the syncs of a disk continue, or fail with err.
func (d *disks) free(name string, err error) {
	d.mu.Lock()
	defer d.mu.Unlock()
	if h := d.hung[name]; h != nil {
		if h.err = err; err == nil {
			delete(d.hung, name)
		}
		select {
		case <-h.freed:
		default:
			close(h.freed)
		}
	}
}

func status(t *testing.T, c *playground.Cluster, name string) *kvv1.StatusResponse {
	t.Helper()
	s, err := api(t, c.Node(name)).Status(context.Background(), &kvv1.StatusRequest{})
	if err != nil {
		t.Fatal(err)
	}
	return s
}

// startPut starts a put to a member, and returns the channel of its result.
func startPut(ctx context.Context, t *testing.T, c *playground.Cluster, name, key string) chan error {
	n, done := c.Node(name), make(chan error, 1)
	go func() {
		_, err := api(t, n).Put(ctx, &kvv1.PutRequest{Key: []byte(key), Value: []byte("x")})
		done <- err
	}()
	return done
}

// awaitApplied waits until all members have applied the whole log of the leader.
func awaitApplied(ctx context.Context, t *testing.T, c *playground.Cluster) (last uint64) {
	t.Helper()
	await(ctx, t, "all members to have applied the whole log", func() bool {
		if c.Leader() == "" {
			return false
		}
		last = status(t, c, c.Leader()).GetLastLogIndex()
		for _, name := range c.Names() {
			if status(t, c, name).GetHeader().GetAppliedIndex() != last {
				return false
			}
		}
		return true
	})
	return last
}

// A leader replicates an entry while its own disk hangs. Until the disk has the entry, no member applies
// it, no commit index includes it, and the client gets no response.
func TestApplyWaitsForLeaderDisk(t *testing.T) {
	t.Parallel()
	testsched.Virtual(t, func(t *testing.T) {
		ctx := testContext(t)
		var d disks
		c := newCluster(ctx, t, d.tune)
		leader := c.Leader()
		before := awaitApplied(ctx, t, c)
		hung := d.hang(t, leader)
		done := startPut(ctx, t, c, leader, "k")
		<-hung.reached
		for _, name := range c.Names() {
			await(ctx, t, name+" to have the entry", func() bool { return status(t, c, name).GetLastLogIndex() > before })
		}
		checkNotCommitted(t, c, done, before)
		d.free(leader, nil)
		if err := <-done; err != nil {
			t.Errorf("put: %v", err)
		}
		awaitApplied(ctx, t, c)
	})
}

// checkNotCommitted checks that no member counts entries after last as committed. It watches for 600 ms, because an
// idle leader repeats its commit index after 250 to 500 ms.
func checkNotCommitted(t *testing.T, c *playground.Cluster, done chan error, last uint64) {
	t.Helper()
	for range 30 {
		for _, name := range c.Names() {
			s := status(t, c, name)
			if s.GetHeader().GetAppliedIndex() > last || s.GetCommitIndex() > last || s.GetFreshness().GetCommitIndex() > last {
				t.Fatalf("%s has applied %d and committed %d, but the leader's disk has only %d", name, s.GetHeader().GetAppliedIndex(), s.GetCommitIndex(), last)
			}
		}
		select {
		case err := <-done:
			t.Fatalf("the put has returned: %v", err)
		case <-time.After(20 * time.Millisecond):
		}
	}
}

// A leader whose disk fails after it has replicated an entry stops, and the outcome of the write is
// unknown. Afterwards all members have the entry, or none.
func TestLeaderDiskFailsAfterReplication(t *testing.T) {
	t.Parallel()
	for name, both := range map[string]bool{"one follower has it": false, "both followers have it": true} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			testsched.Virtual(t, func(t *testing.T) {
				ctx := testContext(t)
				var d disks
				c := newCluster(ctx, t, d.tune)
				leader := c.Leader()
				fast := otherThan(c, leader)
				before := awaitApplied(ctx, t, c)
				hung := d.hang(t, leader)
				for _, other := range c.Names() {
					if !both && other != leader && other != fast {
						d.hang(t, other)
					}
				}
				done := startPut(ctx, t, c, leader, "k")
				<-hung.reached
				await(ctx, t, fast+" to have the entry", func() bool { return status(t, c, fast).GetLastLogIndex() > before })
				checkNotCommitted(t, c, done, before)
				ended := c.Node(leader)
				d.free(leader, errors.New("input/output error"))
				<-ended.Done()
				if ended.Err() == nil {
					t.Error("the leader stopped without an error")
				}
				if err := <-done; err == nil || kverr.From(err).Outcome != kverr.Unknown {
					t.Errorf("put: %v, want an unknown outcome", err)
				}
				for _, other := range c.Names() {
					d.free(other, nil)
				}
				if err := c.Start(ctx, leader); err != nil {
					t.Fatal(err)
				}
				await(ctx, t, "a leader", func() bool { return c.Leader() != "" })
				awaitReady(ctx, t, c.Node(c.Leader()))
				awaitApplied(ctx, t, c)
				_, found := get(ctx, t, c.Node(c.Leader()), "k")
				if both && !found {
					t.Error("an entry that a majority had is lost")
				}
				for _, other := range c.Names() {
					if _, same := get(ctx, t, c.Node(other), "k"); same != found {
						t.Errorf("%s has the entry: %v, the leader: %v", other, same, found)
					}
				}
			})
		})
	}
}

// A leader whose disk hangs is replaced. It enters no later term, and so grants no vote, before its disk
// has the entries that it has replicated.
func TestDeposedLeaderWithHungDisk(t *testing.T) {
	testsched.Slow(t)
	t.Parallel()
	testsched.Virtual(t, func(t *testing.T) {
		ctx := testContext(t)
		var d disks
		c := newCluster(ctx, t, func(cfg *node.Config) {
			d.tune(cfg)
			cfg.StallTimeout = 2 * time.Second // it steps down after this time, and stops after four times as long
		})
		leader := c.Leader()
		awaitApplied(ctx, t, c)
		term := status(t, c, leader).GetHeader().GetTerm()
		hung := d.hang(t, leader)
		done := startPut(ctx, t, c, leader, "k")
		<-hung.reached
		other := otherThan(c, leader)
		await(ctx, t, "another leader", func() bool {
			name := status(t, c, other).GetHeader().GetLeader().GetName()
			return name != "" && name != leader
		})
		if now := status(t, c, leader).GetHeader().GetTerm(); now != term {
			t.Errorf("the hanging member went from term %d to %d", term, now)
		}
		d.free(leader, nil)
		<-done
		await(ctx, t, "the old leader to follow", func() bool { return status(t, c, leader).GetHeader().GetTerm() > term })
		awaitApplied(ctx, t, c)
		if _, found := get(ctx, t, c.Node(leader), "k"); !found {
			t.Error("an entry that all members had is lost")
		}
	})
}
