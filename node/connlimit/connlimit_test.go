package connlimit

import (
	"bytes"
	"context"
	"errors"
	"io"
	"math/rand/v2"
	"net"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"go.uber.org/goleak"
	"golang.org/x/net/http2"
	"google.golang.org/grpc"
	"google.golang.org/grpc/credentials/insecure"
	"google.golang.org/grpc/peer"

	kvv1 "kv/proto/kv/v1"
	"kv/proto/kverr"
	"kv/proto/wire"
)

func TestMain(m *testing.M) { goleak.VerifyTestMain(m) }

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
	lis, err := net.Listen("tcp", "127.0.0.1:0")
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
	})
	return s, impl, lis.Addr().String()
}

func dial(t *testing.T, address string) (*grpc.ClientConn, kvv1.KVClient) {
	t.Helper()
	conn, err := grpc.NewClient("passthrough:///"+address, grpc.WithTransportCredentials(insecure.NewCredentials()))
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
	s, impl, address := serve(t, Limits{Conns: 3})
	_, watching := dial(t, address)
	watch, err := watching.Watch(t.Context(), &kvv1.WatchRequest{})
	if err != nil {
		t.Fatal(err)
	}
	if _, err := watch.Recv(); err != nil {
		t.Fatal(err)
	}
	for range 10 {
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
	refused, err := net.Dial("tcp", address)
	if err != nil {
		t.Fatal(err)
	}
	defer refused.Close()
	if n, err := refused.Read(make([]byte, 1)); n > 0 || err == nil {
		t.Errorf("read %d bytes on a connection too many", n)
	}
	if len(impl.unread) > 0 {
		t.Errorf("a watch has ended: %v", <-impl.unread)
	}
}

// The connection that holds the most is closed; the others stay open.
func TestHeaviestConnectionIsClosed(t *testing.T) {
	t.Parallel()
	_, impl, address := serve(t, Limits{Bytes: 4 << 20})
	_, light := dial(t, address)
	if err := get(t, light, 1); err != nil {
		t.Fatal(err)
	}
	_, heavy := dial(t, address)
	for range 8 {
		if _, err := heavy.Watch(t.Context(), &kvv1.WatchRequest{}); err != nil {
			t.Fatal(err)
		}
	}
	select {
	case err := <-impl.unread:
		if errors.Is(err, kverr.ErrTimeout) {
			t.Errorf("ended with %v", err)
		}
	case <-time.After(20 * time.Second):
		t.Fatal("the watches are still open")
	}
	if err := get(t, light, 1); err != nil {
		t.Error(err)
	}
}

// Large answers to concurrent calls wait for each other.
func TestLargeAnswersTakeTurns(t *testing.T) {
	t.Parallel()
	_, _, address := serve(t, Limits{})
	_, kv := dial(t, address)
	var calls sync.WaitGroup
	for range 200 {
		calls.Go(func() {
			if err := get(t, kv, 1<<20); err != nil {
				t.Error(err)
			}
		})
	}
	calls.Wait()
}

// A connection begins as many calls as the rate allows, after a burst of a second's.
func TestCallRate(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		c := &conn{server: &Server{limits: Limits{CallRate: 1000}}}
		begin := time.Now()
		for range 50 {
			c.begun = 100
			c.pause()
		}
		if took := time.Since(begin); took != 4*time.Second {
			t.Errorf("5000 calls took %v", took)
		}
		time.Sleep(time.Hour)
		begin = time.Now()
		c.begun = 1000
		if c.pause(); time.Since(begin) > 0 {
			t.Errorf("a burst after a rest took %v", time.Since(begin))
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

func TestBeginKeepsTheConnection(t *testing.T) {
	s := NewServer(Limits{Conns: 2}, wire.Codec{}, 1<<20)
	busy, idle := pipeCall(t, s), pipeCall(t, s)
	defer Begin(busy)()
	if pipeCall(t, s); !connOf(idle).closed {
		t.Error("the new connection did not replace the idle one")
	}
}
