package concurrency_test

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"google.golang.org/grpc"
	"google.golang.org/protobuf/proto"

	"kv/client"
	"kv/client/concurrency"
	"kv/client/etcdtest"
	"kv/client/internal/worldtest"
	"kv/internal/test/must"
	"kv/node"
	"kv/node/nodetest/testsched"
	kvv1 "kv/proto/kv/v1"
	"kv/proto/kverr"
)

// mishap is what happens to a write. send delivers a copy of it, whatever has become of the caller's context.
type mishap func(ctx context.Context, send func()) error

func refused(context.Context, func()) error { return kverr.ErrInvalid }

func unanswered(ctx context.Context, _ func()) error {
	<-ctx.Done()
	return ctx.Err()
}

// late returns a mishap in which a write arrives after a delay, and the caller does not get the answer.
func late(delay time.Duration, meanwhile mishap) mishap {
	return func(ctx context.Context, send func()) error {
		time.AfterFunc(delay, send)
		return meanwhile(ctx, nil)
	}
}

// lostForGood is an unknown outcome after which the client makes no further attempt.
func lostForGood(context.Context, func()) error { return kverr.ErrInvalid.WithOutcome(kverr.Unknown) }

// unlucky is a client whose puts, deletions and transactions that write meet with a mishap.
type unlucky struct {
	*client.Client
	mishap atomic.Pointer[mishap]
}

func (w *world) unlucky() *unlucky {
	u := new(unlucky)
	intercept := func(ctx context.Context, method string, req, resp any, cc *grpc.ClientConn, next grpc.UnaryInvoker,
		opts ...grpc.CallOption,
	) error {
		happen := u.mishap.Load()
		if happen == nil || !isWrite(req) {
			return next(ctx, method, req, resp, cc, opts...)
		}
		kverr.SentMarkOf(ctx).Note(true)
		req, resp = proto.Clone(req.(proto.Message)), proto.Clone(resp.(proto.Message))
		return (*happen)(ctx, func() { _ = next(context.WithoutCancel(ctx), method, req, resp, cc) })
	}
	u.Client = w.Dial(client.WithUnaryCalls(), client.WithDialOptions(grpc.WithUnaryInterceptor(intercept)))
	return u
}

func isWrite(req any) bool {
	switch r := req.(type) {
	case *kvv1.PutRequest, *kvv1.DeleteRequest:
		return true
	case *kvv1.TxnRequest:
		return r.GetRequestId() != nil
	}
	return false
}

func (u *unlucky) always(m mishap) { u.mishap.Store(&m) }

func (u *unlucky) once(m mishap) {
	u.always(func(ctx context.Context, send func()) error {
		u.recover()
		return m(ctx, send)
	})
}

func (u *unlucky) recover() { u.mishap.Store(nil) }

func ended() context.Context {
	ctx, cancel := context.WithCancel(context.Background())
	cancel()
	return ctx
}

func (w *world) isHeld(m *concurrency.Mutex) bool {
	return must.Get(w.Other.Txn(w.T.Context(), client.Txn{If: []client.Compare{m.Held()}})).Succeeded
}

func TestReleaseAfterTheContextHasEnded(t *testing.T) {
	t.Parallel()
	onBothAPIs(t, 1, nil, func(t *testing.T, w *world) {
		s := w.session(w.Dial())
		m, e := concurrency.NewMutex(s, "q"), concurrency.NewElection(s, "q")
		campaign := func(ctx context.Context) error { return e.Campaign(ctx, []byte("me")) }
		pairs := [][2]func(context.Context) error{{m.Lock, m.Unlock}, {campaign, e.Resign}, {m.Lock, s.Close}}
		for i, pair := range pairs {
			must.Do(pair[0](t.Context()))
			if err := pair[1](ended()); err != nil || len(w.Keys("q/")) > 0 || m.Token()+e.Token() != 0 {
				t.Errorf("release %d: %v; the keys are %v", i, err, w.Keys("q/"))
			}
		}
	})
}

