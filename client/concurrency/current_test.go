package concurrency_test

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"os"
	"runtime"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"google.golang.org/grpc"

	"kv/client"
	"kv/client/concurrency"
	"kv/client/mirror"
	"kv/internal/test/must"
	"kv/internal/wait"
	"kv/node"
	"kv/node/nodetest/testsched"
	"kv/proto/fault"
	"kv/repl"
	"kv/repl/command"
	"kv/repl/session"
)

// localCopy is a mirror, a registration or `watch -state`, which follows the key service.
type localCopy struct {
	// trouble returns why the copy says that it is not current, or "".
	trouble func() string
	// err returns why the copy has ended, or nil.
	err func() error
	// has reports whether the copy has noticed that the key was given a value.
	has func(value string) bool
	// writes: the copy shows that by putting its own value back.
	writes bool
}

type opener func(w *world, c *client.Client) (localCopy, error)

// TestCopyIsCurrentOrSaysSo tries each kind of local copy with each trouble.
func TestCopyIsCurrentOrSaysSo(t *testing.T) {
	t.Parallel()
	const onEtcd = "mirror on etcd's API"
	copies := map[string]opener{
		"mirror": openMirror, onEtcd: openMirror, "registration": openRegistration, "watch -state": openWatchState,
	}
	if runtime.GOOS == "windows" { // watch runs no programs there
		delete(copies, "watch -state")
	}
	for _, trouble := range []struct {
		name  string
		nodes int
		test  func(*world, opener)
	}{
		{"lagging member", 3, testLaggingMember},
		{"slow link", 1, testSlowLink},
		{"maintenance", 3, testMaintenance},
		{"lost majority", 3, testLostMajority},
		{"refused watch", 1, testRefusedWatch},
		{"fallen revision", 1, testFallenRevision},
		{"stalled leader", 1, testStalledLeader},
	} {
		for name, open := range copies {
			t.Run(trouble.name+"/"+name, func(t *testing.T) {
				t.Parallel()
				fewWatches := func(cfg *node.Config) { cfg.Bounds.Requests = maxWatches }
				testsched.Virtual(t, func(t *testing.T) {
					trouble.test(newWorld(t, trouble.nodes, fewWatches, name == onEtcd), open)
				})
			})
		}
	}
}

const maxWatches = 8

func testLaggingMember(w *world, open opener) {
	ctx := w.T.Context()
	slow := must.Get(w.Describe("n3"))
	var reachesAll atomic.Bool
	local := must.Get(open(w, w.dialWhere(func(address string) bool {
		return address == slow.KVAddress || reachesAll.Load()
	})))
	w.expectCurrent(local)

	// The cluster takes 20 kB a second, of which the link to the slow member carries half.
	must.Do(w.Break(fault.Fault{Kind: fault.Throttle, From: w.Leader(), To: slow.Name, Rate: 80_000}))
	defer w.keepPutting("load", 5000, 250*time.Millisecond)()
	w.await("the lag", time.Minute, func() bool { return strings.Contains(local.trouble(), "behind") })
	// Late changes arrive, but they do not make the copy current.
	w.edit("late")
	for range 5 {
		must.Get(w.Other.Put(ctx, "services/busy", nil))
		for range 10 {
			time.Sleep(100 * time.Millisecond)
			if local.trouble() == "" {
				w.T.Fatal("the copy is current at a member that lags")
			}
		}
	}
	if !local.writes { // a write follows a read, which the slow member does not answer in time
		w.await("the late change", time.Minute, func() bool { return local.has("late") })
	}

	reachesAll.Store(true)
	w.expectCurrent(local)
}

// The member is current here, and the changes fit into the buffers on their way to the client.
func testSlowLink(w *world, open opener) {
	var isSlow atomic.Bool
	connect := func(ctx context.Context, address string) (net.Conn, error) {
		conn, err := testsched.TCP(w.T).Dial(ctx, address, 0)
		return slowConn{conn, &isSlow}, err
	}
	local := must.Get(open(w, w.Dial(client.WithDialOptions(grpc.WithContextDialer(connect)))))
	w.expectCurrent(local)

	isSlow.Store(true)
	lease := client.WithLease(w.get(service).Lease)
	for range 25 { // 10 s of the link's time
		must.Get(w.Other.Put(w.T.Context(), service, make([]byte, 4000), lease))
	}
	w.await("the delay", 6*time.Second, func() bool { return local.trouble() != "" })
	isSlow.Store(false)
	w.expectCurrent(local)
}

// slowConn receives 10 kB a second while it is slow.
type slowConn struct {
	net.Conn
	isSlow *atomic.Bool
}

func (c slowConn) Read(p []byte) (int, error) {
	n, err := c.Conn.Read(p[:min(len(p), 1000)])
	if c.isSlow.Load() {
		time.Sleep(time.Duration(n) * time.Second / 10_000)
	}
	return n, err
}

