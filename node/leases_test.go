package node_test

import (
	"context"
	"sync"
	"testing"
	"time"

	"kv/node"
	"kv/node/nodetest/testsched"
	"kv/proto/fault"
	kvv1 "kv/proto/kv/v1"
	"kv/proto/kverr"
)

// manualClock is a clock that only forward advances.
type manualClock struct {
	mu  sync.Mutex
	now time.Time // guarded by mu
}

func newClock() *manualClock { return &manualClock{now: time.Unix(0, 0)} }

func (c *manualClock) Now() time.Time {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.now
}

func (c *manualClock) forward(d time.Duration) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.now = c.now.Add(d)
}

// grant grants a lease and attaches a key to it.
func grant(ctx context.Context, t *testing.T, n *node.Node, key string, ttl time.Duration) uint64 {
	t.Helper()
	made, err := whenLed(ctx, api(t, n).GrantLease, &kvv1.GrantLeaseRequest{TtlMs: uint64(ttl.Milliseconds())})
	if err != nil {
		t.Fatal(err)
	}
	if _, err := whenLed(ctx, api(t, n).Put, &kvv1.PutRequest{Key: []byte(key), Lease: made.GetLease()}); err != nil {
		t.Fatal(err)
	}
	return made.GetLease()
}

func keepAlive(ctx context.Context, t *testing.T, n *node.Node, lease uint64) error {
	_, err := api(t, n).KeepAliveLease(ctx, &kvv1.KeepAliveLeaseRequest{Lease: lease})
	return err
}

// await lets the clock run while it waits: a leader that has stalled, or is new, gives leases a few seconds more.
func (c *manualClock) await(ctx context.Context, t *testing.T, what string, cond func() bool) {
	t.Helper()
	last := time.Now()
	await(ctx, t, what, func() bool {
		c.forward(time.Since(last))
		last = time.Now()
		return cond()
	})
}

func (c *manualClock) awaitDeleted(ctx context.Context, t *testing.T, n *node.Node, key string) {
	t.Helper()
	c.await(ctx, t, "the deletion of "+key, func() bool { _, there := get(ctx, t, n, key); return !there })
}

func TestLeasesExpire(t *testing.T) {
	t.Parallel()
	testsched.Virtual(t, func(t *testing.T) {
		ctx := testContext(t)
		now := newClock()
		n := openNode(ctx, t, func(c *node.Config) { c.Now = now.Now })
		kept := grant(ctx, t, n, "kept", time.Hour)
		lost := grant(ctx, t, n, "lost", time.Hour)
		alone, err := api(t, n).Put(ctx, &kvv1.PutRequest{Key: []byte("alone"), TtlMs: uint64(time.Hour.Milliseconds())})
		if err != nil || alone.GetLease() == 0 {
			t.Fatalf("put with a time to live: %v, %v", alone, err)
		}
		list, err := api(t, n).ListLeases(ctx, &kvv1.ListLeasesRequest{})
		if err != nil || len(list.GetLeases()) != 3 {
			t.Fatalf("leases: %v, %v", list, err)
		}
		for i, l := range list.GetLeases() {
			if l.GetLease() != uint64(i+1) || l.GetTtlMs() != 3600_000 || l.GetRemainingMs() != 3600_000 || l.GetKeyCount() != 1 {
				t.Errorf("lease %d: %v", i, l)
			}
		}
		now.forward(40 * time.Minute)
		if err := keepAlive(ctx, t, n, kept); err != nil {
			t.Fatal(err)
		}
		now.forward(30 * time.Minute)
		now.awaitDeleted(ctx, t, n, "lost")
		now.awaitDeleted(ctx, t, n, "alone")
		if _, there := get(ctx, t, n, "kept"); !there {
			t.Error("a key whose lease was kept alive is deleted")
		}
		remaining := uint64(time.Unix(0, 0).Add(40*time.Minute + time.Hour).Sub(now.Now()).Milliseconds())
		one, err := api(t, n).ListLeases(ctx, &kvv1.ListLeasesRequest{Lease: kept})
		if err != nil || len(one.GetLeases()) != 1 || one.GetLeases()[0].GetRemainingMs() != remaining || string(one.GetLeases()[0].GetKeys()[0]) != "kept" {
			t.Errorf("the lease that is left: %v, %v", one, err)
		}
		fails(t, "keeping an expired lease alive", keepAlive(ctx, t, n, lost), kverr.ErrLeaseNotFound)
		_, err = api(t, n).ListLeases(ctx, &kvv1.ListLeasesRequest{Lease: lost})
		fails(t, "listing an expired lease", err, kverr.ErrLeaseNotFound)
		_, err = api(t, n).Put(ctx, &kvv1.PutRequest{Key: []byte("k"), Lease: lost})
		fails(t, "a put with an expired lease", err, kverr.ErrLeaseNotFound)

		revoked, err := api(t, n).RevokeLease(ctx, &kvv1.RevokeLeaseRequest{Lease: kept})
		if err != nil || revoked.GetDeleted() != 1 {
			t.Errorf("revoke: %v, %v", revoked, err)
		}
		_, err = api(t, n).RevokeLease(ctx, &kvv1.RevokeLeaseRequest{Lease: kept})
		fails(t, "revoking again", err, kverr.ErrLeaseNotFound)
	})
}

