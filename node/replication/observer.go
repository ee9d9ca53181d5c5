package replication

import (
	"github.com/hashicorp/raft"
)

// Observer receives what nodes say to each other, before Raft acts on it. Its methods are called from many goroutines
// and must not block.
type Observer interface {
	// VoteRequested is called for a vote that this node requests or is requested for. The function that it returns is
	// called with the answer, or with the first error; RequestVoteWhile calls it again if an answer follows the error.
	// Its result counts only if this node has refused its vote.
	VoteRequested(VoteRequest) (answered func(VoteAnswer) Refusal)
	// HigherTerm is called when peer is in a higher term than any seen before.
	HigherTerm(peer raft.ServerID, term uint64)
	// TimeoutNow is called when the leader asks this node to start an election.
	TimeoutNow(leader raft.ServerID)
	// EntriesSent is called before log entries are sent to peer. The function that it returns, unless nil, is called
	// with the outcome.
	EntriesSent(peer raft.ServerID, first, last uint64) (answered func(error))
	// EntriesReceived is called when peer has sent log entries.
	EntriesReceived(peer raft.ServerID, first, last uint64)
	// SnapshotMoved is called after a snapshot was sent or received, or failed to be.
	SnapshotMoved(SnapshotMove)
}

// VoteRequest is a request for a vote or a pre-vote.
type VoteRequest struct {
	Pre      bool
	Incoming bool // Peer is the candidate; otherwise it is the voter
	Transfer bool // the leader asked the candidate to start the election
	Peer     raft.ServerID
	Term     uint64 // the candidate's
	// LastIndex and LastTerm are of the candidate's last log entry.
	LastIndex, LastTerm uint64
}

// VoteAnswer is the answer to a VoteRequest.
type VoteAnswer struct {
	Granted bool
	Term    uint64 // the voter's
	Err     error  // there was no answer
}

// SnapshotMove is a snapshot that was sent to Peer or received from it.
type SnapshotMove struct {
	Peer        raft.ServerID
	Sent        bool
	Index, Term uint64
	Bytes       int64
	Err         error
}

// Refusal is why this node has refused its vote.
type Refusal struct {
	Reason string // "" if it is not known
	// LogBehind is set if the candidate's log is the reason.
	LogBehind bool
}

type noObserver struct{}

func (noObserver) VoteRequested(VoteRequest) func(VoteAnswer) Refusal    { return noReason }
func (noObserver) HigherTerm(raft.ServerID, uint64)                      {}
func (noObserver) TimeoutNow(raft.ServerID)                              {}
func (noObserver) EntriesSent(raft.ServerID, uint64, uint64) func(error) { return nil }
func (noObserver) EntriesReceived(raft.ServerID, uint64, uint64)         {}
func (noObserver) SnapshotMoved(SnapshotMove)                            {}

func noReason(VoteAnswer) Refusal { return Refusal{} }

// observeSent notes entries that are about to be sent, and returns the function for the outcome.
func (r *Replicator) observeSent(peer raft.ServerID, entries []*raft.Log) (answered func(error)) {
	if n := len(entries); n > 0 {
		answered = r.cfg.Observer.EntriesSent(peer, entries[0].Index, entries[n-1].Index)
	}
	if answered == nil {
		return func(error) {}
	}
	return answered
}

// observeTerm notes the term of a message.
func (r *Replicator) observeTerm(peer raft.ServerID, term uint64) {
	for {
		highest := r.highest.Load()
		if term <= highest {
			return
		}
		if r.highest.CompareAndSwap(highest, term) {
			r.cfg.Observer.HigherTerm(peer, term)
			return
		}
	}
}

// observeVoteRequest notes a vote that a peer requests. Raft adopts the term of the request unless it follows another
// leader.
func (r *Replicator) observeVoteRequest(v VoteRequest) func(VoteAnswer) Refusal {
	if _, leader := r.member.Leader(); !v.Pre && (leader == "" || leader == v.Peer || v.Transfer) {
		r.observeTerm(v.Peer, v.Term)
	}
	return r.cfg.Observer.VoteRequested(v)
}
