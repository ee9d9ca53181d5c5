package playground

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"strconv"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"kv/client"
	"kv/node/nodetest/testsched"
)

// While leaders are killed, every increment and every unconditional put is applied once. The version
// of a key shows a put that was applied twice. It runs in real time, where its load is cheaper.
func TestExactlyOnceWithLeaderKills(t *testing.T) {
	testsched.Slow(t)
	t.Parallel()
	writesPerKind := testsched.Size[int64](t, 400, 10_000) // at least
	seed := rand.Uint64()
	t.Logf("seed %d", seed)
	c := newCluster(t, 3, nil)
	ctx, cancel := context.WithTimeout(context.Background(), 4*time.Minute)
	defer cancel()
	var increments, puts, kills atomic.Int64
	// The writes outlast the kills, however slow these are.
	needsMore := func(writes *atomic.Int64, minKills int64) bool {
		return ctx.Err() == nil && (writes.Load() < writesPerKind || kills.Load() < minKills)
	}
	var workers sync.WaitGroup
	for id := range 16 {
		cl := dial(t, c)
		rnd := rand.New(rand.NewPCG(seed, uint64(id)))
		workers.Go(func() {
			for needsMore(&increments, 2) {
				increments.Add(1)
				if err := increment(ctx, cl, fmt.Sprintf("count/%d", rnd.IntN(8))); err != nil {
					t.Errorf("increment: %v (%v)", err, client.OutcomeOf(err))
					cancel()
				}
			}
			for needsMore(&puts, 4) {
				puts.Add(1)
				if _, err := cl.Put(ctx, fmt.Sprintf("put/%d", rnd.IntN(8)), []byte("x")); err != nil {
					t.Errorf("put: %v (%v)", err, client.OutcomeOf(err))
					cancel()
				}
			}
		})
	}
	killLeaders(t, c, &kills, writesPerKind/4, func() int64 { return increments.Load() + puts.Load() },
		func() bool { return !needsMore(&puts, 4) })
	workers.Wait()
	if t.Failed() || ctx.Err() != nil {
		t.Fatalf("not done in time: %d increments, %d puts", increments.Load(), puts.Load())
	}
	t.Logf("%d leaders were killed", kills.Load())
	if kills := kills.Load(); kills < 3 {
		t.Errorf("only %d leaders were killed, which is too few for this test", kills)
	}
	cl := dial(t, c)
	var sum, versions uint64
	for kv := range listed(t, cl, "count/") {
		n, err := strconv.ParseUint(string(kv.Value), 10, 64)
		must(t, err)
		if n != kv.Version {
			t.Errorf("%s is %d after %d puts", kv.Key, n, kv.Version)
		}
		sum += n
	}
	for kv := range listed(t, cl, "put/") {
		versions += kv.Version
	}
	if sum != uint64(increments.Load()) || versions != uint64(puts.Load()) {
		t.Errorf("%d increments and %d puts were applied, want %d and %d",
			sum, versions, increments.Load(), puts.Load())
	}
	waitAgree(t, c)
}

// increment adds one to the number under key, by compare-and-set.
func increment(ctx context.Context, cl *client.Client, key string) error {
	for {
		got, err := cl.Get(ctx, key)
		if err != nil {
			return err
		}
		n, revision := 0, uint64(0)
		if got.KV != nil {
			if n, err = strconv.Atoi(string(got.KV.Value)); err != nil {
				return err
			}
			revision = got.KV.ModRevision
		}
		_, err = cl.Put(ctx, key, []byte(strconv.Itoa(n+1)), client.IfRevision(revision))
		if !errors.Is(err, client.ErrConflict) {
			return err
		}
	}
}

// killLeaders kills the leader and starts it again each time that writes has grown by step, until done returns true.
// It counts the kills.
func killLeaders(t *testing.T, c *Cluster, kills *atomic.Int64, step int64, writes func() int64, done func() bool) {
	t.Helper()
	for {
		next, leader := writes()+step, ""
		for seen := writes(); seen < next && !done(); seen = writes() { // a busy machine is slow, but does not stall
			waitFor(t, c, "more writes", func() bool { return writes() > seen || done() })
		}
		waitFor(t, c, "a leader", func() bool { leader = c.Leader(); return leader != "" || done() })
		if done() {
			return
		}
		must(t, c.Kill(testContext(t), leader))
		waitLeader(t, c, leader)
		kills.Add(1)
		must(t, c.Start(testContext(t), leader))
		waitFor(t, c, "all nodes to vote again", func() bool { return caughtUp(c) || done() })
	}
}

// caughtUp reports whether all running nodes are within a few entries.
func caughtUp(c *Cluster) bool {
	low, high := uint64(1)<<63, uint64(0)
	for _, name := range c.Names() {
		n := c.Node(name)
		if n == nil {
			return false
		}
		_, applied := n.Hash()
		low, high = min(low, applied), max(high, applied)
	}
	return high-low < 100
}

// listed returns the keys with a prefix.
func listed(t *testing.T, cl *client.Client, prefix string) func(func(client.KeyValue) bool) {
	t.Helper()
	l, err := cl.List(testContext(t), prefix)
	must(t, err)
	return func(yield func(client.KeyValue) bool) {
		for kv, err := range l.All() {
			must(t, err)
			if !yield(kv) {
				return
			}
		}
	}
}