// Transfers of leadership and a rolling restart are no trouble.
func testMaintenance(w *world, open opener) {
	ctx := w.T.Context()
	local := must.Get(open(w, w.Dial()))
	must.Do(w.Break(fault.Fault{Kind: fault.Delay, Delay: 100 * time.Millisecond}))
	defer w.keepPutting("services/busy", 1, 100*time.Millisecond)()
	var polling sync.WaitGroup
	defer polling.Wait()
	poll, stop := context.WithCancel(ctx)
	defer stop()
	polling.Go(func() {
		for wait.Sleep(poll, 10*time.Millisecond) {
			if trouble := local.trouble(); trouble != "" {
				w.T.Errorf("a false alarm: %s", trouble)
				return
			}
		}
	})
	for _, name := range []string{"n2", "n3", "n1", "n2"} { // each member follows, leads and steps down
		time.Sleep(4 * time.Second)
		must.Get(w.Other.TransferLeadership(ctx, name))
	}
	for _, name := range w.Names() {
		time.Sleep(4 * time.Second)
		must.Do(w.Stop(ctx, name))
		must.Do(w.Start(ctx, name))
	}
	time.Sleep(4 * time.Second)
}

func testLostMajority(w *world, open opener) {
	local := must.Get(open(w, w.Dial()))
	w.expectCurrent(local)
	for _, name := range w.Names() {
		if name != w.Leader() {
			must.Do(w.Kill(w.T.Context(), name))
		}
	}
	w.await("the outage", 7*time.Second, func() bool { return local.trouble() != "" })
	for range 100 {
		time.Sleep(100 * time.Millisecond)
		if trouble := local.trouble(); !strings.Contains(trouble, "majority") || len(trouble) > 160 {
			w.T.Fatalf("the copy has the trouble %q", trouble)
		}
	}
}

func testRefusedWatch(w *world, open opener) {
	var isConnected atomic.Bool
	isConnected.Store(true)
	c := w.dialWhere(func(string) bool { return isConnected.Load() })
	release := w.takeAllWatches()
	if _, err := open(w, c); !errors.Is(err, client.ErrOverloaded) {
		w.T.Fatalf("at a full member, the start returns %v", err)
	}
	w.expectValue(service, "")
	release()
	local := must.Get(open(w, c))

	isConnected.Store(false)
	must.Do(w.Stop(w.T.Context(), "n1"))
	must.Do(w.Start(w.T.Context(), "n1"))
	release = w.takeAllWatches()
	isConnected.Store(true)
	w.await("the refusal", 10*time.Second, func() bool { return strings.Contains(local.trouble(), "too many") })
	if local.writes {
		w.edit("unwatched")
		w.await("the key", 2*time.Second, func() bool { return local.has("unwatched") })
	}
	release()
	w.expectCurrent(local)
}

func testFallenRevision(w *world, open opener) {
	ctx, dir, old := w.T.Context(), must.Get(w.Describe("n1")).DataDir, w.T.TempDir()
	whileStopped := func(do func()) {
		must.Do(w.Stop(ctx, "n1"))
		do()
		must.Do(w.Start(ctx, "n1"))
	}
	whileStopped(func() { must.Do(os.CopyFS(old, os.DirFS(dir))) })
	c := w.Dial()
	local := must.Get(open(w, c))
	whileStopped(func() { time.Sleep(20 * time.Second) }) // failed reads prove nothing
	w.expectCurrent(local)

	whileStopped(func() {
		must.Do(os.RemoveAll(dir))
		must.Do(os.CopyFS(dir, os.DirFS(old)))
	})
	lease := must.Get(w.Other.Grant(ctx, time.Hour)).ID // it has the ID that the registration's lease had
	w.await("the end", 5*time.Second, func() bool { return local.err() != nil })
	if !errors.Is(local.err(), client.ErrClusterMismatch) {
		w.T.Errorf("the copy has ended with %v", local.err())
	}
	time.Sleep(time.Second)
	if _, err := c.TimeToLive(ctx, lease); err != nil {
		w.T.Errorf("afterwards, a question for another program's lease returns %v", err)
	}
}

func testStalledLeader(w *world, open opener) {
	pause := fault.Fault{Kind: fault.Pause, Node: "n1"}
	c := w.Dial()
	must.Get(w.Other.Put(w.T.Context(), service, []byte("crashed"), client.WithTTL(2*time.Second)))
	// A paused node of a playground looks for expired leases until it has to write. So a lease ends early in the pause.
	must.Get(w.Other.Put(w.T.Context(), "brief", nil, client.WithTTL(1100*time.Millisecond)))
	time.AfterFunc(time.Second, func() { must.Do(w.Break(pause)) })
	time.AfterFunc(3500*time.Millisecond, func() { w.End(pause) })
	local, err := open(w, c)
	time.Sleep(10 * time.Second)
	if err != nil {
		w.T.Fatalf("after a crash and a stall, the start returns %v", err)
	}

	must.Do(w.Break(pause))
	w.await("the stall", 4*time.Second, func() bool { return local.trouble() != "" })
	time.Sleep(5 * time.Second)
	w.End(pause)
	w.expectCurrent(local)
}

