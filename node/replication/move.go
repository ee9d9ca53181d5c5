package replication

import (
	"context"
	"errors"

	"github.com/hashicorp/raft"

	"kv/internal/wait"
)

// Raft replaces its record of a follower when the follower's address changes, and holds a lock for that. But it reads
// the record without the lock after an answer that confirms entries, or that has a later term
// (https://github.com/hashicorp/raft/issues/681). Two rules keep the read and the write apart:
//
//   - While a follower moves, Raft gets no such answer to a call for the old address. A call for the new address shows
//     that the record has been replaced.
//   - A move begins only when Raft is done with the last such answer. Raft's next call for that follower shows that.

// errMoving takes the place of an answer with a later term. Raft learns the term from its next call.
var errMoving = errors.New("the follower's address is changing")

// move is a change of a follower's address that is under way.
type move struct {
	id raft.ServerID
	to raft.ServerAddress
}

// Move calls change, which gives a member another address in Raft's configuration. It may first wait for half a
// heartbeat timeout, which is the longest pause between two calls of an idle Raft. Calls must not overlap.
func (r *Replicator) Move(id raft.ServerID, to raft.ServerAddress, change func() error) error {
	r.move.Store(&move{id, to})
	defer r.move.Store(nil)
	if f := r.followers.get(id); f != nil {
		r.awaitNextCall(f)
	}
	return change()
}

// awaitNextCall waits until Raft no longer reads its record of a follower. It has a timeout, because Raft makes no
// further call if it cannot read its log.
func (r *Replicator) awaitNextCall(f *follower) {
	ctx, cancel := context.WithTimeout(r.network.Context(), r.cfg.HeartbeatTimeout)
	defer cancel()
	for f.recordInUse.Load() && r.leads(f.term) {
		if !wait.Sleep(ctx, r.cfg.HeartbeatTimeout/200) {
			return
		}
	}
}

// mayUseRecord reports whether the call for a target may return an answer after which Raft reads its record.
func (r *Replicator) mayUseRecord(f *follower, target raft.ServerAddress) bool {
	f.recordInUse.Store(true) // first, so that either Move sees this mark, or this call sees the move
	if m := r.move.Load(); m != nil && m.id == f.id && m.to != target {
		f.recordInUse.Store(false)
		return false
	}
	return true
}
