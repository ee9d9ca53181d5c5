package truth

import (
	"context"
	"net"
	"slices"
	"sync/atomic"

	"google.golang.org/grpc"

	"kv/internal/dial"
	"kv/internal/wait"
)

// gate is the network of the shell. As with dropped packets, the data of a shut address arrives when it opens again.
type gate struct {
	dial.Network
	shut atomic.Pointer[[]string]
}

// dialOption makes a client dial through the gate.
func (g *gate) dialOption() grpc.DialOption {
	return struct {
		grpc.DialOption
		dial.Network // see testsched.DialOption
	}{grpc.WithContextDialer(g.Dial), g}
}

// await waits until an address is open.
func (g *gate) await(ctx context.Context, address string) error {
	for ctx.Err() == nil {
		shut := g.shut.Load()
		if shut == nil || !slices.Contains(*shut, address) {
			break
		}
		wait.Sleep(ctx, tick)
	}
	return ctx.Err()
}

// Dial implements dial.Network.
func (g *gate) Dial(ctx context.Context, address string) (net.Conn, error) {
	if err := g.await(ctx, address); err != nil {
		return nil, err
	}
	inner, err := g.Network.Dial(ctx, address)
	if err != nil {
		return nil, err
	}
	c := &gatedConn{Conn: inner, gate: g, address: address, unsent: make(chan []byte, 1024)}
	c.open, c.cancel = context.WithCancel(context.Background())
	go c.send()
	return c, nil
}

// gatedConn is a connection through a gate.
type gatedConn struct {
	net.Conn
	gate    *gate
	address string
	unsent  chan []byte // like the buffer of a socket
	open    context.Context
	cancel  context.CancelFunc
}

func (c *gatedConn) send() {
	for {
		select {
		case data := <-c.unsent:
			if c.gate.await(c.open, c.address) == nil {
				_, _ = c.Conn.Write(data) // Read reports a broken connection
			}
		case <-c.open.Done():
			return
		}
	}
}

func (c *gatedConn) Write(data []byte) (int, error) {
	select {
	case c.unsent <- slices.Clone(data):
		return len(data), nil
	case <-c.open.Done():
		return 0, net.ErrClosed
	}
}

func (c *gatedConn) Read(data []byte) (int, error) {
	n, err := c.Conn.Read(data)
	if c.gate.await(c.open, c.address) != nil {
		return 0, net.ErrClosed
	}
	return n, err
}

func (c *gatedConn) Close() error {
	c.cancel()
	return c.Conn.Close()
}