// The release of one goroutine goes on in the background, while another one gets the same Mutex.
func TestLateUnlockReleasesOnlyItsOwnLock(t *testing.T) {
	t.Parallel()
	onBothAPIs(t, 1, nil, func(t *testing.T, w *world) {
		c := w.unlucky()
		m := concurrency.NewMutex(w.session(c.Client), "q")
		must.Do(m.Lock(t.Context()))
		first, next := m.Held().Key, make(chan error)
		go func() { next <- m.Lock(t.Context()) }()
		awaitKeys(t, w.Other, "q", 2)

		c.always(late(10*time.Second, unanswered))
		began := time.Now()
		if err := m.Unlock(ended()); err != nil || m.Token() != 0 || time.Since(began) != 2*time.Second {
			t.Errorf("after %v: %v, and the token is %d", time.Since(began), err, m.Token())
		}
		must.Do(<-next)
		c.recover()
		time.Sleep(time.Minute)
		if keys := w.Keys("q/"); !w.isHeld(m) || m.Token() == 0 || len(keys) != 1 || keys[0] == first {
			t.Errorf("the second goroutine has lost the lock: the keys are %v", keys)
		}
	})
}

func TestUnlockGoesOnInTheBackground(t *testing.T) {
	t.Parallel()
	onBothAPIs(t, 1, nil, func(t *testing.T, w *world) {
		c := w.unlucky()
		m := concurrency.NewMutex(w.session(c.Client), "q")
		must.Do(m.Lock(t.Context()))
		c.always(refused)
		if err := m.Unlock(ended()); err != nil || m.Token() != 0 || len(w.Keys("q/")) != 1 {
			t.Errorf("%v, and the token is %d", err, m.Token())
		}
		time.Sleep(time.Minute)
		c.recover()
		w.ExpectFree("q", 2*time.Second)
	})
}

// outage kills some members, waits until the others have noticed, and returns a function that starts them again.
func (w *world) outage(names ...string) (end func()) {
	for _, name := range names {
		must.Do(w.Kill(w.T.Context(), name))
	}
	time.Sleep(4 * time.Second)
	return func() {
		for _, name := range names {
			must.Do(w.Start(w.T.Context(), name))
		}
	}
}

// The context has no deadline, and the outage outlasts the client's timeout.
func TestReleaseOutlastsTheTimeoutOfTheClient(t *testing.T) {
	testsched.Slow(t)
	t.Parallel()
	onBothAPIs(t, 2, nil, func(t *testing.T, w *world) {
		c := w.unlucky()
		s := w.session(c.Client)
		m, e := concurrency.NewMutex(s, "lock"), concurrency.NewElection(s, "election")
		for name, begin := range map[string]func() (end func()){
			"no majority": func() func() { return w.outage("n1") },
			"no member":   func() func() { return w.outage("n1", "n2") },
			"no leader": func() func() {
				c.always(func(context.Context, func()) error { return kverr.ErrNoLeader })
				return c.recover
			},
		} {
			must.Do(m.Lock(t.Context()))
			must.Do(e.Campaign(t.Context(), nil))
			end := begin()
			err := errors.Join(m.Unlock(context.Background()), e.Resign(context.Background()))
			if err != nil || m.Token()+e.Token() != 0 {
				t.Fatalf("%s: %v; the tokens are %d and %d", name, err, m.Token(), e.Token())
			}
			end()
			w.ExpectFree("lock", 30*time.Second)
			w.ExpectFree("election", 30*time.Second)
		}
	})
}

