package trace

import (
	"cmp"
	"slices"
	"time"

	"kv/client"
	"kv/proto/fault"
	kvv1 "kv/proto/kv/v1"
	"kv/repl/print"
)

// state is what a member was for a while.
type state string

const (
	unknown    state = "unknown"
	down       state = "down"
	paused     state = "paused"
	leaderless state = "no leader" // a follower that knows no leader
	follower   state = "follower"
	candidate  state = "candidate"
	leading    state = "leader"
	cutOff     state = "cut off" // a leader without contact with a majority
)

// lateNews is how long after its end a follower may still recognize a leader.
const lateNews = time.Second

// span is a time in which a member was in one state. Before the first event it has no beginning, and
// the last one has no end yet.
type span struct {
	Member string    `json:"member"`
	State  state     `json:"state"`
	Term   uint64    `json:"term" print:"null"` // of a leader
	From   time.Time `json:"from" print:"null"`
	To     time.Time `json:"to" print:"null"`
}

// within reports whether some of a span lies between two times.
func (s span) within(from, to time.Time) bool {
	return s.From.Before(to) && (s.To.IsZero() || s.To.After(from))
}

// lasted returns how long a span lasted, until now if it has no end.
func (s span) lasted(now time.Time) print.Duration {
	if s.To.IsZero() {
		s.To = now
	}
	return print.Duration(s.To.Sub(s.From))
}

// history is what the members were, in the order of time.
type history struct {
	spans map[string][]span
	// recorded are the terms whose leader recorded its election itself. Of the others, only
	// their followers tell.
	recorded map[uint64]bool
	// contested are the terms of whose election a member has recorded a part.
	contested map[uint64]bool
	// paused has for each paused member its state without the pause. A paused node of a
	// playground still records that its timeouts pass.
	paused map[string]span
	// stopped are the members that have recorded their end. One that shuts down still hands over and votes.
	stopped map[string]bool
	// term is the highest that had a leader.
	term uint64
	// follows has the leader of each follower.
	follows map[string]string
	// heard has for a leader that recorded nothing when a candidate last heard from it.
	heard map[string]time.Time
}

// historyOf reads the history from a record.
func historyOf(r record) *history {
	h := &history{
		spans: make(map[string][]span), recorded: make(map[uint64]bool), contested: make(map[uint64]bool), paused: make(map[string]span),
		stopped: make(map[string]bool), follows: make(map[string]string), heard: make(map[string]time.Time),
	}
	for _, m := range r.members {
		h.change(m, time.Time{}, unknown, 0)
	}
	for _, e := range r.events {
		h.add(e)
	}
	return h
}

// now returns the state of a member, without a pause.
func (h *history) now(member string) span {
	if s, ok := h.paused[member]; ok {
		return s
	}
	if all := h.spans[member]; len(all) > 0 {
		return all[len(all)-1]
	}
	return span{State: unknown} // it is no longer a member
}

// change ends the last span of a member and begins another.
func (h *history) change(member string, at time.Time, s state, term uint64) {
	if s == leading && term < h.term { // a majority is in a later term, whether the member knows it or not
		s = cutOff
	}
	if _, ok := h.paused[member]; ok && s != down {
		h.paused[member] = span{State: s, Term: term}
		return
	}
	delete(h.paused, member)
	all := h.spans[member]
	if n := len(all); n > 0 {
		last := &all[n-1]
		switch {
		case last.State == s && last.Term == term:
			return
		case !at.After(last.From): // it lasted no time
			last.State, last.Term = s, term
			return
		}
		last.To = at
	}
	h.spans[member] = append(all, span{Member: member, State: s, Term: term, From: at})
}

func (h *history) add(e client.Event) {
	now := h.now(e.Member)
	if beginsTerm(e) || !e.PreVote && (e.Kind == kvv1.Event_KIND_VOTE_GRANTED || e.Kind == kvv1.Event_KIND_VOTE_REFUSED) {
		h.contested[e.Term] = true
	}
	if h.stopped[e.Member] && e.Kind != kvv1.Event_KIND_STARTED && !isPlayground(e) {
		return
	}
	switch e.Kind {
	case kvv1.Event_KIND_STARTED:
		delete(h.stopped, e.Member)
		h.change(e.Member, e.Time, leaderless, 0)
	case kvv1.Event_KIND_STOPPED:
		h.stopped[e.Member] = true
		h.change(e.Member, e.Time, down, 0)
	case kvv1.Event_KIND_ROLE:
		h.addRole(e)
	case kvv1.Event_KIND_LEADER:
		if e.Peer != "" {
			h.change(e.Member, e.Time, follower, 0)
			h.addFollowed(e)
		} else if now.State != candidate && now.State != leading {
			h.change(e.Member, e.Time, leaderless, 0)
		}
	case kvv1.Event_KIND_QUORUM_LOST:
		if now.State == leading {
			h.change(e.Member, e.Time, cutOff, now.Term)
		}
	case kvv1.Event_KIND_QUORUM_REGAINED:
		if now.State == cutOff {
			h.change(e.Member, e.Time, leading, now.Term)
		}
	case kvv1.Event_KIND_ACTION:
		if e.Action == kvv1.Event_ACTION_KILL || e.Action == kvv1.Event_ACTION_STOP {
			h.change(e.Peer, e.Time, down, 0)
		}
	case kvv1.Event_KIND_FAULT_BEGAN, kvv1.Event_KIND_FAULT_ENDED:
		if e.Fault != nil && e.Fault.Kind == fault.Pause {
			h.addPause(e.Fault.Node, e.Time, e.Kind == kvv1.Event_KIND_FAULT_BEGAN)
		}
	}
}

