package replication

import (
	"github.com/hashicorp/raft"

	kvv1 "kv/proto/kv/v1"
)

// Guard lets a follower refuse a leader whose log has forked from its own. Raft compares only indexes and terms, and
// only of entries that both logs still have, so the leader's messages say more about its log. The methods are called
// from many goroutines.
type Guard interface {
	// Lineage returns the summary of this member's committed log.
	Lineage() *kvv1.Lineage
	// CheckAppend and CheckSnapshot are called before Raft gets a message. An error refuses the message.
	CheckAppend(*kvv1.AppendEntriesRequest) error
	CheckSnapshot(*kvv1.SnapshotHeader) error
}

// noGuard accepts all messages.
type noGuard struct{}

func (noGuard) Lineage() *kvv1.Lineage                       { return nil }
func (noGuard) CheckAppend(*kvv1.AppendEntriesRequest) error { return nil }
func (noGuard) CheckSnapshot(*kvv1.SnapshotHeader) error     { return nil }

// describeLog adds to an append what the follower's Guard needs. Once a follower has accepted an append of this
// leader, the two logs are known to agree.
func (r *Replicator) describeLog(f *follower, in *kvv1.AppendEntriesRequest) {
	if state, _ := f.current(); state != stateProbe && f.hasMatched() {
		return
	}
	own := r.cfg.Guard.Lineage()
	if own == nil { // there is no guard
		return
	}
	in.CommittedTerms = own.GetTerms()
	var previous raft.Log
	err := r.cfg.Log.GetLog(in.GetPrevLogIndex(), &previous)
	if err == nil && previous.Term == in.GetPrevLogTerm() && !previous.AppendedAt.IsZero() {
		in.PrevLogAppendedAt = previous.AppendedAt.UnixNano()
	}
}

// hasMatched reports whether the follower has confirmed an entry to this leader.
func (f *follower) hasMatched() bool {
	f.mu.Lock()
	defer f.mu.Unlock()
	return f.Match > 0
}
