package faultnet

import (
	"context"
	"net"
	"os"
	"sync/atomic"
	"time"

	"kv/internal/dial"
	"kv/internal/wait"
)

// The times after which a node gives up a blocked connection, as a real node does with the default timeouts.
const (
	dialTimeout = time.Second
	deadAfter   = 2 * time.Second
)

// Block drops the packets of the connections that one node opens to the Raft port of another, as a firewall does.
// Connections in the other direction still work, and so do the answers on them. A block is for tests: it is no Fault,
// so Heal does not end it and the shell does not know it.
func (n *Network) Block(from, to string) { n.blocks.Store(endpoints{from, to}, true) }

// Unblock ends all blocks.
func (n *Network) Unblock() { n.blocks.Clear() }

// Blocks reports whether the connections of one node to another are blocked.
func (n *Network) Blocks(from, to string) bool {
	_, isBlocked := n.blocks.Load(endpoints{from, to})
	return isBlocked
}

// Firewall returns the network of a node, in which blocks take effect. inner is nil for that of the operating system.
func (n *Network) Firewall(from string, inner dial.Network) dial.Network {
	return firewall{TCP: &dial.TCP{Network: inner}, n: n, from: from}
}

type firewall struct {
	*dial.TCP
	n    *Network
	from string
}

// Dial implements dial.Network.
func (f firewall) Dial(ctx context.Context, address string) (net.Conn, error) {
	to := f.n.cfg.NameAt(address)
	if f.n.Blocks(f.from, to) {
		wait.Sleep(ctx, dialTimeout)
		return nil, &net.OpError{Op: "dial", Net: "tcp", Err: os.ErrDeadlineExceeded}
	}
	conn, err := f.TCP.Dial(ctx, address, 0)
	if err != nil {
		return nil, err
	}
	return &guardedConn{Conn: conn, isBlocked: func() bool { return f.n.Blocks(f.from, to) }}, nil
}

// guardedConn is a connection through a firewall. From its first blocked write on it sends nothing, and it breaks after
// deadAfter.
type guardedConn struct {
	net.Conn
	isBlocked func() bool
	isBroken  atomic.Bool
}

// Write implements net.Conn.
func (c *guardedConn) Write(data []byte) (int, error) {
	if c.isBlocked() && !c.isBroken.Swap(true) {
		time.AfterFunc(deadAfter, func() { _ = c.Conn.Close() })
	}
	if c.isBroken.Load() {
		return len(data), nil
	}
	return c.Conn.Write(data)
}
