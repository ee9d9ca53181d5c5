package lease

import (
	"slices"
	"sort"
	"sync"
	"time"
)

const (
	// resolution is how much later than the truth arrivals may date a recent entry.
	resolution = 100 * time.Millisecond
	// maxSamples bounds the memory of arrivals. Beyond it, old entries are dated less exactly.
	maxSamples = 4096
	// maxTerms is the number of terms whose beginning is remembered.
	maxTerms = 64
)

// arrivals remembers when this member has applied log entries, by its own clock. It may date an
// entry too late, never too early. Every member keeps it, since any may become the leader.
type arrivals struct {
	mu      sync.Mutex
	samples []sample    // by index
	opened  time.Time   // when the last sample was added
	term    uint64      // of the last entry
	terms   []time.Time // when the first entry of each recent term was applied
}

// sample says that the log was applied up to index at a time.
type sample struct {
	index uint64
	at    time.Time
}

// note records that the log is applied up to an entry.
func (a *arrivals) note(index, term uint64, now time.Time) {
	a.mu.Lock()
	defer a.mu.Unlock()
	if a.term != 0 && term > a.term {
		a.terms = append(a.terms[max(len(a.terms)-maxTerms+1, 0):], now)
	}
	a.term = term
	if n := len(a.samples); n > 0 && now.Sub(a.opened) < resolution {
		a.samples[n-1] = sample{index, now}
		return
	}
	if len(a.samples) == maxSamples {
		a.thin(now)
	}
	a.samples, a.opened = append(a.samples, sample{index, now}), now
}

// thin drops each sample that is followed by another within a hundredth of its age.
func (a *arrivals) thin(now time.Time) {
	kept, first := a.samples[:0], a.samples[0].at // of the samples that the next kept one stands for
	for i, s := range a.samples {
		if i+1 < len(a.samples) && a.samples[i+1].at.Sub(first) <= now.Sub(s.at)/100 {
			continue
		}
		if kept = append(kept, s); i+1 < len(a.samples) {
			first = a.samples[i+1].at
		}
	}
	a.samples = kept
}

// of returns when an entry that is applied by now was applied, or a later time.
func (a *arrivals) of(index uint64, now time.Time) time.Time {
	a.mu.Lock()
	defer a.mu.Unlock()
	if i := sort.Search(len(a.samples), func(i int) bool { return a.samples[i].index >= index }); i < len(a.samples) {
		return a.samples[i].at
	}
	return now
}

// termsBegan returns when the recent terms began, the oldest first.
func (a *arrivals) termsBegan() []time.Time {
	a.mu.Lock()
	defer a.mu.Unlock()
	return slices.Clone(a.terms)
}