// The connect timeout ends each attempt long before the client's timeout does.
func TestReleaseOutlastsTheConnectTimeout(t *testing.T) {
	t.Parallel()
	onBothAPIs(t, 1, nil, func(t *testing.T, w *world) {
		s := w.session(w.Dial(client.WithConnectTimeout(time.Second)))
		m, e := concurrency.NewMutex(s, "lock"), concurrency.NewElection(s, "election")
		must.Do(m.Lock(t.Context()))
		must.Do(e.Campaign(t.Context(), nil))
		end := w.outage("n1")
		err := errors.Join(m.Unlock(context.Background()), e.Resign(context.Background()))
		if err != nil || m.Token()+e.Token() != 0 {
			t.Fatalf("%v; the tokens are %d and %d", err, m.Token(), e.Token())
		}
		end()
		w.ExpectFree("lock", 30*time.Second)
		w.ExpectFree("election", 30*time.Second)
	})
}

// Close ends the release in the background. The lease then takes the key with it: at once if Close can revoke the
// lease, and otherwise after its time to live.
func TestCloseAfterUnlockInAnOutage(t *testing.T) {
	t.Parallel()
	onBothAPIs(t, 1, nil, func(t *testing.T, w *world) {
		const ttl = time.Minute
		for _, tt := range []struct {
			backAfter, freeWithin time.Duration
			fails                 bool
		}{{time.Second, time.Second, false}, {10 * time.Second, 2 * ttl, true}} {
			s := must.Get(concurrency.NewSession(t.Context(), w.Dial(), ttl))
			m := concurrency.NewMutex(s, "q")
			must.Do(m.Lock(t.Context()))
			end := w.outage("n1")
			must.Do(m.Unlock(context.Background()))
			time.AfterFunc(tt.backAfter, end)
			if err := s.Close(context.Background()); (err != nil) != tt.fails {
				t.Errorf("the member is back after %s, and Close returns %v", tt.backAfter, err)
			}
			w.ExpectFree("q", tt.freeWithin)
		}
	})
}

func TestUnlockWithAnErrorReleasesNothing(t *testing.T) {
	t.Parallel()
	onBothAPIs(t, 1, nil, func(t *testing.T, w *world) {
		c := w.unlucky()
		m := concurrency.NewMutex(w.session(c.Client), "q")
		for name, tt := range map[string]struct {
			mishap mishap
			fails  bool
		}{
			"refused":               {refused, true},
			"arrives after timeout": {late(10*time.Second, unanswered), false},
			"arrives after failure": {late(time.Second, lostForGood), false},
			"only its answer is lost": {func(ctx context.Context, send func()) error {
				send()
				return lostForGood(ctx, nil)
			}, false},
		} {
			must.Do(m.Lock(t.Context()))
			c.once(tt.mishap)
			err := m.Unlock(t.Context())
			time.Sleep(20 * time.Second)
			if (err != nil) != tt.fails || w.isHeld(m) != tt.fails || (m.Token() != 0) != tt.fails {
				t.Errorf("%s: %v; the token is %d, and the keys are %v", name, err, m.Token(), w.Keys("q/"))
			}
			if tt.fails {
				must.Do(m.Unlock(t.Context()))
			}
		}
	})
}

// The put of a Lock arrives long after the Lock has given up.
func TestLatePutLeavesNoKey(t *testing.T) {
	testsched.Slow(t)
	t.Parallel()
	onBothAPIs(t, 1, nil, func(t *testing.T, w *world) {
		c := w.unlucky()
		m := concurrency.NewMutex(w.session(c.Client), "q")
		// While an older write is open, no later one tells the store that the client has given up the put.
		c.once(unanswered)
		go c.Put(within(t, time.Hour), "older", nil)
		time.Sleep(time.Second)
		for _, delay := range []time.Duration{0, 2 * time.Second, 100 * time.Second} {
			for _, meanwhile := range []mishap{unanswered, lostForGood} {
				c.once(late(delay, meanwhile))
				began := time.Now()
				if err := m.Lock(within(t, time.Second)); err == nil || time.Since(began) > time.Second {
					t.Fatalf("after %v: %v", time.Since(began), err)
				}
				time.Sleep(delay + 6*time.Second)
				if keys := w.Keys("q/"); len(keys) > 0 {
					t.Fatalf("a put that is %v late has left %v", delay, keys)
				}
			}
		}
	})
}

