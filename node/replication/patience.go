package replication

import (
	"context"
	"errors"
	"math"
	"sync"
	"time"

	"kv/node/clock"
)

// How long a leader waits for a follower depends on what it sends, and on whether the follower still answers
// heartbeats, which have a connection of their own.

// slowestLink is the lowest bandwidth that the timeouts allow for, in bytes a second: 128 kbit/s.
const slowestLink = 16 << 10

// TimeToSend returns how long a message takes on the slowest link.
func TimeToSend(bytes int) time.Duration { return time.Duration(bytes) * time.Second / slowestLink }

// ErrNoAnswer is the cause of a call that was given up.
var ErrNoAnswer = errors.New("no answer in time")

// resetIfLate resets a link if err says that an answer did not come in time. After a long partition TCP itself would try
// again only after minutes.
func resetIfLate(link Link, err error) {
	if errors.Is(err, ErrNoAnswer) || errors.Is(err, context.DeadlineExceeded) {
		link.Reset()
	}
}

// forever is the patience with work whose size is not limited.
const forever = time.Duration(math.MaxInt64)

// setbacks counts the calls to a follower that were given up lately. Where a call fills the queues of a slow link, heartbeats
// are late, too, and the follower seems silent. So after each setback the next call waits twice as long for a silent one.
type setbacks struct {
	mu    sync.Mutex
	count int       // guarded by mu
	last  time.Time // guarded by mu
}

const (
	maxSetbacks    = 6
	forgetSetbacks = 10 * time.Minute
)

func (s *setbacks) add() {
	count := s.recent()
	s.mu.Lock()
	defer s.mu.Unlock()
	s.count, s.last = min(count+1, maxSetbacks), time.Now()
}

func (s *setbacks) recent() int {
	s.mu.Lock()
	defer s.mu.Unlock()
	if time.Since(s.last) > forgetSetbacks {
		return 0
	}
	return s.count
}

// watchdog gives up a call to a follower that is overdue.
type watchdog struct {
	r      *Replicator
	to     *follower
	giveUp func()

	mu       sync.Mutex    // guards all below
	timer    *clock.Timer  // nil before the first expect
	step     time.Duration // zero while nothing is expected
	patience time.Duration // what is left of it
	silent   int           // steps at whose end the follower was silent
}

func (r *Replicator) newWatchdog(to *follower, giveUp func()) *watchdog {
	return &watchdog{r: r, to: to, giveUp: giveUp}
}

// expect gives the follower a time to answer, and more in steps of that time, up to patience, as long as this node
// leads and the follower answers its heartbeats. It replaces the last expectation.
func (w *watchdog) expect(within, patience time.Duration) {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.step, w.patience, w.silent = within, patience, 0
	if w.timer == nil {
		w.timer = w.r.cfg.Clock.AfterFunc(within, w.expire)
	} else {
		w.timer.Reset(within)
	}
}

// stop ends the expectation.
func (w *watchdog) stop() {
	w.mu.Lock()
	defer w.mu.Unlock()
	if w.step = 0; w.timer != nil {
		w.timer.Stop()
	}
}

func (w *watchdog) expire() {
	w.mu.Lock()
	defer w.mu.Unlock()
	if !w.r.answers(w.to) {
		w.silent++
	}
	switch {
	case w.step == 0:
	case w.patience > 0 && w.r.leads(w.to.term) && w.silent < 1<<w.to.setbacks.recent():
		more := min(w.step, w.patience)
		w.patience -= more
		w.timer.Reset(more)
	default:
		w.to.setbacks.add()
		w.giveUp()
	}
}

// leads reports whether this member is the leader of a term.
func (r *Replicator) leads(term uint64) bool {
	current, leader := r.member.Leader()
	return current == term && leader == r.cfg.ID
}

// replicatesTo reports whether this member is the leader of the follower's term, and the follower still a member.
func (r *Replicator) replicatesTo(f *follower) bool {
	return r.leads(f.term) && r.member.Address(f.id) != ""
}

// answers reports whether a follower has answered within a heartbeat timeout.
func (r *Replicator) answers(f *follower) bool {
	return time.Since(f.progress().Contact) <= r.cfg.HeartbeatTimeout
}

// awaitReturn holds back the error of a call until the follower answers heartbeats. With each failure Raft doubles its
// pause before the next attempt, up to 10 s, and a follower that is back would wait that long for its entries.
// Meanwhile it calls resend as often as an append would time out. It reports whether the wait has ended because
// the follower has restarted.
func (r *Replicator) awaitReturn(ctx context.Context, f *follower, resend func()) (restarted bool) {
	for resent := (time.Time{}); r.replicatesTo(f) && !r.answers(f); {
		if time.Since(resent) > r.Timeouts.Append {
			resent = time.Now()
			resend()
		}
		select {
		case <-time.After(r.cfg.HeartbeatTimeout / 20):
		case <-f.restarted:
			return true
		case <-ctx.Done():
			return false
		}
	}
	return false
}
