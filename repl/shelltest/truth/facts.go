package truth

import (
	"slices"
	"time"
)

// This file has what follows from a moment, for the second judge.

// answers reports whether a node can answer the shell.
func (m moment) answers(name string) bool {
	return m.runs(name) && !m.members[name].hidden && !m.replaced
}

// leads reports whether a node believes that it leads. A deposed leader may do so beside the new one.
func (m moment) leads(name string) bool { return name == m.leader || m.members[name].leads }

// mostContacts and leastContacts bound how many voters answer a node, including the node itself.
func (m moment) mostContacts(name string) int {
	return count(m.voters, func(voter string) bool { return m.linked(name, voter) })
}

func (m moment) leastContacts(name string) int {
	return count(m.voters, func(voter string) bool { return m.inContact(name, voter) })
}

// hasCutLearner reports whether a node that may be a learner is not surely in contact with each node.
func (m moment) hasCutLearner() bool {
	return slices.ContainsFunc(m.names(), func(a string) bool {
		isCut := func(b string) bool { return !m.inContact(a, b) || !m.inContact(b, a) }
		return m.members[a].wasLearner && slices.ContainsFunc(m.names(), isCut)
	})
}

func (m moment) inContact(a, b string) bool {
	return m.surelyLinked(a, b) && !m.mayBeBusy(b) && !m.mayFallSilent(a) && !m.mayFallSilent(b)
}

// mayCommit and mustCommit bound whether the cluster can commit a write, however slowly.
func (m moment) mayCommit() bool {
	return m.mostContacts(m.leader) >= m.needed() && (!m.isHeld() || len(m.voters) == 1)
}

func (m moment) mustCommit() bool { return m.hasSureLeader() && !m.isHeld() }

func (m moment) hasSureLeader() bool { return m.leastContacts(m.leader) >= m.needed() }

// shellFindsLeader reports whether the shell reaches a leader with a majority, itself or through a follower.
func (m moment) shellFindsLeader() bool {
	return m.hasSureLeader() && slices.ContainsFunc(m.voters, func(name string) bool {
		isLinked := m.inContact(m.leader, name) && m.linked(name, m.leader)
		return m.answers(name) && isLinked && m.members[name].follows == m.leader
	})
}

// mayElect reports whether some voter is linked to a majority.
func (m moment) mayElect() bool {
	return slices.ContainsFunc(m.voters, func(name string) bool { return m.mostContacts(name) >= m.needed() })
}

// mayCount reports whether so many voters can be called reachable: by a leader, or else by the shell or by each other.
func (m moment) mayCount(reachable int) bool {
	fits := func(name string) bool { return m.leastContacts(name) <= reachable && reachable <= m.mostContacts(name) }
	isSure := func(name string) bool { return m.inContact(m.leader, name) && !m.isInFlux(name) }
	isPossible := func(name string) bool { return m.linked(m.leader, name) || m.isInFlux(name) }
	fitsLeader := count(m.voters, isSure) <= reachable && reachable <= count(m.voters, isPossible)
	if m.shellFindsLeader() {
		return fitsLeader
	}
	// A leader that has just lost its majority still counts as isInFlux describes.
	return (m.answers(m.leader) && fitsLeader) || reachable == count(m.voters, m.answers) ||
		slices.ContainsFunc(m.names(), func(name string) bool { return m.runs(name) && fits(name) })
}

// without returns the moment after some more nodes have failed.
func (m moment) without(failed []string) moment {
	members := make(map[string]member)
	for name, member := range m.members {
		if !slices.Contains(failed, name) {
			members[name] = member
		}
	}
	m.members = members
	return m
}

// tolerates reports whether a condition holds after any so many voters have failed.
func (m moment) tolerates(failures int, works func(moment) bool) bool {
	return !slices.ContainsFunc(subsets(m.voters), func(failed []string) bool {
		return len(failed) == failures && !works(m.without(failed))
	})
}

// isQuick reports whether a majority is fully linked, and has neither a slow disk nor a slow link.
func (m moment) isQuick() bool { return m.able(quick) != nil }

// hasSlowPart reports whether any disk or link is slow.
func (m moment) hasSlowPart() bool {
	return slices.ContainsFunc(m.names(), m.isSlow)
}

// isSlow reports whether the disk or a link of a node is delayed at all.
func (m moment) isSlow(name string) bool {
	isFar := func(other string) bool { return m.roundTrip(name, other) > 0 }
	return m.members[name].sync > 0 || slices.ContainsFunc(m.names(), isFar)
}

// mayLag reports whether a node has a reason to lack entries. Held messages are none, because the node is not at fault.
func (m moment) mayLag(name string) bool {
	isFed := m.linked(m.leader, name) && !m.mayFallSilent(m.leader)
	return m.isSlow(name) || !isFed || (m.isInFlux(name) && !m.isHeld())
}

// lasted returns for how long a condition has held without a break at the end of a timeline.
func (t timeline) lasted(holds func(moment) bool) time.Duration {
	first := len(t)
	for first > 0 && holds(t[first-1]) {
		first--
	}
	if first == len(t) {
		return 0
	}
	return t.last().at.Sub(t[first].at)
}

func (t timeline) last() moment { return t[len(t)-1] }
