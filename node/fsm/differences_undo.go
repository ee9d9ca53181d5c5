package fsm

import (
	"bytes"
	"cmp"
	"slices"
	"sort"
	"time"
)

// This file decides which later writes keep a change from being undone. It only reads, so members may differ in it.

// Undoer is who wants to undo changes, and when.
type Undoer struct {
	// Author is the author of that caller's writes; see AuthorOf.
	Author string
	Now    time.Time
}

// AuthorOf returns the author of the writes of a caller in a secured cluster. user is 0 unless the caller is a user.
func (v *View) AuthorOf(user uint64) string { return cmp.Or(v.users.nameOf(user), byMember) }

// undoing finds out how far back the selected changes of one key can be undone.
type undoing struct {
	Undoer
	view       *View
	isSelected func(*Item) bool
	changes    []Change // of the key, from its first selected one on
}

// difference returns the difference that undoes the selected changes.
func (u undoing) difference() Difference {
	var lastSelected int
	for i, c := range u.changes {
		if u.isSelected(c.Item) {
			lastSelected = i
		}
	}
	first, isPossible := u.reachOnce()
	if !isPossible {
		first, _ = u.reach(u.changes[:lastSelected+1])
	}
	d := u.view.differenceOf(u.changes[first:])
	d.Selected, d.Overwritten = u.changes[lastSelected].Item, !isPossible
	return d
}

// reachOnce is reach for all changes, unless the caller's last write has made this very undo. Values may recur, so the
// result of an undo may look like what a newer change has left, and a second run would then go somewhere else.
func (u undoing) reachOnce() (first int, isPossible bool) {
	last := u.lastWrite(u.changes)
	if written := u.changes[last].Item; written.Author() == u.Author && last > 0 {
		first, wasPossible := u.reach(u.changes[:last])
		if wasPossible && u.isSame(written.existing(), u.changes[first].Prev) {
			return first, true
		}
	}
	return u.reach(u.changes)
}

// reach undoes the selected ones of some changes in thought, the newest first, and returns the index of the oldest one
// that it could undo. A change can be undone if the key is as the change left it, and the key's last writer is the
// caller or the author of the change.
//
// For example, Ann has written 1 and then 2, and the caller has undone the 2. Then the 1 can be undone, too. But if Ann
// has set a flag, Bob has cleared it, and Carol has set it again, the flag is Carol's, and stays.
func (u undoing) reach(changes []Change) (first int, isPossible bool) {
	written := changes[u.lastWrite(changes)].Item
	state, writer := written.existing(), written.Author()
	for i, c := range slices.Backward(changes) {
		isOwn := writer == u.Author || writer == c.Item.Author()
		if u.isSelected(c.Item) && isOwn && u.isSame(state, c.Item.existing()) {
			first, isPossible, state, writer = i, true, c.Prev, u.Author
		}
	}
	return first, isPossible
}

// lastWrite returns the index of the last change that is selected or a client's write.
func (u undoing) lastWrite(changes []Change) int {
	i := len(changes) - 1
	for endsLease(changes[i].Item) && !u.isSelected(changes[i].Item) {
		i--
	}
	return i
}

// endsLease reports whether a version is a deletion by the end of its lease. Below version 6, only the author tells.
func endsLease(it *Item) bool { return it.facts().leaseEnded || it.Author() == byLease }

// sameExpiry is how far two expiries may be apart, and still count as the same. An undo gives a key that was put with
// a TTL a new lease, which ends a little later than the old one, because the transaction took time to arrive.
const sameExpiry = 2 * time.Second

// isSame reports whether two versions of the key are the same state. Nil stands for an absent key, and so is the same
// as a version that has expired.
func (u undoing) isSame(a, b *Item) bool {
	switch {
	case u.isGone(a) && u.isGone(b):
		return true
	case a == nil || b == nil || !bytes.Equal(a.Value, b.Value):
		return false
	case a.Lease == b.Lease:
		return true
	}
	return a.facts().ttl != 0 && b.facts().ttl != 0 && expiryOf(a).Sub(expiryOf(b)).Abs() <= sameExpiry
}

// expiryOf returns when a version that was put with a TTL expires without a renewal.
func expiryOf(it *Item) time.Time { return time.Unix(0, it.time).Add(milliseconds(it.facts().ttl)) }

// isGone reports whether a version is nil, or would have been deleted with its lease by now.
func (u undoing) isGone(it *Item) bool {
	if it == nil {
		return true
	}
	if it.Lease == 0 || u.view.hasLeaseOf(it) {
		return false
	}
	if it.timeLeft(u.Now.UnixNano()) == 0 {
		return true
	}
	// A lease that a put has made also ends when the key is written, but the version would have lived on then.
	next := sort.Search(len(u.changes), func(i int) bool { return u.changes[i].Item.ModRevision > it.ModRevision })
	return next < len(u.changes) && endsLease(u.changes[next].Item)
}
