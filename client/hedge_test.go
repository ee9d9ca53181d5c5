package client_test

import (
	"context"
	"errors"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"google.golang.org/protobuf/proto"

	"kv/client"
	"kv/client/internal/worldtest"
	"kv/internal/test/must"
	"kv/node/nodetest/testsched"
	"kv/proto/fault"
	kvv1 "kv/proto/kv/v1"
	"kv/proto/kverr"
)

// step is how a member answers each attempt: after a time, with an error or, if that is nil, with success.
type step struct {
	after time.Duration
	err   error
}

func (s step) take(ctx context.Context) error {
	select {
	case <-time.After(s.after):
		return s.err
	case <-ctx.Done():
		return ctx.Err()
	}
}

// The first member gets the first attempt. The second attempt begins after 2.5 s, which is half of the timeout.
func TestFirstAttemptStaysOpen(t *testing.T) {
	const s, never = time.Second, time.Hour
	for name, tt := range map[string]struct {
		first, second step
		takes         time.Duration
		member        string // that gives the result
		err           error
		outcome       client.Outcome
	}{
		"both are slow":       {first: step{3 * s, nil}, second: step{3 * s, nil}, takes: 3 * s, member: "a"},
		"the first is paused": {first: step{never, nil}, second: step{s / 2, nil}, takes: 3 * s, member: "b"},
		"the second has no leader": {
			first: step{4 * s, nil}, second: step{0, kverr.ErrNoLeader}, takes: 4 * s, member: "a"},
		"the second refuses for good": {
			first: step{4 * s, nil}, second: step{0, kverr.ErrPermissionDenied}, takes: 4 * s, member: "a"},
		"the second has forgotten the session": {
			first: step{4 * s, nil}, second: step{0, kverr.ErrSessionUnknown}, takes: 4 * s, member: "a"},
		"the second asks for a long pause": {
			first: step{4 * s, nil}, second: step{0, kverr.ErrOverloaded.WithRetryAfter(time.Minute)},
			takes: 4 * s, member: "a"},
		"the first fails late": {
			first: step{3 * s, kverr.ErrLostLeadership}, second: step{2 * s, nil}, takes: 9 * s / 2, member: "b"},
		"the first has a result": {
			first: step{3 * s, kverr.ErrConflict}, second: step{never, nil},
			takes: 3 * s, err: client.ErrConflict, outcome: client.NotDone},
		"only the second answers": {
			first: step{never, nil}, second: step{0, kverr.ErrNoLeader},
			takes: 5 * s, err: client.ErrNoLeader, outcome: client.Unknown},
		"none answers": {
			first: step{never, nil}, second: step{never, nil},
			takes: 5 * s, err: client.ErrTimeout, outcome: client.Unknown},
	} {
		for way, opts := range map[string][]client.Option{"stream": nil, "unary": {client.WithUnaryCalls()}} {
			t.Run(name+"/"+way, func(t *testing.T) {
				synctest.Test(t, func(t *testing.T) {
					net := newSlowNet(t, make([]time.Duration, 2))
					var log putLog
					for i, answer := range []step{tt.first, tt.second} {
						log.record(net.members[i], func(ctx context.Context, _ int) error { return answer.take(ctx) })
					}
					began := time.Now()
					var attempts []time.Duration
					ctx := client.ObserveCalls(t.Context(), func(*kvv1.Call) func(string, bool) {
						return func(_ string, succeeded bool) {
							if !succeeded {
								attempts = append(attempts, time.Since(began))
							}
						}
					})
					put, err := newClient(t, net.addresses, append(opts, withDialer(net.dial))...).Put(ctx, "k", nil)
					took := time.Since(began)
					if took != tt.takes || put.Member != tt.member || !errors.Is(err, tt.err) {
						t.Errorf("after %v from %q: %v", took, put.Member, err)
					}
					if err != nil && client.OutcomeOf(err) != tt.outcome {
						t.Errorf("the outcome is %v: %v", client.OutcomeOf(err), err)
					}
					ids := log.all()
					if len(attempts) != len(ids) || !slices.Equal(attempts[:2], []time.Duration{0, 5 * s / 2}) {
						t.Errorf("%d attempts arrived, and the observer saw them after %v", len(ids), attempts)
					}
					if slices.ContainsFunc(ids, func(id *kvv1.RequestID) bool { return !proto.Equal(id, ids[0]) }) {
						t.Errorf("the request IDs differ: %v", ids)
					}
				})
			})
		}
	}
}

