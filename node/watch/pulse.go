package watch

import (
	"sync"
	"sync/atomic"
	"time"

	"kv/internal/wait"
)

// pulse tells the watches of a hub when to send progress. It has one timer for all of them, so a quiet watch costs
// nothing until its message is due, and the messages of a connection leave together.
type pulse struct {
	cfg Config

	mu      sync.Mutex // guards what follows
	watches map[*beat]struct{}
	timer   *time.Timer
	period  time.Duration // of the timer; 0 while it is stopped
}

// beat is a watch that sends progress.
type beat struct {
	interval time.Duration
	wake     chan struct{}
	due      atomic.Bool
	// The time and the revision of its last message.
	sentAt   atomic.Int64 // since epoch
	revision atomic.Uint64
}

// epoch is the origin of the times in a beat.
var epoch = time.Now()

// sent notes a message of the watch.
func (b *beat) sent(revision uint64) {
	b.sentAt.Store(int64(time.Since(epoch)))
	b.revision.Store(revision)
}

// refreshInterval is the interval of a watch whose revision will soon be compacted, if it has asked for a longer one.
// Its client could not resume at that revision.
const refreshInterval = time.Second

// period returns how often the pulse must look at the watch.
func (b *beat) period() time.Duration {
	return max(min(b.interval, refreshInterval)/4, time.Millisecond)
}

func (p *pulse) add(b *beat) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.timer == nil {
		p.watches, p.timer = make(map[*beat]struct{}), time.AfterFunc(time.Hour, p.tick)
	}
	p.watches[b] = struct{}{}
	if p.period == 0 || b.period() < p.period {
		p.period = b.period()
		p.timer.Reset(p.period)
	}
}

func (p *pulse) remove(b *beat) {
	p.mu.Lock()
	defer p.mu.Unlock()
	delete(p.watches, b)
}

// tick wakes the watches whose message is due, and sets the timer for the next tick if there are watches.
func (p *pulse) tick() {
	fresh, history := p.cfg.Fresh(), p.cfg.Machine.Stats()
	middle := (history.Oldest + history.Revision) / 2
	p.mu.Lock()
	defer p.mu.Unlock()
	now := time.Since(epoch) + p.period/2 // rather early than a whole period late
	p.period = 0
	for b := range p.watches {
		interval := b.interval
		if b.revision.Load() < middle {
			interval = min(interval, refreshInterval)
		}
		if fresh && now-time.Duration(b.sentAt.Load()) >= interval {
			b.due.Store(true)
			wait.Nudge(b.wake)
		}
		if p.period == 0 || b.period() < p.period {
			p.period = b.period()
		}
	}
	if p.period != 0 {
		p.timer.Reset(p.period)
	}
}
