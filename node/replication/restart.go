package replication

import (
	"github.com/hashicorp/raft"

	"kv/internal/wait"
)

// A member that has restarted knows neither its leader nor the commit index, and serves no linearizable read without
// them. Left to its timers, the leader would need up to a second to tell it: gRPC pauses between its attempts to
// connect, and Raft between its attempts to send. So a member that starts calls the voters, and the leader then ends
// those pauses. It does not call a dead member any more often for that.
//
// This is safe whoever calls, because the call only decides when the leader sends, and proves nothing:
//
//   - The append with the commit index is that of sendCommit, which the leader may send at any time in its term. It
//     names the last entry that the follower has confirmed. A follower whose disk has lost that entry refuses it.
//   - What the leader knows of the follower stays as it is, follower.commit too. So a refused append is not repeated.
//   - An append of Raft that is tried again is like one that the network has delayed.
//
// If the call or one of these messages is lost, the timers still do the work.

// Restarted is called when a member calls from a process that this member has not heard before. It does not block.
func (r *Replicator) Restarted(id raft.ServerID) {
	f := r.followers.get(id)
	if f == nil || !r.leads(f.term) || r.cfg.Clock.Paused() { // in a pause, a user decides what is sent
		return
	}
	if address := r.member.Address(id); address != "" {
		r.spawn(func() { r.resume(f, address) })
	}
}

// resume connects to a follower that has restarted, and sends it what it lacks.
func (r *Replicator) resume(f *follower, address raft.ServerAddress) {
	link, err := r.connect(f, address, 0)
	if err != nil || !link.Redial() {
		return
	}
	wait.Nudge(f.restarted)
	committed := r.committed.Load() // first: after the term has ended, it may be about other entries
	if r.leads(f.term) && r.member.DiskError() == nil {
		r.sendCommit(f, committed)
	}
}
