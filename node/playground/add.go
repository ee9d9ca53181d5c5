package playground

import (
	"context"
	"fmt"
	"os"
	"slices"
	"strings"

	"kv/node"
)

// Add starts a new node, which joins the cluster as a learner and is promoted once it has caught up.
// The name is n1 to n9, or empty for the first free one; a wiped node may keep its name. It returns the
// name, and whether the node is a voter. When ctx ends, the node stays and may become a voter later.
func (c *Cluster) Add(ctx context.Context, name string) (added string, votes bool, err error) {
	addrs := c.memberAddresses()
	if len(addrs) == 0 {
		return "", false, fmt.Errorf("no node is running: start one first")
	}
	s, err := c.reserveSlot(name)
	if err != nil {
		return "", false, err
	}
	n, err := c.join(ctx, s, addrs)
	if err != nil {
		c.undoAdd(s)
		return "", false, fmt.Errorf("add %s: %w", s.name, err)
	}
	return s.name, n.AwaitVoter(ctx) == nil, nil
}

// join starts the node and joins the cluster. It succeeds once the node is a member, even if the log has
// not reached it yet.
func (c *Cluster) join(ctx context.Context, s *slot, addrs []string) (*node.Node, error) {
	s.mu.Lock()
	err := c.open(s, false)
	n := s.node
	s.mu.Unlock()
	if err != nil {
		return nil, err
	}
	err = n.Join(ctx, addrs)
	id, _ := n.Cluster()
	if id == "" {
		return n, err
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	s.known = true
	return n, nil
}

// reserveSlot returns the slot of a new node, in the state Joining.
func (c *Cluster) reserveSlot(name string) (*slot, error) {
	s, err := c.slotFor(name)
	if err != nil {
		return nil, err
	}
	s.mu.Lock()
	defer s.mu.Unlock()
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

// undoAdd stops and removes a node that could not join.
func (c *Cluster) undoAdd(s *slot) {
	c.mu.Lock()
	defer c.mu.Unlock()
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.node != nil {
		s.release()
	}
	_ = os.RemoveAll(s.dir) // it had no data
	_ = s.disk.Forget()
	s.state = Wiped
	if !s.known {
		s.freePorts()
		delete(c.nodes, s.name)
	}
}
