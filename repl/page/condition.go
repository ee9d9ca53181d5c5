package page

import (
	"cmp"
	"slices"
	"time"

	"kv/node/playground"
	"kv/repl/condition"
)

// assess returns the condition of the cluster. A playground knows its faults sooner than the next look. c.mu is held.
func (c *collector) assess() condition.Condition {
	f := c.cluster
	f.Faults = condition.FaultsOf(c.env.Playground)
	for name, s := range c.members {
		if s.ended {
			f.Ended = append(f.Ended, name)
		}
	}
	return condition.Assess(f)
}

// setReachable sets which members are in contact, and why a running member is not. c.mu is held.
func (c *collector) setReachable(all []member, now condition.Condition) {
	var running []string
	for _, m := range all {
		if m.State == string(playground.Running) {
			running = append(running, m.Name)
		}
	}
	linked := condition.FaultsOf(c.env.Playground).Links.Largest(running)
	for i, m := range now.Members {
		all[i].Reachable, all[i].Stalled = m.InContact, all[i].Stalled && m.Idle
		switch {
		case m.InContact || !slices.Contains(running, m.Name):
		case !slices.Contains(linked, m.Name):
			all[i].Absence = "cut off"
		case m.Trouble == condition.Starting, c.members[m.Name].status.Uptime < startTime && !c.cluster.Etcd:
			all[i].Absence = "starting"
		default:
			all[i].Absence = "no contact"
		}
	}
}

// hiddenLeader returns the leader if only the other members reach it, and otherwise "".
func hiddenLeader(now condition.Condition) string {
	if leader, _ := now.Member(now.Leader); leader.Trouble == condition.Hidden {
		return leader.Name
	}
	return ""
}

// endTerms ends the terms of members that no longer lead, although no event says so. A leader that dies records
// nothing, and the others record the end of its term only if all of them are left to notice it. c.mu is held.
func (c *collector) endTerms(terms []leader, now condition.Condition) {
	for i, t := range terms {
		m, _ := now.Member(t.Member)
		isGone := m.Trouble == condition.Silent || m.Trouble == condition.Down
		if t.To != 0 || t.Member == now.Leader || !isGone {
			delete(c.ended, t.Term)
			continue
		}
		if c.ended[t.Term].IsZero() {
			c.ended[t.Term] = c.lastHeardOf(t.Member)
		}
		terms[i].To = max(millisOf(c.ended[t.Term]), t.From)
	}
}

// lastHeardOf returns when a leader that does not answer was last known to run. c.mu is held.
func (c *collector) lastHeardOf(leader string) time.Time {
	heard := cmp.Or(c.members[leader].silentSince, time.Now())
	if c.members[leader].log != nil {
		return heard
	}
	// The leader had died before the page was opened, so only the others know when.
	for _, s := range c.members {
		contact := time.Now().Add(-s.silence())
		if !s.silent && s.log != nil && !s.status.Freshness.NeverContacted && contact.Before(heard) {
			heard = contact
		}
	}
	return heard
}
