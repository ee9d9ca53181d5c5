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

// span is a time in which a member was in one state. Before the first event it has no beginning, and
// the last one has no end yet.
type span struct {
	Member string    `json:"member"`
	State  state     `json:"state"`
	Term   uint64    `json:"term" print:"null"` // of a leader
	From   time.Time `json:"from" print:"null"`
	To     time.Time `json:"to" print:"null"`

	dated   dating    // how To of a leader is known, or From of a time without a leader
	noticed time.Time // To of a leader before it was backdated; zero if it was not
	after   string    // the leader that a time without a leader follows
	// byHearsay: only the followers of a leader tell its end.
	byHearsay bool
	// unproven: only the members that answered are known to have had no leader in this time; see witnesses.go.
	unproven bool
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
	// term is the highest that had a leader.
	term uint64
	// recorded are the terms whose leader tells itself how long it led. Of the others, only the followers tell; see
	// hearsay.go.
	recorded map[uint64]bool
	// paused has for each paused member its state without the pause. A paused node of a
	// playground still records that its timeouts pass.
	paused map[string]span
	// stopped are the members that have recorded their end. One that shuts down still hands over and votes.
	stopped map[string]bool
	// leaving has the leaders that shut down, and since when. They lead until they have handed over or exited.
	leaving map[string]time.Time
	// handedOver are the terms whose leader has asked another member to take over.
	handedOver map[uint64]bool
	// rivaled are the terms that had more than one leader.
	rivaled map[uint64]bool
	// forgetful is set once a disk has lied. From then on, a leader may have a lower term than the one before.
	forgetful bool

	hearsay
	witnesses witnesses
}

