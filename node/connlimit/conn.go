package connlimit

import (
	"context"
	"net"
	"sync"
	"time"

	"golang.org/x/sync/semaphore"
	"google.golang.org/grpc/peer"
)

// callBytes is what an open call holds besides its messages: the stacks of its goroutines, gRPC's
// stream and up to maxHeaderBytes of headers.
const callBytes = 16 << 10

// listener accepts connections within the limits.
type listener struct {
	net.Listener
	server *Server
}

// Accept implements net.Listener.
func (l *listener) Accept() (net.Conn, error) {
	for {
		plain, err := l.Listener.Accept()
		if err != nil {
			return nil, err
		}
		if c := l.server.add(plain); c != nil {
			return c, nil
		}
		_ = plain.Close()
	}
}

// add takes in a connection, or returns nil if there are too many.
func (s *Server) add(plain net.Conn) *conn {
	c := &conn{Conn: plain, server: s, frames: frames{left: prefaceBytes}, answers: semaphore.NewWeighted(maxConnUnsent), lastUse: s.uses.Add(1)}
	c.address = address{plain.RemoteAddr(), c}
	s.mu.Lock()
	defer s.mu.Unlock()
	if len(s.conns) >= s.limits.Conns && !s.closeIdle() {
		return nil
	}
	s.conns[c] = struct{}{}
	return c
}

// closeIdle closes the connection that has been without a call for the longest time. s.mu is held.
func (s *Server) closeIdle() bool {
	return s.closeWorst(func(c *conn) uint64 {
		if c.calls > 0 {
			return 0
		}
		return ^c.lastUse
	})
}

// closeHeaviest closes the connection that holds the most, if all together hold too much.
func (s *Server) closeHeaviest() {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.held.Load() > s.limits.Bytes {
		s.closeWorst(func(c *conn) uint64 { return uint64(c.held) })
	}
}

// closeWorst closes the connection of the highest rank above 0, and reports whether there is one.
// s.mu is held.
func (s *Server) closeWorst(rank func(*conn) uint64) bool {
	var worst *conn
	highest := uint64(0)
	for c := range s.conns {
		c.mu.Lock()
		if r := rank(c); r > highest {
			worst, highest = c, r
		}
		c.mu.Unlock()
	}
	if worst == nil {
		return false
	}
	delete(s.conns, worst)
	worst.forget()
	_ = worst.Conn.Close() // gRPC notices when it reads
	return true
}

// conn is a connection of a server.
type conn struct {
	net.Conn
	server  *Server
	address address
	answers *semaphore.Weighted // bytes that may wait to be sent

	// For the goroutine that reads.
	frames frames
	begun  int       // calls since the last read
	paid   time.Time // up to when the calls that began use up the rate

	mu        sync.Mutex // guards all below
	lastUse   uint64     // Server.uses when the connection was opened, or its last call ended
	calls     int
	receiving int   // calls of which a part of a request may be here
	arrived   int64 // bytes of requests that are not complete
	unsent    int64 // bytes of answers
	extra     int64 // bytes of Hold
	held      int64 // what Server.held counts of the connection
	closed    bool
}

// address is the remote address of a connection, by which a call finds its connection.
type address struct {
	net.Addr
	conn *conn
}

// RemoteAddr implements net.Conn.
func (c *conn) RemoteAddr() net.Addr { return &c.address }

// connOf returns the connection of a call. Calls come only by connections of a listener.
func connOf(ctx context.Context) *conn {
	p, _ := peer.FromContext(ctx)
	return p.Addr.(*address).conn
}

// Read implements net.Conn.
func (c *conn) Read(b []byte) (int, error) {
	if c.begun > 0 {
		c.pause()
	}
	n, err := c.Conn.Read(b)
	if data := c.frames.data(b[:n]); data > 0 {
		c.hold(func() { c.arrived += int64(data) })
	}
	return n, err
}

