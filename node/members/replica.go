package members

import (
	"log/slog"
	"time"

	"kv/node/consensus"
	"kv/node/diag"
	"kv/node/fsm"
	"kv/node/storage"
	kvv1 "kv/proto/kv/v1"
	"kv/proto/kverr"
)

// This file has what the parts of a member build on: its copy of the replicated state, and how current that is.
// It calls none of those parts.

// Replica is a member's Raft instance and state machine, and says whose they are. Its fields do not change.
type Replica struct {
	Consensus *consensus.Consensus
	Machine   *fsm.Machine

	Self     *kvv1.Member     // the row that this member should have in the member table, apart from its mark
	ID       string           // the server ID of Self
	Identity storage.Identity // when the member was opened

	HeartbeatTimeout, ElectionTimeout time.Duration

	Events *diag.Events
	Logger *slog.Logger
}

// Row returns Self with the mark that the member table has for this member.
func (r *Replica) Row() *kvv1.Member { return marked(r.Self, r.staysLearner(serverOf(r.Self))) }

// staysLearner reports whether the member table marks a server as a permanent learner.
func (r *Replica) staysLearner(s consensus.Server) bool {
	row, _ := r.Machine.Member(s.Name())
	return row.GetStaysLearner() && ServerID(row) == s.ID
}

// Header returns the header of a response from the state at a revision.
func (r *Replica) Header(revision uint64) *kvv1.Header {
	clusterID, _ := r.Machine.Cluster()
	if clusterID != "" { // after a recovery the state has the old one, until the whole log is applied
		clusterID = r.Identity.ClusterID
	}
	applied, _ := r.Machine.Applied()
	h := &kvv1.Header{
		ClusterId:    clusterID,
		Member:       r.Self.GetName(),
		Term:         r.Consensus.Term(),
		Revision:     revision,
		AppliedIndex: applied,
	}
	if leader := r.Consensus.LeaderHint(); leader.Name != "" {
		h.Leader = LeaderMessage(leader)
	}
	return h
}

// CurrentHeader returns the header of a response from the current state.
func (r *Replica) CurrentHeader() *kvv1.Header { return r.Header(r.Machine.Revision()) }

// LeaderMessage returns a leader as responses name it.
func LeaderMessage(l kverr.Leader) *kvv1.Leader {
	return &kvv1.Leader{Name: l.Name, Address: l.Address, Term: l.Term}
}

// Freshness says how old this member's state may be.
func (r *Replica) Freshness() *kvv1.Freshness {
	status := r.Consensus.Status()
	f := &kvv1.Freshness{CommitIndex: status.CommitIndex}
	switch {
	case status.Role == kvv1.Role_ROLE_LEADER:
	case status.LastContact.IsZero():
		f.NeverContacted = true
	default:
		f.LastContactMs = uint64(time.Since(status.LastContact).Milliseconds())
	}
	return f
}

// Fresh reports whether this member leads or has recently received something from a leader.
func (r *Replica) Fresh() bool {
	return r.Consensus.IsLeader() || time.Since(r.Consensus.LastContact()) <= 2*r.ElectionTimeout
}

// AppliedInTerm reports whether this member has applied an entry of its current term, and so all earlier ones.
func (r *Replica) AppliedInTerm() bool {
	_, term := r.Machine.Applied()
	return term == r.Consensus.Term()
}

// Unused reports whether this member knows that no key was ever written.
func (r *Replica) Unused() bool {
	applied, _ := r.Machine.Applied()
	return applied > 0 && r.AppliedInTerm() && r.Machine.Revision() <= 1 && r.Machine.Stats().Keys == 0
}

// Record adds an event of the current term.
func (r *Replica) Record(ev *kvv1.Event) {
	ev.Term = r.Consensus.Term()
	r.Events.Add(ev)
}
