package playground

import (
	"context"
	"slices"
	"syscall"
	"time"

	"kv/proto/fault"
	"kv/proto/kverr"
)

// The bounds of faults.
const (
	MaxSlowDisk  = time.Minute
	SlowestClock = 0.01
	FastestClock = 100
)

// Faults returns the current faults: those of the network in the order in which they began,
// then those of the nodes.
func (c *Cluster) Faults() []fault.Fault {
	all := c.net.Faults()
	for _, s := range c.slots() {
		all = append(all, s.current()...)
	}
	return all
}

// Break injects a fault, which lasts until it is healed, even if nodes restart. It replaces a fault of
// the same kind on the same nodes or links. After a Hold, Break waits until Network().InFlight is likely
// to have the first messages.
//
// A node whose disk fails stops at its next write, and cannot start. The speed of a clock applies to
// leases and the age of the history, not to Raft's timers.
//
// A Lie may lose data, so only a Disposable playground accepts it. See Damage.
func (c *Cluster) Break(f fault.Fault) error {
	if err := c.check(f); err != nil {
		return err
	}
	if f.Kind == fault.Lie {
		c.witness.addLie(f)
	}
	err := c.recording(func() error {
		if s := c.slotOf(f); s != nil {
			return s.begin(f)
		}
		c.net.Break(f)
		return nil
	})
	if f.Kind == fault.Hold {
		c.net.Settle(context.Background()) // half a second at most
	}
	return err
}

// Heal ends all faults, those of one node, or those between two nodes. It reports whether there were
// any. A fault that also affects others goes on there: if n1 is isolated and healed with n2, messages
// between n1 and n3 are still blocked. A node that stopped because of its disk stays stopped. The end of
// a Lie makes the writes of the node's disk durable, but brings back nothing that was lost.
func (c *Cluster) Heal(nodes ...string) (healed bool, err error) {
	if err := c.exist(nodes...); err != nil {
		return false, err
	}
	err = c.recording(func() error {
		healed = between(nodes, c.net.Heal)
		for _, s := range c.slots() {
			if len(nodes) == 0 || len(nodes) == 1 && nodes[0] == s.name {
				for _, f := range s.current() {
					healed = s.end(f) || healed
				}
			}
		}
		return nil
	})
	return healed, err
}

// Release delivers the held messages of all nodes, of one, or between two, and ends the hold. It reports
// whether there was one.
func (c *Cluster) Release(nodes ...string) (released bool, err error) {
	if err := c.exist(nodes...); err != nil {
		return false, err
	}
	err = c.recording(func() error {
		released = between(nodes, c.net.Release)
		return nil
	})
	return released, err
}

// End ends one of the faults that Faults returns, and reports whether it existed.
func (c *Cluster) End(f fault.Fault) (ended bool) {
	_ = c.recording(func() error {
		if s := c.slotOf(f); s != nil {
			ended = s.end(f)
		} else {
			ended = c.net.End(f)
		}
		return nil
	})
	return ended
}

// between calls do for all links, those of one node, or both between two.
func between(nodes []string, do func(from, to string) bool) bool {
	switch len(nodes) {
	case 0:
		return do("", "")
	case 1:
		return do(nodes[0], "")
	default:
		forward := do(nodes[0], nodes[1])
		return do(nodes[1], nodes[0]) || forward
	}
}

// slotOf returns the node of a pause, a lie, or a fault of a disk or clock, nil for faults of the network.
func (c *Cluster) slotOf(f fault.Fault) *slot {
	switch f.Kind {
	case fault.Pause, fault.SlowDisk, fault.FailDisk, fault.Clock, fault.Lie:
		s, _ := c.slot(f.Node)
		return s
	}
	return nil
}

// check returns an error if a fault is invalid.
func (c *Cluster) check(f fault.Fault) error {
	if err := checkAmount(f); err != nil {
		return err
	}
	switch f.Kind {
	case fault.Partition:
		return c.checkGroups(f.Groups)
	case fault.Isolate, fault.Pause, fault.SlowDisk, fault.FailDisk, fault.Clock:
		return c.exist(f.Node)
	case fault.Lie:
		return c.checkLie(f)
	case fault.Cut, fault.Delay, fault.Drop, fault.Hold, fault.Throttle:
		switch {
		case f.From == "" && f.To == "":
			return nil
		case f.From == f.To:
			return kverr.ErrInvalid.Withf("%s has no connection to itself", f.From)
		}
		return c.exist(f.From, f.To)
	}
	return kverr.ErrInvalid.Withf("%q is not a kind of fault", f.Kind)
}

