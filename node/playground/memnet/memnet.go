// Package memnet is a TCP network in memory, for tests in virtual time (package testing/synctest). A wait for a real
// socket would stop the virtual clock. The playground in a browser tab uses it, too, but the installed kv does not.
package memnet

import (
	"context"
	"net"
	"net/netip"
	"os"
	"sync"
	"syscall"
	"time"
)

// Latency is how long data is on its way by default. It lets time pass while a client calls in a loop.
const Latency = 100 * time.Microsecond

// Network connects hosts. Its methods are safe for concurrent use.
type Network struct {
	mu        sync.Mutex // guards all below, and the connections
	listeners map[netip.AddrPort]*listener
	lastPort  uint16
	latency   func(from, to netip.Addr) time.Duration
	blocked   func(from, to netip.Addr) bool
	changed   chan struct{} // closed when blocked is replaced
}

// New returns a network without faults.
func New() *Network {
	return &Network{
		listeners: make(map[netip.AddrPort]*listener),
		lastPort:  20000,
		latency:   func(_, _ netip.Addr) time.Duration { return Latency },
		blocked:   func(_, _ netip.Addr) bool { return false },
		changed:   make(chan struct{}),
	}
}

// SetLatency sets the function that says how long each write is on its way. Calls of it do not overlap.
func (n *Network) SetLatency(latency func(from, to netip.Addr) time.Duration) {
	n.mu.Lock()
	defer n.mu.Unlock()
	n.latency = latency
}

// Block sets the function that says between which hosts no packet arrives. As with TCP, the data arrives when that ends.
func (n *Network) Block(blocked func(from, to netip.Addr) bool) {
	n.mu.Lock()
	defer n.mu.Unlock()
	n.blocked = blocked
	close(n.changed)
	n.changed = make(chan struct{})
}

// freePort returns a port that was never chosen before. n.mu is held.
func (n *Network) freePort(ip netip.Addr) netip.AddrPort {
	n.lastPort++
	return netip.AddrPortFrom(ip, n.lastPort)
}

// Host is a machine with one IP address. It implements dial.Network.
type Host struct {
	network *Network
	ip      netip.Addr
}

// Host returns the machine with an IP address.
func (n *Network) Host(ip netip.Addr) Host { return Host{n, ip} }

// LookupHost knows only localhost, which is this host.
func (h Host) LookupHost(_ context.Context, name string) ([]string, error) {
	if name != "localhost" {
		return nil, &net.DNSError{Err: "no such host", Name: name, IsNotFound: true}
	}
	return []string{h.ip.String()}, nil
}

// Listen listens on the port of an address, whatever its host. Port 0 is any free one.
func (h Host) Listen(address string) (net.Listener, error) {
	_, port, err := net.SplitHostPort(address)
	if err != nil {
		return nil, err
	}
	at, err := netip.ParseAddrPort(net.JoinHostPort(h.ip.String(), port))
	if err != nil {
		return nil, err
	}
	n := h.network
	n.mu.Lock()
	defer n.mu.Unlock()
	if at.Port() == 0 {
		at = n.freePort(h.ip)
	}
	if n.listeners[at] != nil {
		return nil, &net.OpError{Op: "listen", Net: "tcp", Err: os.NewSyscallError("bind", syscall.EADDRINUSE)}
	}
	l := &listener{network: n, address: at, arrived: sync.NewCond(&n.mu)}
	n.listeners[at] = l
	return l, nil
}

// Dial connects to IP:PORT, which takes a round trip.
func (h Host) Dial(ctx context.Context, address string) (net.Conn, error) {
	to, err := netip.ParseAddrPort(address)
	if err != nil {
		return nil, err
	}
	fail := func(err error) error {
		return &net.OpError{Op: "dial", Net: "tcp", Addr: net.TCPAddrFromAddrPort(to), Err: err}
	}
	n := h.network
	if err := n.roundTrip(ctx, h.ip, to.Addr()); err != nil {
		return nil, fail(err)
	}
	n.mu.Lock()
	defer n.mu.Unlock()
	l := n.listeners[to]
	if l == nil {
		return nil, fail(os.NewSyscallError("connect", syscall.ECONNREFUSED))
	}
	near, far := newConns(n, n.freePort(h.ip), to)
	l.backlog = append(l.backlog, far)
	l.arrived.Signal()
	return near, nil
}

// roundTrip waits until a packet and its answer have passed between two hosts.
func (n *Network) roundTrip(ctx context.Context, a, b netip.Addr) error {
	for {
		var passed <-chan time.Time
		n.mu.Lock()
		if !n.blocked(a, b) && !n.blocked(b, a) {
			passed = time.After(n.latency(a, b) + n.latency(b, a))
		}
		changed := n.changed
		n.mu.Unlock()
		select {
		case <-passed:
			return nil
		case <-changed:
		case <-ctx.Done():
			return ctx.Err()
		}
	}
}

type listener struct {
	network *Network
	address netip.AddrPort
	arrived *sync.Cond // of network.mu; the backlog has grown, or the listener is closed
	backlog []*conn
	closed  bool
	expired bool // see SetDeadline
}

// SetDeadline interrupts Accept at once, whatever the time, until it is called with the zero time.
func (l *listener) SetDeadline(t time.Time) error {
	l.network.mu.Lock()
	defer l.network.mu.Unlock()
	l.expired = !t.IsZero()
	l.arrived.Broadcast()
	return nil
}

func (l *listener) Addr() net.Addr { return net.TCPAddrFromAddrPort(l.address) }

func (l *listener) Accept() (net.Conn, error) {
	l.network.mu.Lock()
	defer l.network.mu.Unlock()
	for len(l.backlog) == 0 || l.expired {
		if l.closed {
			return nil, net.ErrClosed
		}
		if l.expired {
			return nil, os.ErrDeadlineExceeded
		}
		l.arrived.Wait()
	}
	c := l.backlog[0]
	l.backlog = l.backlog[1:]
	return c, nil
}

func (l *listener) Close() error {
	l.network.mu.Lock()
	defer l.network.mu.Unlock()
	if l.closed {
		return net.ErrClosed
	}
	delete(l.network.listeners, l.address)
	for _, c := range l.backlog {
		c.close()
	}
	l.backlog, l.closed = nil, true
	l.arrived.Broadcast()
	return nil
}
