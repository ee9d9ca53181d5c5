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
	untimed map[uint64]bool
}

// following is what a follower tells about its leader.
type following struct {
	leader string
	// left is the latest time at which it may have supported the leader; zero if it still does, or has only joined in an
	// election.
	left time.Time
	// ran is when it became a candidate; zero if it has not.
	ran time.Time
}

func newHearsay() hearsay {
	return hearsay{make(map[string]*following), make(map[uint64]bool), make(map[uint64]bool)}
}

// addFollowed adds that a member has recognized a leader.
func (h *history) addFollowed(e client.Event) {
	leader := h.now(e.Peer)
	stopped := leader.State == down && e.Time.Sub(leader.From) < lateNews // else it has started again since
	if stopped && e.Term > h.term {
		h.untimed[e.Term] = true
	}
	h.beginTerm(e.Term, e.Time)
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
		f.left = at
	}
}

// addCandidate adds a candidate, which knows when it last heard from its leader.
func (h *history) addCandidate(e client.Event) {
	if f := h.followers[e.Member]; f != nil && f.leader == e.Peer {
		f.left, f.ran = e.Time.Add(-e.Duration), e.Time
	}
	h.dropUnfollowed()
}

// addVote notes the steps of elections, without pre-votes.
func (h *history) addVote(e client.Event) {
	answers := !e.PreVote && (e.Kind == kvv1.Event_KIND_VOTE_GRANTED || e.Kind == kvv1.Event_KIND_VOTE_REFUSED)
	if answers || beginsTerm(e) {
		h.contested[e.Term] = true
	}
	// A follower requests votes at once only if a majority has lost the leader as it has, before their own timeouts.
	voter, rival := h.followers[e.Member], h.followers[e.Peer]
	if answers && voter != nil && rival != nil && voter.ran.IsZero() && e.Time.Sub(rival.ran) < lateNews {
		voter.left = time.Time{}
	}
}

// lastHeard returns when a leader was last known to have support, zero if nobody tells.
func (h *history) lastHeard(leader string) time.Time {
	last := h.leaving[leader]
	for _, f := range h.followers {
		if f.leader == leader {
			last = latest(last, f.left)
		}
	}
	return last
}

// dropUnfollowed ends the time of a leader that cannot tell, once no member follows it. One candidate proves nothing: it
// may be the member that is cut off.
func (h *history) dropUnfollowed() {
	for member := range h.followers {
		if h.now(member).State == follower {
			return
		}
	}
	for member := range h.spans {
		if now, at := h.now(member), h.lastHeard(member); now.State == leading && !h.recorded[now.Term] && !at.IsZero() {
			h.change(member, at, unknown, 0)
		}
	}
}

// consecutive reports whether it is known that no member led between two spans. If the members that answer have missed an
// election, there may have been another leader, or the second one may have begun earlier.
func (h *history) consecutive(first, second span) bool {
	known := uint64(0)
	for term := range h.contested {
		if first.Term < term && term <= second.Term && !h.untimed[term] {
			known++
		}
	}
	return known == second.Term-first.Term
}
