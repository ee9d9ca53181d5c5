package client_test

import (
	"context"
	"errors"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"google.golang.org/grpc"
	"google.golang.org/protobuf/proto"

	"kv/client"
	"kv/client/internal/worldtest"
	"kv/internal/test/must"
	"kv/node/nodetest/testsched"
	kvv1 "kv/proto/kv/v1"
	"kv/proto/kverr"
)

// putLog has the request IDs of all attempts that reach some members, in order.
type putLog struct {
	mu   sync.Mutex
	seen []*kvv1.RequestID
}

// record adds the puts of a member. If then returns an error for the nth attempt, the member
// answers with it and does not execute the put.
func (l *putLog) record(m *member, then func(ctx context.Context, n int) error) {
	m.script(func(m *member) {
		m.hook = func(ctx context.Context, req any, handle func() (any, error)) (any, error) {
			put, ok := req.(*kvv1.PutRequest)
			if !ok {
				return handle()
			}
			l.mu.Lock()
			l.seen = append(l.seen, put.RequestId)
			n := len(l.seen)
			l.mu.Unlock()
			if err := then(ctx, n); err != nil {
				return nil, err
			}
			return handle()
		}
	})
}

func (l *putLog) all() []*kvv1.RequestID {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.seen
}

func TestLostWriteIsRetriedAndExecutedOnce(t *testing.T) {
	t.Parallel()
	for name, lose := range map[string]func(m *member, ctx context.Context) error{
		"connection cut":  func(m *member, ctx context.Context) error { m.cut(); <-ctx.Done(); return ctx.Err() },
		"paused":          func(_ *member, ctx context.Context) error { <-ctx.Done(); return ctx.Err() },
		"leadership lost": func(*member, context.Context) error { return kverr.ErrLostLeadership },
		"stopped":         func(*member, context.Context) error { return kverr.ErrShutdown },
		"disk fault":      func(*member, context.Context) error { return errors.New("disk") },
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			testsched.Virtual(t, func(t *testing.T) {
				st, ms := newCluster(t, "n1", "n2")
				ms[0].script(func(m *member) {
					m.hook = func(ctx context.Context, req any, handle func() (any, error)) (any, error) {
						resp, err := handle() // executed, but the response is lost
						if _, write := req.(*kvv1.PutRequest); !write {
							return resp, err
						}
						return nil, lose(ms[0], ctx)
					}
				})
				c := newClient(t, []string{ms[0].address, ms[1].address})
				r, err := c.Put(within(t, 3*time.Second), "k", nil)
				if err != nil || r.Revision != 1 {
					t.Errorf("%+v, %v", r, err)
				}
				if st.executed != 1 {
					t.Errorf("executed %d times", st.executed)
				}
			})
		})
	}
}

func TestRequestIDsOfAttempts(t *testing.T) {
	t.Parallel()
	testsched.Virtual(t, func(t *testing.T) {
		m := newMember(t, "n1")
		var log putLog
		log.record(m, func(_ context.Context, n int) error {
			if n%2 == 1 {
				return kverr.ErrNoLeader
			}
			return nil
		})
		c := newClient(t, []string{m.address})
		for range 3 {
			if _, err := c.Put(within(t, 10*time.Second), "k", nil); err != nil {
				t.Fatal(err)
			}
		}
		for i, got := range log.all() {
			if want := uint64(i/2 + 1); got.Sequence != want || got.Acknowledged != want || got.Session == 0 || got.Session != log.all()[0].Session {
				t.Errorf("attempt %d: %v", i, got)
			}
		}
	})
}