// pause waits as long as the calls that have begun exceed the rate.
func (c *conn) pause() {
	now := time.Now()
	if earliest := now.Add(-time.Second); c.paid.Before(earliest) {
		c.paid = earliest
	}
	c.paid = c.paid.Add(time.Duration(c.begun) * time.Second / time.Duration(c.server.limits.CallRate))
	c.begun = 0
	if c.paid.After(now) {
		time.Sleep(c.paid.Sub(now))
	}
}

// Close implements net.Conn.
func (c *conn) Close() error {
	c.server.mu.Lock()
	delete(c.server.conns, c)
	c.server.mu.Unlock()
	c.forget()
	return c.Conn.Close()
}

// forget counts no more for a connection: gRPC frees what it holds without notice.
func (c *conn) forget() { c.hold(func() { c.closed = true }) }

// hold makes a change to what the connection holds.
func (c *conn) hold(change func()) {
	c.mu.Lock()
	change()
	now := int64(c.calls)*callBytes + c.arrived + c.unsent + c.extra
	if c.closed {
		now = 0
	}
	grown := now - c.held
	c.held = now
	c.mu.Unlock()
	if total := c.server.held.Add(grown); grown > 0 && total > c.server.limits.Bytes {
		c.server.closeHeaviest()
	}
}

// Hold counts memory of a call towards Limits.Bytes, until ctx ends or release is called.
func Hold(ctx context.Context, bytes int) (release func()) {
	if bytes < smallBytes { // covered by callBytes
		return func() {}
	}
	c := connOf(ctx)
	c.hold(func() { c.extra += int64(bytes) })
	undo := func() { c.hold(func() { c.extra -= int64(bytes) }) }
	stop := context.AfterFunc(ctx, undo)
	return func() {
		if stop() {
			undo()
		}
	}
}

// Begin counts a call that gRPC does not serve, until end is called. ctx must have the peer of its connection.
func Begin(ctx context.Context) (end func()) { return connOf(ctx).begin().end }

// call is a call in progress.
type call struct {
	conn      *conn
	receiving bool // guarded by conn.mu; a part of a request may be here
}

func (c *conn) begin() *call {
	c.hold(func() {
		c.calls++
		c.receiving++
	})
	return &call{conn: c, receiving: true}
}

// received counts a message that is complete. last says that no other follows.
func (k *call) received(bytes int, last bool) {
	c := k.conn
	c.hold(func() {
		c.arrived -= int64(bytes)
		if last {
			k.stopReceiving()
		}
		c.limitArrived()
	})
}

func (k *call) end() {
	c := k.conn
	c.hold(func() {
		c.calls--
		c.lastUse = c.server.uses.Add(1)
		k.stopReceiving()
		c.limitArrived()
	})
}

func (k *call) stopReceiving() {
	if k.receiving {
		k.receiving = false
		k.conn.receiving--
	}
}

// limitArrived corrects the count for the requests that ended before they were complete: each of the
// others has at most one message in part, and a window of what follows. c.mu is held.
func (c *conn) limitArrived() {
	c.arrived = max(0, min(c.arrived, int64(c.receiving)*2*c.server.maxMessage))
}

// prefaceBytes is what a client sends before its first frame (RFC 9113, 3.4).
const prefaceBytes = 24

// frames follows the HTTP/2 frames of a connection (RFC 9113, 4.1).
type frames struct {
	head   [9]byte // length (3 bytes), type, flags, stream
	have   int     // bytes of head
	left   int     // bytes of the present frame that are still to come
	isData bool
}

// data returns how many of the bytes that follow are payload of DATA frames.
func (f *frames) data(b []byte) (n int) {
	for len(b) > 0 {
		if f.left > 0 {
			part := min(f.left, len(b))
			if f.isData {
				n += part
			}
			f.left -= part
			b = b[part:]
			continue
		}
		part := copy(f.head[f.have:], b)
		f.have += part
		b = b[part:]
		if f.have == len(f.head) {
			f.have, f.left, f.isData = 0, int(f.head[0])<<16|int(f.head[1])<<8|int(f.head[2]), f.head[3] == 0
		}
	}
	return n
}
