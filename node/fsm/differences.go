package fsm

import (
	"slices"
	"strings"

	kvv1 "kv/proto/kv/v1"
)

// Difference is a key that has changed between two revisions. Its fields are those of kvv1.Difference.
type Difference struct {
	Before, Last, Detached *Item
	WasPermanent           bool
}

// add takes the next change of the key.
func (d *Difference) add(c Change) {
	if d.Last == nil {
		d.Before, d.WasPermanent = c.Prev, c.Prev != nil && c.Prev.Lease == 0
	}
	d.Last = c.Item
	if d.Detached == nil && d.Before != nil && d.Before.Lease != 0 && c.Item.Lease != d.Before.Lease {
		d.Detached = c.Item
	}
	if !c.Item.Deleted() && c.Item.Lease == 0 {
		d.WasPermanent = true
	}
}

// Message returns the difference as clients see it.
func (d Difference) Message() *kvv1.Difference {
	m := &kvv1.Difference{
		Before: d.Before.Message(false), Last: Change{Item: d.Last}.Message(false), WasPermanent: d.WasPermanent,
	}
	if d.Detached != nil {
		m.Detached = Change{Item: d.Detached}.Message(true)
	}
	return m
}

// MessageSize returns an upper bound of the size of Message, in bytes.
func (d Difference) MessageSize() int {
	return Change{d.Last, d.Before}.MessageSize(false) + Change{Item: d.Detached}.MessageSize(true)
}

// Differences returns the keys of a range that have changed after one revision, up to another or, for 0, up to that of
// the view. They are in their order. It also returns how many other keys the range has.
//
// It visits the changes since the earlier revision, and no other key. Errors: ErrCompacted, ErrFutureRevision.
func (v *View) Differences(r Range, after, revision uint64) (found []Difference, unchanged int, err error) {
	if revision, err = v.readable(revision); err != nil {
		return nil, 0, err
	}
	changes, err := v.ChangesAfter(r, after)
	if err != nil {
		return nil, 0, err
	}
	position := make(map[string]int) // in found
	for c := range changes {
		if c.Item.ModRevision > revision {
			break
		}
		i, seen := position[c.Item.Key]
		if !seen {
			i, position[c.Item.Key] = len(found), len(found)
			found = append(found, Difference{})
		}
		found[i].add(c)
	}
	slices.SortFunc(found, func(a, b Difference) int { return strings.Compare(a.Last.Key, b.Last.Key) })
	unchanged = v.at(revision).Count(r)
	for _, d := range found {
		if !d.Last.Deleted() {
			unchanged--
		}
	}
	return found, unchanged, nil
}
