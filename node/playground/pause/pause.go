// Package pause stops one node of a process that runs several, as SIGSTOP stops a process:
// nothing enters or leaves on any of its connections, and its clock stops. The
// connections stay open; what arrives meanwhile is read after the pause.
package pause

import (
	"context"
	"net"
	"sync"
	"sync/atomic"
	"time"

	"kv/internal/dial"
	"kv/internal/wait"
)

// flushTimeout is how long Pause waits for writes under way. A write that the kernel
// blocks, because the other side does not read, counts as done.
const flushTimeout = 100 * time.Millisecond

// Process simulates the process of a node. It has the connections of one run. Its
// methods are safe for concurrent use.
type Process struct {
	// TCP makes the connections of Dial.
	TCP dial.TCP

	resumed atomic.Pointer[chan struct{}] // closed by Resume; nil unless paused
	writing atomic.Int64                  // writes under way

	mu       sync.Mutex
	conns    map[*conn]struct{} // guarded by mu; the open ones
	cut      bool               // guarded by mu; see Cut
	started  time.Time
	pausedAt time.Time     // guarded by mu; start of the last pause
	lost     time.Duration // guarded by mu; total length of the pauses that have ended
}

// New returns a running process.
func New() *Process {
	return &Process{conns: make(map[*conn]struct{}), started: time.Now()}
}

// Pause stops the process. It has no effect on a paused one.
func (p *Process) Pause() {
	p.mu.Lock()
	if !p.Paused() {
		resumed := make(chan struct{})
		p.pausedAt = time.Now()
		p.resumed.Store(&resumed)
	}
	p.mu.Unlock()
	for end := time.Now().Add(flushTimeout); p.writing.Load() > 0 && time.Now().Before(end); {
		time.Sleep(time.Millisecond)
	}
}

// Resume ends the pause. It closes the connections that the node closed during
// the pause.
func (p *Process) Resume() {
	p.mu.Lock()
	defer p.mu.Unlock()
	resumed := p.resumed.Load()
	if resumed == nil {
		return
	}
	p.lost += time.Since(p.pausedAt)
	p.resumed.Store(nil)
	close(*resumed)
	for c := range p.conns {
		if wait.IsClosed(c.closed) {
			delete(p.conns, c)
			_ = c.Conn.Close()
		}
	}
}

// Paused reports whether the process is paused.
func (p *Process) Paused() bool { return p.resumed.Load() != nil }

// Await returns true once the process runs, or false if quit is closed before that.
func (p *Process) Await(quit <-chan struct{}) bool {
	for {
		resumed := p.resumed.Load()
		if resumed == nil {
			return true
		}
		select {
		case <-*resumed:
		case <-quit:
			return false
		}
	}
}

// Cut breaks all connections, present and future, as a power cut does. Calls that wait for
// the end of a pause return.
func (p *Process) Cut() {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.cut = true
	for c := range p.conns {
		c.once.Do(func() { close(c.closed) })
		_ = c.Conn.Close()
	}
	clear(p.conns)
}

// Uptime returns the time since New, without the pauses.
func (p *Process) Uptime() time.Duration {
	p.mu.Lock()
	defer p.mu.Unlock()
	now := time.Now()
	if p.Paused() {
		now = p.pausedAt
	}
	return now.Sub(p.started) - p.lost
}

// Dial connects to a TCP address once the process runs.
func (p *Process) Dial(ctx context.Context, addr string) (net.Conn, error) {
	if !p.Await(ctx.Done()) {
		return nil, ctx.Err()
	}
	inner, err := p.TCP.Dial(ctx, addr, 0)
	if err != nil {
		return nil, err
	}
	return p.hold(inner)
}

// hold wraps a connection, or closes it after Cut.
func (p *Process) hold(inner net.Conn) (net.Conn, error) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.cut {
		_ = inner.Close()
		return nil, net.ErrClosed
	}
	c := &conn{Conn: inner, process: p, closed: make(chan struct{})}
	p.conns[c] = struct{}{}
	return c, nil
}

// listener accepts connections only while the process runs. During a pause they wait in
// the kernel's queue.
type listener struct {
	net.Listener
	process *Process
	once    sync.Once
	closed  chan struct{}
}

// Listener wraps a listener.
func (p *Process) Listener(l net.Listener) net.Listener {
	return &listener{Listener: l, process: p, closed: make(chan struct{})}
}

// Accept waits for the next connection.
func (l *listener) Accept() (net.Conn, error) {
	inner, err := l.Listener.Accept()
	if err != nil {
		return nil, err
	}
	if !l.process.Await(l.closed) {
		_ = inner.Close()
		return nil, net.ErrClosed
	}
	return l.process.hold(inner)
}

// Close closes the port.
func (l *listener) Close() error {
	l.once.Do(func() { close(l.closed) })
	return l.Listener.Close()
}

// conn is a connection of the process.
type conn struct {
	net.Conn
	process *Process
	once    sync.Once
	closed  chan struct{} // closed when the node closes the connection
}

// Read returns data only while the process runs.
func (c *conn) Read(b []byte) (int, error) {
	n, err := c.Conn.Read(b)
	if !c.process.Await(c.closed) {
		return 0, net.ErrClosed
	}
	return n, err
}

// Write writes only while the process runs.
func (c *conn) Write(b []byte) (int, error) {
	for {
		if !c.process.Await(c.closed) {
			return 0, net.ErrClosed
		}
		c.process.writing.Add(1)
		if !c.process.Paused() { // a pause from here on waits for this write
			break
		}
		c.process.writing.Add(-1)
	}
	defer c.process.writing.Add(-1)
	return c.Conn.Write(b)
}

// Close closes the connection. During a pause the other side does not notice; Resume
// closes it then.
func (c *conn) Close() error {
	c.once.Do(func() { close(c.closed) })
	p := c.process
	p.mu.Lock()
	defer p.mu.Unlock()
	if _, open := p.conns[c]; !open || p.Paused() {
		return nil
	}
	delete(p.conns, c)
	return c.Conn.Close()
}