// A new leader restarts the TTL of each lease, since it does not know the remaining time. A follower
// forwards requests that keep a lease alive.
func TestNewLeaderRestartsLeases(t *testing.T) {
	t.Parallel()
	testsched.Virtual(t, func(t *testing.T) {
		ctx := testContext(t)
		now := newClock()
		c := newCluster(ctx, t, func(cfg *node.Config) { cfg.Now = now.Now })
		old := c.Leader()
		left := c.Node(otherThan(c, old))
		awaitReady(ctx, t, left)
		long := grant(ctx, t, left, "long", time.Hour)
		grant(ctx, t, left, "short", 40*time.Minute)
		if _, err := whenLed(ctx, api(t, left).KeepAliveLease, &kvv1.KeepAliveLeaseRequest{Lease: long}); err != nil {
			t.Errorf("through a follower: %v", err)
		}
		await(ctx, t, "a leader", func() bool { old = c.Leader(); return old != "" })
		left = c.Node(otherThan(c, old))
		now.forward(30 * time.Minute)
		if err := c.Kill(ctx, old); err != nil {
			t.Fatal(err)
		}
		await(ctx, t, "another leader", func() bool { return c.Leader() != "" })
		awaitReady(ctx, t, left)
		now.forward(45 * time.Minute) // when the short one is deleted, the leader has checked both
		now.awaitDeleted(ctx, t, left, "short")
		if _, there := get(ctx, t, left, "long"); !there {
			t.Error("a lease of an hour has expired 45 minutes after the election")
		}
		now.forward(time.Hour)
		now.awaitDeleted(ctx, t, left, "long")
	})
}

// An isolated leader whose clock is fast expires no lease.
func TestDeposedLeaderExpiresNoLease(t *testing.T) {
	t.Parallel()
	testsched.Virtual(t, func(t *testing.T) {
		ctx := testContext(t)
		var mu sync.Mutex
		clocks := map[string]*manualClock{}
		c := newCluster(ctx, t, func(cfg *node.Config) {
			mu.Lock()
			defer mu.Unlock()
			if clocks[cfg.Name] == nil {
				clocks[cfg.Name] = newClock()
			}
			cfg.Now = clocks[cfg.Name].Now
		})
		old := c.Leader()
		other := c.Node(otherThan(c, old))
		awaitReady(ctx, t, other)
		lease := grant(ctx, t, other, "k", time.Hour)
		if err := keepAlive(ctx, t, other, lease); err != nil { // the leader has its deadline now
			t.Fatal(err)
		}
		deposed := c.Node(old)
		before := deposed.LastIndex()
		inject(t, c, fault.Fault{Kind: fault.Isolate, Node: old})
		clocks[old].forward(2 * time.Hour)
		clocks[old].await(ctx, t, "the old leader to propose the revocation", func() bool { return deposed.LastIndex() > before })
		err := keepAlive(ctx, t, deposed, lease)
		if e := kverr.From(err); err == nil {
			t.Error("an isolated leader keeps a lease alive")
		} else {
			t.Log(e)
		}
		await(ctx, t, "another leader", func() bool { return c.Leader() != "" && c.Leader() != old })
		awaitReady(ctx, t, other)
		c.Heal()
		await(ctx, t, "the old leader to follow", func() bool {
			_, leads := deposed.Leads()
			resp, err := api(t, deposed).Get(ctx, &kvv1.GetRequest{Key: []byte("k")})
			if err == nil && resp.GetKv() == nil {
				t.Fatal("the key is deleted")
			}
			return err == nil && !leads
		})
		await(ctx, t, "the lease to be kept alive", func() bool { return keepAlive(ctx, t, other, lease) == nil })
	})
}
