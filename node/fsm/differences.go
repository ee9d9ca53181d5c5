package fsm

import (
	"slices"
	"strings"

	kvv1 "kv/proto/kv/v1"
)

// Difference is a key that has changed between two revisions. Its fields are those of kvv1.Difference.
type Difference struct {
	Before, Last, Detached, Selected *Item
	WasPermanent, Overwritten        bool
}

// add takes the next change of the key. The first one must be selected.
func (d *Difference) add(c Change, isSelected bool) {
	if isSelected && (d.Last == nil || d.Overwritten) { // a run of selected changes begins
		*d = Difference{Before: c.Prev, WasPermanent: c.Prev != nil && c.Prev.Lease == 0}
	}
	d.Last = c.Item
	if isSelected {
		d.Selected = c.Item
	} else if !c.Item.facts().leaseEnded && c.Item.Author() != byLease { // below version 6, only the author tells
		d.Overwritten = true
	}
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
		Before: d.Before.Message(false), Last: Change{Item: d.Last}.Message(false),
		WasPermanent: d.WasPermanent, Overwritten: d.Overwritten,
	}
	if d.Detached != nil {
		m.Detached = Change{Item: d.Detached}.Message(true)
	}
	if d.Selected != d.Last {
		m.Selected = Change{Item: d.Selected}.Message(false)
	}
	return m
}

// MessageSize returns an upper bound of the size of Message, in bytes.
func (d Difference) MessageSize() int {
	size := Change{d.Last, d.Before}.MessageSize(false) + Change{Item: d.Detached}.MessageSize(true)
	if d.Selected != d.Last {
		size += Change{Item: d.Selected}.MessageSize(false)
	}
	return size
}

// Author returns who has written the version; see kvv1.KeyValue.
func (it *Item) Author() string { return it.facts().author }

// Differences returns the keys of a range that have changed after one revision, up to another or, for 0, up to that of
// the view. They are in their order. Unless author is "", only the changes of that author are selected. Otherwise it
// also returns how many other keys the range has.
//
// It visits the changes since the earlier revision, and no other key. Errors: ErrCompacted, ErrFutureRevision.
func (v *View) Differences(
	r Range, after, revision uint64, author string,
) (found []Difference, unchanged int, _ error) {
	revision, err := v.readableIn(r, revision)
	if err != nil {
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
		i, isSeen := position[c.Item.Key]
		isSelected := author == "" || c.Item.Author() == author
		if !isSeen && isSelected {
			i, isSeen, position[c.Item.Key] = len(found), true, len(found)
			found = append(found, Difference{})
		}
		if isSeen {
			found[i].add(c, isSelected)
		}
	}
	sortByKey(found)
	if author != "" {
		return found, 0, nil
	}
	unchanged = v.keysIn(r, revision, v.at).Count(r)
	for _, d := range found {
		if !d.Last.Deleted() {
			unchanged--
		}
	}
	return found, unchanged, nil
}

// DifferencesOf is Differences for the keys that one revision has changed. It selects the changes of that revision. Of
// the history, it visits only them and the later versions of their keys. Errors: those of ChangesOf.
func (v *View) DifferencesOf(selected, revision uint64) ([]Difference, error) {
	if revision > v.revision {
		return nil, ErrFutureRevision
	}
	changes, err := v.ChangesOf(selected)
	if err != nil {
		return nil, err
	}
	found := make([]Difference, len(changes))
	// A folder that still has a change also has all later ones. One pass finds them, since a pass for each key would
	// visit its whole folder.
	archived := make(map[string][]Change)
	if selected < v.oldest {
		for c := range v.archive.changesFrom(Range{}, selected+1) {
			archived[c.Item.Key] = append(archived[c.Item.Key], c)
		}
	}
	for i, first := range changes {
		var recent []Change
		v.inHistory([]byte(first.Item.Key), func(c Change) bool {
			recent = append(recent, c)
			return c.Item.ModRevision > selected
		})
		slices.Reverse(recent)
		found[i].add(first, true)
		for _, c := range append(archived[first.Item.Key], recent...) {
			if c.Item.ModRevision > selected && (revision == 0 || c.Item.ModRevision <= revision) {
				found[i].add(c, false)
			}
		}
	}
	sortByKey(found)
	return found, nil
}

func sortByKey(all []Difference) {
	slices.SortFunc(all, func(a, b Difference) int { return strings.Compare(a.Last.Key, b.Last.Key) })
}
