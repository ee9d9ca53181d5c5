package playground

import (
	"context"
	"fmt"
	"os"
	"slices"
	"strings"
	"time"

	"kv/node"
	"kv/proto/fault"
)

// Add starts a new node, which joins the cluster as a learner and is promoted once it has caught up.
// The name is n1 to n9, or empty for the first free one; a wiped node may keep its name. It returns the
// name, and whether the node is a voter. When ctx ends, the node stays and may become a voter later.
func (c *Cluster) Add(ctx context.Context, name string) (added string, votes bool, err error) {
	return c.AddAs(ctx, name, false)
}

// AddAs is Add. With learner, the node stays a learner, and isReady says that it has applied the log up to its joining.
func (c *Cluster) AddAs(ctx context.Context, name string, learner bool) (added string, isReady bool, err error) {
	addrs := c.memberAddresses()
	if len(addrs) == 0 {
		return "", false, fmt.Errorf("no node is running: start one first")
	}
	s, n, err := c.openNew(name)
	if err != nil {
		return "", false, err
	}
	// A node that the leader has accepted cannot be interrupted while it stores that, so a slow disk is not awaited.
	joined := make(chan error, 2)
	go func() { joined <- c.join(ctx, s, n, addrs, learner) }()
	defer context.AfterFunc(ctx, func() { time.AfterFunc(time.Second, func() { joined <- nil }) })()
	if err := <-joined; err != nil {
		return "", false, fmt.Errorf("add %s: %w", s.name, err)
	}
	return s.name, n.AwaitRole(ctx) == nil, nil
}

// openNew starts a node that has no cluster yet.
func (c *Cluster) openNew(name string) (*slot, *node.Node, error) {
	if err := c.lockStaffing(); err != nil {
		return nil, nil, err
	}
	defer c.staffing.Unlock()
	s, err := c.reserveSlot(name)
	if err != nil {
		return nil, nil, err
	}
	s.lock()
	s.disk.Slow(0) // nothing can interrupt the start
	err = c.open(s, false)
	s.change(func(fault.Fault) bool { return false }) // applies the faults again
	n := s.node
	s.unlock()
	if err != nil {
		c.undoAdd(s, n)
		return nil, nil, fmt.Errorf("add %s: %w", s.name, err)
	}
	return s, n, nil
}

// join has a new node join the cluster, or else removes it. It succeeds once the node is a member, even if the log has
// not reached it yet.
func (c *Cluster) join(ctx context.Context, s *slot, n *node.Node, addrs []string, learner bool) error {
	err := n.JoinAs(ctx, addrs, learner)
	if id, _ := n.Cluster(); id == "" && err != nil {
		if c.lockStaffing() == nil { // after Close, the directory is not the playground's to change
			defer c.staffing.Unlock()
			c.undoAdd(s, n)
		}
		return err
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	s.known = true
	return nil
}

// reserveSlot returns the slot of a new node, in the state Joining.
func (c *Cluster) reserveSlot(name string) (*slot, error) {
	s, err := c.slotFor(name)
	if err != nil {
		return nil, err
	}
	s.lock()
	defer s.unlock()
	if state, why := s.is(); state != Wiped {
		return nil, &StateError{s.name, state, why}
	}
	s.state = Joining
	return s, nil
}

// slotFor returns the slot of a name, or of the first free name. It creates the slot if necessary.
func (c *Cluster) slotFor(name string) (*slot, error) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if name == "" {
		taken := func(name string) bool { return c.nodes[name] != nil }
		free := slices.DeleteFunc(slices.Clone(allNames), taken)
		if len(free) == 0 {
			return nil, fmt.Errorf("the playground already has %d nodes, which is the maximum", MaxNodes)
		}
		name = free[0]
	}
	if !slices.Contains(allNames, name) {
		return nil, fmt.Errorf("invalid node name %q: expected one of %s", name, strings.Join(allNames, ", "))
	}
	if s := c.retired[name]; s != nil {
		c.nodes[name] = s
		delete(c.retired, name)
	}
	if c.nodes[name] == nil {
		c.nodes[name] = c.newSlot(name)
	}
	return c.nodes[name], nil
}

// undoAdd stops and removes a node that could not join, unless Reset or Arrange has put another one in its place.
// c.staffing is held.
func (c *Cluster) undoAdd(s *slot, n *node.Node) {
	c.mu.Lock()
	defer c.mu.Unlock()
	s.lock()
	defer s.unlock()
	if s.node != n {
		return
	}
	_ = s.wipe() // it had no data
	if s.known {
		_ = os.Mkdir(s.dir, 0o700) // as in Wipe
		return
	}
	s.freePorts()
	delete(c.nodes, s.name)
}
