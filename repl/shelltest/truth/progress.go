package truth

import (
	"slices"
	"time"
)

// This file is the first judge: a majority that can work gets a leader, and keeps it.

var (
	// quick is the speed up to which neither a disk nor a link counts as slow.
	quick = speed{sync: 200 * time.Millisecond, roundTrip: 200 * time.Millisecond}
	// slowest is the speed up to which a majority owes progress with default settings.
	slowest = speed{sync: 1500 * time.Millisecond, roundTrip: 600 * time.Millisecond}
)

const (
	// promptly is how long a put may take if a majority has quick disks and links, apart from hindrances.
	promptly = 7 * time.Second
	// A put may take patience if the disks or the links are slow, and longPatience if both are.
	patience, longPatience = time.Minute, 3 * time.Minute
	// stallTimeout is after how long a sync keeps a member from leading and voting.
	stallTimeout = 5 * time.Second
	// tenure is how long a leader has to stay.
	tenure = time.Minute
	// recovery is how long a put may take after all troubles and their pending syncs have ended.
	recovery = 5 * time.Second
)

// excuses are the cases in which Raft itself owes no progress to a majority that runs and is fully linked.
var excuses = map[string]func(m moment, majority []string) bool{
	// No message arrives, and no election timer runs.
	"messages are held": func(m moment, _ []string) bool { return m.isHeld() },

	// A candidate counts votes by the newest configuration in its own log. If n1 has appended the removal of n3 and
	// then died, the other members may still need a majority of a configuration that includes n3.
	"a change of the voters has not reached them": func(m moment, majority []string) bool {
		return !slices.ContainsFunc(majority, func(name string) bool {
			return slices.Equal(m.members[name].voters, m.voters)
		}) && slices.ContainsFunc(majority, func(name string) bool {
			known := m.members[name].voters
			return count(known, func(voter string) bool { return slices.Contains(majority, voter) }) <= len(known)/2
		})
	},
}

// hindrances are the cases in which kv's design lets one slow member delay a quick majority. Each function gets the
// moments of a put, and returns by how much that put may be later than promptly.
var hindrances = map[string]func(put timeline) time.Duration{
	// A leader applies no entry before its own disk has it, and hands over during its third slow sync in a row. A
	// leader whose sync lasts for stallTimeout falls silent instead, and is replaced.
	"the leader has a slow disk": func(put timeline) time.Duration {
		var sync time.Duration
		for _, m := range put { // the first moment may be from just before the disk became slow
			if m.term() == put[0].term() {
				sync = max(sync, m.leaderSync())
			}
		}
		if sync >= stallTimeout {
			return stallTimeout
		}
		return 3 * sync
	},

	// The followers choose their candidate by its log and its name, not by its disk. That member syncs its term, its
	// vote, and up to three entries. A candidate that is slower than slowest is overtaken, so it gets no more time.
	"a member with a slow disk wins the election": func(put timeline) (extra time.Duration) {
		for _, m := range put {
			if m.term() != put[0].term() {
				extra = max(extra, 5*min(m.leaderSync(), slowest.sync))
			}
		}
		return extra
	},
}

// leaderSync returns how long a sync of the leader may take, or 0 if there is no leader.
func (m moment) leaderSync() time.Duration { return m.members[m.leader].longestSync(m.at) }

// ableMajorities returns the majorities that owe progress and are no slower than a limit.
func (m moment) ableMajorities(limit speed) (all [][]string) {
	for majority := range m.majorities(limit) {
		isExcused := false
		for _, applies := range excuses {
			isExcused = isExcused || applies(m, majority)
		}
		if !isExcused {
			all = append(all, majority)
		}
	}
	return all
}

// able returns the members of all ableMajorities.
func (m moment) able(limit speed) (names []string) {
	for _, majority := range m.ableMajorities(limit) {
		names = append(names, majority...)
	}
	return names
}

// owing returns the majorities that owe the quickest put, and the time for that put. The time is 0 if there are none.
func (m moment) owing() (majorities [][]string, within time.Duration) {
	if all := m.withPendingSyncs().ableMajorities(quick); all != nil {
		return all, promptly
	}
	slowDisks, slowLinks := speed{slowest.sync, quick.roundTrip}, speed{quick.sync, slowest.roundTrip}
	if all := append(m.ableMajorities(slowDisks), m.ableMajorities(slowLinks)...); all != nil {
		return all, patience
	}
	if all := m.ableMajorities(slowest); all != nil {
		return all, longPatience
	}
	return nil, 0
}

// owedWithin returns the time within which a put has to succeed, or 0 if no progress is owed.
func (m moment) owedWithin() time.Duration {
	_, within := m.owing()
	return within
}