func checkAmount(f fault.Fault) error {
	switch {
	case f.Kind == fault.Delay && (f.Delay < 0 || f.Jitter < 0 || f.Delay+f.Jitter == 0):
		return kverr.ErrInvalid.Withf("the delay must be longer than 0")
	case f.Kind == fault.Drop && !(f.Percent > 0 && f.Percent <= 100):
		return kverr.ErrInvalid.Withf("the share of lost messages is %g%%, but must be above 0%% and at most 100%%", f.Percent)
	case f.Kind == fault.Throttle && (f.Rate < fault.MinRate || f.Rate > fault.MaxRate):
		return kverr.ErrInvalid.Withf("the rate is %s, but must be between %s and %s", f.Rate, fault.MinRate, fault.MaxRate)
	case f.Kind == fault.SlowDisk && (f.Delay < time.Millisecond || f.Delay > MaxSlowDisk):
		return kverr.ErrInvalid.Withf("the delay of the disk is %s, but must be between 1ms and %s", f.Delay, MaxSlowDisk)
	case f.Kind == fault.Clock && !(f.Speed >= SlowestClock && f.Speed <= FastestClock):
		return kverr.ErrInvalid.Withf("the speed of the clock is %g, but must be between %g and %d", f.Speed, SlowestClock, FastestClock)
	}
	return nil
}

func (c *Cluster) checkGroups(groups [][]string) error {
	named := slices.Sorted(slices.Values(slices.Concat(groups...)))
	if len(slices.Compact(slices.Clone(named))) < len(named) {
		return kverr.ErrInvalid.Withf("a node can be on only one side of a partition")
	}
	if len(named) == 0 || len(groups) == 1 && len(named) == len(c.Names()) {
		return kverr.ErrInvalid.Withf("a partition needs nodes on two sides")
	}
	return c.exist(named...)
}

// exist returns an error if one of the nodes does not exist.
func (c *Cluster) exist(names ...string) error {
	for _, name := range names {
		if _, err := c.slot(name); err != nil {
			return err
		}
	}
	return nil
}

// current returns the faults of the node itself.
func (s *slot) current() []fault.Fault {
	s.mu.Lock()
	state, _ := s.is()
	s.mu.Unlock()
	var all []fault.Fault
	if state == Paused {
		all = append(all, fault.Fault{Kind: fault.Pause, Node: s.name})
	}
	s.faultsMu.Lock()
	defer s.faultsMu.Unlock()
	return append(all, s.faults...)
}

// broken reports whether the node lies, or its disk or its clock has a fault.
func (s *slot) broken() bool {
	s.faultsMu.Lock()
	defer s.faultsMu.Unlock()
	return len(s.faults) > 0
}

// begin injects a fault into the node itself.
func (s *slot) begin(f fault.Fault) error {
	if f.Kind == fault.Pause {
		return s.pause()
	}
	same := func(g fault.Fault) bool { return g.Kind == f.Kind && g.About == f.About }
	if f.Kind == fault.Clock && f.Speed == 1 {
		s.change(same)
	} else {
		s.change(same, f)
	}
	return nil
}

// end ends a fault of the node itself, and reports whether it existed.
func (s *slot) end(f fault.Fault) bool {
	if f.Kind == fault.Pause {
		return s.resume() == nil
	}
	return s.change(f.Equal)
}

// change replaces the faults of the node for which old returns true, and applies the
// result. It reports whether there were any.
func (s *slot) change(old func(fault.Fault) bool, more ...fault.Fault) bool {
	s.faultsMu.Lock()
	defer s.faultsMu.Unlock()
	before := len(s.faults)
	s.faults = slices.DeleteFunc(s.faults, old)
	changed := len(s.faults) < before
	s.faults = append(s.faults, more...)
	var slower time.Duration
	var failure error
	speed, lying := 1.0, false
	for _, f := range s.faults {
		switch {
		case f.Kind == fault.SlowDisk:
			slower = f.Delay
		case f.Kind == fault.Clock:
			speed = f.Speed
		case f.Kind == fault.Lie:
			lying = lying || f.About == fault.AboutDisk
		case f.Full:
			failure = syscall.ENOSPC
		default:
			failure = syscall.EIO
		}
	}
	s.disk.Slow(slower)
	s.disk.Fail(failure)
	s.disk.Lie(lying)
	s.clock.setSpeed(speed)
	return changed
}