func TestAbandonedWriteIsAcknowledged(t *testing.T) {
	t.Parallel()
	testsched.Virtual(t, func(t *testing.T) {
		m := newMember(t, "n1")
		first, giveUp := context.WithCancel(within(t, 10*time.Second))
		var log putLog
		log.record(m, func(ctx context.Context, n int) error {
			if n == 1 {
				giveUp()
				<-ctx.Done()
				return ctx.Err()
			}
			return nil
		})
		c := newClient(t, []string{m.address})
		if _, err := c.Put(first, "k", nil); client.OutcomeOf(err) != client.Unknown {
			t.Errorf("%v", err)
		}
		if _, err := c.Put(within(t, 10*time.Second), "k", nil); err != nil {
			t.Error(err)
		}
		if got := log.all()[1]; got.Sequence != 2 || got.Acknowledged != 2 {
			t.Errorf("%v", got)
		}
	})
}

func TestOutcomeAfterLostAttempt(t *testing.T) {
	t.Parallel()
	for later, want := range map[*kverr.Error]client.Outcome{
		kverr.ErrConflict.WithRevision(4):            client.NotDone,
		kverr.ErrLeaseNotFound:                       client.NotDone,
		kverr.ErrLeaseExists:                         client.NotDone,
		kverr.ErrKeyNotFound:                         client.NotDone,
		kverr.ErrTooManyLeases:                       client.NotDone,
		kverr.ErrResultTooLarge:                      client.NotDone,
		kverr.ErrCompacted:                           client.NotDone,
		kverr.ErrFutureRevision:                      client.NotDone,
		kverr.ErrQuota:                               client.NotDone,
		kverr.ErrValueTooLarge:                       client.Unknown,
		kverr.ErrPermissionDenied:                    client.Unknown,
		kverr.ErrInvalid:                             client.Unknown,
		kverr.ErrSequence:                            client.Unknown,
		kverr.ErrSessionUnknown:                      client.Unknown,
		kverr.ErrOverloaded.WithRetryAfter(1e9 * 60): client.Unknown,
	} {
		t.Run(later.Reason, func(t *testing.T) {
			t.Parallel()
			testsched.Virtual(t, func(t *testing.T) {
				m := newMember(t, "n1")
				var log putLog
				log.record(m, func(_ context.Context, n int) error {
					if n == 1 {
						return kverr.ErrLostLeadership
					}
					return later
				})
				c := newClient(t, []string{m.address})
				_, err := c.Put(within(t, 20*time.Second), "k", nil)
				if !errors.Is(err, later) || client.OutcomeOf(err) != want {
					t.Errorf("%v, %v", err, client.OutcomeOf(err))
				}
				if unknown := strings.Contains(err.Error(), "an earlier attempt may have succeeded"); unknown != (want == client.Unknown) || !strings.Contains(err.Error(), later.Text) {
					t.Errorf("text %q", err)
				}
				for _, got := range log.all() {
					if got.Session != log.all()[0].Session || got.Sequence != 1 {
						t.Errorf("sent again as %v", got)
					}
				}
			})
		})
	}
}

func TestTimeoutAfterLostAttempt(t *testing.T) {
	t.Parallel()
	testsched.Virtual(t, func(t *testing.T) {
		m := newMember(t, "n1")
		var log putLog
		log.record(m, func(_ context.Context, n int) error {
			switch n {
			case 1:
				return kverr.ErrShutdown
			case 2, 3:
				return kverr.ErrNoLeader
			default: // later than the call may wait
				return kverr.ErrNoLeader.WithRetryAfter(time.Minute)
			}
		})
		c := newClient(t, []string{m.address})
		_, err := c.Put(within(t, 20*time.Second), "k", nil)
		if client.OutcomeOf(err) != client.Unknown || !errors.Is(err, client.ErrNoLeader) {
			t.Errorf("%v, %v", err, client.OutcomeOf(err))
		}
		if len(log.all()) != 4 {
			t.Errorf("%d attempts", len(log.all()))
		}
	})
}

