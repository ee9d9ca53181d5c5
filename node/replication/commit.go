package replication

import (
	"context"
	"time"

	"github.com/hashicorp/raft"

	kvv1 "kv/proto/kv/v1"

	"kv/internal/wait"
)

// commitDelay is how long the leader waits for another append that tells a follower the commit index, before it sends one
// for that alone. It does not wait if clients of the follower do.
const commitDelay = 10 * time.Millisecond

// Committed tells the followers, if this member leads, that all entries up to index are committed. Raft would do that only
// with the next entry, or after a commit timeout. The member must have applied the index.
func (r *Replicator) Committed(index uint64) {
	for old := r.committed.Load(); old < index; old = r.committed.Load() {
		if r.committed.CompareAndSwap(old, index) {
			wait.Nudge(r.commits)
			return
		}
	}
}

// Reading records that reads at a follower wait for an index.
func (r *Replicator) Reading(id raft.ServerID, index uint64) {
	if f := r.followers.get(id); f != nil && f.reading(index) {
		wait.Nudge(r.commits)
	}
}

// reading records that reads wait for an index, and reports whether the follower lacks that commit index.
func (f *follower) reading(index uint64) bool {
	f.mu.Lock()
	defer f.mu.Unlock()
	f.readIndex = max(f.readIndex, index) // its calls overlap
	return f.commit < index
}

// lacksCommit reports whether the follower has entries that are committed and does not know it. If so, awaited says
// whether its clients wait for that, and quiet whether it has had no entries for commitDelay.
func (f *follower) lacksCommit(committed uint64) (lacks, awaited, quiet bool) {
	f.mu.Lock()
	defer f.mu.Unlock()
	if f.commit >= min(committed, f.Match) {
		return false, false, false
	}
	return true, f.watched || f.commit < f.readIndex, time.Since(f.appended) >= commitDelay
}

// answered records an answer to an AppendEntries.
func (r *Replicator) answered(f *follower, in *kvv1.AppendEntriesRequest, out *kvv1.AppendEntriesResponse) {
	f.answered(in, out)
	if lacks, _, _ := f.lacksCommit(r.committed.Load()); lacks {
		wait.Nudge(r.commits)
	}
}

// sendCommits sends the commit index to followers until Stop.
func (r *Replicator) sendCommits() {
	var delay <-chan time.Time // nil unless it runs
	for {
		due := false
		select {
		case <-r.commits:
		case <-delay:
			delay, due = nil, true
		case <-r.stopped:
			return
		}
		committed := r.committed.Load() // first: after the term has ended, it may be about other entries
		term, leader := r.member.Leader()
		if leader != r.cfg.ID || r.member.DiskError() != nil {
			continue
		}
		r.followers.each(func(f *follower) {
			switch lacks, awaited, quiet := f.lacksCommit(committed); {
			case f.term != term || !lacks:
			case awaited || due && quiet:
				r.sendCommit(f, committed)
			case delay == nil:
				delay = time.After(commitDelay)
			}
		})
	}
}

// sendCommit begins to send an append without entries, unless one is under way. Its failure does no harm, because Raft
// sends the same later.
func (r *Replicator) sendCommit(f *follower, committed uint64) {
	if !f.idle.TryLock() {
		return
	}
	f.mu.Lock()
	link, in := f.link, &kvv1.AppendEntriesRequest{
		Caller: callerToProto(r.header()), Term: f.term,
		PrevLogIndex: f.Match, PrevLogTerm: f.matchTerm, LeaderCommitIndex: min(committed, f.Match),
	}
	f.mu.Unlock()
	started := r.spawn(func() {
		out, err := link.Signal(context.Background(), in)
		f.idle.Unlock() // before answered asks for the next
		if err == nil {
			r.answered(f, in, out)
		}
	})
	if !started {
		f.idle.Unlock()
	}
}
