package client_test

import (
	"context"
	"errors"
	"fmt"
	"net"
	"sync"
	"testing"
	"time"

	"kv/client"
	"kv/client/concurrency"
	"kv/client/internal/worldtest"
	"kv/internal/test/must"
	"kv/node/nodetest/testsched"
	kvv1 "kv/proto/kv/v1"
)

func TestRenewalsShareMessages(t *testing.T) {
	t.Parallel()
	testsched.Virtual(t, func(t *testing.T) {
		const renewals = 200
		m := newMember(t, "n1")
		m.script(func(m *member) {
			m.hook = func(_ context.Context, req any, handle func() (any, error)) (any, error) {
				r, renews := req.(*kvv1.KeepAliveLeaseRequest)
				if !renews {
					return handle()
				}
				time.Sleep(time.Second)
				return &kvv1.KeepAliveLeaseResponse{TtlMs: r.Lease}, nil
			}
		})
		c := newClient(t, []string{m.address})
		ctx := client.ObserveCalls(within(t, time.Minute), func(call *kvv1.Call) func(string, bool) {
			t.Errorf("an observer of keys sees %v", call)
			return nil
		})
		var calls sync.WaitGroup
		for id := range client.LeaseID(renewals) {
			calls.Go(func() {
				if kept, err := c.KeepAlive(ctx, id); err != nil || kept.TTL != time.Duration(id)*time.Millisecond {
					t.Errorf("lease %d: %+v, %v", id, kept, err)
				}
			})
		}
		calls.Wait()
		if streams, messages := m.streams.Load(), m.messages.Load(); streams != 1 || messages > renewals/2 {
			t.Errorf("%d renewals took %d messages on %d streams", renewals, messages, streams)
		}
	})
}

// Renewals that share a message get their own answers, also from a follower, and after the leader has changed.
func TestRenewalsOfLiveAndEndedLeases(t *testing.T) {
	t.Parallel()
	testsched.Virtual(t, func(t *testing.T) {
		w, ctx := worldtest.New(t, 3, nil, false), t.Context()
		const leases, port = 30, "127.0.0.1:1"
		ttlOf := func(id client.LeaseID) time.Duration { return time.Duration(id) * time.Minute }
		for id := client.LeaseID(1); id <= leases; id++ {
			switch id % 3 {
			case 0:
				must.Get(w.Other.GrantID(ctx, id, ttlOf(id)))
			case 1:
				must.Get(w.Other.GrantID(ctx, id, 100*time.Millisecond))
			}
		}
		atN2 := newClient(t, []string{port}, withDialer(func(ctx context.Context, address string) (net.Conn, error) {
			if address != port {
				return nil, errors.New("no route to host")
			}
			return testsched.TCP(t).Dial(ctx, w.Addresses()[1], 0)
		}))
		for _, leader := range []string{"n1", "n2", "n3"} {
			if w.Leader() != leader {
				must.Get(w.Other.TransferLeadership(ctx, leader))
			}
			time.Sleep(10 * time.Second) // the short leases end, and the others get checkpoints
			var calls sync.WaitGroup
			for id := client.LeaseID(1); id <= leases; id++ {
				calls.Go(func() {
					kept, err := atN2.KeepAlive(ctx, id)
					if id%3 != 0 {
						if !errors.Is(err, client.ErrLeaseNotFound) {
							t.Errorf("%s leads: the renewal of the ended lease %d: %+v, %v", leader, id, kept, err)
						}
						return
					}
					lease, _ := w.Other.TimeToLive(ctx, id)
					if err != nil || kept.TTL != ttlOf(id) || lease.Remaining < ttlOf(id)-5*time.Second {
						t.Errorf("%s leads: the renewal of %+v: %+v, %v", leader, lease, kept, err)
					}
				})
			}
			calls.Wait()
		}
	})
}

// uplink sends a megabyte a second.
type uplink struct{ net.Conn }

func (u uplink) Write(data []byte) (int, error) {
	time.Sleep(time.Duration(len(data)) * time.Microsecond)
	return u.Conn.Write(data)
}

func TestRenewalsPassQueuedWrites(t *testing.T) {
	t.Parallel()
	worldtest.OnKVAPI(t, func(t *testing.T, w *worldtest.World) {
		ctx := within(t, time.Minute)
		c := w.Dial(withDialer(func(ctx context.Context, address string) (net.Conn, error) {
			conn, err := testsched.TCP(t).Dial(ctx, address, 0)
			return uplink{conn}, err
		}))
		session := must.Get(concurrency.NewSession(ctx, c, 2*time.Second))
		defer session.Close(ctx)
		var puts sync.WaitGroup
		for i := range 60 { // they need 6 s
			puts.Go(func() { must.Get(c.Put(ctx, fmt.Sprint(i), make([]byte, 100_000))) })
		}
		puts.Wait()
		if err := session.Err(); err != nil {
			t.Errorf("a session has ended behind the writes of its own client: %v", err)
		}
	})
}
