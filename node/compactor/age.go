package compactor

import "time"

// maxTick is the longest time between two ticks.
const maxTick = 10 * time.Minute

// tick returns the time between two ticks.
func (l Limits) tick() time.Duration { return min(l.Age/slack, maxTick) }

// sparing keeps a revision for a while that has grown too old while it was the newest.
//
// The newest revision stays, however old it is. The next write may be the first of several that undo that revision. So
// after that write, the revision stays for another tenth of the age.
type sparing struct {
	newest uint64 // at the last call of apply
	// revision is the last one that grew too old while it was the newest, and until is when it may be compacted.
	revision uint64
	until    time.Time
}

// apply takes the last revision that is older than age, and returns the last one that may be compacted; 0 is none.
func (s *sparing) apply(expired, newest uint64, age time.Duration) uint64 {
	if expired > 0 && expired == s.newest { // the expired revision was still the newest at the last call
		s.revision, s.until = expired, time.Now().Add(age/slack)
	}
	s.newest = newest
	if expired == s.revision && time.Now().Before(s.until) {
		return expired - 1
	}
	return expired
}

type sample struct {
	at       time.Time
	revision uint64
}

// revisionTimes stands in for the ticks below cluster version 6. It knows when revisions were the newest, but only
// since this leader was elected. So history lives longer after an election.
type revisionTimes struct {
	samples []sample // oldest first
}

// lastOlderThan takes a sample if one is due, and returns the last revision that is older than age, 0 for none.
func (r *revisionTimes) lastOlderThan(age time.Duration, now time.Time, newest uint64) uint64 {
	if n := len(r.samples); n == 0 || now.Sub(r.samples[n-1].at) >= age/slack {
		r.samples = append(r.samples, sample{now, newest})
	}
	for len(r.samples) > 1 && now.Sub(r.samples[1].at) >= age {
		r.samples = r.samples[1:]
	}
	if now.Sub(r.samples[0].at) < age {
		return 0
	}
	return r.samples[0].revision
}
