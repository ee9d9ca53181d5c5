package fsm

import "iter"

// This file reads the changes of a range or of a revision. Each answer is complete, or it is ErrCompacted.

// ChangesAfter yields the changes of a range after a revision, in the order of their revisions. They may be read until
// the view is released. Errors: ErrCompacted, ErrFutureRevision.
func (v *View) ChangesAfter(r Range, revision uint64) (iter.Seq[Change], error) {
	if _, err := v.readable(revision); err != nil {
		return nil, err
	}
	return func(yield func(Change) bool) {
		v.Changes(revision+1, func(c Change) bool { return !r.Contains(c.Item.Key) || yield(c) })
	}, nil
}

// ChangesOf returns all changes that a revision has made. Errors: ErrCompacted, ErrFutureRevision.
func (v *View) ChangesOf(revision uint64) (changes []Change, err error) {
	switch {
	case revision > v.revision:
		return nil, ErrFutureRevision
	case revision < v.oldest:
		return nil, ErrCompacted
	}
	for _, c := range from(v.changes, revision) {
		if c.item.ModRevision != revision {
			break
		}
		changes = append(changes, c.item.change())
	}
	return changes, nil
}

// Reach returns the oldest revision at which a range can be read, and after which its changes are complete.
func (v *View) Reach(Range) uint64 { return max(v.oldest-1, 1) }
