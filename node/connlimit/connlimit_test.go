package connlimit

import (
	"bytes"
	"context"
	"errors"
	"io"
	"log/slog"
	"math/rand/v2"
	"net"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"go.uber.org/goleak"
	"golang.org/x/net/http2"
	"google.golang.org/grpc"
	"google.golang.org/grpc/credentials/insecure"
	"google.golang.org/grpc/peer"

	"kv/internal/test/must"
	"kv/node/bounds"
	"kv/node/nodetest/testsched"
	kvv1 "kv/proto/kv/v1"
	"kv/proto/kverr"
	"kv/proto/wire"
)

func TestMain(m *testing.M) {
	testsched.Spread()
	testsched.CollectLess()
	goleak.VerifyTestMain(m)
}

// store answers what the tests ask for.
type store struct {
	kvv1.UnimplementedKVServer
	unread chan error // how a Watch has ended
}

func (*store) Get(_ context.Context, r *kvv1.GetRequest) (*kvv1.GetResponse, error) {
	return &kvv1.GetResponse{Kv: &kvv1.KeyValue{Key: r.GetKey(), Value: make([]byte, r.GetRevision())}}, nil
}

// Watch sends messages of 1 MiB until it fails.
func (s *store) Watch(_ *kvv1.WatchRequest, to grpc.ServerStreamingServer[kvv1.WatchResponse]) error {
	m := &kvv1.WatchResponse{Changes: []*kvv1.Change{{Kv: &kvv1.KeyValue{Value: make([]byte, 1<<20)}}}}
	for {
		if err := to.Send(m); err != nil {
			s.unread <- err
			return err
		}
	}
}

func serve(t *testing.T, l Limits) (*Server, *store, string) {
	t.Helper()
	lis, err := testsched.TCP(t).Listen("127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	s, impl := NewServer(l, wire.Codec{}, 8<<20), &store{unread: make(chan error, 100)}
	kvv1.RegisterKVServer(s, impl)
	served := make(chan error, 1)
	go func() { served <- s.Serve(lis) }()
	t.Cleanup(func() {
		s.Stop()
		if err := <-served; err != nil {
			t.Error(err)
		}
		s.mu.Lock()
		defer s.mu.Unlock()
		if held := s.held.Load(); held != 0 || len(s.conns) != 0 {
			t.Errorf("after the end %d connections hold %d bytes", len(s.conns), held)
		}
		s.large.locked(func() {
			if s.large.used != 0 || len(s.large.values) != 0 {
				t.Errorf("after the end %d bytes are unsent", s.large.used)
			}
		})
	})
	return s, impl, lis.Addr().String()
}

func dial(t *testing.T, address string) (*grpc.ClientConn, kvv1.KVClient) {
	t.Helper()
	conn, err := grpc.NewClient("passthrough:///"+address, grpc.WithTransportCredentials(insecure.NewCredentials()),
		grpc.WithStaticStreamWindowSize(64<<10), // so a message that is not read stays in the server
		grpc.WithStaticConnWindowSize(16<<20), testsched.DialOption(t))
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { conn.Close() })
	return conn, kvv1.NewKVClient(conn)
}

func get(t *testing.T, kv kvv1.KVClient, size uint64) error {
	ctx, cancel := context.WithTimeout(t.Context(), 2*time.Minute)
	defer cancel()
	resp, err := kv.Get(ctx, &kvv1.GetRequest{Key: []byte("k"), Revision: size}, grpc.WaitForReady(true))
	if err == nil && uint64(len(resp.GetKv().GetValue())) != size {
		t.Errorf("got %d bytes, want %d", len(resp.GetKv().GetValue()), size)
	}
	return err
}

