package concurrency_test

import (
	"context"
	"errors"
	"fmt"
	"log"
	"os"
	"strings"
	"sync"
	"testing"
	"time"

	"go.uber.org/goleak"
	"google.golang.org/grpc"

	"kv/client"
	"kv/client/concurrency"
	"kv/node"
	"kv/node/nodetest/testsched"
	"kv/node/playground"

	kvv1 "kv/proto/kv/v1"
	"kv/proto/kverr"
)

// cluster is a node for all tests and examples. Each test has names of its own.
var cluster *playground.Cluster

func TestMain(m *testing.M) {
	testsched.UseMemoryDir()
	testsched.SkipSyncs()
	testsched.Spread()
	ctx, cancel := context.WithTimeout(context.Background(), time.Minute)
	defer cancel()
	var err error
	if cluster, err = playground.Open(ctx, playground.Config{Nodes: 1, FreePorts: true}); err != nil {
		log.Fatal(err)
	}
	code := m.Run()
	cluster.Close()
	if err := goleak.Find(); err != nil && code == 0 {
		log.Fatal(err)
	}
	os.Exit(code)
}

func dial(t *testing.T, opts ...client.Option) *client.Client {
	t.Helper()
	c, err := client.Dial(cluster.Addresses(), opts...)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { c.Close() })
	return c
}

// dialNewNode is dial for a test in virtual time, which cannot use the shared node.
func dialNewNode(t *testing.T) *client.Client {
	t.Helper()
	inMemory := func(c *node.Config) { c.Network, c.SegmentBytes = testsched.TCP(t).Network, testsched.SegmentBytes }
	own, err := playground.Open(t.Context(), playground.Config{Nodes: 1, FreePorts: true, Tune: inMemory})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { own.Close() })
	c, err := client.Dial(own.Addresses(), client.WithDialOptions(testsched.DialOption(t)))
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { c.Close() })
	return c
}

func within(t *testing.T, d time.Duration) context.Context {
	t.Helper()
	ctx, cancel := context.WithTimeout(t.Context(), d)
	t.Cleanup(cancel)
	return ctx
}

func newSession(t *testing.T, c *client.Client) *concurrency.Session {
	t.Helper()
	s, err := concurrency.NewSession(within(t, time.Minute), c, time.Minute)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		ctx, cancel := context.WithTimeout(context.Background(), time.Minute)
		defer cancel()
		if err := s.Close(ctx); err != nil {
			t.Error(err)
		}
	})
	return s
}

// keys returns the keys of the queue for a name, the first ahead.
func keys(t *testing.T, c *client.Client, name string) (all []string) {
	t.Helper()
	l, err := c.List(within(t, time.Minute), name+"/", client.Sorted(client.SortByCreateRevision))
	if err != nil {
		t.Fatal(err)
	}
	for kv, err := range l.All() {
		if err != nil {
			t.Fatal(err)
		}
		all = append(all, kv.Key)
	}
	return all
}

// awaitKeys waits until a queue has n keys.
func awaitKeys(t *testing.T, c *client.Client, name string, n int) []string {
	t.Helper()
	deadline := time.Now().Add(time.Minute)
	for {
		if all := keys(t, c, name); len(all) == n {
			return all
		} else if time.Now().After(deadline) {
			t.Fatalf("%s has the keys %v, want %d", name, all, n)
		}
		time.Sleep(time.Millisecond)
	}
}

// background runs a Lock or a Campaign until its key is in the queue, as the one of that number.
func background(t *testing.T, c *client.Client, name string, number int, enter func() error) <-chan error {
	t.Helper()
	done := make(chan error, 1)
	go func() { done <- enter() }()
	awaitKeys(t, c, name, number)
	return done
}

// failing makes requests of a client fail.
type failing struct {
	mu   sync.Mutex
	fail func(method string, req any) error // guarded by mu; nil for none
}

func (f *failing) set(fail func(method string, req any) error) {
	f.mu.Lock()
	defer f.mu.Unlock()
	f.fail = fail
}

