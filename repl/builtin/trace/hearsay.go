package trace

import (
	"time"

	"kv/client"
	kvv1 "kv/proto/kv/v1"
)

// A leader that does not answer, or was restarted, cannot tell when it led. This file concludes that from the events of
// the others. In doubt the leader has led longer, so that a time without a leader is never made up.

// lateNews is how long a message may be on its way: after its end a follower may still recognize a leader.
const lateNews = time.Second

// hearsay is the part of a history that members tell about others.
type hearsay struct {
	// followers has the members that have followed the leader of the highest term.
	followers map[string]*following
	// contested are the terms of whose election a member has recorded a part.
	contested map[uint64]bool
	// untimed are the terms of which it is not known whether their leader led before its end or after a restart.
	// That is also so if the leader cannot tell, and was first recognized long after the last known vote.
	untimed map[uint64]bool
	// voted has the time of the last recorded step of each contested term.
	voted map[uint64]time.Time
}

// following is what a follower tells about its leader.
type following struct {
	leader string
	// left is the latest time at which it may have supported the leader; zero if it still does.
	left  time.Time
	dated dating // how left is known
	// ran is when it became a candidate; zero if it has not.
	ran time.Time
}

func newHearsay() hearsay {
	return hearsay{
		followers: make(map[string]*following), contested: make(map[uint64]bool), untimed: make(map[uint64]bool),
		voted: make(map[uint64]time.Time),
	}
}

// addFollowed adds that a member has recognized a leader.
func (h *history) addFollowed(e client.Event) {
	leader := h.now(e.Peer)
	stopped := leader.State == down && e.Time.Sub(leader.From) < lateNews // else it has started again since
	isLate := e.Time.Sub(h.voted[e.Term]) > 2*lateNews
	if (stopped || isLate) && e.Term > h.term {
		h.untimed[e.Term] = true
	}
	h.beginTerm(e.Peer, e.Term, e.Time)
	if e.Term < h.term {
		return
	}
	h.followers[e.Member] = &following{leader: e.Peer}
	if !h.recorded[e.Term] && !stopped {
		h.change(e.Peer, e.Time, leading, e.Term)
	}
}

// noteState is called when the state of a member changes.
func (h *history) noteState(member string, at time.Time, s state) {
	if f := h.followers[member]; f != nil && s != follower && h.now(member).State == follower {
		f.left, f.dated = at, byNotice
	}
}

// addCandidate adds a candidate, which knows when it last heard from its leader.
func (h *history) addCandidate(e client.Event) {
	if f := h.followers[e.Member]; f != nil && f.leader == e.Peer {
		f.left, f.ran = e.Time.Add(-e.Duration), e.Time
		if e.Duration > 0 { // 0 if the candidate does not know it
			f.dated = byLastContact
		}
	}
	h.dropUnfollowed(e.Time)
}

// addVote notes the steps of elections, without pre-votes.
func (h *history) addVote(e client.Event) {
	answers := !e.PreVote && (e.Kind == kvv1.Event_KIND_VOTE_GRANTED || e.Kind == kvv1.Event_KIND_VOTE_REFUSED)
	if answers || beginsTerm(e) {
		h.contested[e.Term], h.voted[e.Term] = true, e.Time
	}
}

// lastHeard returns when a leader was last known to have support, zero if nobody tells. winner is the member that has
// replaced it, "" for none.
//
// A follower that left the leader only for the winner's election does not count, unless the winner had been out of
// contact for longer than an election timer runs. Then the winner was frozen, and the leader has led without it.
//
// The last contact is only a bound, unless several followers have left, and all at about the same time. A follower that
// thaws takes old heartbeats for a contact, and a follower with a slow disk takes the end of its sync for a contact.
func (h *history) lastHeard(leader, winner string) (last time.Time, dated dating) {
	var ran time.Time
	w := h.followers[winner]
	if w != nil && w.ran.Sub(w.left) <= 2*lateNews {
		ran = w.ran
	}
	for _, f := range h.followers {
		joined := f.ran.IsZero() && !f.left.Before(ran) && f.left.Sub(ran) < lateNews
		isLater := f.left.After(last) || (f.left.Equal(last) && f.dated < dated)
		if f.leader == leader && !joined && isLater {
			last, dated = f.left, f.dated
		}
	}
	if h.leaving[leader].After(last) {
		return h.leaving[leader], byEvent
	}
	agreeing := 0
	for _, f := range h.followers {
		if f.leader != leader || f.left.IsZero() {
			continue
		}
		if last.Sub(f.left) > lateNews {
			return last, byNotice
		}
		agreeing++
	}
	if agreeing < 2 {
		return last, byNotice
	}
	return last, dated
}