func TestExpiredSessionIsReplaced(t *testing.T) {
	t.Parallel()
	testsched.Virtual(t, func(t *testing.T) {
		st, ms := newCluster(t, "n1")
		var log putLog
		var forgotten atomic.Uint64
		log.record(ms[0], func(_ context.Context, n int) error {
			log.mu.Lock()
			defer log.mu.Unlock()
			if n == 2 {
				forgotten.Store(log.seen[0].Session)
			}
			if log.seen[n-1].Session == forgotten.Load() {
				return kverr.ErrSessionUnknown.WithAppliedIndex(77)
			}
			return nil
		})
		c := newClient(t, []string{ms[0].address})
		for range 2 {
			if _, err := c.Put(within(t, 10*time.Second), "k", nil); err != nil {
				t.Fatal(err)
			}
		}
		seen := log.all()
		if got := seen[len(seen)-1]; got.Opened != 77 || got.Sequence != 1 || got.Session == seen[0].Session {
			t.Errorf("%v", got)
		}
		if st.executed != 2 {
			t.Errorf("executed %d times", st.executed)
		}
	})
}

// A store that has forgotten sessions knows a new one by the index at which it was opened. The
// first write of a client must show one: once an attempt is lost, a refusal proves nothing.
func TestFirstWriteOfNewSession(t *testing.T) {
	t.Parallel()
	testsched.Virtual(t, func(t *testing.T) {
		for name, write := range map[string]func(context.Context, *client.Client, string) error{
			"any": func(ctx context.Context, c *client.Client, _ string) error {
				_, err := c.Put(ctx, "k", nil)
				return err
			},
			"via": func(ctx context.Context, c *client.Client, member string) error {
				_, err := c.Put(ctx, "k", nil, client.Via(member))
				return err
			},
		} {
			m := newMember(t, "n1")
			m.script(func(m *member) {
				m.status = func() (*kvv1.StatusResponse, error) {
					h := m.header()
					h.AppliedIndex = 50
					return &kvv1.StatusResponse{Header: h}, nil
				}
			})
			var log putLog
			log.record(m, func(ctx context.Context, n int) error {
				if n == 1 {
					m.cut()
					<-ctx.Done()
					return ctx.Err()
				}
				if log.all()[n-1].Opened < 40 {
					return kverr.ErrSessionUnknown.WithAppliedIndex(50)
				}
				return nil
			})
			addresses := []string{m.address}
			if name == "via" {
				addresses = []string{deadAddress(t)}
			}
			if err := write(within(t, 20*time.Second), newClient(t, addresses), m.address); err != nil {
				t.Errorf("%s: %v, %v", name, err, client.OutcomeOf(err))
			}
		}
	})
}

// The answer to a put is lost, and a read shows the client a later index. If the retry named that index, a store that
// has forgotten the session would take it for a new one, and execute the put again.
func TestRetryDoesNotPassForANewSession(t *testing.T) {
	t.Parallel()
	worldtest.OnKVAPI(t, func(t *testing.T, w *worldtest.World) {
		var c *client.Client
		var opened []uint64
		c = w.DialWithAnswers(func(req any) error {
			put, ok := req.(*kvv1.PutRequest)
			if !ok {
				return nil
			}
			opened = append(opened, put.GetRequestId().GetOpened())
			if len(opened) > 1 {
				return nil
			}
			must.Get(c.Get(t.Context(), "k"))
			return kverr.ErrLostLeadership
		})
		must.Get(c.Put(t.Context(), "k", nil))
		if len(opened) != 2 || opened[0] != opened[1] {
			t.Errorf("both attempts must name the index at which their session was opened, but name %v", opened)
		}
	})
}