func (f *failing) check(method string, req any) error {
	f.mu.Lock()
	defer f.mu.Unlock()
	if f.fail == nil {
		return nil
	}
	return kverr.ToStatus(f.fail(method, req))
}

func (f *failing) client(t *testing.T) *client.Client {
	t.Helper()
	return dial(t, client.WithUnaryCalls(), client.WithDialOptions(
		grpc.WithChainUnaryInterceptor(func(ctx context.Context, method string, req, reply any, cc *grpc.ClientConn, call grpc.UnaryInvoker, opts ...grpc.CallOption) error {
			if err := f.check(method, req); err != nil {
				return err
			}
			return call(ctx, method, req, reply, cc, opts...)
		}),
		grpc.WithChainStreamInterceptor(func(ctx context.Context, desc *grpc.StreamDesc, cc *grpc.ClientConn, method string, open grpc.Streamer, opts ...grpc.CallOption) (grpc.ClientStream, error) {
			if err := f.check(method, nil); err != nil {
				return nil, err
			}
			return open(ctx, desc, cc, method, opts...)
		})))
}

func TestSessionOnACluster(t *testing.T) {
	t.Parallel()
	testsched.Virtual(t, func(t *testing.T) {
		c, ctx := dialNewNode(t), within(t, time.Minute)
		s, err := concurrency.NewSession(ctx, c, 3*time.Second)
		if err != nil {
			t.Fatal(err)
		}
		if lease, err := c.LeaseInfo(ctx, s.Lease()); err != nil || lease.TTL != 3*time.Second {
			t.Errorf("the lease of a session of 3 s is %+v: %v", lease, err)
		}
		if _, err := c.Revoke(ctx, s.Lease()); err != nil {
			t.Fatal(err)
		}
		<-s.Done()
		if !errors.Is(s.Err(), concurrency.ErrSessionLost) || !errors.Is(s.Err(), client.ErrLeaseNotFound) {
			t.Errorf("%v", s.Err())
		}
		for range 2 {
			if err := s.Close(ctx); err != nil {
				t.Error(err)
			}
		}
		if _, err := concurrency.NewSession(ctx, c, -1); !errors.Is(err, client.ErrInvalid) {
			t.Errorf("%v", err)
		}
	})
}

// In a failover the answer to Grant may come after the lease has ended.
func TestSessionWithSlowGrant(t *testing.T) {
	t.Parallel()
	var f failing
	c, grants := f.client(t), 0
	f.set(func(method string, req any) error {
		if r, ok := req.(*kvv1.KeepAliveLeaseRequest); ok && grants == 1 {
			if _, err := dial(t).Revoke(within(t, time.Minute), client.LeaseID(r.Lease)); err != nil {
				t.Error(err)
			}
		} else if _, ok := req.(*kvv1.GrantLeaseRequest); ok {
			grants++
		}
		return nil
	})
	s := newSession(t, c)
	if _, err := c.LeaseInfo(within(t, time.Minute), s.Lease()); err != nil || grants != 2 {
		t.Errorf("%v after %d grants", err, grants)
	}
}

func TestMutexIsFairAndFences(t *testing.T) {
	t.Parallel()
	cl, ctx := dial(t), within(t, time.Minute)
	lock := func() *concurrency.Mutex { return concurrency.NewMutex(newSession(t, cl), "fair") }
	a, b, c := lock(), lock(), lock()
	if a.Token() != 0 || !errors.Is(a.Unlock(ctx), concurrency.ErrNotLocked) {
		t.Error("locked before Lock")
	}
	if err := a.Lock(ctx); err != nil {
		t.Fatal(err)
	}
	if err := b.TryLock(ctx); !errors.Is(err, concurrency.ErrLocked) || client.OutcomeOf(err) != client.NotDone || len(keys(t, cl, "fair")) != 1 {
		t.Errorf("%v, and the queue is %v", err, keys(t, cl, "fair"))
	}
	third := background(t, cl, "fair", 2, func() error { return c.Lock(ctx) })
	second := background(t, cl, "fair", 3, func() error { return b.Lock(ctx) })
	last := a.Token()
	for _, step := range []struct {
		holder, next *concurrency.Mutex
		turn         <-chan error
	}{{a, c, third}, {c, b, second}} {
		select {
		case err := <-step.turn:
			t.Fatalf("locked while another holds it: %v", err)
		default:
		}
		if err := step.holder.Unlock(ctx); err != nil {
			t.Fatal(err)
		}
		if err := <-step.turn; err != nil {
			t.Fatal(err)
		}
		if step.next.Token() <= last || step.holder.Token() != 0 {
			t.Errorf("token %d after %d", step.next.Token(), last)
		}
		last = step.next.Token()
	}
	if err := b.Unlock(ctx); err != nil {
		t.Error(err)
	}
	if err := b.TryLock(ctx); err != nil {
		t.Error(err)
	}
}