// A Lock that reaches its deadline says why no member took its put, and sends none afterwards.
func TestLockReportsWhyItsPutFailed(t *testing.T) {
	t.Parallel()
	onBothAPIs(t, 1, nil, func(t *testing.T, w *world) {
		c := w.unlucky()
		m := concurrency.NewMutex(w.session(c.Client), "q")
		revision := must.Get(w.Other.Get(t.Context(), "k")).Revision
		c.always(func(context.Context, func()) error { return kverr.ErrNoLeader })
		err := m.Lock(within(t, time.Second))
		if !errors.Is(err, client.ErrNoLeader) || !errors.Is(err, context.DeadlineExceeded) ||
			client.OutcomeOf(err) != client.NotDone {
			t.Errorf("%v, with the outcome %v", err, client.OutcomeOf(err))
		}
		c.recover()
		time.Sleep(time.Minute)
		if must.Get(w.Other.Get(t.Context(), "k")).Revision != revision {
			t.Error("the Lock has written after it had given up")
		}
	})
}

// A full etcd 3.4 refuses even a transaction that only reads.
func TestLeaderIsKnownWhenTheStoreIsFull(t *testing.T) {
	t.Parallel()
	onBothAPIs(t, 1, nil, func(t *testing.T, w *world) {
		must.Do(concurrency.NewElection(w.session(w.Other), "q").Campaign(t.Context(), []byte("me")))
		full := func(ctx context.Context, method string, req, resp any, cc *grpc.ClientConn, next grpc.UnaryInvoker,
			opts ...grpc.CallOption,
		) error {
			if method == kvv1.KV_Txn_FullMethodName {
				return kverr.ErrQuota
			}
			return next(ctx, method, req, resp, cc, opts...)
		}
		c := w.Dial(client.WithUnaryCalls(), client.WithDialOptions(grpc.WithUnaryInterceptor(full)))
		if leader, err := concurrency.NewElection(w.session(c), "q").Leader(t.Context()); string(leader.Value) != "me" {
			t.Errorf("the leader is %q: %v", leader.Value, err)
		}
	})
}

// A session takes over the lease of an earlier one, whose deletion of a key is still on its way.
func TestLateDeletionSparesTheNextOwnerOfALease(t *testing.T) {
	t.Parallel()
	onBothAPIs(t, 1, nil, func(t *testing.T, w *world) {
		blocker := concurrency.NewMutex(w.session(w.Other), "q")
		must.Do(blocker.Lock(t.Context()))
		c := w.unlucky()
		earlier := w.session(c.Client)
		time.AfterFunc(time.Second/2, func() { c.once(late(10*time.Second, unanswered)) })
		if err := concurrency.NewMutex(earlier, "q").Lock(within(t, time.Second)); err == nil {
			t.Fatal("two hold the lock")
		}
		must.Do(blocker.Unlock(t.Context()))
		s := must.Get(concurrency.NewSession(t.Context(), w.Dial(), 0, concurrency.WithExistingLease(earlier.Lease())))
		m := concurrency.NewMutex(s, "q")
		must.Do(m.Lock(t.Context()))
		time.Sleep(time.Minute)
		if !w.isHeld(m) {
			t.Error("the earlier session has released the lock of the later one")
		}
	})
}

