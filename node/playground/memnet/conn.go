package memnet

import (
	"bytes"
	"io"
	"net"
	"net/netip"
	"os"
	"time"

	"kv/internal/wait"
)

// conn is one end of a connection. Its buffer has no limit, so a write never waits. network.mu guards its fields.
type conn struct {
	network  *Network
	address  netip.AddrPort
	peer     *conn
	incoming []segment     // in the order in which they were sent
	wake     chan struct{} // buffered by one: Read should look again
	deadline time.Time     // of Read
	closed   bool
}

// segment is the data of one write, or the end of the connection if it has none.
type segment struct {
	data    []byte
	arrives time.Time
}

func newConns(n *Network, from, to netip.AddrPort) (near, far *conn) {
	near = &conn{network: n, address: from, wake: make(chan struct{}, 1)}
	far = &conn{network: n, address: to, wake: make(chan struct{}, 1), peer: near}
	near.peer = far
	return near, far
}

func (c *conn) LocalAddr() net.Addr  { return net.TCPAddrFromAddrPort(c.address) }
func (c *conn) RemoteAddr() net.Addr { return net.TCPAddrFromAddrPort(c.peer.address) }

func (c *conn) Read(b []byte) (int, error) {
	c.network.mu.Lock()
	defer c.network.mu.Unlock()
	for {
		now, until := time.Now(), c.deadline
		switch {
		case c.closed:
			wait.Nudge(c.wake) // another Read may wait
			return 0, net.ErrClosed
		case !until.IsZero() && !now.Before(until):
			return 0, os.ErrDeadlineExceeded
		case len(c.incoming) == 0 || c.network.blocked(c.peer.address.Addr(), c.address.Addr()):
		case !now.Before(c.incoming[0].arrives):
			return c.take(b)
		case until.IsZero() || c.incoming[0].arrives.Before(until):
			until = c.incoming[0].arrives
		}
		c.sleep(until)
	}
}

// take reads from the first segment.
func (c *conn) take(b []byte) (int, error) {
	first := &c.incoming[0]
	if len(first.data) == 0 {
		return 0, io.EOF
	}
	n := copy(b, first.data)
	if first.data = first.data[n:]; len(first.data) == 0 {
		c.incoming = c.incoming[1:]
	}
	return n, nil
}

// sleep releases network.mu until something changes, or until a time unless that is zero.
func (c *conn) sleep(until time.Time) {
	var due <-chan time.Time
	if !until.IsZero() {
		due = time.After(time.Until(until))
	}
	changed := c.network.changed
	c.network.mu.Unlock()
	defer c.network.mu.Lock()
	select {
	case <-c.wake:
	case <-due:
	case <-changed:
	}
}

func (c *conn) Write(b []byte) (int, error) {
	c.network.mu.Lock()
	defer c.network.mu.Unlock()
	if c.closed {
		return 0, net.ErrClosed
	}
	if len(b) > 0 {
		c.send(bytes.Clone(b))
	}
	return len(b), nil
}

func (c *conn) send(data []byte) {
	if !c.peer.closed {
		latency := c.network.latency(c.address.Addr(), c.peer.address.Addr())
		c.peer.incoming = append(c.peer.incoming, segment{data, time.Now().Add(latency)})
		wait.Nudge(c.peer.wake)
	}
}

func (c *conn) Close() error {
	c.network.mu.Lock()
	defer c.network.mu.Unlock()
	if c.closed {
		return net.ErrClosed
	}
	c.close()
	return nil
}

func (c *conn) close() {
	c.closed, c.incoming = true, nil
	wait.Nudge(c.wake)
	c.send(nil)
}

func (c *conn) SetReadDeadline(t time.Time) error {
	c.network.mu.Lock()
	defer c.network.mu.Unlock()
	c.deadline = t
	wait.Nudge(c.wake)
	return nil
}

func (c *conn) SetDeadline(t time.Time) error    { return c.SetReadDeadline(t) }
func (c *conn) SetWriteDeadline(time.Time) error { return nil }
