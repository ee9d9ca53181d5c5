package transport

import (
	"context"
	"maps"
	"sync"
	"time"

	"github.com/hashicorp/raft"

	kvv1 "kv/proto/kv/v1"
)

// Follower is what this node, as the leader of a term, knows of another node by its answers to AppendEntries.
type Follower struct {
	// Contact is when it last answered, zero for never in this term.
	Contact time.Time
	// Match is the last index up to which it has confirmed to have the leader's log.
	Match uint64
	// Stored is when Match last rose by entries that it was sent, zero for never in this term. A member
	// whose disk hangs, or that gets no large packets, still answers.
	Stored time.Time
	// Snapshot is the last index of the snapshot that it is being sent or was sent last, 0 for none.
	Snapshot uint64
	// Applied is the last index that it has applied.
	Applied uint64
	// MaxVersion is the highest cluster version that it supported when it last answered.
	MaxVersion uint32
}

// followers holds the newest answers of the followers.
type followers struct {
	mu   sync.Mutex
	byID map[raft.ServerID]answers // guarded by mu
}

type answers struct {
	term uint64
	Follower
	matchTerm uint64    // term of the entry Match
	commit    uint64    // commit index that the follower knows
	appended  time.Time // when it last confirmed entries
	watched   bool      // clients watch there
	readIndex uint64    // that reads wait for there
}

// lacksCommit reports whether the follower has entries that are committed and does not know it.
func (a answers) lacksCommit(committed uint64) bool { return a.commit < min(committed, a.Match) }

// awaited reports whether clients of the follower wait for its commit index.
func (a answers) awaited() bool { return a.watched || a.commit < a.readIndex }

// reads records that reads at a follower wait for an index, and reports whether it lacks that commit index.
func (fs *followers) reads(id raft.ServerID, index uint64) bool {
	fs.mu.Lock()
	defer fs.mu.Unlock()
	f, known := fs.byID[id]
	if !known || index <= f.commit {
		return false
	}
	f.readIndex = max(f.readIndex, index) // its calls overlap
	fs.byID[id] = f
	return true
}

// answered records an answer to an AppendEntries of this node.
func (t *Transport) answered(id raft.ServerID, in *kvv1.AppendEntriesRequest, out *kvv1.AppendEntriesResponse) {
	if t.followers.answered(id, in, out).lacksCommit(t.committed.Load()) {
		t.wakeCommits()
	}
}

func (fs *followers) answered(id raft.ServerID, in *kvv1.AppendEntriesRequest, out *kvv1.AppendEntriesResponse) answers {
	fs.mu.Lock()
	defer fs.mu.Unlock()
	f := fs.byID[id]
	switch {
	case f.term > in.GetTerm():
		return f
	case f.term < in.GetTerm():
		f = answers{term: in.GetTerm()}
	}
	f.Contact, f.Applied = time.Now(), max(f.Applied, out.GetAppliedIndex())
	f.MaxVersion = max(out.GetMaxClusterVersion(), kvv1.Version2)
	last, lastTerm := lastEntry(in)
	if len(in.GetEntries()) > 0 {
		f.appended = f.Contact
	}
	if out.GetSuccess() && last > f.Match && len(in.GetEntries()) > 0 {
		f.Stored = f.Contact
	}
	if out.GetSuccess() && last >= f.Match {
		f.Match, f.matchTerm = last, lastTerm
		f.commit = max(f.commit, min(in.GetLeaderCommitIndex(), last))
	}
	if f.watched = out.GetWatched(); !out.GetSuccess() { // a refused commit index must not be repeated at once
		f.watched, f.readIndex = false, 0
	}
	if fs.byID == nil {
		fs.byID = make(map[raft.ServerID]answers)
	}
	fs.byID[id] = f
	return f
}

// Follower returns what the leader of term, this node, knows of another node.
func (t *Transport) Follower(id raft.ServerID, term uint64) Follower {
	t.followers.mu.Lock()
	defer t.followers.mu.Unlock()
	if f := t.followers.byID[id]; f.term == term {
		return f.Follower
	}
	return Follower{}
}

// sendingSnapshot records that the leader of a term sends a follower the snapshot that ends with an index.
func (fs *followers) sendingSnapshot(id raft.ServerID, term, index uint64) {
	fs.mu.Lock()
	defer fs.mu.Unlock()
	if f, known := fs.byID[id]; known && f.term == term {
		f.Snapshot = index
		fs.byID[id] = f
	}
}

// all returns the followers of this node as the leader of a term.
func (fs *followers) all(term uint64) map[raft.ServerID]answers {
	fs.mu.Lock()
	defer fs.mu.Unlock()
	all := maps.Clone(fs.byID)
	maps.DeleteFunc(all, func(_ raft.ServerID, f answers) bool { return f.term != term })
	return all
}

// commitDelay is how long the leader waits for another append that tells a follower the commit index, before it sends one
// for that alone. It does not wait if clients of the follower do.
const commitDelay = 10 * time.Millisecond

// Committed tells the followers, if this node leads, that all entries up to index are committed. Raft would do that only
// with the next entry, or after a commit timeout.
func (t *Transport) Committed(index uint64) {
	for old := t.committed.Load(); old < index; old = t.committed.Load() {
		if t.committed.CompareAndSwap(old, index) {
			t.wakeCommits()
			return
		}
	}
}

func (t *Transport) wakeCommits() { nudge(t.commits) }

// sendCommits sends the commit index to followers until the transport closes.
func (t *Transport) sendCommits() {
	var delay <-chan time.Time // nil unless it runs
	for {
		due := false
		select {
		case <-t.commits:
		case <-delay:
			delay, due = nil, true
		case <-t.closed:
			return
		}
		committed := t.committed.Load() // first: after the term has ended, it may be about other entries
		term, leader := t.cfg.Leader()
		if leader != t.cfg.LocalID || t.cfg.Gate() != nil {
			continue
		}
		for id, f := range t.followers.all(term) {
			switch {
			case !f.lacksCommit(committed):
			case f.awaited() || due && time.Since(f.appended) >= commitDelay:
				t.sendCommit(id, f, committed)
			case delay == nil:
				delay = time.After(commitDelay)
			}
		}
	}
}

// sendCommit sends an append without entries, unless one is under way. Its failure does no harm, because Raft sends the
// same later.
func (t *Transport) sendCommit(id raft.ServerID, f answers, committed uint64) {
	p := t.peers.connected(id)
	if p == nil || !p.idle.TryLock() {
		return
	}
	t.wg.Go(func() {
		in := &kvv1.AppendEntriesRequest{
			Caller: callerToProto(t.header()), Term: f.term,
			PrevLogIndex: f.Match, PrevLogTerm: f.matchTerm, LeaderCommitIndex: min(committed, f.Match),
		}
		c := call{name: "commit index", id: id, target: p.address, timeout: t.cfg.HeartbeatTimeout / 2}
		out, err := p.signals.call(context.Background(), t.calls.context(), p.pooled, c, in)
		p.idle.Unlock() // before answered asks for the next
		if err == nil {
			t.answered(id, in, out)
		}
	})
}