// The least recently used connection is closed, but never one with a call.
func TestNewConnectionsReplaceIdleOnes(t *testing.T) {
	t.Parallel()
	log := new(logBuffer)
	s, impl, address := serve(t, Limits{Conns: 3, Logger: log.logger()})
	_, watching := dial(t, address)
	watch, err := watching.Watch(t.Context(), &kvv1.WatchRequest{})
	if err != nil {
		t.Fatal(err)
	}
	if _, err := watch.Recv(); err != nil {
		t.Fatal(err)
	}
	for range 6 {
		_, kv := dial(t, address)
		if err := get(t, kv, 1); err != nil {
			t.Fatal(err)
		}
		s.mu.Lock()
		if len(s.conns) > 3 {
			t.Errorf("%d connections", len(s.conns))
		}
		s.mu.Unlock()
	}
	if _, err := watch.Recv(); err != nil {
		t.Errorf("the watch has ended: %v", err)
	}
	for range 2 {
		_, kv := dial(t, address)
		watch, err := kv.Watch(t.Context(), &kvv1.WatchRequest{})
		if err != nil {
			t.Fatal(err)
		}
		if _, err := watch.Recv(); err != nil {
			t.Fatal(err)
		}
	}
	for range 3 { // more than may be refused at a time
		_, kv := dial(t, address)
		e := kverr.FromStatus(get(t, kv, 1))
		if !errors.Is(e, kverr.ErrUnreachable) || e.Outcome != kverr.NotDone || !strings.Contains(e.Text, "all its 3 connections are in use") {
			t.Errorf("a connection too many: %v", e)
		}
	}
	for _, want := range []string{"closed a connection", "it is idle", "refused a connection"} {
		if !strings.Contains(log.String(), want) {
			t.Errorf("the log lacks %q: %s", want, log)
		}
	}
	if len(impl.unread) > 0 {
		t.Errorf("a watch has ended: %v", <-impl.unread)
	}
}

// The connection that holds the most is closed; the others stay open.
func TestHeaviestConnectionIsClosed(t *testing.T) {
	t.Parallel()
	log := new(logBuffer)
	_, _, address := serve(t, Limits{Bytes: 40 * bounds.Call, Logger: log.logger()})
	_, light := dial(t, address)
	if err := get(t, light, 1); err != nil {
		t.Fatal(err)
	}
	conn, heavy := dial(t, address)
	if err := get(t, heavy, 1); err != nil {
		t.Fatal(err)
	}
	for range 41 { // calls whose request never comes
		_, _ = conn.NewStream(t.Context(), new(grpc.StreamDesc), kvv1.KV_Get_FullMethodName)
	}
	log.await(t, "hold too much memory")
	if err := get(t, light, 1); err != nil || strings.Count(log.String(), "closed a connection") != 1 {
		t.Errorf("%v; the log has %s", err, log)
	}
}

// A client that does not read keeps its connection until others wait for its memory.
func TestStalledConnectionIsClosed(t *testing.T) {
	t.Parallel()
	testsched.Virtual(t, func(t *testing.T) {
		log := new(logBuffer)
		s, _, address := serve(t, Limits{Bytes: 4 << 20, SendTimeout: 3 * time.Second, Logger: log.logger()})
		_, stalled := dial(t, address)
		if _, err := stalled.Watch(t.Context(), &kvv1.WatchRequest{}); err != nil {
			t.Fatal(err)
		}
		must.Eventually(t, "a message that is not read", func() (unsent bool) {
			s.large.locked(func() { unsent = s.large.used > 1<<20 })
			return unsent
		})
		_, healthy := dial(t, address)
		if err := get(t, healthy, 1); err != nil || log.String() != "" {
			t.Fatalf("a small answer: %v; the log has %q", err, log)
		}
		if err := get(t, healthy, 100<<10); err != nil {
			t.Errorf("a large answer: %v", err)
		}
		log.await(t, "does not read")
	})
}

// unreadWatches opens watches that nobody reads, and returns when the server can send no more on them.
func unreadWatches(t *testing.T, kv kvv1.KVClient, n int) (cancel func()) {
	t.Helper()
	ctx, cancel := context.WithCancel(t.Context())
	t.Cleanup(cancel)
	for range n {
		if _, err := kv.Watch(ctx, &kvv1.WatchRequest{}); err != nil {
			t.Fatal(err)
		}
	}
	time.Sleep(time.Second)
	return cancel
}

// usage returns the bytes that a budget has given out, and how many messages wait for it.
func usage(b *budget) (used int64, waiting int) {
	b.locked(func() { used, waiting = b.used, b.waiting })
	return used, waiting
}

