package speed

import (
	"slices"
	"sync"
	"time"
)

// This file notices that a disk or a link is slow, so that a member can tell a person.
// The time of a slow sync also lengthens some waits of an election, and can make a leader refuse a transfer; see
// failover.go, rivals.go, slowvotes.go and successor.go in package consensus. No rule of safety depends on it.

const (
	// SyncLimit is the time from which a sync is slow.
	SyncLimit = 500 * time.Millisecond
	// syncMemory is how long a slow sync counts although faster ones have followed. Without it, a disk that is slow in
	// every other sync would look fast half of the time.
	syncMemory = 3 * time.Second

	// RoundTripLimit is the time from which a round trip is slow.
	RoundTripLimit = 250 * time.Millisecond
)

// Disk remembers the last slow sync of a disk. The zero value is ready. It is safe for concurrent use, and a nil Disk
// notes nothing.
type Disk struct {
	mu     sync.Mutex // guards all below
	took   time.Duration
	ended  time.Time
	isLast bool // no faster sync has followed
}

// Note records a sync that has just ended.
func (d *Disk) Note(took time.Duration) {
	if d == nil {
		return
	}
	d.mu.Lock()
	defer d.mu.Unlock()
	d.isLast = took >= SyncLimit
	if d.isLast {
		d.took, d.ended = took, time.Now()
	}
}

// Sync returns how long a recent slow sync took, or 0 if there was none. An idle disk stays slow until a sync shows
// otherwise.
func (d *Disk) Sync() time.Duration {
	d.mu.Lock()
	defer d.mu.Unlock()
	if d.isLast || time.Since(d.ended) < syncMemory {
		return d.took
	}
	return 0
}

// Link remembers the last round trips of a link. The zero value is ready. It is safe for concurrent use.
type Link struct {
	mu   sync.Mutex
	last [3]time.Duration // guarded by mu
}

// Note records a round trip.
func (l *Link) Note(took time.Duration) {
	l.mu.Lock()
	defer l.mu.Unlock()
	copy(l.last[1:], l.last[:])
	l.last[0] = took
}

// RoundTrip returns the shortest of the last round trips if all of them were slow, and otherwise 0. One slow round trip
// says nothing about the link, because either side may have been paused.
func (l *Link) RoundTrip() time.Duration {
	l.mu.Lock()
	defer l.mu.Unlock()
	shortest := slices.Min(l.last[:])
	if shortest < RoundTripLimit {
		return 0
	}
	return shortest
}
