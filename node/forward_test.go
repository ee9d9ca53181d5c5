package node_test

import (
	"context"
	"sync/atomic"
	"testing"
	"time"

	"kv/node"
	"kv/node/nodetest/testsched"
	"kv/node/storage"
	"kv/proto/fault"
	kvv1 "kv/proto/kv/v1"
	"kv/proto/kverr"
)

// A leader that hangs accepts forwarded requests and never answers. The call fails as soon as there is
// another leader, not at its deadline: a lease that it should keep alive might have expired by then.
func TestForwardToDeposedLeader(t *testing.T) {
	t.Parallel()
	testsched.Virtual(t, func(t *testing.T) {
		ctx := testContext(t)
		var hanging atomic.Pointer[string]
		released := make(chan struct{})
		c := newCluster(ctx, t, func(cfg *node.Config) {
			name := cfg.Name
			cfg.DiskHook = cfg.DiskHook.Before(func(op storage.DiskOp) error {
				if victim := hanging.Load(); victim != nil && *victim == name && op.Kind == storage.Sync {
					<-released
				}
				return nil
			})
		})
		t.Cleanup(func() { close(released) })
		leader := c.Leader()
		follower := otherThan(c, leader)
		hanging.Store(&leader)
		for _, other := range c.Names() {
			if other != leader {
				inject(t, c, fault.Fault{Kind: fault.Cut, From: leader, To: other, OneWay: true})
			}
		}
		_, err := api(t, c.Node(follower)).Put(ctx, &kvv1.PutRequest{Key: []byte("k"), Value: []byte("v")})
		fails(t, "put", err, kverr.ErrLostLeadership)
		if now := c.Leader(); now == leader {
			t.Errorf("%s still leads", now)
		}
	})
}

// The outcome of a forwarded write depends on whether the request could reach the leader.
func TestOutcomeOfFailedForward(t *testing.T) {
	t.Parallel()
	testsched.Virtual(t, func(t *testing.T) {
		ctx, cancel := context.WithTimeout(context.Background(), time.Minute)
		defer cancel()
		c := newCluster(ctx, t, nil)
		put := func(name string) kverr.Outcome {
			ctx, cancel := context.WithTimeout(ctx, time.Second)
			defer cancel()
			err := c.Node(name).ForwardPut(ctx, &kvv1.PutRequest{Key: []byte("k"), Value: []byte("v")})
			if err == nil {
				t.Fatal("a write succeeds without a connection to the leader")
			}
			t.Log(err)
			return kverr.From(err).Outcome
		}
		leader := c.Leader()
		follower := otherThan(c, leader)
		inject(t, c, fault.Fault{Kind: fault.Cut, From: follower, To: leader, OneWay: true})
		if put(follower) != kverr.NotDone {
			t.Error("a write that never left the follower: unknown, want not done")
		}
		c.Heal()

		await(ctx, t, "a leader", func() bool { leader = c.Leader(); return leader != "" })
		follower = otherThan(c, leader)
		await(ctx, t, "the follower to forward writes", func() bool {
			_, err := api(t, c.Node(follower)).Put(ctx, &kvv1.PutRequest{Key: []byte("k"), Value: []byte("v")})
			return err == nil
		})
		inject(t, c, fault.Fault{Kind: fault.Cut, From: leader, To: follower, OneWay: true}) // the response is lost
		if put(follower) != kverr.Unknown {
			t.Error("a write whose response was lost: not done, want unknown")
		}
	})
}
