package speed

import (
	"sync"
	"sync/atomic"
	"time"
)

// This file decides from measured round trips whether rounds of messages overlap, and how closely they follow each
// other. On a short link one round after the other is cheapest, because each takes along all that has waited. On a long
// one that would make every request wait for the round before its own.

const (
	// Far is the round trip from which rounds overlap.
	Far = time.Millisecond
	// MaxOverlap bounds the rounds that are under way at a time. It leaves room for round trips that take twice as long
	// as the shortest.
	MaxOverlap = 2 * perRoundTrip

	// perRoundTrip is how many rounds start during a round trip at most, so a request waits for that share of one.
	perRoundTrip = 16
	// minInterval bounds what the rounds cost the processor.
	minInterval = time.Millisecond

	// A period ends when it has lasted periodTime and has periodSamples. Nothing is known before minSamples: the
	// first round trips may include a handshake.
	periodTime    = time.Second
	periodSamples = 8
	minSamples    = 4
)

// Gauge follows the shortest round trip of the last two periods. Load and disks only make round trips longer, so the
// shortest is that of the link. The zero value is ready, and safe for concurrent use.
type Gauge struct {
	interval atomic.Int64

	mu       sync.Mutex    // guards all below
	began    time.Time     // of the current period
	samples  int           // in the current period
	current  time.Duration // the shortest in the current period
	previous time.Duration // the shortest in the one before; zero during the first
}

// Note records a round trip that began at a time and ends now.
func (g *Gauge) Note(start time.Time) {
	took := max(time.Since(start), 1)
	g.mu.Lock()
	defer g.mu.Unlock()
	if g.samples >= periodSamples && start.Sub(g.began) >= periodTime {
		g.previous, g.samples = g.current, 0
	}
	if g.samples == 0 {
		g.began, g.current = start, took
	}
	g.samples++
	g.current = min(g.current, took)

	shortest := g.current
	if g.previous > 0 {
		shortest = min(shortest, g.previous)
	} else if g.samples < minSamples {
		return
	}
	if shortest < Far {
		g.interval.Store(0)
	} else {
		g.interval.Store(int64(max(shortest/perRoundTrip, minInterval)))
	}
}

// Interval returns the time between the starts of two rounds that overlap, or zero if rounds should not overlap.
func (g *Gauge) Interval() time.Duration { return time.Duration(g.interval.Load()) }
