package fsm

import (
	"slices"
	"strings"

	kvv1 "kv/proto/kv/v1"
)

// Difference is a key that has changed between two revisions. Its fields are those of kvv1.Difference.
type Difference struct {
	Before, Last, Detached, Selected      *Item
	WasPermanent, Overwritten, LeaseLives bool
}

// differenceOf returns the difference that some changes of a key have made, with all of them selected.
func (v *View) differenceOf(changes []Change) Difference {
	last := changes[len(changes)-1].Item
	d := Difference{Before: changes[0].Prev, Last: last, Selected: last}
	d.WasPermanent = d.Before != nil && d.Before.Lease == 0
	d.LeaseLives = d.Before != nil && v.hasLeaseOf(d.Before)
	for _, c := range changes {
		if d.Detached == nil && d.Before != nil && d.Before.Lease != 0 && c.Item.Lease != d.Before.Lease {
			d.Detached = c.Item
		}
		if !c.Item.Deleted() && c.Item.Lease == 0 {
			d.WasPermanent = true
		}
	}
	return d
}

// hasLeaseOf reports whether the lease of a version exists now, which may be later than the view.
func (v *View) hasLeaseOf(it *Item) bool {
	if it.Lease == 0 {
		return false
	}
	v.machine.mu.RLock()
	defer v.machine.mu.RUnlock()
	l := v.state.leases.get(it.Lease)
	return l != nil && l.grantedAfter < it.ModRevision // a later lease may have the same ID
}

// Message returns the difference as clients see it.
func (d Difference) Message() *kvv1.Difference {
	m := &kvv1.Difference{
		Before: d.Before.Message(false), Last: Change{Item: d.Last}.Message(false),
		WasPermanent: d.WasPermanent, Overwritten: d.Overwritten, LeaseLives: d.LeaseLives,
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
// the view. They are in their order. Unless author is "", only the changes of that author are selected, for an
// undoer. Otherwise it also returns how many other keys the range has.
//
// It visits the changes since the earlier revision, and no other key. Errors: ErrCompacted, ErrFutureRevision.
func (v *View) Differences(
	r Range, after, revision uint64, author string, by Undoer,
) (found []Difference, unchanged int, _ error) {
	revision, err := v.readableIn(r, revision)
	if err != nil {
		return nil, 0, err
	}
	changes, err := v.ChangesAfter(r, after, revision)
	if err != nil {
		return nil, 0, err
	}
	isSelected := func(it *Item) bool { return author == "" || it.Author() == author }
	byKey := make(map[string][]Change)
	for _, c := range changes {
		if earlier := byKey[c.Item.Key]; earlier != nil || isSelected(c.Item) {
			byKey[c.Item.Key] = append(earlier, c)
		}
	}
	found = make([]Difference, 0, len(byKey))
	for _, ofKey := range byKey {
		if author == "" {
			found = append(found, v.differenceOf(ofKey))
		} else {
			found = append(found, undoing{by, v, isSelected, ofKey}.difference())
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
func (v *View) DifferencesOf(selected, revision uint64, by Undoer) ([]Difference, error) {
	if revision > v.revision {
		return nil, ErrFutureRevision
	}
	changes, err := v.ChangesOf(selected)
	if err != nil {
		return nil, err
	}
	for _, c := range changes {
		if key := KeyRange(c.Item.Key); v.horizon.hides(key, selected-1) {
			return nil, v.refusal(v.horizon, key)
		}
	}
	// recent has the later changes of each key in the history. If the version before those is not the selected one,
	// the archive has later changes, too: a folder that still has a change also has all later ones.
	recent, archived := make([][]Change, len(changes)), make(map[string][]Change)
	for i, first := range changes {
		before, _ := v.inHistory([]byte(first.Item.Key), func(c Change) bool {
			recent[i] = append(recent[i], c)
			return c.Item.ModRevision > selected
		})
		slices.Reverse(recent[i])
		if selected < v.oldest && modRevision(before) != selected {
			archived[first.Item.Key] = nil
		}
	}
	v.archive.fill(archived, selected+1)

	found := make([]Difference, len(changes))
	isSelected := func(it *Item) bool { return it.ModRevision == selected }
	for i, first := range changes {
		ofKey := []Change{first}
		for _, c := range append(archived[first.Item.Key], recent[i]...) {
			if c.Item.ModRevision > selected && (revision == 0 || c.Item.ModRevision <= revision) {
				ofKey = append(ofKey, c)
			}
		}
		found[i] = undoing{by, v, isSelected, ofKey}.difference()
	}
	sortByKey(found)
	return found, nil
}

// fill adds the archived changes from a revision on to each key of a map. It visits each of their folders once.
func (a *archive) fill(byKey map[string][]Change, revision uint64) {
	folders := make(map[string]bool)
	for key := range byKey {
		folder := folderOf(key)
		if folders[folder] {
			continue
		}
		folders[folder] = true
		for _, r := range a.runsIn(KeyRange(folder)) {
			for _, c := range r.from(revision) {
				if earlier, isWanted := byKey[c.Item.Key]; isWanted {
					byKey[c.Item.Key] = append(earlier, c.Change)
				}
			}
		}
	}
}

func sortByKey(all []Difference) {
	slices.SortFunc(all, func(a, b Difference) int { return strings.Compare(a.Last.Key, b.Last.Key) })
}
