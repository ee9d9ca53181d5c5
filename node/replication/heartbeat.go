package replication

import (
	"time"

	"github.com/hashicorp/raft"
)

// isHeartbeat tells Raft's periodic heartbeats from the requests of its replication, by the same signs as the library's
// own transport. A request that only raises the commit index names a previous entry.
func isHeartbeat(r *raft.AppendEntriesRequest) bool {
	return r.Term != 0 && len(r.Entries) == 0 &&
		r.PrevLogEntry == 0 && r.PrevLogTerm == 0 && r.LeaderCommitIndex == 0
}

// SetHeartbeatHandler does nothing, so that heartbeats take the way of all requests. Raft's handler races its main loop,
// and two values could be committed at one index: https://github.com/hashicorp/raft/issues/695.
func (r *Replicator) SetHeartbeatHandler(func(raft.RPC)) {}

// arrivals is what a follower remembers of the heartbeats that it has received.
type arrivals struct {
	term       uint64    // of the last one
	last, late time.Time // see LastHeartbeat and LastLateHeartbeat
}

// noteHeartbeat records the arrival of a heartbeat, unless its leader is deposed.
func (r *Replicator) noteHeartbeat(req *raft.AppendEntriesRequest, leaderApplied uint64) {
	if req.Term < r.Term() {
		return
	}
	r.lag.note(leaderApplied)
	r.arrivalsMu.Lock()
	defer r.arrivalsMu.Unlock()
	a, now := &r.arrivals, time.Now()
	if req.Term == a.term && now.Sub(a.last) > r.cfg.HeartbeatTimeout/4 {
		a.late = now
	}
	a.term, a.last = req.Term, now
}

// LastHeartbeat returns when the last heartbeat of a current leader arrived, zero for never. Raft learns of it later or
// not at all while it is busy with its disk or a snapshot.
func (r *Replicator) LastHeartbeat() time.Time {
	r.arrivalsMu.Lock()
	defer r.arrivalsMu.Unlock()
	return r.arrivals.last
}

// LastLateHeartbeat returns when a heartbeat last arrived more than a quarter of the heartbeat timeout after the one
// before it in the same term, zero for never. A leader waits at most a fifth of the timeout between two heartbeats.
func (r *Replicator) LastLateHeartbeat() time.Time {
	r.arrivalsMu.Lock()
	defer r.arrivalsMu.Unlock()
	return r.arrivals.late
}

// answerForRaft answers a heartbeat while Raft's main loop is busy with a slow disk or a snapshot, so that a leader that
// needs this member for its majority does not step down. It returns nil if the sender is not the leader that this member
// follows.
//
// This is safe. The leader concludes that this member was still in its term after the heartbeat was sent, and Member.Leader
// has just said so: Raft raises its term before it grants a vote in a later one. The answer changes nothing here and
// says nothing about the log. Raft may get the heartbeat later or never: all it does is to record contact with the
// leader, as do the append or the snapshot that keep Raft busy.
func (r *Replicator) answerForRaft(req *raft.AppendEntriesRequest) *raft.AppendEntriesResponse {
	term, leader := r.member.Leader()
	if term != req.Term || leader == "" || leader != raft.ServerID(req.ID) {
		return nil
	}
	return &raft.AppendEntriesResponse{RPCHeader: r.header(), Term: term, Success: true}
}
