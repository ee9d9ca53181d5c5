package replication

import (
	"slices"
	"sync"

	"github.com/hashicorp/raft"
)

// Round is one attempt of a candidate to get votes or pre-votes.
type Round struct {
	// Term is the one that it wants to lead.
	Term uint64
	Pre  bool
	// Granted are the other members whose votes have arrived.
	Granted []raft.ServerID
}

// tally counts the votes of the last round, because Raft keeps its own count private. It is only shown.
type tally struct {
	mu sync.Mutex // guards all below
	// request identifies the round: Raft passes the same pointer for each voter. Rounds of pre-votes may have equal terms.
	request any
	round   Round
}

// asked records that Raft sends a request to a voter.
func (t *tally) asked(request any, term uint64, pre bool) {
	t.mu.Lock()
	defer t.mu.Unlock()
	over := term < t.round.Term || term == t.round.Term && pre && !t.round.Pre // each voter is asked on its own goroutine
	if request != t.request && !over {
		t.request, t.round = request, Round{Term: term, Pre: pre}
	}
}

// answered records the answer of a voter. As in Raft, one to an earlier round does not count.
func (t *tally) answered(request any, voter raft.ServerID, granted bool) {
	t.mu.Lock()
	defer t.mu.Unlock()
	if granted && request == t.request {
		t.round.Granted = append(t.round.Granted, voter)
	}
}

// LastRound returns the last round in which this member was a candidate; the zero value for none.
func (r *Replicator) LastRound() Round {
	r.tally.mu.Lock()
	defer r.tally.mu.Unlock()
	round := r.tally.round
	round.Granted = slices.Clone(round.Granted)
	return round
}