// expectCurrent checks that a copy becomes current, and then notices a change at once.
func (w *world) expectCurrent(local localCopy) {
	w.T.Helper()
	w.await("a current copy", 15*time.Second, func() bool { return local.trouble() == "" })
	time.Sleep(5 * time.Second)
	if local.trouble() != "" || local.err() != nil {
		w.T.Fatalf("the copy has the trouble %q, and the error %v", local.trouble(), local.err())
	}
	value := time.Now().String()
	w.edit(value)
	w.await("a change", time.Second, func() bool { return local.has(value) })
}

// edit gives the key service a value, and leaves it on its lease.
func (w *world) edit(value string) {
	lease := client.WithLease(w.get(service).Lease)
	must.Get(w.Other.Put(w.T.Context(), service, []byte(value), lease))
}

// keepPutting puts a value of some size after each pause, until stop is called.
func (w *world) keepPutting(key string, size int, pause time.Duration) (stop func()) {
	ctx, cancel := context.WithCancel(w.T.Context())
	var putting sync.WaitGroup
	putting.Go(func() {
		for wait.Sleep(ctx, pause) {
			_, _ = w.Other.Put(ctx, key, make([]byte, size)) // the next put makes up for a failure
		}
	})
	return func() {
		cancel()
		putting.Wait()
	}
}

// takeAllWatches leaves the only member no room for a watch, until release is called.
func (w *world) takeAllWatches() (release func()) {
	ctx, cancel := context.WithCancel(w.T.Context())
	for range maxWatches {
		must.Get(w.Other.Watch(ctx, client.Prefix("others/")))
	}
	return cancel
}

// dialWhere is dial for a client that can open connections only to the addresses that isOpen accepts.
func (w *world) dialWhere(isOpen func(address string) bool) *client.Client {
	connect := func(ctx context.Context, address string) (net.Conn, error) {
		if !isOpen(address) {
			return nil, errors.New("no route")
		}
		return testsched.TCP(w.T).Dial(ctx, address, 0)
	}
	return w.Dial(client.WithDialOptions(grpc.WithContextDialer(connect)))
}

func textOf(err error) string {
	if err == nil {
		return ""
	}
	return err.Error()
}

func openMirror(w *world, c *client.Client) (localCopy, error) {
	m, err := mirror.Open(w.T.Context(), c, client.Prefix("services/"))
	if err != nil {
		return localCopy{}, err
	}
	w.T.Cleanup(m.Close)
	has := func(value string) bool {
		kv, _ := m.Snapshot().Get(service)
		return string(kv.Value) == value
	}
	return localCopy{trouble: func() string { return textOf(m.WhyNotCurrent()) }, err: m.Err, has: has}, nil
}

func openRegistration(w *world, c *client.Client) (localCopy, error) {
	r, err := concurrency.Register(w.T.Context(), c, service, []byte("here"), time.Minute)
	if err != nil {
		return localCopy{}, err
	}
	w.T.Cleanup(func() { r.Close(ended()) })
	has := func(string) bool { return string(w.get(service).Value) == "here" }
	trouble := func() string { return textOf(r.WhyNotCurrent()) }
	return localCopy{trouble: trouble, err: r.Err, has: has, writes: true}, nil
}

func openWatchState(w *world, c *client.Client) (localCopy, error) {
	run := new(stateRun)
	shell := repl.New(repl.Config{Client: c, Out: io.Discard, Err: run})
	shell.Observers = append(shell.Observers, run)
	var running sync.WaitGroup
	running.Go(func() { shell.Run(w.T.Context(), "watch services/ -state -run program") })
	w.T.Cleanup(func() {
		running.Wait()
		shell.Close()
	})
	w.await("the first run", time.Minute, func() bool { return run.input.Load() != nil || run.err() != nil })
	has := func(value string) bool { return strings.Contains(*run.input.Load(), fmt.Sprintf("%q", value)) }
	return localCopy{trouble: run.trouble, err: run.err, has: has}, run.err()
}

// stateRun records what `watch -state` does. It also stands in for the program, which would stop the virtual time.
type stateRun struct {
	command.Output
	input, lastLine atomic.Pointer[string]
	failure         atomic.Pointer[error]
}

func (r *stateRun) Observe(ctx context.Context, c *session.Command) context.Context {
	r.Output, c.Env.Output = c.Env.Output, r
	c.OnEnd(func(result session.Result) { r.failure.Store(&result.Err) })
	return ctx
}

func (r *stateRun) Program(_ context.Context, p command.Program) (int, error) {
	input, err := io.ReadAll(p.In)
	r.input.Store(new(string(input)))
	return 0, err
}

// Write takes standard error.
func (r *stateRun) Write(line []byte) (int, error) {
	r.lastLine.Store(new(string(line)))
	return len(line), nil
}

func (r *stateRun) trouble() string {
	line := r.lastLine.Load()
	if line == nil || strings.Contains(*line, "current again") {
		return ""
	}
	return *line
}

func (r *stateRun) err() error {
	if err := r.failure.Load(); err != nil {
		return *err
	}
	return nil
}
