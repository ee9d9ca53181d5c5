package consensus

import (
	"context"
	"sync"
	"time"

	"kv/internal/wait"
	"kv/proto/kverr"
)

// A voter that is far behind counts for the majority without helping to reach it: writes stop until it has caught up.
const (
	// PromoteWithin is how many entries a learner may lack to become a voter.
	PromoteWithin = 256
	// promoteWithinBytes is how many bytes they may have, unless the learner has just received more than that.
	promoteWithinBytes = 64 << 10
)

// learners is the last progress of each learner, by server ID.
type learners struct {
	mu   sync.Mutex
	byID map[string]progress // guarded by mu
}

type progress struct {
	match uint64
	at    time.Time // when match was first seen
	bytes int64     // by which it had risen, but no more than the learner receives within a heartbeat timeout
}

// received notes what a learner has confirmed, and returns how many bytes it has just received within a time. between
// returns the bytes between two indexes, or 0 if the learner has not got them as entries.
func (l *learners) received(id string, match uint64, within time.Duration, between func(after, upTo uint64) int64) int64 {
	l.mu.Lock()
	defer l.mu.Unlock()
	p := l.byID[id]
	if match != p.match {
		share := min(1, within.Seconds()/time.Since(p.at).Seconds())
		p = progress{match, time.Now(), int64(share * float64(between(p.match, match)))}
		if l.byID == nil {
			l.byID = make(map[string]progress)
		}
		l.byID[id] = p
	}
	if time.Since(p.at) > within {
		return 0
	}
	return p.bytes
}

// CaughtUp reports whether a learner answers, and lacks no more than it receives within a heartbeat timeout. One
// that lacks anything must be making progress.
func (m *membership) CaughtUp(id string) bool {
	f, log, commit := m.Follower(id), m.cfg.Stores.Log, m.library.raft().CommitIndex()
	first, err := log.FirstIndex()
	if err != nil || !f.Answers || f.Match+1 < first {
		return false
	}
	if f.Match < m.library.raft().LastIndex() && !m.justStored(id) {
		return false
	}
	received := m.learners.received(id, f.Match, m.cfg.HeartbeatTimeout, func(after, upTo uint64) int64 {
		if after < first { // it had them before this leader, or got a snapshot
			return 0
		}
		return log.BytesBetween(after, upTo)
	})
	return f.Match+PromoteWithin >= commit && log.BytesBetween(f.Match, commit) <= max(promoteWithinBytes, received)
}

// AwaitCaughtUp returns when a member votes or has caught up. Errors, all "not done": ErrNodeUnreachable, ErrNotLeader,
// ErrNoLeader, and those of ctx.
func (m *membership) AwaitCaughtUp(ctx context.Context, id string) error {
	for !m.info.server(id).Voter && !m.CaughtUp(id) {
		answers := m.awaitAnswer(ctx, id)
		switch {
		case !wait.Sleep(ctx, m.cfg.HeartbeatTimeout/50):
			return kverr.From(ctx.Err()).Withf("member %q has not caught up yet", Name(id)).WithOutcome(kverr.NotDone)
		case !m.info.IsLeader():
			return m.info.NotLeader()
		case !answers:
			return kverr.ErrNodeUnreachable.Withf("member %q cannot be reached", Name(id))
		}
	}
	return nil
}
