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

// BlockNew is like Block, but lets the connections go on that are already open.
func (n *Network) BlockNew(from, to string) { n.blocks.Store(endpoints{from, to}, false) }

// Unblock ends all blocks.
func (n *Network) Unblock() { n.blocks.Clear() }

// blocked reports whether the new connections of one node to another are blocked, and whether the open ones are.
func (n *Network) blocked(from, to string) (newOnes, openOnes bool) {
	all, found := n.blocks.Load(endpoints{from, to})
	return found, all == true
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
	if isBlocked, _ := f.n.blocked(f.from, to); isBlocked {
		wait.Sleep(ctx, dialTimeout)
		return nil, &net.OpError{Op: "dial", Net: "tcp", Err: os.ErrDeadlineExceeded}
	}
	conn, err := f.TCP.Dial(ctx, address, 0)
	if err != nil {
		return nil, err
	}
	return &guardedConn{Conn: conn, n: f.n, endpoints: endpoints{f.from, to}}, nil
}

// guardedConn is a connection through a firewall. From its first blocked write on it sends nothing, and it breaks after
// deadAfter.
type guardedConn struct {
	net.Conn
	endpoints
	n        *Network
	isBroken atomic.Bool
}

// Write implements net.Conn.
func (c *guardedConn) Write(data []byte) (int, error) {
	if _, isBlocked := c.n.blocked(c.from, c.to); isBlocked && !c.isBroken.Swap(true) {
		time.AfterFunc(deadAfter, func() { _ = c.Conn.Close() })
	}
	if c.isBroken.Load() {
		return len(data), nil
	}
	return c.Conn.Write(data)
}