// holdFor is how long a test keeps a lock, in virtual time. It is long enough for any other call of Lock to return.
const holdFor = 100 * time.Millisecond

func TestMutexExcludes(t *testing.T) {
	t.Parallel()
	testsched.Virtual(t, testMutexExcludes)
}

func testMutexExcludes(t *testing.T) {
	c, ctx := dialNewNode(t), within(t, time.Minute)
	sessions := []*concurrency.Session{newSession(t, c), newSession(t, c), newSession(t, c)}
	inside, total := 0, 0 // the race detector checks them, too
	var wg sync.WaitGroup
	for i := range 6 { // two goroutines for each session
		wg.Go(func() {
			m := concurrency.NewMutex(sessions[i%3], "excludes")
			for range 10 {
				if err := m.Lock(ctx); err != nil {
					t.Error(err)
					return
				}
				if inside++; inside != 1 {
					t.Errorf("%d inside", inside)
				}
				time.Sleep(holdFor)
				total++
				inside--
				if err := m.Unlock(ctx); err != nil {
					t.Error(err)
				}
			}
		})
	}
	wg.Wait()
	if total != 60 {
		t.Errorf("%d times", total)
	}
}

// Goroutines may share a Mutex, too.
func TestOneMutexExcludes(t *testing.T) {
	t.Parallel()
	testsched.Virtual(t, testOneMutexExcludes)
}

func testOneMutexExcludes(t *testing.T) {
	c, ctx := dialNewNode(t), within(t, time.Minute)
	m, inside := concurrency.NewMutex(newSession(t, c), "shared"), 0
	var wg sync.WaitGroup
	for range 4 {
		wg.Go(func() {
			for range 5 {
				if err := m.Lock(ctx); err != nil {
					t.Error(err)
					return
				}
				if inside++; inside != 1 || m.Token() == 0 {
					t.Errorf("%d inside, token %d", inside, m.Token())
				}
				time.Sleep(holdFor)
				inside--
				if err := m.Unlock(ctx); err != nil {
					t.Error(err)
				}
			}
		})
	}
	wg.Wait()
}

func TestCanceledLockLeavesQueue(t *testing.T) {
	t.Parallel()
	cl, ctx := dial(t), within(t, time.Minute)
	var f failing
	a, b, c := concurrency.NewMutex(newSession(t, cl), "canceled"), concurrency.NewMutex(newSession(t, f.client(t)), "canceled"), concurrency.NewMutex(newSession(t, cl), "canceled")
	if err := a.Lock(ctx); err != nil {
		t.Fatal(err)
	}
	short, cancel := context.WithCancel(ctx)
	canceled := background(t, cl, "canceled", 2, func() error { return b.Lock(short) })
	own := keys(t, cl, "canceled")[1]
	waiting := background(t, cl, "canceled", 3, func() error { return c.Lock(ctx) })
	refused := 0
	f.set(func(_ string, req any) error {
		if _, ok := req.(*kvv1.DeleteRequest); ok && refused < 2 {
			refused++
			return kverr.ErrValueTooLarge
		}
		return nil
	})
	cancel()
	if err := <-canceled; !errors.Is(err, context.Canceled) {
		t.Errorf("%v", err)
	}
	if left := awaitKeys(t, cl, "canceled", 2); strings.Contains(fmt.Sprint(left), own) || refused != 2 {
		t.Errorf("%v is left of the queue, after %d refused deletions", left, refused)
	}
	if err := a.Unlock(ctx); err != nil {
		t.Error(err)
	}
	if err := <-waiting; err != nil {
		t.Error(err)
	}
}

