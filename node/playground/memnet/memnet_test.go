package memnet

import (
	"context"
	"errors"
	"io"
	"net"
	"net/netip"
	"os"
	"syscall"
	"testing"
	"testing/synctest"
	"time"
)

var clientIP, serverIP = netip.MustParseAddr("127.0.0.1"), netip.MustParseAddr("127.0.0.2")

func connect(t *testing.T, n *Network) (l net.Listener, client, server net.Conn) {
	l, err := n.Host(serverIP).Listen(":0")
	if err == nil {
		client, err = n.Host(clientIP).Dial(t.Context(), l.Addr().String())
	}
	if err == nil {
		server, err = l.Accept()
	}
	if err != nil {
		t.Fatal(err)
	}
	return l, client, server
}

func TestDataArrivesInOrderAndThenTheEnd(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		n := New()
		_, client, server := connect(t, n)
		latency := 3 * time.Second
		n.SetLatency(func(_, _ netip.Addr) time.Duration { latency -= time.Second; return latency })
		began := time.Now()
		client.Write([]byte("first "))
		client.Write([]byte("second"))
		client.Close()
		got, err := io.ReadAll(server)
		if took := time.Since(began); string(got) != "first second" || err != nil || took != 2*time.Second {
			t.Errorf("read %q, %v after %s", got, err, took)
		}
	})
}

func TestBlockedDataArrivesLater(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		n := New()
		l, client, server := connect(t, n)
		n.Block(func(from, _ netip.Addr) bool { return from == clientIP })
		client.Write([]byte("x"))
		server.SetDeadline(time.Now().Add(time.Minute))
		if _, err := server.Read(make([]byte, 1)); !errors.Is(err, os.ErrDeadlineExceeded) {
			t.Errorf("read: %v", err)
		}
		ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
		defer cancel()
		if _, err := n.Host(clientIP).Dial(ctx, l.Addr().String()); !errors.Is(err, context.DeadlineExceeded) {
			t.Errorf("dial: %v", err)
		}
		server.SetDeadline(time.Time{})
		time.AfterFunc(time.Minute, func() { n.Block(func(_, _ netip.Addr) bool { return false }) })
		if count, err := server.Read(make([]byte, 1)); count != 1 {
			t.Errorf("read after the repair: %v", err)
		}
	})
}

func TestPortHasOneListener(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		n := New()
		l, _, _ := connect(t, n)
		if _, err := n.Host(serverIP).Listen(l.Addr().String()); !errors.Is(err, syscall.EADDRINUSE) {
			t.Errorf("listen: %v", err)
		}
		l.Close()
		if _, err := n.Host(clientIP).Dial(t.Context(), l.Addr().String()); !errors.Is(err, syscall.ECONNREFUSED) {
			t.Errorf("dial: %v", err)
		}
	})
}