func TestTokenEndsWithTheSession(t *testing.T) {
	t.Parallel()
	onBothAPIs(t, 1, nil, func(t *testing.T, w *world) {
		for name, end := range map[string]func(*client.Client, *concurrency.Session){
			"lost": func(_ *client.Client, s *concurrency.Session) {
				must.Get(w.Other.Revoke(t.Context(), s.Lease()))
				<-s.Done()
			},
			"client closed": func(c *client.Client, _ *concurrency.Session) { c.Close() },
		} {
			c := w.Dial()
			s := must.Get(concurrency.NewSession(t.Context(), c, 9*time.Second))
			e := concurrency.NewElection(s, name)
			must.Do(e.Campaign(t.Context(), nil))
			end(c, s)
			if e.Token() != 0 || !errors.Is(s.Err(), concurrency.ErrSessionLost) {
				t.Errorf("%s: the token is %d: %v", name, e.Token(), s.Err())
			}
			if err := e.Resign(ended()); !errors.Is(err, concurrency.ErrSessionLost) {
				t.Errorf("%s: %v", name, err)
			}
		}
	})
}

// Data below the name of a lock hides no waiter, however much of it there is.
func TestDataBetweenWaiters(t *testing.T) {
	testsched.Slow(t)
	t.Parallel()
	onBothAPIs(t, 1, nil, func(t *testing.T, w *world) {
		s := w.session(w.Dial())
		holder, waiter := concurrency.NewMutex(s, "q"), concurrency.NewMutex(s, "q")
		must.Do(holder.Lock(t.Context()))
		for _, data := range []struct{ keys, size int }{{1, 1}, {20, 1}, {1100, 1}, {5, 1 << 20}} {
			w.Fill(fmt.Sprint("q/data", data.keys, "/"), data.keys, data.size)
			if err := waiter.TryLock(t.Context()); !errors.Is(err, concurrency.ErrLocked) {
				t.Errorf("with %+v: %v", data, err)
			}
		}
		must.Do(holder.Unlock(t.Context()))
		must.Do(waiter.TryLock(t.Context()))
		if leader := must.Get(concurrency.NewElection(s, "q").Leader(t.Context())); leader.Key != waiter.Held().Key {
			t.Errorf("the leader is %q", leader.Key)
		}
	})
}

// Beyond the limit, a new watch is refused. A waiter for a lock does without a watch.
func TestTooManyWatches(t *testing.T) {
	t.Parallel()
	const limit = 20
	onBothAPIs(t, 1, func(cfg *node.Config) { cfg.Bounds.ConnRequests = limit }, func(t *testing.T, w *world) {
		c := w.Dial()
		var last *client.Watch
		for range limit {
			last = must.Get(c.WatchKey(t.Context(), "k"))
		}
		began := time.Now()
		_, err := c.WatchKey(within(t, time.Minute), "k")
		if took := time.Since(began); !errors.Is(err, client.ErrOverloaded) || took > time.Second {
			t.Errorf("after %v: %v", took, err)
		}
		holder := concurrency.NewMutex(w.session(w.Other), "q")
		must.Do(holder.Lock(t.Context()))
		time.AfterFunc(3*time.Second, func() { must.Do(holder.Unlock(t.Context())) })
		if err := concurrency.NewMutex(w.session(c), "q").Lock(within(t, 5*time.Second)); err != nil {
			t.Error(err)
		}
		last.Close()
		if _, err := c.WatchKey(t.Context(), "k"); err != nil {
			t.Errorf("in place of a closed watch: %v", err)
		}
	})
}

// bytesOfWaiters returns how many bytes a client receives while some waiters queue up for a lock, and then get it in
// turn. other holds the lock at first.
func bytesOfWaiters(ctx context.Context, c, other *client.Client, l *worldtest.Link, waiters int) int64 {
	name := fmt.Sprint("waiters", waiters)
	own := must.Get(concurrency.NewSession(ctx, c, time.Hour))
	others := must.Get(concurrency.NewSession(ctx, other, time.Hour))
	defer own.Close(ctx)
	must.Do(concurrency.NewMutex(others, name).Lock(ctx))
	before := l.Received.Load()
	var all sync.WaitGroup
	for range waiters {
		all.Go(func() {
			m := concurrency.NewMutex(own, name)
			must.Do(m.Lock(ctx))
			must.Do(m.Unlock(ctx))
		})
	}
	for queued := uint64(0); queued <= uint64(waiters); time.Sleep(10 * time.Millisecond) {
		listing := must.Get(other.List(ctx, name+"/", client.CountOnly()))
		queued = listing.Count
		listing.Close()
	}
	must.Do(others.Close(ctx))
	all.Wait()
	return l.Received.Load() - before
}