// The error of a Lock that ran out of time names the key that it waited for.
func TestLockTimeoutNamesHolder(t *testing.T) {
	t.Parallel()
	c, ctx := dial(t), within(t, time.Minute)
	if err := concurrency.NewMutex(newSession(t, c), "ahead").Lock(ctx); err != nil {
		t.Fatal(err)
	}
	first := keys(t, c, "ahead")[0]
	var f failing
	watches := make(chan struct{}, 10)
	second := newSession(t, f.client(t))
	f.set(func(method string, _ any) error {
		if method == kvv1.KV_Watch_FullMethodName {
			watches <- struct{}{}
		}
		return nil
	})
	short, cancel := context.WithCancel(ctx)
	waiting := background(t, c, "ahead", 2, func() error { return concurrency.NewMutex(second, "ahead").Lock(short) })
	<-watches
	cancel()
	if err := <-waiting; !errors.Is(err, client.ErrCanceled) || !errors.Is(err, context.Canceled) || !strings.Contains(err.Error(), first) {
		t.Errorf("%v", err)
	} else if outcome := client.OutcomeOf(err); outcome != client.NotDone {
		t.Errorf("the call has not got the lock and never will, but its outcome is %v", outcome)
	}
}

func TestLostSessionEndsWaitAndLock(t *testing.T) {
	t.Parallel()
	testsched.Virtual(t, testLostSessionEndsWaitAndLock)
}

func testLostSessionEndsWaitAndLock(t *testing.T) {
	c, ctx := dialNewNode(t), within(t, time.Minute)
	var sessions [2]*concurrency.Session
	for i := range sessions {
		s, err := concurrency.NewSession(ctx, c, 3*time.Second)
		if err != nil {
			t.Fatal(err)
		}
		defer s.Close(ctx)
		sessions[i] = s
	}
	a, b := concurrency.NewMutex(sessions[0], "lost"), concurrency.NewMutex(sessions[1], "lost")
	guard := func(m *concurrency.Mutex) bool {
		t.Helper()
		r, err := c.Txn(ctx, client.Txn{If: []client.Compare{m.Held()}, Then: []client.Op{client.OpPut("guarded", nil)}})
		if err != nil {
			t.Fatal(err)
		}
		return r.Succeeded
	}
	if guard(a) {
		t.Error("held before Lock")
	}
	if err := a.Lock(ctx); err != nil {
		t.Fatal(err)
	}
	if !guard(a) {
		t.Error("not held after Lock")
	}
	waiting := background(t, c, "lost", 2, func() error { return b.Lock(ctx) })
	for _, s := range []*concurrency.Session{sessions[1], sessions[0]} {
		if _, err := c.Revoke(ctx, s.Lease()); err != nil {
			t.Fatal(err)
		}
	}
	if err := <-waiting; !errors.Is(err, concurrency.ErrSessionLost) {
		t.Errorf("%v", err)
	}
	if guard(a) || guard(b) {
		t.Error("held after the lease has ended")
	}
	<-sessions[0].Done()
	if err := a.Unlock(ctx); !errors.Is(err, concurrency.ErrSessionLost) || a.Token() != 0 {
		t.Errorf("%v, token %d", err, a.Token())
	}
	if err := a.Lock(ctx); !errors.Is(err, concurrency.ErrSessionLost) {
		t.Errorf("%v", err)
	}
}

// A session whose lease has ended learns that from the first call that needs the lease.
func TestLockWithoutALease(t *testing.T) {
	t.Parallel()
	c, ctx := dial(t), within(t, time.Minute)
	s := newSession(t, c)
	if _, err := c.Revoke(ctx, s.Lease()); err != nil {
		t.Fatal(err)
	}
	if err := concurrency.NewMutex(s, "leaseless").Lock(ctx); !errors.Is(err, concurrency.ErrSessionLost) {
		t.Errorf("%v", err)
	}
	<-s.Done()
}

