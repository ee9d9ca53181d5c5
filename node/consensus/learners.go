package consensus

import (
	"sync"
	"time"
)

// A voter that is far behind counts for the majority without helping to reach it: writes stop until it has caught up.
const (
	// PromoteWithin is how many entries a learner may lack to become a voter.
	PromoteWithin = 256
	// promoteWithinBytes is how many bytes they may have, unless the learner has just received more than that.
	promoteWithinBytes = 64 << 10
)

// learners is how far each learner had come a moment ago, by server ID.
type learners struct {
	mu    sync.Mutex
	marks map[string]mark // guarded by mu
}

type mark struct {
	match uint64
	at    time.Time
}

// earlier returns what a learner had confirmed at most a time ago, and notes what it has now.
func (l *learners) earlier(id string, match uint64, within time.Duration) uint64 {
	l.mu.Lock()
	defer l.mu.Unlock()
	old, now := l.marks[id], time.Now()
	age := now.Sub(old.at)
	if age > within/2 {
		if l.marks == nil {
			l.marks = make(map[string]mark)
		}
		l.marks[id] = mark{match, now}
	}
	if age > within {
		return match
	}
	return old.match
}

// CaughtUp reports whether a learner answers, and lacks no more than it receives within a heartbeat timeout.
func (m *membership) CaughtUp(id string) bool {
	f, log, commit := m.Follower(id), m.cfg.Stores.Log, m.library.raft().CommitIndex()
	first, err := log.FirstIndex()
	if err != nil || !f.Answers || f.Match+1 < first {
		return false
	}
	allowed := int64(promoteWithinBytes)
	if earlier := m.learners.earlier(id, f.Match, m.cfg.HeartbeatTimeout); earlier+1 >= first { // else it got a snapshot
		allowed = max(allowed, log.BytesBetween(earlier, f.Match))
	}
	return f.Match+PromoteWithin >= commit && log.BytesBetween(f.Match, commit) <= allowed
}
