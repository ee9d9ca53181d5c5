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
)

// writesPerKind is the number of increments and that of unconditional puts.
var writesPerKind = int64(10_000)

// While leaders are killed, every increment and every unconditional put is applied once. The version
// of a key shows a put that was applied twice. It runs in real time, where its load is cheaper.
func TestExactlyOnceWithLeaderKills(t *testing.T) {
	t.Parallel()
	seed := rand.Uint64()
	t.Logf("seed %d", seed)
	c := newCluster(t, 3, nil)
	ctx, cancel := context.WithTimeout(context.Background(), 4*time.Minute)
	defer cancel()
	var increments, puts atomic.Int64
	var workers sync.WaitGroup
	for id := range 16 {
		cl := dial(t, c)
		rnd := rand.New(rand.NewPCG(seed, uint64(id)))
		workers.Go(func() {
			for ctx.Err() == nil && increments.Add(1) <= writesPerKind {
				if err := increment(ctx, cl, fmt.Sprintf("count/%d", rnd.IntN(8))); err != nil {
					t.Errorf("increment: %v (%v)", err, client.OutcomeOf(err))
					cancel()
				}
			}
			for ctx.Err() == nil && puts.Add(1) <= writesPerKind {
				if _, err := cl.Put(ctx, fmt.Sprintf("put/%d", rnd.IntN(8)), []byte("x")); err != nil {
					t.Errorf("put: %v (%v)", err, client.OutcomeOf(err))
					cancel()
				}
			}
		})
	}
	kills := killLeaders(t, c, func() int { return int(increments.Load() + puts.Load()) },
		func() bool { return puts.Load() > writesPerKind || ctx.Err() != nil })
	workers.Wait()
	if t.Failed() || ctx.Err() != nil {
		t.Fatalf("not done in time: %d increments, %d puts", increments.Load(), puts.Load())
	}
	t.Logf("%d leaders were killed", kills)
	if kills < 3 {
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
	if sum != uint64(writesPerKind) || versions != uint64(writesPerKind) {
		t.Errorf("%d increments and %d puts were applied, want %d of each", sum, versions, writesPerKind)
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

// killLeaders regularly kills the leader and starts it again until done returns true. It returns the
// number of kills.
func killLeaders(t *testing.T, c *Cluster, writes func() int, done func() bool) (kills int) {
	t.Helper()
	for {
		next, leader := writes()+int(writesPerKind)/4, ""
		waitFor(t, c, "more writes", func() bool { return writes() >= next || done() })
		waitFor(t, c, "a leader", func() bool { leader = c.Leader(); return leader != "" || done() })
		if done() {
			return kills
		}
		must(t, c.Kill(testContext(t), leader))
		kills++
		waitLeader(t, c, leader)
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
