package lab

import (
	"fmt"
	"maps"
	"slices"
	"sync"

	"kv/node/playground"
	"kv/node/playground/faultnet"
	"kv/repl/command"
	"kv/repl/state"
)

// This file keeps the answers of the latest election in a cluster that `arrange` has started, and says why each
// was given. An answer is in flight for a moment only, but a student wants to read all of them side by side: after
// their delivery, and also on a page that was opened later.

// watchBuffer is the number of messages by which the box may be behind the network.
const watchBuffer = 1024

// Ballot is the answer of a voter to a candidate. The ballot of a candidate for itself has the same name twice.
type Ballot struct {
	Voter, Candidate string
	Term             uint64 // that the candidate has asked for
	PreVote, Granted bool
	// Reason is why the voter has refused, in its own words.
	Reason string
	// CandidateLast and VoterLast are the last entries of the two logs. They are zero if the logs have not decided.
	CandidateLast, VoterLast faultnet.Entry
}

// BallotBox has the ballots of a session. Its methods are safe for concurrent use.
type BallotBox struct {
	changing sync.Mutex      // held while the goroutine is started or ended
	watch    *faultnet.Watch // guarded by changing; nil unless the cluster is arranged
	watching sync.WaitGroup

	mu       sync.Mutex // guards election
	election election
}

var _ state.Closer = (*BallotBox)(nil)

// BallotsOf returns the box of a session.
func BallotsOf(env *command.Env) *BallotBox { return env.State.Ballots.Get[BallotBox]() }

// Follow empties the box for the new cluster of a playground. It collects the ballots of an arranged one.
func (b *BallotBox) Follow(cluster *playground.Cluster) {
	b.changing.Lock()
	defer b.changing.Unlock()
	b.stop()
	if _, isArranged := cluster.Arranged(); !isArranged {
		return
	}
	watch := cluster.Network().Watch(watchBuffer)
	b.watch = watch
	b.watching.Go(func() {
		for m := range watch.C {
			b.mu.Lock()
			b.election.note(m)
			b.mu.Unlock()
		}
	})
}

// Close stops collecting. The session calls it at its end.
func (b *BallotBox) Close() {
	b.changing.Lock()
	defer b.changing.Unlock()
	b.stop()
}

// stop ends the goroutine, and forgets the ballots. b.changing is held.
func (b *BallotBox) stop() {
	if b.watch != nil {
		b.watch.Close()
	}
	b.watching.Wait()
	b.watch = nil
	b.mu.Lock()
	defer b.mu.Unlock()
	b.election = election{}
}

// Ballots returns the last answer of each voter since the latest election has begun, in the order of their names.
func (b *BallotBox) Ballots() []Ballot {
	b.mu.Lock()
	defer b.mu.Unlock()
	var all []Ballot
	for _, voter := range slices.Sorted(maps.Keys(b.election.ballots)) {
		all = append(all, b.election.ballots[voter])
	}
	return all
}

// election follows the requests for votes and their answers. Several candidates of one term share an election. The
// pre-votes for a term are an election of their own.
type election struct {
	term    uint64
	kind    faultnet.Kind
	ballots map[string]Ballot // by voter
	// asked has the term of each request that may still be answered, by its ID. An answer has only the voter's term.
	asked map[uint64]uint64
}

// note takes a message when it is sent, and again when it has ended.
func (e *election) note(m faultnet.Message) {
	isSent := m.Ended.IsZero()
	switch {
	case m.Kind != faultnet.Vote && m.Kind != faultnet.PreVote:
	case isSent && m.Response:
		e.noteAnswer(m)
	case isSent:
		e.noteRequest(m)
	case m.State != faultnet.Delivered:
		delete(e.asked, m.Call)
	}
}

func (e *election) noteRequest(m faultnet.Message) {
	if e.asked == nil {
		e.asked = make(map[uint64]uint64)
	}
	e.asked[m.Call] = m.Term
	if m.Term != e.term || m.Kind != e.kind {
		e.term, e.kind, e.ballots = m.Term, m.Kind, make(map[string]Ballot)
	}
	last := faultnet.Entry{Index: m.Index}
	for _, f := range m.Fields() {
		if f.Name == "lastLogTerm" {
			last.Term, _ = f.Value.(uint64)
		}
	}
	e.ballots[m.From] = Ballot{
		Voter: m.From, Candidate: m.From, Term: m.Term, PreVote: m.Kind == faultnet.PreVote, Granted: true,
		CandidateLast: last, VoterLast: last,
	}
}

func (e *election) noteAnswer(m faultnet.Message) {
	term, isKnown := e.asked[m.Call]
	delete(e.asked, m.Call)
	isPreVote := m.Kind == faultnet.PreVote
	isLate := isPreVote && e.kind == faultnet.Vote && term == e.term // the candidate had enough pre-votes without it
	if !isKnown || isLate {
		return
	}
	e.ballots[m.From] = Ballot{
		Voter: m.From, Candidate: m.To, Term: term, PreVote: isPreVote, Granted: m.Granted,
		Reason: m.Reason, CandidateLast: m.CandidateLast, VoterLast: m.VoterLast,
	}
}

// WhyGranted compares the two last entries of a message that grants a vote or a pre-vote, in the words of the voter. It
// returns "" for any other message. A refusal has its own Reason.
func WhyGranted(m faultnet.Message) string {
	own, other := m.VoterLast, m.CandidateLast
	var verdict string
	switch {
	case !m.Granted || own.Index == 0:
		return ""
	case other.Term > own.Term:
		verdict = ": a higher term"
	case other.Term == own.Term && other.Index > own.Index:
		verdict = ": a longer log"
	case other == own:
		verdict = ": the same"
	}
	const comparison = "my last entry is (term %d, index %d), yours is (%d, %d)%s"
	return fmt.Sprintf(comparison, own.Term, own.Index, other.Term, other.Index, verdict)
}
