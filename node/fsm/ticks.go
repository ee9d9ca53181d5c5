package fsm

import (
	"slices"
	"sort"
	"time"

	kvv1 "kv/proto/kv/v1"
)

// The age of a revision is part of the state, so that it outlasts restarts and elections. It does not come from the
// times of the log entries, because one leader with a clock in the year 2090 would then erase the whole history.
// Instead the leader says in a tick how much time has passed on its monotonic clock.

// tick is the first tick at which the store had a revision. Its time only serves to find the revision for a time.
type tick struct {
	Moment
	// age is the sum of all later ticks, in milliseconds. The revision is at least so old.
	age uint64
}

// ticks are in the order of their revisions. They are immutable, so views share them.
type ticks []tick

// from returns the ticks at or after a revision.
func (ts ticks) from(revision uint64) ticks {
	return ts[sort.Search(len(ts), func(i int) bool { return ts[i].Revision >= revision }):]
}

// tick makes all revisions older, and lets the age of the newest revisions begin.
func (s *state) tick(c *kvv1.TickCommand) error {
	if s.version < kvv1.Version6 {
		return ErrInvalid
	}
	s.ticks = slices.Clone(s.ticks)
	for i := range s.ticks {
		s.ticks[i].age += c.GetElapsedMs()
	}
	if len(s.ticks.from(s.revision)) == 0 {
		s.ticks = append(s.ticks, tick{Moment: Moment{s.revision, s.time}})
	}
	return nil
}

// LastOlderThan returns the last revision that the ticks show to have at least an age, 0 for none.
func (m *Machine) LastOlderThan(age time.Duration) (revision uint64) {
	for _, t := range m.head.Load().ticks {
		if t.age < uint64(age.Milliseconds()) {
			break
		}
		revision = t.Revision
	}
	return revision
}
