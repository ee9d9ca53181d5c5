package client_test

import (
	"context"
	"errors"
	"testing"
	"testing/synctest"
	"time"

	"kv/client"
	kvv1 "kv/proto/kv/v1"
	"kv/proto/kverr"
)

// answeringAt scripts a member whose writes end at a time. Until then it is applying an entry, or idle.
func answeringAt(end time.Time, applying bool) func(*member) {
	return func(m *member) {
		m.hook = func(ctx context.Context, req any, handle func() (any, error)) (resp any, err error) {
			switch req.(type) {
			case *kvv1.DeleteRequest:
				resp = &kvv1.DeleteResponse{Header: m.header()}
			case *kvv1.TxnRequest:
				resp = &kvv1.TxnResponse{Header: m.header()}
			case *kvv1.RevokeLeaseRequest:
				resp = &kvv1.RevokeLeaseResponse{Header: m.header()}
			default:
				return handle()
			}
			select {
			case <-time.After(time.Until(end)):
			case <-ctx.Done():
			}
			return resp, ctx.Err()
		}
		m.status = func() (*kvv1.StatusResponse, error) {
			status := &kvv1.StatusResponse{Header: m.header()}
			if applying && time.Now().Before(end) {
				status.CommitIndex = 1
			}
			return status, nil
		}
	}
}

func TestLargeDeletionOutlastsTheTimeout(t *testing.T) {
	const timeout, work = 5 * time.Second, 23 * time.Second
	deleteRange := func(ctx context.Context, c *client.Client) error {
		_, err := c.DeleteRange(ctx, client.Prefix("k"))
		return err
	}
	for name, tt := range map[string]struct {
		do       func(context.Context, *client.Client) error
		applying bool
		takes    time.Duration
	}{
		"range":       {deleteRange, true, work},
		"idle member": {deleteRange, false, timeout},
		"deadline": {func(ctx context.Context, c *client.Client) error {
			ctx, cancel := context.WithTimeout(ctx, timeout)
			defer cancel()
			return deleteRange(ctx, c)
		}, true, timeout},
		"chosen timeout": {func(ctx context.Context, c *client.Client) error {
			bounded := c.Clone(client.WithTimeout(timeout))
			defer bounded.Close()
			return deleteRange(ctx, bounded)
		}, true, timeout},
		"one key": {func(ctx context.Context, c *client.Client) error {
			_, err := c.Delete(ctx, "k")
			return err
		}, true, timeout},
		"lease": {func(ctx context.Context, c *client.Client) error {
			_, err := c.Revoke(ctx, 1)
			return err
		}, true, work},
		"transaction": {func(ctx context.Context, c *client.Client) error {
			_, err := c.Txn(ctx, client.Txn{Else: []client.Op{client.OpDeleteRange(client.Prefix("k"))}})
			return err
		}, true, work},
		"nested transaction": {func(ctx context.Context, c *client.Client) error {
			inner := client.Txn{Then: []client.Op{client.OpDeleteRange(client.Prefix("k"))}}
			return errorOf(c.Txn(ctx, client.Txn{Then: []client.Op{client.OpTxn(inner)}}))
		}, true, work},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				net, began := newSlowNet(t, make([]time.Duration, 3)), time.Now()
				for _, m := range net.members {
					m.script(answeringAt(began.Add(work), tt.applying))
				}
				err := tt.do(t.Context(), newClient(t, net.addresses, withDialer(net.dial), client.WithUnaryCalls()))
				if took := time.Since(began); took.Round(time.Second) != tt.takes {
					t.Errorf("took %v, not %v", took, tt.takes)
				}
				timedOut := errors.Is(err, client.ErrTimeout) && client.OutcomeOf(err) == client.Unknown
				if tt.takes == work && err != nil || tt.takes == timeout && !timedOut {
					t.Errorf("error %v", err)
				}
			})
		})
	}
}

// A lease of a few seconds must not end because its renewal waits at a leader that is frozen.
func TestRenewalLeavesASilentLeader(t *testing.T) {
	leavesASilentLeader(t, func(ctx context.Context, c *client.Client) error {
		_, err := c.KeepAlive(ctx, 1)
		return err
	})
}

func TestLargePutLeavesASilentLeader(t *testing.T) {
	leavesASilentLeader(t, func(ctx context.Context, c *client.Client) error {
		_, err := c.Put(ctx, "k", make([]byte, 1<<20)) // too large for the stream
		return err
	})
}

func leavesASilentLeader(t *testing.T, call func(context.Context, *client.Client) error) {
	synctest.Test(t, func(t *testing.T) {
		net, began := newSlowNet(t, make([]time.Duration, 2)), time.Now()
		old, successor := net.members[0], net.members[1]
		header := func() *kvv1.Header {
			h := old.header()
			if time.Since(began) >= time.Second {
				h.Leader = &kvv1.Leader{Name: successor.name, Address: successor.address, Term: 2}
			}
			return h
		}
		old.script(func(m *member) {
			m.hook = func(ctx context.Context, req any, handle func() (any, error)) (any, error) {
				if _, status := req.(*kvv1.StatusRequest); !status || time.Since(began) > 0 {
					<-ctx.Done()
					return nil, ctx.Err()
				}
				return handle()
			}
		})
		successor.script(func(m *member) {
			m.hook = func(_ context.Context, req any, _ func() (any, error)) (any, error) {
				switch req.(type) {
				case *kvv1.StatusRequest:
					return &kvv1.StatusResponse{Header: header()}, nil
				case *kvv1.PutRequest:
					return &kvv1.PutResponse{Header: header()}, nil
				case *kvv1.KeepAliveLeaseRequest:
					return &kvv1.KeepAliveLeaseResponse{Header: header()}, nil
				}
				return nil, errors.ErrUnsupported
			}
		})
		err := call(t.Context(), newClient(t, net.addresses, withDialer(net.dial)))
		if took := time.Since(began); err != nil || took < time.Second || took > 1200*time.Millisecond {
			t.Errorf("after %v: %v", took, err)
		}
	})
}

// The member is still applying a deletion when the timeout is over. It refuses the attempt that follows.
func TestOutcomeOfALargeDeletionStaysUnknown(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		net, began := newSlowNet(t, make([]time.Duration, 1)), time.Now()
		net.members[0].script(func(m *member) {
			answeringAt(began.Add(time.Minute), true)(m)
			applying := m.hook
			m.hook = func(ctx context.Context, req any, handle func() (any, error)) (any, error) {
				if _, deletes := req.(*kvv1.DeleteRequest); deletes && time.Since(began) > time.Second {
					return nil, kverr.ErrPermissionDenied
				}
				return applying(ctx, req, handle)
			}
		})
		c := newClient(t, net.addresses, withDialer(net.dial), client.WithUnaryCalls())
		_, err := c.DeleteRange(t.Context(), client.Prefix("k"))
		if !errors.Is(err, client.ErrPermissionDenied) || client.OutcomeOf(err) != client.Unknown {
			t.Errorf("the first attempt may be executed, but the outcome is %v: %v", client.OutcomeOf(err), err)
		}
	})
}