// historyOf reads the history from a record.
func historyOf(r record) *history {
	h := &history{
		spans: make(map[string][]span), recorded: make(map[uint64]bool), paused: make(map[string]span),
		stopped: make(map[string]bool), leaving: make(map[string]time.Time), handedOver: make(map[uint64]bool),
		rivaled: make(map[uint64]bool), hearsay: newHearsay(), witnesses: witnessesOf(r),
	}
	for _, m := range r.members {
		h.change(m, time.Time{}, unknown, 0)
	}
	for _, e := range r.events {
		h.add(e)
	}
	h.dropStopped(r.silent)
	h.dropExited(r.refusing, r.now)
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
	if _, ok := h.leaving[member]; ok && s != leading {
		delete(h.leaving, member)
		s, term = down, 0
	}
	if _, ok := h.paused[member]; ok && s != down {
		h.paused[member] = span{State: s, Term: term}
		return
	}
	delete(h.paused, member)
	h.noteState(member, at, s)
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
	h.addVote(e)
	if h.stopped[e.Member] && e.Kind != kvv1.Event_KIND_STARTED && !isPlayground(e) {
		return
	}
	if isPlayground(e) { // if n1 is stopped, started and then killed, its term has ended at the stop
		h.dropStopped([]string{haltedBy(e)})
	}
	h.dropDeserted(haltedBy(e), e.Time)
	switch e.Kind {
	case kvv1.Event_KIND_STARTED:
		h.dropUnfollowed(e.Time)
		delete(h.leaving, e.Member)
		delete(h.stopped, e.Member)
		h.change(e.Member, e.Time, leaderless, 0)
	case kvv1.Event_KIND_STOPPED:
		h.stopped[e.Member] = true
		h.addEnd(e.Member, e)
	case kvv1.Event_KIND_ROLE:
		h.addRole(e)
	case kvv1.Event_KIND_LEADER:
		if e.Peer != "" {
			h.change(e.Member, e.Time, follower, 0)
			h.addFollowed(e)
		} else if now.State != candidate && now.State != leading {
			h.change(e.Member, e.Time, leaderless, 0)
		}
		if e.Peer == "" && slices.Contains(h.witnesses.learners, e.Member) { // a voter would become a candidate now
			h.dropUnfollowed(e.Time)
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
		if takesDown(e) {
			h.addEnd(e.Peer, e)
		}
	case kvv1.Event_KIND_DIVERGED:
		h.addEnd(e.Peer, e)
	case kvv1.Event_KIND_TWO_LEADERS:
		h.rivaled[e.Term] = true
	case kvv1.Event_KIND_FAULT_BEGAN, kvv1.Event_KIND_FAULT_ENDED:
		h.forgetful = h.forgetful || (e.Fault != nil && e.Fault.About == fault.AboutDisk)
		if isPause(e) {
			h.addPause(e.Fault.Node, e.Time, e.Kind == kvv1.Event_KIND_FAULT_BEGAN)
		}
	}
}

// addEnd adds that a member exits, or begins to shut down.
func (h *history) addEnd(member string, e client.Event) {
	if now := h.now(member); now.State == leading && shutsDown(e) {
		h.leaving[member], h.recorded[now.Term] = e.Time, false
		return
	}
	h.change(member, e.Time, down, 0)
	h.dateByEvent(member, e.Time)
}

func shutsDown(e client.Event) bool {
	return e.Action == kvv1.Event_ACTION_STOP || e.Cause == kvv1.Event_CAUSE_SHUT_DOWN
}

func (h *history) addRole(e client.Event) {
	switch e.Role {
	case client.RoleLeader:
		h.recorded[e.Term] = true
		if h.forgetful && e.Term < h.term {
			h.term = e.Term - 1
		}
		h.beginTerm(e.Member, e.Term, e.Time)
		h.change(e.Member, e.Time, leading, e.Term)
	case client.RoleCandidate:
		h.change(e.Member, e.Time, candidate, 0)
		h.addCandidate(e)
		if e.Cause == kvv1.Event_CAUSE_TRANSFER {
			h.handedOver[e.Term-1] = true
		}
	default:
		h.change(e.Member, e.Time, leaderless, 0)
		if e.Cause == kvv1.Event_CAUSE_QUORUM_TIMEOUT && e.Duration > 0 {
			h.addQuorumTimeout(e)
		}
	}
}

// beginTerm adds that a member has won a term. That ends the leadership of earlier terms, whenever their leaders
// learned of it.
func (h *history) beginTerm(winner string, term uint64, at time.Time) {
	if term <= h.term {
		return
	}
	ended := h.term
	h.term = term
	for member := range h.spans {
		heard, dated := h.lastHeard(member, winner)
		switch now := h.now(member); {
		case now.State == leading && h.recorded[now.Term]:
			h.change(member, at, cutOff, now.Term)
			if dated == byLastContact {
				h.backdateByHearsay(member, ended, heard, dated)
			}
		case now.State == leading, now.State == unknown:
			h.change(member, at, unknown, 0)
			h.backdateByHearsay(member, ended, heard, dated)
		}
	}
	clear(h.followers)
}

func (h *history) addPause(member string, at time.Time, begins bool) {
	now := h.now(member)
	if begins {
		if now.State == down { // it has started since, and cannot tell
			now.State = unknown
		}
		h.change(member, at, paused, 0)
		h.dateByEvent(member, at)
		h.paused[member] = now
	} else if _, ok := h.paused[member]; ok {
		delete(h.paused, member)
		h.change(member, at, now.State, now.Term)
	}
}

// leaders returns who was leader with contact to a majority, in the order of the terms. After a disk has lied, it is
// the order of time.
func (h *history) leaders() []span {
	var all []span
	for _, spans := range h.spans {
		for _, s := range spans {
			if s.State != leading {
				continue
			}
			if s.dated == byNotice && h.handedOverQuickly(s) {
				s.dated = byEvent
			}
			all = append(all, s)
		}
	}
	slices.SortFunc(all, func(a, b span) int {
		if h.forgetful {
			return cmp.Or(a.From.Compare(b.From), cmp.Compare(a.Term, b.Term))
		}
		return cmp.Or(cmp.Compare(a.Term, b.Term), a.From.Compare(b.From))
	})
	return all
}

// gaps returns the times that are known to have had no leader, from the first leader on. The last one may have no end
// yet.
func (h *history) gaps() []span {
	var gaps []span
	leaders := h.leaders()
	for i, s := range leaders {
		switch {
		case s.To.IsZero(), outlasted(s, leaders):
		case i+1 == len(leaders) && h.hasUndatedSuccessor(s):
		case i+1 == len(leaders):
			gaps = append(gaps, h.witnesses.gapAfter(s, time.Time{}))
		case s.To.Before(leaders[i+1].From) && h.consecutive(s, leaders[i+1]):
			gap := h.witnesses.gapAfter(s, leaders[i+1].From)
			if gap.isProven() {
				gaps = append(gaps, gap)
			}
		}
	}
	return gaps
}
