package condition

import (
	"time"

	"kv/client"
	"kv/internal/dial"
)

// This file is about the members that the leader has not reached only because it has had no time yet. To call them cut
// off, or to count the voters without them, would invent a trouble at each election and each restart.

// reconnectTime is how long a leader may take to reach a member that has started.
const reconnectTime = 3 * time.Second

// isExpected reports whether the leader does not reach a member, but may well do so in a moment: the leader is new, or
// the member has just started, or it has just begun to answer again, as after it was frozen.
func (f Facts) isExpected(i int) bool {
	m, own := f.Members[i], f.Own[i]
	isCut := f.Faults.Links != nil && !f.Faults.Links(f.Member, m.Name)
	if !f.FromLeader || f.Etcd || m.Reachable || isCut || f.Faults.Held || f.Faults.Stop(m.Name) {
		return false
	}
	if own.Err != nil {
		return m.Awaited && !dial.IsRefused(own.Err)
	}
	// Loading the data may take long. But afterwards a voter that hears no leader soon becomes a candidate.
	isFresh := own.Value.Freshness.NeverContacted && own.Value.Role == client.RoleFollower && m.Voter
	hasJustStarted := own.Value.Uptime < reconnectTime && (m.NeverContacted || m.LastContact > own.Value.Uptime)
	// A member answers a new leader only after it has stored the term and its vote, which takes several syncs. A slow
	// sync is a trouble by itself, so it is not worth waiting for.
	mayStoreTerm := m.NeverContacted && own.Value.Stalled > 0 && own.Value.Stalled < SlowSync
	wasAway := f.formerTrouble(m.Name) == Down || f.formerTrouble(m.Name) == Silent
	return f.takesPart(i) && (m.Awaited || isFresh || hasJustStarted || mayStoreTerm || wasAway)
}

// appendTimeout is how long a leader waits for the answer to an append.
const appendTimeout = 5 * time.Second

// mayAnswerLate reports whether a member still hears the leader, and its next answer may be on the way. On a link whose
// round trip is longer than the heartbeat timeout, each heartbeat fails, so the leader cannot measure that link.
func (f Facts) mayAnswerLate(i int) bool {
	m, heard := f.Members[i], f.Own[i].Value.Freshness
	if !f.FromLeader || m.NeverContacted || heard.NeverContacted {
		return false
	}
	// After a cut in both directions, the two silences are about equal.
	return m.LastContact < appendTimeout && m.LastContact-heard.LastContact > SlowRoundTrip
}

// formerTrouble returns the trouble that a member had at the last look. If that look has found no members at all, the
// member was Silent.
func (f Facts) formerTrouble(name string) Trouble {
	switch {
	case f.Before == nil:
		return None
	case len(f.Before.Members) == 0:
		return Silent
	}
	m, _ := f.Before.Member(name)
	return m.Trouble
}

// expectsContact reports whether the leader is about to reach a member, or to give it up.
func (f Facts) expectsContact() bool {
	for i := range f.Members {
		if f.isExpected(i) {
			return true
		}
	}
	return false
}
