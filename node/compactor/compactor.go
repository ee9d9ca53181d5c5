// Package compactor keeps the history of keys within the limits of the leader. It runs on
// the leader only; a compaction is a log entry, so that all members keep the same history.
package compactor

import (
	"context"
	"log/slog"
	"time"

	"kv/internal/wait"
	"kv/node/fsm"
)

// Limits bounds the history. Compaction starts when a limit is exceeded by a tenth, so that
// it happens now and then and not with every write. The newest revision always stays,
// and so does one that lies across a limit: only whole revisions beyond it are compacted.
type Limits struct {
	Changes int
	// Bytes of the keys and values that only the history holds.
	Bytes uint64
	Age   time.Duration
}

// slack is the part of a limit by which it may be exceeded: 1/slack.
const slack = 10

// minPause is the shortest time between two checks.
const minPause = 100 * time.Millisecond

// Config connects a Compactor to its member. All fields are required.
type Config struct {
	Machine *fsm.Machine
	// Limits is called when Run begins.
	Limits func() Limits
	// Now is the clock by which the history ages.
	Now func() time.Time
	// Compact replicates a compaction: revision is the oldest to keep.
	Compact func(ctx context.Context, revision uint64) error
	Logger  *slog.Logger
}

// Compactor compacts the history of one member's cluster while that member leads.
type Compactor struct {
	cfg     Config
	changed chan struct{} // buffered by one
}

// New returns a Compactor that does nothing before Run.
func New(cfg Config) *Compactor {
	return &Compactor{cfg: cfg, changed: make(chan struct{}, 1)}
}

// Notify notifies the Compactor of a changed state. It does not block.
func (c *Compactor) Notify() { wait.Nudge(c.changed) }

// Run compacts the history until ctx ends. It sleeps while nothing changes and nothing
// gets too old.
func (c *Compactor) Run(ctx context.Context) {
	limits := c.cfg.Limits()
	times := &revisionTimes{age: limits.Age}
	timer := time.NewTimer(0)
	defer timer.Stop()
	for {
		select {
		case <-c.changed:
		case <-timer.C:
		case <-ctx.Done():
			return
		}
		if revision := c.firstToKeep(limits, times); revision > 0 {
			if err := c.cfg.Compact(ctx, revision); err != nil {
				c.cfg.Logger.Debug("cannot compact the history", "revision", revision, "error", err)
			}
		}
		if !wait.Sleep(ctx, minPause) {
			return
		}
		timer.Reset(limits.Age / slack)
	}
}

// firstToKeep returns the revision with which the history should start, 0 if it can stay
// as it is.
func (c *Compactor) firstToKeep(limits Limits, times *revisionTimes) uint64 {
	stats := c.cfg.Machine.Stats()
	expired := times.observe(c.cfg.Now(), stats.Revision)
	changes, bytes := stats.HistoryChanges, stats.HistoryBytes
	full := changes > limits.Changes+limits.Changes/slack || bytes > limits.Bytes+limits.Bytes/slack
	if !full && expired < stats.Oldest {
		return 0
	}
	view := c.cfg.Machine.View()
	defer view.Release()
	first := expired + 1
	if full {
		first = max(first, view.RevisionThatKeeps(limits.Changes, limits.Bytes))
	}
	if first = min(first, view.Revision()); first <= view.Oldest() {
		return 0
	}
	return first
}

// revisionTimes knows when revisions were the newest, since this leader was elected: the
// log has no times. So history lives longer after an election.
type revisionTimes struct {
	age     time.Duration
	samples []sample // oldest first
	newest  uint64   // at the last call of observe
	// spared is the last revision that grew older than age while it was the newest, and when the next one came.
	spared sample
}

type sample struct {
	at       time.Time
	revision uint64
}

// observe notes the newest revision, and returns the last one that is known to be older than
// age and may be compacted, 0 for none.
//
// The newest revision stays, however old it is. The next write may be the first of several that undo that revision. So
// after that write, the revision stays for another tenth of age.
func (r *revisionTimes) observe(now time.Time, newest uint64) uint64 {
	expired := r.lastExpired(now, newest)
	if expired == r.newest { // the expired revision was still the newest at the last call
		r.spared = sample{now, expired}
	}
	r.newest = newest
	if expired > 0 && expired == r.spared.revision && now.Sub(r.spared.at) < r.age/slack {
		return expired - 1
	}
	return expired
}

// lastExpired takes a sample if one is due, and returns the last revision that is older than age, 0 for none.
func (r *revisionTimes) lastExpired(now time.Time, newest uint64) uint64 {
	if n := len(r.samples); n == 0 || now.Sub(r.samples[n-1].at) >= r.age/slack {
		r.samples = append(r.samples, sample{now, newest})
	}
	for len(r.samples) > 1 && now.Sub(r.samples[1].at) >= r.age {
		r.samples = r.samples[1:]
	}
	if now.Sub(r.samples[0].at) < r.age {
		return 0
	}
	return r.samples[0].revision
}
