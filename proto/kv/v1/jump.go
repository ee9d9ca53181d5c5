package kvv1

import "time"

// RevisionGap is how far the revision jumps when data continues in another cluster, after a
// recovery or a restore. The old cluster may have made revisions that the new one does not know,
// and clients may have seen them. At 100,000 writes a second it would take 115 days to make so many.
const RevisionGap = 1_000_000_000_000

// These constants define what the clock adds to a jump.
const (
	// clockStart is 2026-01-01 00:00 UTC in Unix milliseconds. A clock that shows an earlier time adds nothing.
	clockStart = 1_767_225_600_000
	// clockSpan is 100 years in milliseconds. It bounds the revisions that a clock in the far future can waste.
	clockSpan = 100 * 365 * 24 * 60 * 60 * 1000
	// revisionsPerMs is more than a cluster writes on average: 100,000 revisions a second.
	revisionsPerMs = 100
	// clockCeiling is the revision above which the clock lifts no cluster. It is half of the integers that are exact
	// in JSON, so the other half is left for about 4,500 jumps without the clock.
	clockCeiling = 1 << 52
)

// ClockJump returns how many revisions a jump skips in addition to RevisionGap, if the last known revision is
// known. One process reads the clock, and the members get only the resulting revision.
//
// With a fixed jump alone, a restore of Tuesday's backup and then of Monday's would make revisions fall. So known is
// rounded up, which gives both backups the same starting point, and the time since 2026 is added, at a rate that the
// first restored cluster does not reach with its writes. The later restore then begins above the earlier one.
//
// The time is added, and not used as a lower bound, because the backups may be of a cluster that has jumped before and
// is ahead of any clock.
func ClockJump(known uint64, now time.Time) uint64 {
	start := time.UnixMilli(clockStart)
	if now.Before(start) || known >= clockCeiling {
		return 0
	}
	elapsed := uint64(min(now.Sub(start).Milliseconds(), clockSpan))
	rounding := RevisionGap - known%RevisionGap
	return min(rounding+elapsed*revisionsPerMs, clockCeiling-known)
}