// demandPut raises an alarm if a put is owed, and fails or is late. It reports whether a put has succeeded. If a
// majority can work without the leader, it then demands a put of a client that reaches only that majority.
func (w *world) demandPut() bool {
	if !w.demandInTime("put", w.put) {
		return false
	}
	if majority := w.truth.now().majorityWithoutLeader(); majority != nil {
		put := func(timeout time.Duration) error { return w.putThrough(majority, timeout) }
		w.demandInTime("put through a follower", put)
	}
	return true
}

// demandInTime raises an alarm if a kind of put is owed, and fails or is late. It reports whether it has succeeded.
func (w *world) demandInTime(kind string, put func(timeout time.Duration) error) bool {
	limit := w.truth.now().owedWithin()
	if limit == 0 {
		return false
	}
	began := time.Now()
	err := put(max(limit, patience)) // so that the transcript shows how late it is
	if limit == promptly {
		limit += w.extraTime(w.truth.timeline().between(began, time.Now()))
	}
	isLate := err != nil || time.Since(began) > limit
	if isLate && w.truth.now().owedWithin() > 0 { // a pending change of the voters may have ended the duty
		w.log.alarm(time.Now(), "progress", "no %s within %s", kind, limit)
	}
	return err == nil
}

// extraTime returns the sum of the hindrances that apply to the moments of a put.
func (w *world) extraTime(put timeline) (sum time.Duration) {
	for name, extra := range hindrances {
		if d := extra(put); d > 0 {
			w.log.printf("    (%s more are allowed, because %s)", d, name)
			sum += d
		}
	}
	return sum
}

// demandStableLeader demands a put, and that a leader from an able majority then stays.
func (w *world) demandStableLeader() {
	if !w.demandPut() {
		return
	}
	var first moment // of the leader that is being watched
	hasHandedOver, hasObeyedTerm := false, false
	for end := time.Now().Add(tenure); time.Now().Before(end); time.Sleep(tick) {
		now := w.truth.now()
		switch {
		case first.leader == "":
			if slices.Contains(now.able(slowest), now.leader) && !now.hasHigherTerm() {
				first, end = now, now.at.Add(tenure)
			}
		case now.leader == first.leader && now.term() == first.term():
		case !slices.Contains(now.able(slowest), first.leader): // a pending change of the voters has taken effect
			first = moment{}
		case first.members[first.leader].sync >= time.Second && !hasHandedOver:
			first, hasHandedOver = moment{}, true
			w.demandPut()
		case !hasObeyedTerm && w.truth.timeline().wasStoringTerm(first):
			first, hasObeyedTerm = moment{}, true
			w.demandPut()
		default:
			w.log.alarm(now.at, "stable leader", "%s has led for only %s", first.leader, now.at.Sub(first.at))
			return
		}
	}
}

// hasHigherTerm reports whether a node that the leader reaches already has a higher term, from an earlier trouble. Raft
// demands that the leader steps down when it learns of that term, so its tenure does not count yet. A node that has
// campaigned during a cut may still be storing its term.
func (m moment) hasHigherTerm() bool {
	return slices.ContainsFunc(m.names(), func(name string) bool {
		member := m.members[name]
		mayStoreTerm := m.at.Sub(member.relinked) < member.longestSync(m.at)
		return m.linked(m.leader, name) && (member.term > m.term() || mayStoreTerm)
	})
}

// wasStoringTerm reports whether a node without a leader was already storing a higher term at a moment, as the target
// of a transfer does whose disk hangs. Raft must obey that term once it is stored. The test sees it only afterwards:
// the term of the node rises less than one sync later.
func (t timeline) wasStoringTerm(m moment) bool {
	return slices.ContainsFunc(m.names(), func(name string) bool {
		sync := m.members[name].longestSync(m.at)
		later := t.between(m.at, m.at.Add(sync)).last()
		return sync > 0 && m.members[name].follows == "" && later.members[name].term > m.term()
	})
}

// demandRecovery ends all troubles, and demands a put soon after the last slow sync and the last slow message.
func (w *world) demandRecovery() {
	var pending time.Duration
	for _, m := range w.truth.timeline().between(time.Now().Add(-recovery), time.Now()) {
		for _, member := range m.members {
			pending = max(pending, member.longestSync(m.at))
		}
		for _, f := range m.faults {
			pending = max(pending, f.Delay)
		}
	}
	for _, step := range []string{"# hide", "# unblock", "release", "heal", "start all"} {
		w.take(step)
	}
	time.Sleep(pending)
	if err := w.put(recovery); err != nil {
		w.log.alarm(time.Now(), "recovery", "no put within %s after the last trouble: %v", recovery, err)
	}
}