// backdateByHearsay is backdate for a time that the leader's followers tell.
func (h *history) backdateByHearsay(member string, term uint64, at time.Time, dated dating) {
	h.backdate(member, term, at, dated)
	i := h.lastLed(member)
	if i >= 0 && h.spans[member][i].Term == term {
		h.spans[member][i].byHearsay = true
	}
}

// isFollowed reports whether a member is known to follow the leader of the highest term.
func (h *history) isFollowed() bool {
	for member := range h.followers {
		if h.now(member).State == follower {
			return true
		}
	}
	return false
}

// isDeserted reports whether all known followers of a leader had left it well before a time.
func (h *history) isDeserted(leader string, at time.Time) bool {
	heard, _ := h.lastHeard(leader, "")
	return !h.isFollowed() && !heard.IsZero() && at.Sub(heard) > lateNews
}

// dropDeserted is called before a member is killed, stopped or paused. That does not end the time of a leader whose
// followers were gone long before, and so is not the reason for the next election.
func (h *history) dropDeserted(member string, at time.Time) {
	if member != "" && h.isDeserted(member, at) {
		heard, _ := h.lastHeard(member, "")
		h.dropUnfollowed(heard)
	}
}

// addQuorumTimeout dates the end of a leader that has stepped down. The event has the leader's timeout, but a leader
// that was frozen has been without contact for longer.
func (h *history) addQuorumTimeout(e client.Event) {
	lost, dated := e.Time.Add(-e.Duration), byLastContact
	if h.isDeserted(e.Member, lost) {
		dated = byNotice
	}
	h.backdate(e.Member, e.Term, lost, dated)
}

// dropUnfollowed ends the time of a leader that cannot tell, once no member follows it. One candidate proves nothing:
// it may be the member that is cut off.
func (h *history) dropUnfollowed(at time.Time) {
	if h.isFollowed() {
		return
	}
	for member := range h.spans {
		now := h.now(member)
		heard, dated := h.lastHeard(member, "")
		if now.State == leading && !h.recorded[now.Term] && !heard.IsZero() {
			h.change(member, at, unknown, 0)
			h.backdateByHearsay(member, now.Term, heard, dated)
		}
	}
}

// dropStopped ends the time of a leader that has begun to shut down, and no longer answers. While messages are held,
// none of its followers notices that.
func (h *history) dropStopped(silent []string) {
	for _, member := range silent {
		if since, isLeaving := h.leaving[member]; isLeaving {
			h.change(member, since, down, 0)
			h.dateByEvent(member, since)
		}
	}
}

// dropExited ends the time of a leader that refuses connections, once the next election has begun. A follower
// that waits for its disk has not recorded that it has left that leader.
func (h *history) dropExited(refusing []string, at time.Time) {
	for _, member := range refusing {
		now := h.now(member)
		if now.State == leading && !h.recorded[now.Term] && h.contested[now.Term+1] {
			h.change(member, at, unknown, 0)
			h.backdateByHearsay(member, now.Term, h.voted[now.Term+1], byNotice)
		}
	}
}

// hasUndatedSuccessor reports whether a later term than that of the last known leader has had a leader, too. It is then
// not known since when there has been none.
func (h *history) hasUndatedSuccessor(last span) bool { return last.Term < h.term && h.untimed[h.term] }

// consecutive reports whether it is known that no member led between two spans. If the members that answer have missed
// an election, there may have been another leader, or the second one may have begun earlier.
func (h *history) consecutive(first, second span) bool {
	areRivals := first.Term == second.Term && first.Member != second.Member
	if areRivals || h.rivaled[first.Term] || h.rivaled[second.Term] {
		return false
	}
	known := uint64(0)
	for term := range h.contested {
		if first.Term < term && term <= second.Term && !h.untimed[term] {
			known++
		}
	}
	return known == second.Term-first.Term
}
