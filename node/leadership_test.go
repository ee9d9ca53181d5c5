package node_test

import (
	"context"
	"errors"
	"net"
	"slices"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"kv/node"
	"kv/node/nodetest/testsched"
	"kv/node/playground"
	"kv/node/storage"
	"kv/proto/fault"
	kvv1 "kv/proto/kv/v1"
	"kv/proto/kverr"
)

// hasEvent reports whether a member has recorded an event of a kind.
func hasEvent(ctx context.Context, t *testing.T, c *playground.Cluster, name string, match func(*kvv1.Event) bool) bool {
	t.Helper()
	found := false
	err := each(api(t, c.Node(name)).Events(ctx, &kvv1.EventsRequest{}))(func(page *kvv1.EventsResponse) error {
		found = found || slices.ContainsFunc(page.GetEvents(), match)
		return nil
	})
	if err != nil {
		t.Fatal(err)
	}
	return found
}

func ofKind(kind kvv1.Event_Kind) func(*kvv1.Event) bool {
	return func(e *kvv1.Event) bool { return e.GetKind() == kind }
}

// A removal does not count on a member that has just failed. The leader keeps contact with the others while it refuses one.
func TestRemoveAfterRefusedRemovals(t *testing.T) {
	t.Parallel()
	testsched.Virtual(t, func(t *testing.T) {
		ctx := testContext(t)
		c := newCluster(ctx, t, func(cfg *node.Config) { cfg.HeartbeatTimeout = 4 * time.Second })
		const leader, alive, dead = "n1", "n2", "n3"
		if err := c.Kill(ctx, dead); err != nil {
			t.Fatal(err)
		}
		remove := func(name string) error {
			if _, err := api(t, c.Node(leader)).RemoveMember(ctx, &kvv1.RemoveMemberRequest{Name: name}); err != nil {
				return kverr.FromStatus(err)
			}
			return nil
		}
		var refused sync.WaitGroup
		for range 2 { // each takes an election timeout, because the last voter has no majority
			refused.Go(func() {
				if err := remove(alive); !errors.Is(err, kverr.ErrUnsafeRemoval) {
					t.Errorf("remove the other living member: %v", err)
				}
			})
		}
		refused.Wait()
		if err := remove(dead); err != nil {
			t.Errorf("remove the dead member: %v", err)
		}
		if hasEvent(ctx, t, c, leader, ofKind(kvv1.Event_KIND_QUORUM_LOST)) {
			t.Error("the leader recorded that it lost the quorum")
		}
	})
}

// A firewall may reject connections to a leader, as if its process had exited. A follower behind it does
// not replace the leader while the others still have contact.
func TestRejectedConnectionKeepsLeader(t *testing.T) {
	testsched.Slow(t)
	t.Parallel()
	testsched.Virtual(t, func(t *testing.T) {
		ctx := testContext(t)
		var mu sync.Mutex
		listeners := make(map[string][]net.Listener)
		c := newCluster(ctx, t, func(cfg *node.Config) {
			name, wrap := cfg.Name, cfg.WrapListener
			cfg.WrapListener = func(l net.Listener) net.Listener {
				mu.Lock()
				defer mu.Unlock()
				listeners[name] = append(listeners[name], l)
				return wrap(l)
			}
		})
		awaitApplied(ctx, t, c)
		leader := c.Leader()
		term := status(t, c, leader).GetHeader().GetTerm()
		cut := otherThan(c, leader)
		mu.Lock()
		listeners[leader][1].Close() // new connections are refused, those of the third member stay
		mu.Unlock()
		inject(t, c, fault.Fault{Kind: fault.Cut, From: leader, To: cut})
		// Its ordinary election comes later than the one that a leader's exit would cause.
		await(ctx, t, "the others to refuse a pre-vote", func() bool {
			return hasEvent(ctx, t, c, cut, ofKind(kvv1.Event_KIND_VOTE_DENIED)) || status(t, c, cut).GetHeader().GetTerm() != term
		})
		if hasEvent(ctx, t, c, cut, func(e *kvv1.Event) bool {
			return e.GetRole() == kvv1.Role_ROLE_CANDIDATE && e.GetCause() == kvv1.Event_CAUSE_LEADER_EXITED
		}) {
			t.Error("the follower took the leader for a process that has exited")
		}
	})
}

// A leader cannot write its term marker during a leadership transfer. After a failed transfer it must
// become ready all the same.
func TestLeaderAfterFailedTransfer(t *testing.T) {
	t.Parallel()
	testsched.Virtual(t, func(t *testing.T) {
		ctx, cancel := context.WithTimeout(context.Background(), time.Minute)
		defer cancel()
		var slow atomic.Bool
		c := newCluster(ctx, t, func(cfg *node.Config) {
			cfg.DiskHook = cfg.DiskHook.Before(func(op storage.DiskOp) error {
				if slow.Load() && op.Kind == storage.Sync {
					time.Sleep(20 * time.Millisecond) // simulates a slow disk
				}
				return nil
			})
		})
		for range 4 { // whether the transfer comes first is random
			stopped, leader := c.Leader(), ""
			if err := c.Kill(ctx, stopped); err != nil {
				t.Fatal(err)
			}
			slow.Store(true)
			await(ctx, t, "another leader", func() bool { leader = c.Leader(); return leader != "" })
			api(t, c.Node(leader)).TransferLeadership(ctx, &kvv1.TransferLeadershipRequest{Name: stopped})
			slow.Store(false)
			await(ctx, t, "the leader to be ready", func() bool {
				attempt, cancel := context.WithTimeout(ctx, time.Second)
				defer cancel()
				_, err := api(t, c.Node(leader)).Get(attempt, &kvv1.GetRequest{Key: []byte("k")})
				return err == nil
			})
			if err := c.Start(ctx, stopped); err != nil {
				t.Fatal(err)
			}
			await(ctx, t, "one leader", func() bool { return c.Leader() != "" })
		}
	})
}

// n1 has not noticed yet that it has lost its majority. Another leader would not know of the renewal.
func TestLeaderWithoutAMajorityRenewsNoLease(t *testing.T) {
	t.Parallel()
	atSite(t, siteKind{}, func(s *site) {
		s.join("n1", "n2")
		n1 := s.nodes["n1"]
		lease := grant(s.ctx, s.T, n1, "k", time.Hour)
		s.must(keepAlive(s.ctx, s.T, n1, lease)) // the next renewal needs no log entry
		s.kill("n2")
		if keepAlive(s.ctx, s.T, n1, lease) == nil {
			s.Error("n1 has renewed a lease, although no majority confirms that it leads")
		}
	})
}
