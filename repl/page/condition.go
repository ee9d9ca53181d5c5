package page

import (
	"cmp"
	"slices"
	"time"

	"kv/client"
	"kv/node/playground"
	"kv/repl/command"
	"kv/repl/condition"
)

// assess returns the condition of the cluster. c.mu is held.
//
// The collector asks the members five times as often as it asks the leader about them, so the leader's view may be
// older than the silence of a member.
func (c *collector) assess() condition.Condition { return condition.Assess(c.facts()) }

func (c *collector) facts() condition.Facts {
	f := condition.Facts{Membership: c.cluster, Etcd: c.etcd, Faults: condition.FaultsOf(c.env.Playground)}
	f.FromLeader = f.FromLeader && !c.listedAt.IsZero()
	for _, m := range f.Members {
		s := c.members[m.Name]
		own := command.Answer[client.Status]{Member: m.Name, Value: s.status}
		if s.silent || s.ended || s.log == nil {
			own = command.Answer[client.Status]{Member: m.Name, Err: cmp.Or(s.err, error(client.ErrTimeout))}
		}
		if s.ended {
			f.Ended = append(f.Ended, m.Name)
		}
		if own.Err != nil && !condition.HeardSince(m, c.listedAt, s.silentSince) {
			f.Unconfirmed = append(f.Unconfirmed, m.Name)
		}
		f.Own = append(f.Own, own)
	}
	return f
}

// listSource returns the member to ask for the list of members, or "" for any. If the leader does not answer this
// client, it has to be one that follows the leader, because a member that is cut off would deny that there is one.
func (c *collector) listSource() string {
	c.mu.Lock()
	defer c.mu.Unlock()
	best, _ := condition.BestInformed(c.cluster, c.facts().Own)
	leader := c.members[best.Leader.Name]
	if leader == nil || !leader.silent || c.etcd {
		return ""
	}
	return best.Member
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
		case m.Trouble == condition.Starting, c.members[m.Name].status.Uptime < startTime && !c.etcd:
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
