package playground

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"
)

// Temporary reports whether the data is deleted by Close, because Config.Dir is empty.
func (c *Cluster) Temporary() bool { return c.temporary != nil }

// Disposable reports whether the data may be destroyed: the playground is Temporary, or Config.Disposable is set.
func (c *Cluster) Disposable() bool { return c.Temporary() || c.cfg.Disposable }

// Reset replaces the cluster by an empty one of so many nodes, which has another ID and is led by n1. All data, faults,
// events, actions and lies are gone. The nodes keep their ports, but a client has to reconnect. Each time, the
// logs have the same entries, and all nodes have applied them.
//
// The first half of the ID stays, so that a shell can tell the new cluster from that of another playground.
//
// Only a Disposable playground can be reset. After another error, it may lack nodes until a Reset succeeds.
func (c *Cluster) Reset(ctx context.Context, nodes int) error {
	if !c.Disposable() {
		return fmt.Errorf("the playground keeps its data in %s, so it cannot be reset", c.dir)
	}
	if nodes < 1 || nodes > MaxNodes {
		return fmt.Errorf("the number of nodes is %d, but must be between 1 and %d", nodes, MaxNodes)
	}
	if err := c.lockStaffing(); err != nil {
		return err
	}
	defer c.staffing.Unlock()
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	defer context.AfterFunc(c.closing, cancel)() // Close waits for the lock
	if err := c.erase(allNames[:nodes]); err != nil {
		return err
	}
	for i, name := range allNames[:nodes] {
		if err := c.enlist(ctx, name, i == 0); err != nil {
			return err
		}
	}
	return c.AwaitLog(ctx)
}

// erase kills and wipes all nodes, ends all faults, and forgets the nodes that are not kept.
func (c *Cluster) erase(kept []string) error {
	all := c.slots()
	errs := make([]error, len(all))
	var erasing sync.WaitGroup
	for i, s := range all {
		erasing.Go(func() { errs[i] = s.erase() })
	}
	erasing.Wait()
	noWait, cancel := context.WithCancel(context.Background())
	cancel()
	for _, m := range c.net.InFlight() {
		_, _ = c.net.Lose(noWait, m.ID) // fails if it has arrived meanwhile
	}
	_, healed := c.Heal()
	c.net.Reseed(c.cfg.Seed)
	c.arranged.Store(nil)
	c.witness.clear()
	c.records.clear()
	for _, s := range all {
		if !slices.Contains(kept, s.name) {
			c.retire(s)
		}
	}
	return errors.Join(append(errs, healed)...)
}

// erase kills the node and deletes its data, whatever its state.
func (s *slot) erase() error {
	s.lock()
	defer s.unlock()
	return s.wipe()
}

// retire forgets a wiped node, but keeps its ports for the next node of its name.
func (c *Cluster) retire(s *slot) {
	c.mu.Lock()
	defer c.mu.Unlock()
	delete(c.nodes, s.name)
	c.retired[s.name] = s
}

// enlist starts a new node, and waits until it is a voter. Nodes that join at the same time would get their entries in
// any order.
func (c *Cluster) enlist(ctx context.Context, name string, founder bool) error {
	s, err := c.reserveSlot(name)
	if err != nil {
		return err
	}
	s.lock()
	s.known = true
	err = c.open(s, founder)
	if err != nil {
		s.state = Wiped
	}
	s.unlock()
	if err != nil {
		return err
	}
	return c.assemble(ctx)
}

// AwaitLog waits until the running nodes have applied the log that the leader has now.
func (c *Cluster) AwaitLog(ctx context.Context) error {
	last := c.LastIndex(c.Leader())
	isBehind := func(n NodeInfo) bool { return n.State == Running && n.AppliedIndex < last }
	return c.await(ctx, "all nodes to apply the log", func() bool { return !slices.ContainsFunc(c.Nodes(), isBehind) })
}
