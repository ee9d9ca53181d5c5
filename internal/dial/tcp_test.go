package dial

import (
	"context"
	"errors"
	"net"
	"strings"
	"sync"
	"syscall"
	"testing"
	"testing/synctest"
	"time"
)

// fakeNetwork has one name. Addresses that begin with "10." are silent, those with "127." refuse, and all others connect.
type fakeNetwork struct {
	Network

	mu    sync.Mutex
	ips   []string // nil while DNS is down
	delay time.Duration
}

func (n *fakeNetwork) set(delay time.Duration, ips ...string) {
	n.mu.Lock()
	defer n.mu.Unlock()
	n.ips, n.delay = ips, delay
}

func (n *fakeNetwork) LookupHost(_ context.Context, name string) ([]string, error) {
	n.mu.Lock()
	ips, delay := n.ips, n.delay
	n.mu.Unlock()
	time.Sleep(delay)
	if ips == nil {
		return nil, &net.DNSError{Err: "server misbehaving", Name: name}
	}
	return ips, nil
}

type fakeConn struct {
	net.Conn
	address string
}

func (n *fakeNetwork) Dial(ctx context.Context, address string) (net.Conn, error) {
	switch {
	case strings.HasPrefix(address, "10."):
		<-ctx.Done()
		return nil, ctx.Err()
	case strings.HasPrefix(address, "127."):
		return nil, syscall.ECONNREFUSED
	}
	return fakeConn{address: address}, nil
}

func expectDial(t *testing.T, tcp *TCP, want string, after time.Duration) {
	t.Helper()
	began := time.Now()
	conn, err := tcp.Dial(t.Context(), "kv:1", time.Second)
	if took := time.Since(began); err != nil || conn.(fakeConn).address != want || took != after {
		t.Fatalf("got %v, %v after %s, want %s after %s", conn, err, took, want, after)
	}
}

func TestNameIsLookedUpForEachConnection(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		network := new(fakeNetwork)
		tcp := &TCP{Network: network}
		if _, err := tcp.Dial(t.Context(), "kv:1", time.Second); unreachable(err).Text != "DNS lookup failed: server misbehaving" {
			t.Errorf("without an answer so far: %v", err)
		}
		network.set(5*time.Second, "192.0.2.1")
		expectDial(t, tcp, "192.0.2.1:1", 5*time.Second) // the timeout is not for DNS
		network.set(0, "192.0.2.2")
		expectDial(t, tcp, "192.0.2.2:1", 0)
		network.set(0)
		expectDial(t, tcp, "192.0.2.2:1", 0)

		network.set(5*time.Second, "192.0.2.3")
		expectDial(t, tcp, "192.0.2.2:1", lookupGrace)
		expectDial(t, tcp, "192.0.2.2:1", 0)
		time.Sleep(6 * time.Second)
		expectDial(t, tcp, "192.0.2.3:1", lookupGrace)
		time.Sleep(6 * time.Second)
	})
}

func TestSlowLookupOutlastsItsCaller(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		tcp := &TCP{Network: &fakeNetwork{ips: []string{"192.0.2.1"}, delay: 3 * time.Second}}
		ctx, cancel := context.WithTimeout(t.Context(), 2*time.Second)
		defer cancel()
		if _, err := tcp.Dial(ctx, "kv:1", 0); unreachable(err).Text != "DNS lookup failed: no answer from DNS" {
			t.Errorf("got %v", err)
		}
		expectDial(t, tcp, "192.0.2.1:1", time.Second)
	})
}

func TestEachAddressOfANameIsTried(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		network := &fakeNetwork{ips: []string{"127.0.0.1", "10.0.0.1", "2001:db8::1", "192.0.2.1"}}
		tcp := &TCP{Network: network}
		expectDial(t, tcp, "[2001:db8::1]:1", attemptDelay)
		network.set(0, "127.0.0.1", "10.0.0.1")
		if _, err := tcp.Dial(t.Context(), "kv:1", time.Second); !errors.Is(err, syscall.ECONNREFUSED) {
			t.Errorf("got %v, want the error of the first address", err)
		}
	})
}

// loopback is a machine whose resolver prefers ::1. Another program listens there.
type loopback struct {
	Network
	refuses bool // 127.0.0.1 does; otherwise it answers slowly
}

func (loopback) LookupHost(context.Context, string) ([]string, error) {
	return []string{"::1", "127.0.0.1"}, nil
}

func (l loopback) Dial(_ context.Context, address string) (net.Conn, error) {
	if address == "127.0.0.1:1" {
		if l.refuses {
			return nil, syscall.ECONNREFUSED
		}
		time.Sleep(2 * attemptDelay)
	}
	return fakeConn{address: address}, nil
}

func TestLocalhostIsIPv4UnlessThatRefuses(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		for refuses, want := range map[bool]string{false: "127.0.0.1:1", true: "[::1]:1"} {
			tcp := &TCP{Network: loopback{refuses: refuses}}
			conn, err := tcp.Dial(t.Context(), "localhost:1", time.Second)
			if err != nil || conn.(fakeConn).address != want {
				t.Errorf("got %v, %v; want %s", conn, err, want)
			}
		}
	})
}

// failingListener returns its errors, one for each Accept.
type failingListener struct {
	deadlineListener
	errs []error
}

func (l *failingListener) Accept() (net.Conn, error) {
	err := l.errs[0]
	l.errs = l.errs[1:]
	return nil, &net.OpError{Op: "accept", Err: err}
}

func TestLostConnectionDoesNotEndAPort(t *testing.T) {
	l := steadyListener{&failingListener{errs: []error{winsockNotConnected, syscall.ECONNRESET, net.ErrClosed}}}
	if _, err := l.Accept(); !errors.Is(err, net.ErrClosed) {
		t.Errorf("got %v", err)
	}
}
