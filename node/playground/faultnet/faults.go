package faultnet

import (
	"slices"
	"time"

	"kv/proto/fault"
)

// Break adds a fault. The newest delay, loss rate or bandwidth of a link counts, and a new partition
// replaces the old one.
func (n *Network) Break(f fault.Fault) {
	n.mu.Lock()
	defer n.mu.Unlock()
	if f.Kind == fault.Hold && !n.active.Load() {
		n.last = 0 // users type these IDs, so they should be short
	}
	n.faults = n.with(n.faults, f)
	n.faultsChanged()
}

// with returns the faults after another one is added. n.mu is held.
func (n *Network) with(faults []fault.Fault, f fault.Fault) []fault.Fault {
	return append(slices.DeleteFunc(slices.Clone(faults), func(g fault.Fault) bool { return n.replaces(f, g) }), f)
}

// Connected reports whether messages pass between two nodes in both directions, or would if more
// faults were added.
func (n *Network) Connected(a, b string, more ...fault.Fault) bool {
	n.mu.Lock()
	defer n.mu.Unlock()
	faults := n.faults
	for _, f := range more {
		faults = n.with(faults, f)
	}
	return !slices.ContainsFunc(faults, func(f fault.Fault) bool {
		losesAll := f.Kind == fault.Drop && f.Percent >= 100
		return (blocks(f) || losesAll) && (affects(f, endpoints{a, b}) || affects(f, endpoints{b, a}))
	})
}

// replaces reports whether a newer fault leaves an older one without effect. n.mu is held.
func (n *Network) replaces(newer, older fault.Fault) bool {
	if newer.Kind != older.Kind || newer.From != "" && older.From == "" && older.Kind != fault.Partition {
		return false
	}
	return newer.Kind == fault.Partition || !slices.ContainsFunc(n.allLinks(), func(e endpoints) bool {
		return affects(older, e) && !affects(newer, e)
	})
}

// LinkState is what the faults do to the messages from one node to another.
type LinkState struct {
	From, To string
	// Cut: no message arrives. Held: messages wait to be delivered by hand.
	Cut, Held bool
	// Delay is the mean delay.
	Delay time.Duration
	// Loss is the percentage of lost messages.
	Loss float64
	// Rate is the bandwidth, 0 for no limit.
	Rate fault.Rate
}

// Links returns the links between the present nodes that have a fault.
func (n *Network) Links() []LinkState {
	n.mu.Lock()
	defer n.mu.Unlock()
	var all []LinkState
	for _, e := range n.allLinks() {
		l := link{endpoints: e}
		if l.configure(n.faults); l.cut || l.held || l.delayed() || l.loss > 0 || l.rate > 0 {
			all = append(all, LinkState{e.from, e.to, l.cut, l.held, l.mean, l.loss, l.rate})
		}
	}
	return all
}

// Faults returns the faults in the order in which they were added.
func (n *Network) Faults() []fault.Fault {
	n.mu.Lock()
	defer n.mu.Unlock()
	return slices.Clone(n.faults)
}

// End ends one of the faults that Faults returns, and reports whether it existed.
func (n *Network) End(f fault.Fault) bool {
	return n.heal("", "", func(g fault.Fault) bool { return g.Equal(f) })
}

// Heal ends the faults, holds included, of the link from one node to another; if to is "", of all
// links from and to a node; if from is "" too, of all links. It reports whether there were any. A
// fault that also affects other links goes on there.
func (n *Network) Heal(from, to string) bool {
	return n.heal(from, to, func(fault.Fault) bool { return true })
}

// Release delivers held messages and ends the holds. The links are chosen as by Heal.
func (n *Network) Release(from, to string) bool {
	return n.heal(from, to, func(f fault.Fault) bool { return f.Kind == fault.Hold })
}

func (n *Network) heal(from, to string, match func(fault.Fault) bool) bool {
	n.mu.Lock()
	defer n.mu.Unlock()
	if from == "" {
		before := len(n.faults)
		n.faults = slices.DeleteFunc(n.faults, match)
		n.faultsChanged()
		return len(n.faults) < before
	}
	healed := n.healLinks(match, func(e endpoints) bool {
		return e == endpoints{from, to} || to == "" && (e.from == from || e.to == from)
	})
	n.faultsChanged()
	return healed
}

// healLinks ends the matching faults on some links. Such a fault is replaced by faults of the single
// links that it still affects. It reports whether any fault has changed. n.mu is held.
func (n *Network) healLinks(match func(fault.Fault) bool, heals func(endpoints) bool) bool {
	var faults []fault.Fault
	changed := false
	for _, f := range n.faults {
		var healed, broken []endpoints
		for _, e := range n.allLinks() {
			switch {
			case !affects(f, e):
			case match(f) && heals(e):
				healed = append(healed, e)
			default:
				broken = append(broken, e)
			}
		}
		if len(healed) == 0 {
			faults = append(faults, f)
			continue
		}
		changed = true
		for _, e := range broken {
			both := slices.Contains(broken, endpoints{e.to, e.from})
			if !both || e.from < e.to {
				faults = append(faults, onLink(f, e, !both))
			}
		}
	}
	n.faults = faults
	return changed
}

// allLinks returns the endpoints of all possible links. Besides the current nodes they include
// removed ones that a fault names. n.mu is held.
func (n *Network) allLinks() []endpoints {
	names := n.cfg.Names()
	for _, f := range n.faults {
		names = append(names, f.From, f.To)
	}
	slices.Sort(names)
	names = slices.Compact(names)
	var all []endpoints
	for _, from := range names {
		for _, to := range names {
			if from != to && from != "" && to != "" {
				all = append(all, endpoints{from, to})
			}
		}
	}
	return all
}
