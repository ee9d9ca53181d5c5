package fsm

import (
	"cmp"
	"iter"
	"math"
	"slices"
	"sort"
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
	// isGap says that the archive has lost all changes of the revisions between the two.
	isGap bool
}

// IsClear reports whether the time stands for one revision, that of Before.
//
// In a gap, the store may have been at a later revision. But a range that has changed in the gap has lost that change,
// so it cannot be read at Before. Any other range was the same during the whole gap.
func (s Span) IsClear() bool {
	return s.Before.Revision != 0 && (s.isGap || s.Before.Revision+1 == s.After.Revision)
}

// SpanOf returns the moments around a time that is not after now. It visits the whole history and the archive only if
// some writes are out of order.
func (v *View) SpanOf(t, now int64) Span {
	early, recent := v.archive.byRevision(v.archive.timed.Revision), from(v.changes, v.timed.Revision+1)
	if v.areWritesInOrder(now) {
		early = around(early, func(c *archived) bool { return c.Item.time > t })
		recent = around(recent, func(c change) bool { return c.item.time > t })
	}
	return v.spanAmong(early, recent, t, now)
}

// around returns the first of some changes that is later than a time, and the change before it.
func around[C any](changes []C, isLater func(C) bool) []C {
	i := sort.Search(len(changes), func(i int) bool { return isLater(changes[i]) })
	return changes[max(i-1, 0):min(i+1, len(changes))]
}

// areWritesInOrder reports whether no kept write has an earlier time than the write before it, or a later time than
// now. It visits only the writes that no earlier call has found to be in order.
func (v *View) areWritesInOrder(now int64) bool {
	last := *cmp.Or(v.state.inOrderUpTo.Load(), new(Moment))
	first, isInOrder := last.Revision+1, true
	see := func(it *Item) {
		isInOrder = isInOrder && it.time >= last.Time
		last = Moment{it.ModRevision, it.time}
	}
	for _, c := range v.archive.byRevision(first) {
		see(c.Item)
	}
	for _, c := range from(v.changes, first) {
		see(c.item)
	}
	if !isInOrder || last.Time > now {
		return false
	}
	if last.Revision >= first {
		v.state.inOrderUpTo.Store(new(last))
	}
	return true
}

// spanAmong is SpanOf for some changes of the archive and of the history.
//
// If two writes are out of order, either clock may have been wrong, so neither write bounds the span. There are two
// exceptions:
//
//   - A small disorder casts doubt only on nearby times. For example, revisions 7 and 8 were written at 10:00:30 and at
//     10:00:10. By the second clock, revision 7 may be from 9:59:30, and by the first, revision 8 may be from 10:01:10.
//     So only the times between those two are unclear.
//   - If one of the writes is in the future or far off, the other is trusted. For example, revisions 7 to 9 were
//     written at 10:00, in the year 2090, and at 10:20. Then 10:30 means revision 9, and 10:10 could mean 7 or 8.
func (v *View) spanAmong(archived []*archived, recent []change, t, now int64) Span {
	early := v.earlyMoments(archived)
	span := Span{After: Moment{v.revision + 1, now}}
	latest := int64(math.MinInt64) // of the earlier writes
	for m := range v.moments(early, recent, false) {
		if m.Time <= t && isTrusted(latest, m.Time, isBefore(m.Time, t, drift)) {
			span.Before = m
		}
		if m.Time <= now && !isBefore(t, m.Time, farOff) {
			latest = max(latest, m.Time)
		}
	}
	earliest := now // of the later writes
	for m := range v.moments(early, recent, true) {
		if m.Time > t && isTrusted(m.Time, earliest, isBefore(t, m.Time, drift)) {
			span.After = m
		}
		if !isBefore(m.Time, t, farOff) {
			earliest = min(earliest, m.Time)
		}
	}
	if i := slices.Index(early, span.Before); i >= 0 {
		span.isGap = append(early, v.timed)[i+1] == span.After
	}
	return span
}

// isTrusted reports whether a write may bound a span. first and second are the times of that write and of another one,
// in the order of their revisions. isDistant says that the time in question is more than drift away from the write.
func isTrusted(first, second int64, isDistant bool) bool {
	return first <= second || (isDistant && !isBefore(second, first, drift))
}

// moments yields the early moments and those of some changes in the history, in their order or backward, if they have a
// time. A revision that has changed several keys is repeated.
func (v *View) moments(early []Moment, changes []change, backward bool) iter.Seq[Moment] {
	return func(yield func(Moment) bool) {
		if v.timed.Time == 0 {
			return
		}
		n := len(early) + 1 + len(changes)
		for i := range n {
			if backward {
				i = n - 1 - i
			}
			m := v.timed
			if i < len(early) {
				m = early[i]
			} else if i > len(early) {
				it := changes[i-len(early)-1].item
				m = Moment{it.ModRevision, it.time}
			}
			if m.Time != 0 && !yield(m) {
				return
			}
		}
	}
}

// earlyMoments returns one moment for each revision of some archived changes or of a tick before that of timed, in
// their order. A write gives a revision an earlier time than a tick does, so the write counts.
func (s *summary) earlyMoments(changes []*archived) []Moment {
	first := s.archive.timed
	if first.Time == 0 {
		return nil
	}
	moments := append(make([]Moment, 0, 1+len(changes)+len(s.ticks)), first)
	for _, c := range changes {
		moments = append(moments, Moment{c.revision, c.Item.time})
	}
	for _, t := range s.ticks.from(first.Revision) {
		if written, _ := s.archive.of(t.Revision); len(written) > 0 { // it may not be among the changes
			t.Time = written[0].Item.time
		}
		moments = append(moments, t.Moment)
	}
	slices.SortStableFunc(moments, func(a, b Moment) int { return cmp.Compare(a.Revision, b.Revision) })
	moments = slices.CompactFunc(moments, func(a, b Moment) bool { return a.Revision == b.Revision })
	return slices.DeleteFunc(moments, func(m Moment) bool { return m.Revision >= s.timed.Revision })
}

// firstMoment returns the first of the early moments from a revision on, or else timed.
func (s *summary) firstMoment(revision uint64) Moment {
	if s.archive.timed.Time == 0 {
		return s.timed
	}
	if s.archive.timed.Revision >= revision {
		return s.archive.timed
	}
	first := s.timed
	for _, r := range s.archive.runs { // compactions come here, and must not pay for the index
		if later := r.from(revision); len(later) > 0 && later[0].revision < first.Revision {
			first = Moment{later[0].revision, later[0].Item.time}
		}
	}
	if later := s.ticks.from(revision); len(later) > 0 && later[0].Revision < first.Revision {
		first = later[0].Moment
	}
	return first
}

// isBefore reports whether a is before b by more than a margin. It does not overflow.
func isBefore(a, b int64, margin time.Duration) bool { return a < b && uint64(b-a) > uint64(margin) }
