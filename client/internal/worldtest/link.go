package worldtest

import (
	"context"
	"math/rand/v2"
	"net"
	"sync/atomic"
	"testing"
	"time"

	"google.golang.org/grpc"

	"kv/client"
	"kv/node/nodetest/testsched"
)

// Link is the network of a client.
type Link struct {
	Latency  time.Duration // each read and write takes up to this time
	Received atomic.Int64  // bytes that the client has read
}

// Option makes a client use the link.
func (l *Link) Option(t testing.TB) client.Option {
	return client.WithDialOptions(grpc.WithContextDialer(func(ctx context.Context, address string) (net.Conn, error) {
		conn, err := testsched.TCP(t).Dial(ctx, address, 0)
		if err != nil {
			return nil, err
		}
		return linkConn{conn, l}, nil
	}))
}

type linkConn struct {
	net.Conn
	link *Link
}

func (c linkConn) Read(data []byte) (int, error) {
	n, err := c.Conn.Read(data)
	c.link.Received.Add(int64(n))
	time.Sleep(rand.N(c.link.Latency + 1))
	return n, err
}

func (c linkConn) Write(data []byte) (int, error) {
	time.Sleep(rand.N(c.link.Latency + 1))
	return c.Conn.Write(data)
}