func (h *history) addRole(e client.Event) {
	switch e.Role {
	case client.RoleLeader:
		h.recorded[e.Term] = true
		h.beginTerm(e.Term, e.Time)
		h.change(e.Member, e.Time, leading, e.Term)
	case client.RoleCandidate:
		h.change(e.Member, e.Time, candidate, 0)
		h.addCandidate(e)
	default:
		h.change(e.Member, e.Time, leaderless, 0)
	}
}

// addFollowed learns from a follower of a leader that recorded nothing of its term, because it does
// not answer or was restarted.
func (h *history) addFollowed(e client.Event) {
	leader := h.now(e.Peer)
	stopped := leader.State == down && e.Time.Sub(leader.From) < lateNews // else it has started again since
	h.follows[e.Member] = e.Peer
	h.beginTerm(e.Term, e.Time)
	if !h.recorded[e.Term] && !stopped && e.Term == h.term {
		delete(h.heard, e.Peer)
		h.change(e.Peer, e.Time, leading, e.Term)
	}
}

// addCandidate learns from a candidate when a leader that recorded nothing was lost. That holds only if no member
// follows it any more, or another is elected: the candidate may be the one that is cut off.
func (h *history) addCandidate(e client.Event) {
	if led := h.now(e.Peer); led.State == leading && !h.recorded[led.Term] {
		h.heard[e.Peer] = latest(h.heard[e.Peer], e.Time.Add(-e.Duration))
	}
	followed := make(map[string]bool)
	for member, leader := range h.follows {
		followed[leader] = followed[leader] || h.now(member).State == follower
	}
	for leader, at := range h.heard {
		if !followed[leader] && h.now(leader).State == leading {
			h.change(leader, at, unknown, 0)
		}
	}
}

// beginTerm ends the leadership of earlier terms, whenever their leaders learned of that.
func (h *history) beginTerm(term uint64, at time.Time) {
	if term <= h.term {
		return
	}
	h.term = term
	for member := range h.spans {
		switch now := h.now(member); {
		case now.State != leading:
		case h.recorded[now.Term]:
			h.change(member, at, cutOff, now.Term)
		default:
			h.change(member, cmp.Or(h.heard[member], at), unknown, 0)
		}
	}
	clear(h.heard)
}

func (h *history) addPause(member string, at time.Time, begins bool) {
	now := h.now(member)
	if begins {
		h.change(member, at, paused, 0)
		h.paused[member] = now
	} else if _, ok := h.paused[member]; ok {
		delete(h.paused, member)
		h.change(member, at, now.State, now.Term)
	}
}

// leaders returns who was leader with contact to a majority, in the order of the terms.
func (h *history) leaders() []span {
	var all []span
	for _, spans := range h.spans {
		for _, s := range spans {
			if s.State == leading {
				all = append(all, s)
			}
		}
	}
	slices.SortFunc(all, func(a, b span) int { return cmp.Or(cmp.Compare(a.Term, b.Term), a.From.Compare(b.From)) })
	return all
}

// consecutive reports whether it is known that no member led between two spans. If the members that answer have missed an
// election, there may have been another leader, or the second one may have begun earlier.
func (h *history) consecutive(first, second span) bool {
	known := uint64(0)
	for term := range h.contested {
		if first.Term < term && term <= second.Term {
			known++
		}
	}
	return known == second.Term-first.Term
}

// gaps returns the times that are known to have had no leader, from the first leader on. The last one may have no end
// yet.
func (h *history) gaps() []span {
	var gaps []span
	leaders := h.leaders()
	for i, s := range leaders {
		switch {
		case s.To.IsZero():
		case i+1 == len(leaders):
			gaps = append(gaps, span{State: leaderless, From: s.To})
		case s.To.Before(leaders[i+1].From) && h.consecutive(s, leaders[i+1]):
			gaps = append(gaps, span{State: leaderless, From: s.To, To: leaders[i+1].From})
		}
	}
	return gaps
}
