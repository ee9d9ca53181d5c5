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
//   - A move begins only when Raft is done with the last such answer, which Raft's next call for that follower shows.
//     If a follower moves from A to B and back, the second move also waits until Raft has made a call for B. Otherwise
//     a call from before the first move would pass for a call for the new address.
//
// The read and the write can still overlap if Move gives up its wait, or if the leader fails to store the change.

// errMoving takes the place of an answer with a later term. Raft learns the term from its next call.
var errMoving = errors.New("the follower's address is changing")

// move is a change of a follower's address that is under way.
type move struct {
	id raft.ServerID
	to raft.ServerAddress
}

// Move calls change, which gives a member another address in Raft's configuration. Calls must not overlap.
//
// Move may first wait for Raft's next call, which an idle Raft makes within half a heartbeat timeout. Move waits for at
// most a whole timeout, because Raft makes no further call if Raft cannot read its log.
func (r *Replicator) Move(id raft.ServerID, to raft.ServerAddress, change func() error) error {
	r.move.Store(&move{id, to})
	defer r.move.Store(nil)
	ctx, cancel := context.WithTimeout(r.network.Context(), r.cfg.HeartbeatTimeout)
	defer cancel()
	f := r.followers.get(id)
	for f != nil && r.leads(f.term) && !f.mayMove(to) && ctx.Err() == nil {
		wait.Sleep(ctx, r.cfg.HeartbeatTimeout/200)
	}
	return change()
}

func (f *follower) mayMove(to raft.ServerAddress) bool {
	f.mu.Lock()
	defer f.mu.Unlock()
	return !f.recordInUse && f.target != to
}

// callBegan records a call of Raft for an append or a snapshot.
func (f *follower) callBegan(target raft.ServerAddress) {
	f.mu.Lock()
	defer f.mu.Unlock()
	f.target, f.recordInUse = target, false
}

// claimRecord reports whether Raft's current call may return an answer after which Raft reads the follower's record.
// If so, the record counts as in use until Raft's next call.
func (r *Replicator) claimRecord(f *follower) bool {
	f.mu.Lock()
	defer f.mu.Unlock()
	m := r.move.Load()
	f.recordInUse = m == nil || m.id != f.id || m.to == f.target
	return f.recordInUse
}
