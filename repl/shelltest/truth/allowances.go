package truth

import (
	"maps"
	"slices"
	"time"

	"kv/proto/fault"
)

// This file has all that the second judge allows, each with its reason.

const (
	// noticing is how old the facts of a statement may be. A leader counts on a member for a second after their last
	// contact, a look at the cluster waits up to three seconds for silent members, and news waits a second for more.
	noticing = 5 * time.Second
	// remembering is how old a measurement of a disk or a link may be, beyond noticing. A member reports the slowest
	// sync of the last three seconds, and that sync may have begun four seconds before it ended.
	remembering = 7 * time.Second
	// dating is by how much the length of an outage may be wrong. Nobody records when a leader dies, so the outage
	// begins at some time between the leader's last heartbeat and the election timeout.
	dating = 2500 * time.Millisecond
	// measuring is by how much a measured sync or round trip may be wrong, because it is rounded and includes the
	// time of the message itself.
	measuring = 30 * time.Millisecond
	// rounding replaces measuring for a disk that hangs. The shell rounds 10 s or more to a tenth of a second.
	rounding = 60 * time.Millisecond
	// heartbeatWait is how long a member that waits for its disk delays the answer to a heartbeat.
	heartbeatWait = 50 * time.Millisecond
	// settling is how long the shell gets before it must name a trouble. During a flood of changes, the news waits
	// until the cluster has been calm for eight seconds.
	settling = 16 * time.Second
)

// surelyLinked is like linked, but false for a link that is slower than kv promises to bear. Such a link loses some
// heartbeats, so the shell may call it working or broken.
func (m moment) surelyLinked(a, b string) bool {
	return m.linked(a, b) && m.roundTrip(a, b) <= slowest.roundTrip
}

// mayBeBusy reports whether a node may fail to answer another one in time, although they are linked. A node answers no
// heartbeat while it stores a new term or its vote, and knows no leader meanwhile. The target of a transfer does that
// before the test can see that term.
func (m moment) mayBeBusy(name string) bool {
	member := m.members[name]
	mayStore := member.term != m.term() || member.follows == "" || m.mayTransfer
	return mayStore && member.longestSync(m.at) > quick.sync
}

// mayFallSilent reports whether a node leads, but may send nothing because its disk hangs. It can step down only when
// its sync has ended.
func (m moment) mayFallSilent(name string) bool {
	return m.members[name].leads && m.members[name].longestSync(m.at) >= stallTimeout
}

// isInFlux reports whether the link between the leader and a node has just begun or ended. The leader notices that for
// each node at another time. If n2 is cut off when n3 returns, the leader may count both or neither for a moment.
func (m moment) isInFlux(name string) bool { return m.at.Sub(m.members[name].relinked) < time.Second }

// changesSpeed reports whether a delay has begun or ended during a timeline. A message or a sync that was under way has
// then suffered only a part of the delay, so a measured time may be shorter than the delay.
func (t timeline) changesSpeed() bool {
	return slices.ContainsFunc(t, func(m moment) bool {
		return !slices.EqualFunc(m.faults, t[0].faults, fault.Fault.Equal) ||
			!maps.EqualFunc(m.members, t[0].members, func(a, b member) bool { return a.sync == b.sync })
	})
}

// idleDisks allows the shell to call a disk slow until the node has stored another entry. Nobody can measure a disk
// that has had nothing to do since it was healed.
func (m moment) idleDisks() []moment {
	all := []moment{m}
	for name, member := range m.members {
		for _, one := range all {
			for _, member.sync = range member.usedSyncs {
				if member.sync != m.members[name].sync && member.sync > 0 {
					one.members = maps.Clone(one.members)
					one.members[name] = member
					all = append(all, one)
				}
			}
		}
	}
	return all
}

// mayLookFast reports whether the disk of a node is fast, or has just become slow and has stored no entry since. The
// last sync that anybody has measured was then a fast one.
func (m moment) mayLookFast(name string) bool {
	member := m.members[name]
	isFast := func(sync time.Duration) bool { return sync < plainlySlow.sync }
	wasFast := slices.ContainsFunc(member.usedSyncs, isFast) && m.at.Sub(member.syncChanged) < remembering
	hasStored := member.lastApplied.Sub(member.syncChanged) >= member.sync
	return isFast(member.sync) || (wasFast && !hasStored)
}

// wentDownUnchallenged allows the shell to say that a leader was killed or stopped, although it had stepped down
// before. Only that leader has recorded its real end, and it cannot be asked. Each node that can be asked was still in
// its term when it went down, and could not campaign, because messages were held or the node was waiting for a disk
// that hangs.
func (t timeline) wentDownUnchallenged(leader string, term int) bool {
	now := t.last()
	if now.members[leader].state != down {
		return false
	}
	for _, then := range slices.Backward(t) {
		if then.runs(leader) {
			return !slices.ContainsFunc(now.names(), func(name string) bool {
				isStuck := then.isHeld() || then.members[name].longestSync(then.at) >= stallTimeout
				return now.answers(name) && !(isStuck && then.hasTerm(name, term))
			})
		}
	}
	return false
}