// Answers wait while the server has no memory for them, and are sent when it has. No client loses its connection.
func TestAnswersWaitForMemory(t *testing.T) {
	t.Parallel()
	testsched.Virtual(t, func(t *testing.T) {
		log := new(logBuffer)
		s, _, address := serve(t, Limits{Bytes: 4 << 20, Logger: log.logger()})
		_, watching := dial(t, address)
		cancel := unreadWatches(t, watching, 1)
		var calls sync.WaitGroup
		for range 4 {
			_, kv := dial(t, address)
			for range 8 {
				calls.Go(func() {
					if err := get(t, kv, 500<<10); err != nil {
						t.Error(err)
					}
				})
			}
		}
		time.Sleep(time.Second)
		if used, waiting := usage(s.large); waiting != 32 {
			t.Errorf("%d bytes are unsent, but only %d of 32 answers wait", used, waiting)
		}
		cancel()
		calls.Wait()
		if log.String() != "" {
			t.Error(log)
		}
	})
}

// logBuffer is a log that may be read while it is written.
type logBuffer struct {
	mu   sync.Mutex
	text strings.Builder // guarded by mu
}

func (l *logBuffer) Write(p []byte) (int, error) {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.text.Write(p)
}

func (l *logBuffer) String() string {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.text.String()
}

func (l *logBuffer) logger() *slog.Logger { return slog.New(slog.NewTextHandler(l, nil)) }

func (l *logBuffer) await(t *testing.T, text string) {
	t.Helper()
	must.Eventually(t, text+" in the log", func() bool { return strings.Contains(l.String(), text) })
}

// The large answers of a connection wait for each other, so a client that does not read leaves memory for others.
func TestLargeAnswersTakeTurns(t *testing.T) {
	testsched.Slow(t)
	t.Parallel()
	testsched.Virtual(t, func(t *testing.T) {
		s, _, address := serve(t, Limits{})
		_, kv := dial(t, address)
		cancel := unreadWatches(t, kv, 100)
		if used, _ := usage(s.large); used < bounds.ConnUnsent || used > bounds.ConnUnsent+2<<20 {
			t.Errorf("one connection has %d MiB of unsent answers, want %d", used>>20, bounds.ConnUnsent>>20)
		}
		var calls sync.WaitGroup
		for range 100 {
			calls.Go(func() {
				if err := get(t, kv, 1<<20); err != nil {
					t.Error(err)
				}
			})
		}
		time.Sleep(time.Second)
		cancel()
		calls.Wait()
	})
}

// A connection begins as many calls as the rate allows, after a burst of a second's.
func TestCallRate(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		c := &conn{server: &Server{limits: Limits{CallRate: 1000}}}
		begin := time.Now()
		for range 50 {
			c.begun.Store(100)
			c.pause()
		}
		if took := time.Since(begin); took != 4*time.Second {
			t.Errorf("5000 calls took %v", took)
		}
		time.Sleep(time.Hour)
		begin = time.Now()
		c.begun.Store(1000)
		if c.pause(); time.Since(begin) > 0 {
			t.Errorf("a burst after a rest took %v", time.Since(begin))
		}
	})
}

func TestCallsOfGRPCCountTowardsTheRate(t *testing.T) {
	t.Parallel()
	testsched.Virtual(t, func(t *testing.T) {
		_, _, address := serve(t, Limits{CallRate: 10})
		_, kv := dial(t, address)
		begin := time.Now()
		for range 30 {
			if err := get(t, kv, 1); err != nil {
				t.Fatal(err)
			}
		}
		if took := time.Since(begin); took < time.Second {
			t.Errorf("30 calls at a rate of 10 took %v", took)
		}
	})
}

func TestRefusedConnectionOpensNoStream(t *testing.T) {
	t.Parallel()
	testsched.Virtual(t, func(t *testing.T) {
		_, _, address := serve(t, Limits{Conns: 1})
		_, first := dial(t, address)
		unreadWatches(t, first, 1)
		_, second := dial(t, address)
		watch, err := second.Watch(t.Context(), &kvv1.WatchRequest{})
		if err != nil {
			t.Fatal(err)
		}
		if _, err := watch.Recv(); err == nil || !errors.Is(kverr.FromStatus(err), kverr.ErrUnreachable) {
			t.Errorf("a watch on a connection too many: %v", err)
		}
	})
}

