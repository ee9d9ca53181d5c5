package truth

import (
	"context"
	"net"

	"kv/internal/dial"
	"kv/node"
	"kv/node/diag"
)

// likeRealNode takes from the node of a playground what `kv node` does not have. Faults still reach the node.
func likeRealNode(c *node.Config) {
	// A playground's events tell every shell of each fault, and outlive a restart.
	c.Events, c.ClusterName, c.ClusterIDPrefix = diag.NewEvents(c.Name), "kv", ""
	// Without the playground's clock, the node has the default timers, which replace a silent leader sooner.
	c.Clock = nil
	// The last option is the playground's dialer. With its own dialer, the node reports why it cannot connect.
	c.DialOptions = c.DialOptions[:len(c.DialOptions)-1]
	c.Network = pausedWithNode{c.Network, c.WrapListener}
}

// pausedWithNode is a network whose dialed connections are paused and cut with their node, as its accepted ones are.
type pausedWithNode struct {
	dial.Network
	wrap func(net.Listener) net.Listener
}

// Dial implements dial.Network.
func (n pausedWithNode) Dial(ctx context.Context, address string) (net.Conn, error) {
	conn, err := n.Network.Dial(ctx, address)
	if err != nil {
		return nil, err
	}
	l := n.wrap(dialed{conn})
	defer context.AfterFunc(ctx, func() { l.Close() })()
	wrapped, err := l.Accept()
	if err != nil {
		conn.Close()
	}
	return wrapped, err
}

// dialed is a listener that accepts a connection that already exists.
type dialed struct{ conn net.Conn }

func (d dialed) Accept() (net.Conn, error) { return d.conn, nil }
func (d dialed) Close() error              { return nil }
func (d dialed) Addr() net.Addr            { return d.conn.LocalAddr() }
