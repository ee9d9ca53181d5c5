package fsm

import (
	"iter"
	"math"
	"time"

	kvv1 "kv/proto/kv/v1"
)

// This file finds the revision that the store had at a time. Times come from the clocks of leaders, so they need not
// rise with the revisions. Nothing in the state machine is decided by them.

// Moment is a revision, and a time at which the store was at that revision, as Unix time in nanoseconds.
type Moment struct {
	Revision uint64
	Time     int64
}

// keepTimed makes the current revision the first that a time can stand for, unless an earlier one can. So the
// revisions without a time end when the cluster version rises, and when the revision jumps.
func (s *state) keepTimed() {
	if s.version >= kvv1.Version5 && s.timed.Time == 0 {
		s.timed = Moment{s.revision, s.time}
	}
}

const (
	// drift is how far apart two clocks are assumed to be at most, if their writes are out of order by less than that.
	drift = time.Minute
	// farOff is how far a write must be from the time in question, so that it casts no doubt on other writes.
	farOff = 180 * 24 * time.Hour
)

// Span is what the history knows about a time.
type Span struct {
	// Before is the last moment up to the time. Its revision is 0 if the history does not reach that far back.
	Before Moment
	// After is the first moment after the time. If there is none, it stands for the next write, and its time is now.
	After Moment
}

// IsClear reports whether the time stands for one revision, that of Before.
func (s Span) IsClear() bool {
	return s.Before.Revision != 0 && s.Before.Revision+1 == s.After.Revision
}

// SpanOf returns the moments around a time that is not after now. It visits the whole history.
//
// If two writes are out of order, either clock may have been wrong, so neither write bounds the span. There are two
// exceptions:
//
//   - A small disorder casts doubt only on nearby times. For example, revisions 7 and 8 were written at 10:00:30 and at
//     10:00:10. By the second clock, revision 7 may be from 9:59:30, and by the first, revision 8 may be from 10:01:10.
//     So only the times between those two are unclear.
//   - If one of the writes is in the future or far off, the other is trusted. For example, revisions 7 to 9 were
//     written at 10:00, in the year 2090, and at 10:20. Then 10:30 means revision 9, and 10:10 could mean 7 or 8.
func (v *View) SpanOf(t, now int64) Span {
	span := Span{After: Moment{v.revision + 1, now}}
	latest := int64(math.MinInt64) // of the earlier writes
	for m := range v.moments(false) {
		if m.Time <= t && isTrusted(latest, m.Time, isBefore(m.Time, t, drift)) {
			span.Before = m
		}
		if m.Time <= now && !isBefore(t, m.Time, farOff) {
			latest = max(latest, m.Time)
		}
	}
	earliest := now // of the later writes
	for m := range v.moments(true) {
		if m.Time > t && isTrusted(m.Time, earliest, isBefore(t, m.Time, drift)) {
			span.After = m
		}
		if !isBefore(m.Time, t, farOff) {
			earliest = min(earliest, m.Time)
		}
	}
	return span
}

// isTrusted reports whether a write may bound a span. first and second are the times of that write and of another one,
// in the order of their revisions. isDistant says that the time in question is more than drift away from the write.
func isTrusted(first, second int64, isDistant bool) bool {
	return first <= second || (isDistant && !isBefore(second, first, drift))
}

// moments yields the revisions that have a time and can be read, in their order or backward. A revision that has
// changed several keys is repeated.
func (v *View) moments(backward bool) iter.Seq[Moment] {
	return func(yield func(Moment) bool) {
		if v.timed.Time == 0 {
			return
		}
		changes := from(v.changes, v.timed.Revision+1)
		for i := range len(changes) + 1 {
			if backward {
				i = len(changes) - i
			}
			m := v.timed
			if i > 0 {
				m = Moment{changes[i-1].item.ModRevision, changes[i-1].item.time}
			}
			if m.Time != 0 && !yield(m) {
				return
			}
		}
	}
}

// isBefore reports whether a is before b by more than a margin. It does not overflow.
func isBefore(a, b int64, margin time.Duration) bool { return a < b && uint64(b-a) > uint64(margin) }