func TestBytesGrowWithTheWaiters(t *testing.T) {
	testsched.Slow(t)
	t.Parallel()
	onBothAPIs(t, 1, nil, func(t *testing.T, w *world) {
		l := new(worldtest.Link)
		c := w.Dial(l.Option(t))
		few, many := bytesOfWaiters(t.Context(), c, w.Other, l, 10), bytesOfWaiters(t.Context(), c, w.Other, l, 100)
		if many > 15*few {
			t.Errorf("10 waiters receive %d bytes, and 100 receive %d", few, many)
		}
	})
}

// BenchmarkWaiters reports the bytes that 30 and 300 waiters for a lock receive.
func BenchmarkWaiters(b *testing.B) {
	for api, opts := range map[string][]client.Option{"kv": nil, "etcd": worldtest.LikeEtcd()} {
		b.Run(api, func(b *testing.B) {
			l := new(worldtest.Link)
			c := worldtest.NewClient(b, cluster.Addresses(), append(opts, l.Option(b))...)
			other := worldtest.NewClient(b, cluster.Addresses())
			var few, many float64
			for b.Loop() {
				few += float64(bytesOfWaiters(b.Context(), c, other, l, 30))
				many += float64(bytesOfWaiters(b.Context(), c, other, l, 300))
			}
			b.ReportMetric(few/float64(b.N), "B/30-waiters")
			b.ReportMetric(many/float64(b.N), "B/300-waiters")
			b.ReportMetric(many/few, "ratio")
		})
	}
}

// Many Locks give up at once on a real etcd. None leaves a key.
func TestImpatientLocksOnEtcd(t *testing.T) {
	addresses, l := etcdtest.Start(t, 3, nil).Addresses, new(worldtest.Link)
	patient := []client.Option{client.WithEtcd("", ""), client.WithTimeout(time.Minute)}
	c := worldtest.NewClient(t, addresses, append(patient, l.Option(t))...)
	w := &world{&worldtest.World{T: t, Other: worldtest.NewClient(t, addresses, patient...)}}
	m := concurrency.NewMutex(w.session(c), "q")
	for i := range 2000 {
		ctx := within(t, time.Duration(i)*2*time.Microsecond)
		if m.Lock(ctx) == nil {
			must.Do(m.Unlock(ctx))
		}
	}
	w.ExpectFree("q", time.Minute)
	few, many := bytesOfWaiters(t.Context(), c, w.Other, l, 30), bytesOfWaiters(t.Context(), c, w.Other, l, 300)
	t.Logf("30 waiters receive %d bytes, and 300 receive %d", few, many)
}

// The context of Close ends when the lease is revoked, but the answer has not arrived. The second try reaches nobody.
func TestCloseThatMayHaveRevokedTheLeaseHasAnUnknownOutcome(t *testing.T) {
	t.Parallel()
	onKVAPI(t, func(t *testing.T, w *world) {
		ctx, cancel := context.WithCancel(t.Context())
		defer cancel()
		c := w.DialWithAnswers(func(req any) error {
			if _, revokes := req.(*kvv1.RevokeLeaseRequest); !revokes {
				return nil
			}
			must.Do(w.Kill(t.Context(), "n1"))
			time.Sleep(time.Second) // the client notices that its connection is closed
			cancel()
			return ctx.Err()
		})
		if err := w.session(c).Close(ctx); err == nil || client.OutcomeOf(err) != client.Unknown {
			t.Errorf("the lease was revoked, so the outcome must be unknown, but the error is %v", err)
		}
	})
}
