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
	// left is the latest time at which it may have supported the leader; zero if it still does.
	left  time.Time
	dated dating // how left is known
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
		if e.Duration > 0 { // before kv 0.5.0, a candidate does not tell that about a leader that has exited
			f.dated = byLastContact
		}
	}
	h.dropUnfollowed(e.Time)
}

// addVote notes the steps of elections, without pre-votes.
func (h *history) addVote(e client.Event) {
	answers := !e.PreVote && (e.Kind == kvv1.Event_KIND_VOTE_GRANTED || e.Kind == kvv1.Event_KIND_VOTE_REFUSED)
	if answers || beginsTerm(e) {
		h.contested[e.Term] = true
	}
}

// lastHeard returns when a leader was last known to have support, zero if nobody tells. winner is the member that has
// replaced it, "" for none.
//
// A follower that left the leader only for the winner's election does not count. The winner has every committed entry,
// so the leader has committed none that it wrote after its last contact with the winner.
func (h *history) lastHeard(leader, winner string) (last time.Time, dated dating) {
	var ran time.Time
	if w := h.followers[winner]; w != nil {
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
	return last, dated
}

// dropUnfollowed ends the time of a leader that cannot tell, once no member follows it. One candidate proves nothing: it
// may be the member that is cut off.
func (h *history) dropUnfollowed(at time.Time) {
	for member := range h.followers {
		if h.now(member).State == follower {
			return
		}
	}
	for member := range h.spans {
		now := h.now(member)
		heard, dated := h.lastHeard(member, "")
		if now.State == leading && !h.recorded[now.Term] && !heard.IsZero() {
			h.change(member, at, unknown, 0)
			h.backdate(member, now.Term, heard, dated)
		}
	}
}

// consecutive reports whether it is known that no member led between two spans. If the members that answer have missed an
// election, there may have been another leader, or the second one may have begun earlier.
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