// However the bytes arrive, those of DATA frames are counted, and no others.
func TestDataIsCounted(t *testing.T) {
	t.Parallel()
	var sent bytes.Buffer
	io.WriteString(&sent, http2.ClientPreface)
	framer, want := http2.NewFramer(&sent, nil), 0
	for range 200 {
		data := make([]byte, rand.IntN(100))
		want += len(data)
		if err := errors.Join(framer.WriteData(1, false, data), framer.WriteSettings(), framer.WritePing(false, [8]byte{}),
			framer.WriteHeaders(http2.HeadersFrameParam{StreamID: 3, BlockFragment: data, EndHeaders: true})); err != nil {
			t.Fatal(err)
		}
	}
	f, got := frames{left: prefaceBytes}, 0
	for rest := sent.Bytes(); len(rest) > 0; {
		n := min(1+rand.IntN(50), len(rest))
		got += f.data(rest[:n])
		rest = rest[n:]
	}
	if got != want {
		t.Errorf("counted %d bytes, want %d", got, want)
	}
}

// pipeCall returns the context of a call on a new connection.
func pipeCall(t *testing.T, s *Server) context.Context {
	pipe, _ := net.Pipe()
	return peer.NewContext(t.Context(), &peer.Peer{Addr: s.add(pipe).RemoteAddr()})
}

func TestHold(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := NewServer(Limits{Bytes: 3 << 20}, wire.Codec{}, 1<<20)
		light, cancel := context.WithCancel(pipeCall(t, s))
		heavy := pipeCall(t, s)
		Hold(light, 3<<20)()
		Hold(light, 1<<20)
		Hold(heavy, 3<<20)
		cancel()
		synctest.Wait()
		if connOf(light).closed || !connOf(heavy).closed || s.held.Load() != 0 {
			t.Errorf("closed: light %v, heavy %v; %d bytes held", connOf(light).closed, connOf(heavy).closed, s.held.Load())
		}
	})
}

func TestReserve(t *testing.T) {
	s := NewServer(Limits{Bytes: 8 << 20}, wire.Codec{}, 1<<20)
	ctx := pipeCall(t, s)
	release, err := Reserve(ctx, 6<<20)
	if err != nil {
		t.Fatal(err)
	}
	if _, err := Reserve(ctx, 3<<20); !errors.Is(err, kverr.ErrOverloaded) || connOf(ctx).closed {
		t.Errorf("beyond the limit: %v", err)
	}
	release()
	if _, err := Reserve(ctx, 3<<20); err != nil {
		t.Errorf("after a release: %v", err)
	}
}

func TestBeginKeepsTheConnection(t *testing.T) {
	s := NewServer(Limits{Conns: 2}, wire.Codec{}, 1<<20)
	busy, idle := pipeCall(t, s), pipeCall(t, s)
	_, end := BeginWithBody(busy, nil)
	defer end()
	if pipeCall(t, s); !connOf(idle).closed {
		t.Error("the new connection did not replace the idle one")
	}
}

func TestEndOfACallIsAUse(t *testing.T) {
	s := NewServer(Limits{Conns: 2}, wire.Codec{}, 1<<20)
	older, newer := pipeCall(t, s), pipeCall(t, s)
	_, end := BeginWithBody(older, nil)
	end()
	if pipeCall(t, s); connOf(older).closed || !connOf(newer).closed {
		t.Error("the new connection did not replace the least recently used one")
	}
}

// A request counts from when its bytes arrive until it is complete, or its call ends.
func TestIncompleteRequestsAreCounted(t *testing.T) {
	s := NewServer(Limits{}, wire.Codec{}, 1<<20)
	server, client := net.Pipe()
	c := s.add(server)
	go func() {
		defer client.Close()
		io.WriteString(client, http2.ClientPreface)
		http2.NewFramer(client, nil).WriteData(1, false, make([]byte, 1000))
	}()
	expect := func(when string, want int64) {
		t.Helper()
		if held := s.held.Load(); held != want {
			t.Errorf("%s: %d bytes are held, want %d", when, held, want)
		}
	}
	call := c.begin()
	if _, err := io.Copy(io.Discard, c); err != nil {
		t.Fatal(err)
	}
	expect("after the bytes have arrived", bounds.Call+1000)
	call.received(600, false)
	expect("after the first message", bounds.Call+400)
	call.end()
	expect("after the call", 0)
}
