package client_test

import (
	"context"
	"errors"
	"net"
	"sync/atomic"
	"testing"
	"time"

	"kv/client"
	"kv/client/internal/worldtest"
	"kv/internal/test/must"
	"kv/node/nodetest/testsched"
)

// A client reaches only one member, through a forwarded port. It knows which member that is, whoever leads.
func TestForwardedPort(t *testing.T) {
	t.Parallel()
	worldtest.OnBothAPIs(t, 3, nil, func(t *testing.T, w *worldtest.World) {
		if w.Etcd { // a member of etcd puts its own ID into each header
			return
		}
		const port = "127.0.0.1:1"
		ctx, n2 := t.Context(), w.Addresses()[1]
		c := newClient(t, []string{port}, withDialer(func(ctx context.Context, address string) (net.Conn, error) {
			if address != port {
				return nil, errors.New("no route to host")
			}
			return testsched.TCP(t).Dial(ctx, n2, 0)
		}))
		for _, leader := range []string{"n1", "n3", "n2", "n1"} {
			if w.Leader() != leader {
				must.Get(w.Other.TransferLeadership(ctx, leader))
			}
			time.Sleep(time.Second) // n2 hears of the leader
			must.Get(c.Put(ctx, "k", nil))
			clone := c.Clone()
			defer clone.Close()
			for _, c := range []*client.Client{c, clone} {
				must.Get(c.Members(ctx))
				_, err := c.Status(ctx, "n2")
				if err != nil {
					t.Errorf("%s leads: status of n2: %v", leader, err)
				}
				_, err = c.Get(ctx, "k", client.At(leader))
				if err != nil {
					t.Errorf("%s leads: get at the leader: %v", leader, err)
				}
				_, err = c.Status(ctx, leader)
				if leader != "n2" && !errors.Is(err, client.ErrUnreachable) {
					t.Errorf("%s leads: status of the leader: %v", leader, err)
				}
				for _, name := range []string{leader, "n1", "n3"} {
					_, err := c.Put(ctx, "k", nil, client.Via(name))
					want := error(client.ErrUnreachable)
					if name == leader {
						want = nil
					}
					if !errors.Is(err, want) {
						t.Errorf("%s leads: put by way of %s: %v", leader, name, err)
					}
				}
				if c.Addresses()[0] != port {
					t.Errorf("%s leads: the next call tries %v", leader, c.Addresses())
				}
			}
		}
	})
}

// A load balancer connects a client to a follower, and its clone to the leader.
func TestLoadBalancerChoosesLeader(t *testing.T) {
	t.Parallel()
	worldtest.OnBothAPIs(t, 3, nil, func(t *testing.T, w *worldtest.World) {
		if w.Etcd {
			return
		}
		const balancer = "127.0.0.1:1"
		var chosen atomic.Int32
		chosen.Store(1)
		c := newClient(t, []string{balancer}, withDialer(func(ctx context.Context, address string) (net.Conn, error) {
			if address != balancer {
				return nil, errors.New("no route to host")
			}
			return testsched.TCP(t).Dial(ctx, w.Addresses()[chosen.Load()], 0)
		}))
		if w.Leader() != "n1" {
			must.Get(w.Other.TransferLeadership(t.Context(), "n1"))
		}
		must.Get(c.Put(t.Context(), "k", nil))
		chosen.Store(0)
		clone := c.Clone()
		defer clone.Close()
		_, err := clone.Status(t.Context(), "n1")
		if err != nil {
			t.Error(err)
		}
	})
}
