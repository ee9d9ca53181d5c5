package connlimit

import (
	"context"
	"net"
	"sync"
	"sync/atomic"
	"time"

	"google.golang.org/grpc/peer"

	"kv/node/bounds"
)

// conn is a connection of a server.
type conn struct {
	net.Conn
	server  *Server
	address address
	answers *budget      // of the messages that wait to be sent
	written atomic.Int64 // bytes
	refusal *refusal     // nil unless the connection is beyond Limits.Conns
	begun   atomic.Int64 // calls since the last read

	expendable bool // guarded by server.mu; see MarkExpendable

	afterHandshake func() // needs no lock: one goroutine sets and clears this field before net/http can read it

	// For the goroutine that reads.
	frames frames
	paid   time.Time // up to when the calls that began use up the rate

	mu        sync.Mutex // guards all below
	lastUse   uint64     // Server.uses when the connection was opened, or its last call ended
	calls     int
	receiving int                       // calls of which a part of a request may be here
	arrived   int64                     // bytes of requests that are not complete
	small     int64                     // bytes of small answers
	extra     int64                     // bytes of Hold
	held      int64                     // what Server.held counts of the connection
	unsent    map[*reservation]struct{} // the other answers, which are in a budget of the server
	closed    bool
}

// address is the remote address of a connection, by which a call finds its connection.
type address struct {
	net.Addr
	conn *conn
}

// RemoteAddr implements net.Conn.
func (c *conn) RemoteAddr() net.Addr { return &c.address }

// connOf returns the connection of a call, nil if it is not one of a listener.
func connOf(ctx context.Context) *conn {
	if p, ok := peer.FromContext(ctx); ok {
		if a, ok := p.Addr.(*address); ok {
			return a.conn
		}
	}
	return nil
}

// Write implements net.Conn.
func (c *conn) Write(b []byte) (int, error) {
	n, err := c.Conn.Write(b)
	c.written.Add(int64(n))
	return n, err
}

// Read implements net.Conn.
func (c *conn) Read(b []byte) (int, error) {
	if c.begun.Load() > 0 {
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
	c.paid = c.paid.Add(time.Duration(c.begun.Swap(0)) * time.Second / time.Duration(c.server.limits.CallRate))
	if c.paid.After(now) {
		time.Sleep(c.paid.Sub(now))
	}
}

// AfterHandshake stores f, and the next SetDeadline calls f. Package server uses this method during a handshake, to
// pass the connection to net/http. After such a handshake, gRPC's handleRawConn clears the deadline, and then leaves
// the connection alone.
func (c *conn) AfterHandshake(f func()) { c.afterHandshake = f }

// SetDeadline implements net.Conn. It also calls the function that was given to AfterHandshake, once.
func (c *conn) SetDeadline(t time.Time) error {
	err := c.Conn.SetDeadline(t)
	if f := c.afterHandshake; f != nil {
		c.afterHandshake = nil
		f()
	}
	return err
}

// Close implements net.Conn.
func (c *conn) Close() error {
	c.server.mu.Lock()
	delete(c.server.conns, c)
	c.server.mu.Unlock()
	c.forget()
	if c.refusal != nil {
		defer c.refusal.end()
	}
	return c.Conn.Close()
}

// forget counts no more for a connection: gRPC frees what it holds without notice.
func (c *conn) forget() {
	c.hold(func() {
		c.closed = true
		for r := range c.unsent {
			r.server.give(r.charge)
		}
		c.unsent = nil
	})
}

// addUnsent takes over a charge of the server's budget, until removeUnsent or forget.
func (c *conn) addUnsent(r *reservation) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.closed {
		r.server.give(r.charge)
		return
	}
	c.unsent[r] = struct{}{}
}

func (c *conn) removeUnsent(r *reservation) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if !c.closed {
		delete(c.unsent, r)
		r.server.give(r.charge)
	}
}

func (c *conn) progress() progress {
	c.mu.Lock()
	defer c.mu.Unlock()
	p := progress{written: c.written.Load()}
	for r := range c.unsent {
		p.unsent += r.size
	}
	return p
}

// hold makes a change to what the connection holds.
func (c *conn) hold(change func()) {
	c.mu.Lock()
	change()
	now := int64(c.calls)*bounds.Call + c.arrived + c.small + c.extra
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