func TestMutexKeyDeletedByOthers(t *testing.T) {
	t.Parallel()
	c, ctx := dial(t), within(t, time.Minute)
	a, b := concurrency.NewMutex(newSession(t, c), "deleted"), concurrency.NewMutex(newSession(t, c), "deleted")
	if err := a.Lock(ctx); err != nil {
		t.Fatal(err)
	}
	done := background(t, c, "deleted", 2, func() error { return b.Lock(ctx) })
	if _, err := c.DeleteRange(ctx, client.Prefix("deleted/")); err != nil {
		t.Fatal(err)
	}
	if err := <-done; err != nil || len(keys(t, c, "deleted")) != 1 {
		t.Errorf("the waiter does not enter the queue again: %v", err)
	}
	if err := a.Unlock(ctx); !errors.Is(err, concurrency.ErrNotLocked) || a.Token() != 0 {
		t.Errorf("%v", err)
	}
}

func TestFailedUnlockCanBeRetried(t *testing.T) {
	t.Parallel()
	var f failing
	c, ctx := f.client(t), within(t, time.Minute)
	a := concurrency.NewMutex(newSession(t, c), "unlock")
	if err := a.Lock(ctx); err != nil {
		t.Fatal(err)
	}
	f.set(func(string, any) error { return kverr.ErrInvalid })
	if err := a.Unlock(ctx); !errors.Is(err, client.ErrInvalid) || a.Token() == 0 {
		t.Errorf("%v, token %d", err, a.Token())
	}
	f.set(nil)
	if err := a.Unlock(ctx); err != nil || len(keys(t, c, "unlock")) != 0 {
		t.Error(err)
	}
}

func TestLockWhileTheHistoryIsCompacted(t *testing.T) {
	t.Parallel()
	var f failing
	c, ctx := f.client(t), within(t, time.Minute)
	a, b := concurrency.NewMutex(newSession(t, c), "compacted"), concurrency.NewMutex(newSession(t, c), "compacted")
	if err := a.Lock(ctx); err != nil {
		t.Fatal(err)
	}
	tried := make(chan struct{}, 1)
	f.set(func(method string, _ any) error {
		if method == kvv1.KV_Watch_FullMethodName && len(tried) == 0 {
			tried <- struct{}{}
			return kverr.ErrCompacted.WithRevision(9)
		}
		return nil
	})
	done := background(t, c, "compacted", 2, func() error { return b.Lock(ctx) })
	for len(tried) == 0 {
		time.Sleep(time.Millisecond)
	}
	if err := a.Unlock(ctx); err != nil {
		t.Error(err)
	}
	if err := <-done; err != nil {
		t.Error(err)
	}
}

func TestElection(t *testing.T) {
	t.Parallel()
	testsched.Virtual(t, testElection)
}

