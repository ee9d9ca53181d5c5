package replication

import (
	"sync"
	"time"
)

// maxLag is how long a follower may take to apply what its leader has applied, unless the heartbeat timeout is longer.
// The limit is a time because under load each follower is some entries behind.
const maxLag = 3 * time.Second

// lag remembers how far the leader was at each recent heartbeat. Heartbeats do not wait behind entries, so they
// arrive even if a slow link or disk holds the entries up.
type lag struct {
	limit time.Duration

	mu    sync.Mutex
	marks []mark // guarded by mu; the oldest first
}

// mark says that the leader had applied an index when a heartbeat arrived.
type mark struct {
	index uint64
	at    time.Time
}

func (l *lag) note(index uint64) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.marks = append(l.marks, mark{index, time.Now()})
	l.trim()
}

// renew keeps the latest mark recent while this member leads. Otherwise the member would seem to lag from the moment
// when it steps down until the next leader's first heartbeat.
func (l *lag) renew() {
	l.mu.Lock()
	defer l.mu.Unlock()
	if len(l.marks) > 0 {
		l.marks[len(l.marks)-1].at = time.Now()
	}
}

// oldest returns the oldest mark within the limit or, without one, the latest mark. After a start or an outage, that is
// the first heartbeat, whose index is due at once: the leader may have had it for long.
func (l *lag) oldest() mark {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.trim()
	if len(l.marks) == 0 {
		return mark{}
	}
	return l.marks[0]
}

// trim drops the marks beyond the limit, except for the latest one. l.mu is held.
func (l *lag) trim() {
	for len(l.marks) > 1 && time.Since(l.marks[0].at) > l.limit {
		l.marks = l.marks[1:]
	}
}

// isBehind reports whether a member that has applied an index cannot show that it is current. A congested link may lose
// the heartbeats while old entries still arrive, so a follower needs a recent mark, unless its leader tells no index.
func (l *lag) isBehind(applied uint64, leads bool) bool {
	due := l.oldest()
	isOutdated := due.index > 0 && time.Since(due.at) > l.limit
	return applied < due.index || (isOutdated && !leads)
}

// Lags reports whether this member may not have applied what its leader had applied a few seconds ago.
func (r *Replicator) Lags() bool {
	_, leader := r.member.Leader()
	return r.lag.isBehind(r.member.Applied(), leader == r.cfg.ID)
}