// The refusal of the first member proves nothing about the attempt that the second member has received.
func TestPutIsCanceledAfterARefusal(t *testing.T) {
	// With a third member, the second attempt runs as one that may be left open.
	for name, members := range map[string]int{"two members": 2, "three members": 3} {
		for way, opts := range map[string][]client.Option{"stream": nil, "unary": {client.WithUnaryCalls()}} {
			t.Run(name+"/"+way, func(t *testing.T) {
				synctest.Test(t, func(t *testing.T) {
					net := newSlowNet(t, make([]time.Duration, members))
					ctx, cancel := context.WithCancel(t.Context())
					defer cancel()
					var log putLog
					for _, m := range net.members {
						log.record(m, func(ctx context.Context, attempt int) error {
							if attempt == 1 {
								return kverr.ErrNoLeader
							}
							cancel()
							<-t.Context().Done() // the member gives no answer
							return ctx.Err()
						})
					}
					_, err := newClient(t, net.addresses, append(opts, withDialer(net.dial))...).Put(ctx, "k", nil)
					if !errors.Is(err, context.Canceled) || client.OutcomeOf(err) != client.Unknown {
						t.Errorf("the outcome is %v: %v", client.OutcomeOf(err), err)
					}
					if arrived := len(log.all()); arrived != 2 {
						t.Errorf("%d attempts arrived, want 2", arrived)
					}
				})
			})
		}
	}
}

// Every kind of request gets the answer of a member that needs more than half of the timeout.
func TestSlowAnswerArrives(t *testing.T) {
	for name, tt := range map[string]struct {
		do       request
		attempts int
	}{
		"get":  {get(), 2},
		"list": {list(), 2},
		"grant": {func(ctx context.Context, c *client.Client) error {
			return errorOf(c.Grant(ctx, time.Minute))
		}, 2},
		"must not be repeated": {func(ctx context.Context, c *client.Client) error {
			return errorOf(c.RemoveMember(ctx, "c"))
		}, 1},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				net, arrived := newSlowNet(t, make([]time.Duration, 2)), make(chan struct{}, 10)
				slowly := func(ctx context.Context) error {
					arrived <- struct{}{}
					return step{after: 3 * time.Second}.take(ctx)
				}
				for _, m := range net.members {
					m.script(answeringSlowly(slowly))
				}
				began := time.Now()
				err := tt.do(within(t, 5*time.Second), newClient(t, net.addresses, withDialer(net.dial)))
				if took := time.Since(began); err != nil || took != 3*time.Second || len(arrived) != tt.attempts {
					t.Errorf("after %v and %d attempts: %v", took, len(arrived), err)
				}
			})
		})
	}
}

// answeringSlowly scripts a member that calls wait before it answers a request of TestSlowAnswerArrives.
func answeringSlowly(wait func(context.Context) error) func(*member) {
	return func(m *member) {
		m.list = func(stream kvv1.KV_ListServer) error {
			return errors.Join(wait(stream.Context()), stream.Send(&kvv1.ListResponse{Header: m.header()}))
		}
		m.hook = func(ctx context.Context, req any, handle func() (any, error)) (any, error) {
			switch req.(type) {
			case *kvv1.GetRequest:
				return &kvv1.GetResponse{Header: m.header()}, wait(ctx)
			case *kvv1.GrantLeaseRequest:
				return &kvv1.GrantLeaseResponse{Header: m.header()}, wait(ctx)
			case *kvv1.RemoveMemberRequest:
				return &kvv1.RemoveMemberResponse{Header: m.header()}, wait(ctx)
			}
			return handle()
		}
	}
}

// A call that no member serves lasts until its deadline. Its error says why, and matches the error of the context.
func TestErrorMatchesTheContext(t *testing.T) {
	for name, stop := range map[string]func(*member){
		"no leader":   func(m *member) { m.script(refusing(kverr.ErrNoLeader)) },
		"unreachable": (*member).stop,
	} {
		t.Run(name, func(t *testing.T) {
			testsched.Virtual(t, func(t *testing.T) {
				m := newMember(t, "n1")
				stop(m)
				c := newClient(t, []string{m.address})
				for _, timeout := range []time.Duration{time.Millisecond, 300 * time.Millisecond, 5 * time.Second} {
					ctx, began := within(t, timeout), time.Now()
					_, err := c.Put(ctx, "k", nil)
					if took := time.Since(began); took != timeout || ctx.Err() == nil || !errors.Is(err, ctx.Err()) {
						t.Errorf("after %v of %v: %v", took, timeout, err)
					}
					cause := errors.Is(err, client.ErrNoLeader) || errors.Is(err, client.ErrUnreachable)
					if !cause || client.OutcomeOf(err) != client.NotDone || strings.Contains(err.Error(), "deadline") {
						t.Errorf("%v, %v", err, client.OutcomeOf(err))
					}
				}
			})
		})
	}
}

func TestPutOnSlowDisks(t *testing.T) {
	t.Parallel()
	worldtest.OnBothAPIs(t, 3, nil, func(t *testing.T, w *worldtest.World) {
		c := w.Dial()
		must.Get(c.Put(t.Context(), "k", nil))
		time.Sleep(time.Second)
		for _, name := range w.Names() {
			must.Do(w.Break(fault.Fault{Kind: fault.SlowDisk, Node: name, Delay: 3 * time.Second}))
		}
		began := time.Now()
		if _, err := c.Put(t.Context(), "k", nil); err != nil || time.Since(began) < 3*time.Second {
			t.Errorf("after %v: %v", time.Since(began), err)
		}
		must.Get(w.Heal())
		must.Get(w.Other.Put(t.Context(), "later", nil))
		if got := must.Get(w.Other.Get(t.Context(), "k")); got.KV.Version != 2 {
			t.Errorf("two puts have made %d versions", got.KV.Version)
		}
	})
}
