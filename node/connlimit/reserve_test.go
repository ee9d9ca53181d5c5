package connlimit

import (
	"context"
	"errors"
	"io"
	"net"
	"testing"
	"testing/synctest"
	"time"

	"golang.org/x/sync/semaphore"
	"google.golang.org/grpc"
	"google.golang.org/grpc/peer"

	"kv/node/bounds"
	kvv1 "kv/proto/kv/v1"
	"kv/proto/kverr"
	"kv/proto/wire"
)

// drainedConn returns a new connection whose client reads all that is written to it.
func drainedConn(t *testing.T, s *Server) *conn {
	server, client := net.Pipe()
	go io.Copy(io.Discard, client)
	t.Cleanup(func() { client.Close() })
	return s.add(server)
}

// unsent reserves the memory of an answer, which must not have to wait.
func unsent(t *testing.T, c *conn, size int) *reservation {
	t.Helper()
	ctx, cancel := context.WithTimeout(t.Context(), time.Millisecond)
	defer cancel()
	r, err := reserve(ctx, c, nil, nil, size)
	if err != nil {
		t.Fatalf("an answer of %d bytes has to wait: %v", size, err)
	}
	return r
}

// An answer gives its memory back, whether it is sent, is canceled while it waits, or has lost its connection.
func TestAnswersGiveTheirMemoryBack(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		s := NewServer(Limits{Bytes: 4 << 20}, wire.Codec{}, 1<<20)
		c := drainedConn(t, s)
		expectNone := func(after string) {
			t.Helper()
			ofConn, _ := usage(c.answers)
			if ofServer, _ := usage(s.large); ofConn != 0 || ofServer != 0 || s.held.Load() != 0 {
				t.Fatalf("after %s, %d bytes are held; unsent are %d of the connection and %d of the server",
					after, s.held.Load(), ofConn, ofServer)
			}
		}
		unsent(t, c, 10).release()
		expectNone("a small answer")

		first := unsent(t, c, 1<<20)
		ctx, cancel := context.WithTimeout(t.Context(), time.Second)
		defer cancel()
		if _, err := reserve(ctx, c, nil, nil, 1<<20); !errors.Is(err, context.DeadlineExceeded) {
			t.Fatalf("an answer beyond the limit: %v", err)
		}
		first.release()
		expectNone("a canceled answer")

		c.Close()
		unsent(t, c, 1<<20).release()
		expectNone("an answer on a closed connection")
	})
}

func TestOthersDoNotWaitForAHugeAnswer(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		s := NewServer(Limits{Bytes: 4 << 20}, wire.Codec{}, 1<<20)
		unsent(t, drainedConn(t, s), bounds.Huge)
		unsent(t, drainedConn(t, s), 100<<10)
	})
}

// A connection is closed only if its client does not read, and only while calls still lack memory.
func TestOnlyALastingShortageClosesConnections(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		s := NewServer(Limits{Bytes: 16 << 20}, wire.Codec{}, 1<<20)
		stalled, reading := drainedConn(t, s), drainedConn(t, s)
		unsent(t, stalled, 1<<20)
		unsent(t, reading, 1<<20)
		ctx := peer.NewContext(t.Context(), &peer.Peer{Addr: reading.RemoteAddr()})
		shortage := func(lasts time.Duration) {
			for began := time.Now(); time.Since(began) < lasts; time.Sleep(time.Second) {
				if _, err := Reserve(ctx, 16<<20); !errors.Is(err, kverr.ErrOverloaded) {
					t.Fatalf("beyond the limit: %v", err)
				}
				reading.Write(make([]byte, 32<<10))
			}
			time.Sleep(time.Minute)
		}
		if shortage(time.Second); s.Connections() != 2 {
			t.Fatal("a connection was closed although no call lacks memory any more")
		}
		if shortage(6 * time.Second); s.Connections() != 1 || !stalled.closed {
			t.Errorf("closed: the stalled connection %t, the one that reads %t", stalled.closed, reading.closed)
		}
	})
}

// heldStream sends nothing by itself. It keeps the reservation of its last message.
type heldStream struct {
	grpc.ServerStream
	ctx  context.Context
	last *reservation
}

func (s *heldStream) Context() context.Context { return s.ctx }

func (s *heldStream) SendMsg(m any) error {
	s.last = m.(*outgoing).reserved
	return nil
}

// A stream that is not read times out, but not while its connection is busy. It then sends nothing more, so its client
// cannot get the messages that follow a lost one.
func TestStreamThatIsNotRead(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		const timeout = 10 * time.Second
		c := drainedConn(t, NewServer(Limits{SendTimeout: timeout}, wire.Codec{}, 1<<20))
		held := &heldStream{ctx: t.Context()}
		s := &stream{ServerStream: held, call: c.begin(), answers: semaphore.NewWeighted(bounds.StreamUnsent)}
		m := &kvv1.KeyValue{Value: make([]byte, bounds.StreamUnsent)}
		if err := s.SendMsg(m); err != nil {
			t.Fatal(err)
		}
		began := time.Now()
		time.AfterFunc(timeout/2, func() { c.Write(make([]byte, busyBytes)) })
		if err := s.SendMsg(m); !errors.Is(err, kverr.ErrTimeout) || time.Since(began) != 2*timeout {
			t.Errorf("a message must time out after %v, but has %v after %v", 2*timeout, err, time.Since(began))
		}
		held.last.release()
		if err := s.SendMsg(m); !errors.Is(err, kverr.ErrTimeout) {
			t.Errorf("the message after one that was not sent: %v", err)
		}
	})
}