// mayHaveMissedRemoval allows the shell to advise starting a node that was removed, if the shell has lost the leader
// before it could notice that removal. Only a leader's list shows that a member is gone.
func (t timeline) mayHaveMissedRemoval(name string) bool {
	var inTouch time.Duration
	for i := len(t) - 1; i > 0 && !slices.Contains(t[i].voters, name); i-- {
		if t[i].mustFindLeader() {
			inTouch += t[i].at.Sub(t[i-1].at)
		}
	}
	return !slices.Contains(t.last().voters, name) && inTouch < noticing
}

// hasReading reports whether something is true of any moment that the shell may rightly see in place of this one.
func (m moment) hasReading(holds func(moment) bool) bool {
	for _, measured := range m.idleDisks() {
		for _, one := range append(measured.midCommand(), measured.midElection()...) {
			for _, seen := range one.unintroduced() {
				if slices.ContainsFunc(seen.outdated(), holds) {
					return true
				}
			}
		}
	}
	return false
}

// mayFollowIn reports whether a node may be in a term without leading. A leader that hears of a higher term first steps
// down, and then stores that term. So between two moments, the shell can see it as a follower in its old term.
func (m moment) mayFollowIn(name string, term int) bool {
	return m.leader != name && (m.hasTerm(name, term) || m.members[name].termBefore == uint64(term))
}

// mayLookHidden reports whether a node may fail to answer the shell while it answers the leader. A node that stops
// closes its client port before its Raft port.
func (m moment) mayLookHidden(name string) bool {
	return m.members[name].hidden || m.members[name].isUnseen
}

// mayHearLater reports whether the leader may get an answer that a node has sent by now. A held answer arrives when it
// is released, even if its sender has stopped.
func (m moment) mayHearLater(leader, name string) bool {
	return m.linked(leader, name) || !m.isSteady() || m.isHeld()
}

// hasMinorityLeader allows `leader` to count the voters on the side of the leader, which is its subject, while the
// other answers count the largest side.
func (m moment) hasMinorityLeader() bool { return m.leader != "" && !m.hasSureLeader() }

// untilLastCommand leaves out the end of a timeline if a command starts nodes then. If n1 and n2 have started and n3 is
// slow, the test sees their leader only when the command ends.
func (t timeline) untilLastCommand() timeline {
	for len(t) > 0 && !t.last().isSteady() && !t.last().mayTransfer {
		t = t[:len(t)-1]
	}
	return t
}

// midCommand allows any state for a node that a command is starting or stopping, because the test cannot look into the
// node meanwhile.
func (m moment) midCommand() (all []moment) {
	unknown := slices.DeleteFunc(m.names(), func(name string) bool { return m.members[name].state != changing })
	for _, up := range subsets(unknown) {
		one := m
		one.members = maps.Clone(m.members)
		for _, name := range unknown {
			member := m.members[name]
			member.state, member.isUnseen = down, true
			if slices.Contains(up, name) {
				member.state = running
			}
			one.members[name] = member
		}
		if !one.runs(one.leader) {
			one.leader = ""
		}
		all = append(all, one)
		for _, one.leader = range up {
			all = append(all, one)
		}
	}
	return all
}

// midElection allows the shell to have seen an election that was shorter than a tick, and that the recorder has missed.
func (m moment) midElection() []moment {
	if !m.isNewLeader {
		return nil
	}
	m.leader = ""
	return []moment{m}
}

// outdated allows the shell to count the voters as a member does that has missed a change of the voters, but only if
// the shell reaches no member that knows better. Nothing then shows that the list is old.
func (m moment) outdated() []moment {
	all := []moment{m}
	knowsBetter := func(name string) bool { return m.answers(name) && slices.Equal(m.members[name].voters, m.voters) }
	if slices.ContainsFunc(m.names(), knowsBetter) {
		return all
	}
	for _, member := range m.members {
		if member.voters != nil && !slices.Equal(member.voters, m.voters) {
			one := m
			one.voters = member.voters
			all = append(all, one)
		}
	}
	return all
}

// unintroduced allows the shell to miss the nodes whose addresses it may not know. It was given one address, and learns
// the others from a member that has a leader.
func (m moment) unintroduced() []moment {
	if m.knowsAll() {
		return []moment{m}
	}
	lost := m
	lost.members = maps.Clone(m.members)
	for name, member := range lost.members {
		member.hidden = member.hidden || !slices.Contains(m.introduced, name)
		lost.members[name] = member
	}
	return []moment{m, lost}
}

// mustFindLeader is like shellFindsLeader, but counts only on the nodes whose addresses the shell surely has.
func (m moment) mustFindLeader() bool {
	return !slices.ContainsFunc(m.unintroduced(), func(seen moment) bool { return !seen.shellFindsLeader() })
}

// knowsAll reports whether the shell surely has the addresses of all voters.
func (m moment) knowsAll() bool {
	return count(m.voters, func(name string) bool { return slices.Contains(m.introduced, name) }) == len(m.voters)
}
