package trace

import (
	"fmt"
	"slices"

	"kv/client"
	"kv/internal/quorum"
	"kv/internal/words"
	kvv1 "kv/proto/kv/v1"
)

// tally is what the voters have answered to the last request of a candidate. An answer counts as soon as it is given,
// even if its message is still held.
type tally struct {
	candidate string
	term      uint64
	preVote   bool
	granted   map[string]bool // by voter, without those that have not answered
}

// tallyOf returns the tally of a candidate. Its term is 0 if the candidate has asked for no vote.
func tallyOf(r record, candidate string) tally {
	t := tally{candidate: candidate, granted: map[string]bool{candidate: true}}
	for _, e := range r.events {
		if e.Kind == kvv1.Event_KIND_VOTE_REQUESTED && e.Member == candidate {
			t.term, t.preVote = e.Term, e.PreVote
		}
	}
	for _, e := range r.events {
		if e.Term == t.term && e.PreVote == t.preVote {
			t.add(e)
		}
	}
	return t
}

// add counts an answer, whether the voter or the candidate has recorded it.
func (t *tally) add(e client.Event) {
	switch e.Kind {
	case kvv1.Event_KIND_VOTE_GRANTED, kvv1.Event_KIND_VOTE_REFUSED:
		if e.Peer == t.candidate {
			t.granted[e.Member] = e.Kind == kvv1.Event_KIND_VOTE_GRANTED
		}
	case kvv1.Event_KIND_VOTE_RECEIVED, kvv1.Event_KIND_VOTE_DENIED:
		if e.Member == t.candidate {
			t.granted[e.Peer] = e.Kind == kvv1.Event_KIND_VOTE_RECEIVED
		}
	}
}

// voters returns those that have granted their votes, or those that have refused them.
func (t tally) voters(granted bool) (names []string) {
	for name, answer := range t.granted {
		if answer == granted {
			names = append(names, name)
		}
	}
	slices.Sort(names)
	return names
}

// sentences says how the candidate stands among so many voters, of which some are down or paused.
func (t tally) sentences(voters int, halted []string) string {
	needed, votes, success := quorum.Majority(voters), "votes", "wins"
	if t.preVote {
		votes, success = "pre-votes", "asks for votes"
	}
	text := fmt.Sprintf("%s needs %d of %d %s for term %d. Granted: %s.",
		t.candidate, needed, voters, votes, t.term, words.List(t.voters(true)))
	refused := t.voters(false)
	if len(refused) > 0 {
		text += " Refused: " + words.List(refused) + "."
	}
	lacking := without(without(halted, refused), t.voters(true))
	switch {
	case voters-len(refused) < needed:
		text += " So it cannot win this time."
	case voters-len(refused)-len(lacking) < needed:
		text += " Not running: " + words.List(lacking) + ". So it cannot win with the voters that run."
	case len(t.granted)-len(refused) >= needed:
		text += " It " + success + " when these answers reach it."
	}
	return text
}

// talliesOf returns the tallies of the members that are candidates now.
func talliesOf(r record, h *history) (all []tally) {
	for _, member := range r.members {
		if t := tallyOf(r, member); h.now(member).State == candidate && t.term > 0 {
			all = append(all, t)
		}
	}
	return all
}