func TestConcurrentWritesExecuteOnce(t *testing.T) {
	t.Parallel()
	testsched.Virtual(t, func(t *testing.T) {
		st, ms := newCluster(t, "n1", "n2")
		var n, lost atomic.Int64
		for _, m := range ms {
			m.script(func(m *member) {
				m.hook = func(_ context.Context, req any, handle func() (any, error)) (any, error) {
					resp, err := handle()
					if _, ok := req.(*kvv1.PutRequest); ok && n.Add(1)%50 == 0 {
						lost.Add(1)
						m.cut()
					}
					return resp, err
				}
			})
		}
		c := newClient(t, []string{ms[0].address, ms[1].address})
		const workers, each = 8, 100
		var wg sync.WaitGroup
		for range workers {
			wg.Go(func() {
				for range each {
					if _, err := c.Put(within(t, 20*time.Second), "k", []byte("v")); err != nil {
						t.Error(err)
					}
				}
			})
		}
		wg.Wait()
		if lost.Load() == 0 || n.Load() <= workers*each {
			t.Errorf("%d connections broken, %d attempts: the test shows nothing", lost.Load(), n.Load())
		}
		if st.executed != workers*each || st.keys["k"].Version != workers*each {
			t.Errorf("%d writes were executed %d times", workers*each, st.executed)
		}
	})
}

// Each attempt seems to be sent, and gets no answer.
func TestWriteIsRepeatedOnlyWithItsRequestID(t *testing.T) {
	t.Parallel()
	testsched.Virtual(t, func(t *testing.T) {
		var ids []*kvv1.RequestID // of the attempts; nil for an attempt without one
		lose := func(
			ctx context.Context, method string, req, resp any, cc *grpc.ClientConn,
			invoke grpc.UnaryInvoker, opts ...grpc.CallOption,
		) error {
			switch req := req.(type) {
			case *kvv1.StatusRequest, *kvv1.MembersRequest:
				return invoke(ctx, method, req, resp, cc, opts...)
			case *kvv1.GetRequest: // Revert reads the key first
				return nil
			case interface{ GetRequestId() *kvv1.RequestID }:
				ids = append(ids, proto.CloneOf(req.GetRequestId()))
			default:
				ids = append(ids, nil)
			}
			kverr.SentMarkOf(ctx).Note(true)
			return kverr.ErrLostConnection
		}
		ctx, losing := t.Context(), client.WithDialOptions(grpc.WithUnaryInterceptor(lose))
		c := newClient(t, []string{newMember(t, "n1").address}, client.WithUnaryCalls(), losing)
		check := func(write string, err error) {
			t.Helper()
			if outcome := client.OutcomeOf(err); outcome != client.Unknown {
				t.Errorf("%s may have been executed, but its outcome is %v: %v", write, outcome, err)
			}
			looksNew := func(id *kvv1.RequestID) bool { return id.GetSequence() == 0 || !proto.Equal(id, ids[0]) }
			if len(ids) > 1 && slices.ContainsFunc(ids, looksNew) {
				t.Errorf("%s could be executed twice: its attempts have the request IDs %v", write, ids)
			}
			ids = nil
		}
		check("Put", errorOf(c.Put(ctx, "k", nil)))
		check("Delete", errorOf(c.Delete(ctx, "k")))
		check("DeleteRange", errorOf(c.DeleteRange(ctx, client.Prefix("k"))))
		for _, op := range []client.Op{client.OpPut("k", nil), client.OpDelete("k")} {
			inElse := client.Txn{Else: []client.Op{client.OpGet("other"), op}}
			check("Txn", errorOf(c.Txn(ctx, client.Txn{Then: []client.Op{op}})))
			check("Txn with Else", errorOf(c.Txn(ctx, inElse)))
			check("a nested Txn", errorOf(c.Txn(ctx, client.Txn{Then: []client.Op{client.OpTxn(inElse)}})))
		}
		check("Revert", errorOf(c.Revert(ctx, "k", 1)))
		check("Compact", errorOf(c.Compact(ctx, 1)))
		check("Grant", errorOf(c.Grant(ctx, time.Hour)))
		check("Revoke", errorOf(c.Revoke(ctx, 1)))
		check("AddUser", c.AddUser(ctx, "alice", client.Grants{}))
		check("SetGrants", c.SetGrants(ctx, "alice", client.Grants{}))
		check("RemoveUser", c.RemoveUser(ctx, "alice"))
		check("RemoveMember", errorOf(c.RemoveMember(ctx, "n2")))
		check("TransferLeadership", errorOf(c.TransferLeadership(ctx, "n2")))
	})
}