func testElection(t *testing.T) {
	c, ctx := dialNewNode(t), within(t, time.Minute)
	a, b := concurrency.NewElection(newSession(t, c), "e"), concurrency.NewElection(newSession(t, c), "e")
	if kv, err := b.Leader(ctx); !errors.Is(err, concurrency.ErrNotElected) {
		t.Errorf("%+v, %v", kv, err)
	}
	for name, err := range map[string]error{"proclaim": a.Proclaim(ctx, nil), "resign": a.Resign(ctx)} {
		if !errors.Is(err, concurrency.ErrNotElected) {
			t.Errorf("%s: %v", name, err)
		}
	}
	watching, stop := context.WithCancel(ctx)
	seen, ended := make(chan client.KeyValue, 10), make(chan error, 1)
	go func() {
		for kv, err := range b.Observe(watching) {
			if err != nil {
				ended <- err
				return
			}
			seen <- kv
		}
	}()
	want := func(token uint64, value string) {
		t.Helper()
		select {
		case kv := <-seen:
			if kv.CreateRevision != token || string(kv.Value) != value {
				t.Errorf("observed %+v, want %q with token %d", kv, value, token)
			}
		case <-ctx.Done():
			t.Fatalf("%q was not observed", value)
		}
	}
	if err := a.Campaign(ctx, []byte("here")); err != nil {
		t.Fatal(err)
	}
	want(a.Token(), "here")
	if kv, err := b.Leader(ctx); err != nil || string(kv.Value) != "here" || kv.CreateRevision != a.Token() {
		t.Errorf("%+v, %v", kv, err)
	}
	next := background(t, c, "e", 2, func() error { return b.Campaign(ctx, []byte("there")) })
	time.Sleep(holdFor)
	if len(seen) > 0 {
		t.Errorf("a new candidate is no change of the leader, but the observer yields %+v", <-seen)
	}
	if err := a.Proclaim(ctx, []byte("moved")); err != nil {
		t.Error(err)
	}
	want(a.Token(), "moved")
	if r, err := c.Txn(ctx, client.Txn{If: []client.Compare{a.Held()}}); err != nil || !r.Succeeded {
		t.Errorf("the leader does not hold the election: %v", err)
	}
	time.Sleep(holdFor)
	if len(next) > 0 {
		t.Fatalf("the leader has not resigned, but the second candidate has stopped waiting: %v", <-next)
	}
	if r, err := c.Txn(ctx, client.Txn{If: []client.Compare{b.Held()}}); err != nil || r.Succeeded || b.Token() != 0 {
		t.Errorf("a candidate that waits holds the election, with the token %d: %v", b.Token(), err)
	}
	if err := a.Resign(ctx); err != nil {
		t.Error(err)
	}
	if err := <-next; err != nil {
		t.Error(err)
	}
	want(b.Token(), "there")
	if err := b.Resign(ctx); err != nil {
		t.Error(err)
	}
	want(0, "")
	stop()
	if err := <-ended; !errors.Is(err, client.ErrCanceled) {
		t.Errorf("%v", err)
	}
}

// Keys of an election whose name begins with that of another are no candidates of the other.
func TestNestedNamesAreSeparateQueues(t *testing.T) {
	t.Parallel()
	c, ctx := dial(t), within(t, time.Minute)
	s := newSession(t, c)
	var last *concurrency.Election
	for _, name := range []string{"nested/x", "nested/1-1", "nested"} {
		last = concurrency.NewElection(s, name)
		if err := last.Campaign(ctx, nil); err != nil {
			t.Fatal(err)
		}
	}
	kv, err := concurrency.NewElection(newSession(t, c), "nested").Leader(ctx)
	if err != nil || kv.CreateRevision != last.Token() {
		t.Errorf("%+v, %v", kv, err)
	}
}

// A cluster of three is replaced by one of one node, as in a restore. The other two addresses refuse connections.
func TestSessionEndsWithItsCluster(t *testing.T) {
	t.Parallel()
	testsched.Virtual(t, func(t *testing.T) {
		ctx := within(t, time.Hour)
		inMemory := func(c *node.Config) { c.Network = testsched.TCP(t).Network }
		nodes, err := playground.Open(ctx, playground.Config{FreePorts: true, Tune: inMemory})
		if err != nil {
			t.Fatal(err)
		}
		defer nodes.Close()
		c, err := client.Dial(nodes.Addresses(), client.WithDialOptions(testsched.DialOption(t)))
		if err != nil {
			t.Fatal(err)
		}
		defer c.Close()
		const ttl = time.Minute
		began := time.Now()
		s, err := concurrency.NewSession(ctx, c, ttl)
		if err != nil {
			t.Fatal(err)
		}
		if err := nodes.Reset(ctx, 1); err != nil {
			t.Fatal(err)
		}
		<-s.Done()
		lost := errors.Is(s.Err(), concurrency.ErrSessionLost) && errors.Is(s.Err(), client.ErrClusterMismatch)
		if lived := time.Since(began); !lost || lived > ttl/2 {
			t.Errorf("the session ended after %s: %v", lived, s.Err())
		}
	})
}
