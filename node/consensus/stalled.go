package consensus

import (
	"sync"
	"time"
)

// A follower is stalled if it has answered the leader and lacked entries of its log for stalledAfter, and has stored
// none of them in that time. Its disk hangs, large packets do not reach it, or it is busy with a snapshot: it looks
// reachable, but cannot help to commit.
//
// watchPeers samples what replication records anyway, so a write does no work for this. A Match never falls within
// a term, so two samples with the same Match prove that nothing was stored between them.
const stalledAfter = 2 * time.Second

// laggards counts the followers that answer, but hold writes up.
type laggards struct{ stalled, slowLink int }

// sampleLags looks at each follower.
func (m *membership) sampleLags() (found laggards) {
	term, last := m.info.Term(), m.library.raft().LastIndex()
	for _, s := range m.info.Servers() {
		f := m.Follower(s.ID)
		m.lags.note(s.ID, term, f, last)
		if f.Stalled {
			found.stalled++
		}
		if f.SlowRoundTrip > 0 {
			found.slowLink++
		}
	}
	return found
}

// lags has the followers that answer the leader but lack entries. It is safe for concurrent use.
type lags struct {
	mu   sync.Mutex
	byID map[string]lag // guarded by mu
}

// lag says since when the leader of a term has seen the log of a follower end at match.
type lag struct {
	term, match uint64
	since       time.Time
}

// note records a sample of a follower. The leader's log ended at last before the sample was taken.
func (l *lags) note(id string, term uint64, f Follower, last uint64) {
	l.mu.Lock()
	defer l.mu.Unlock()
	before := l.byID[id]
	switch {
	case !f.Answers || f.Match >= last:
		delete(l.byID, id)
	case before.term != term || before.match != f.Match:
		if l.byID == nil {
			l.byID = make(map[string]lag)
		}
		l.byID[id] = lag{term, f.Match, time.Now()}
	}
}

// forget drops all samples.
func (l *lags) forget() {
	l.mu.Lock()
	defer l.mu.Unlock()
	clear(l.byID)
}

// stalled reports whether a follower is stalled. It is no longer so as soon as it has stored an entry.
func (l *lags) stalled(id string, term uint64, f Follower) bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	lag, ok := l.byID[id]
	return ok && f.Answers && lag.term == term && lag.match == f.Match && f.Contact.Sub(lag.since) >= stalledAfter
}
