package fsm

// The leader compacts the history unasked, and a client of etcd resumes a quiet watch at its last event, however old
// that is. So an automatic compaction keeps enough to tell that a watch has missed nothing.
//
//	revisions  ╎ gone ╎ covered ╎ history ╎
//	                  resumable  oldest
//
// Take a change of a key in the covered revisions. If it is a deletion, a tombstone has at least its revision. If it is
// a put, the last put of that key before oldest has at least its revision. That version either exists right before
// oldest, where views can read it, or it was deleted, and then a tombstone has at least its revision as put. So
// if no key and no tombstone of a range has a revision from r on, the range had no change from r to oldest.
//
// Any other compaction leaves no revision covered: that of a client, a jump, and each one below cluster version 4.

// Missed tells what a watch that starts at a revision before Oldest needs of the compacted changes. The watch is of a
// range, and wants its puts, its deletions or both. If ok is false, it may need changes that are gone. Otherwise it
// needs nothing, or the change that has made the item only, whose previous version is gone.
//
// That is a change at the start revision itself. etcd's client resumes a watch that has had no event at the revision at
// which it was created, not at the next one. Missed takes time in proportion to the keys of the range.
func (v *View) Missed(r Range, start uint64, puts, deletions bool) (only *Item, ok bool) {
	if start < v.resumable() {
		return nil, false
	}
	// A revision changes a key at most once. So if the last change of a key is at start, it has had no other since.
	// Of two changes, the order is not known.
	need := func(last *Item) bool {
		ok, only = only == nil && last.ModRevision == start, last
		return ok
	}
	keys, tombstones := v.at(v.oldest-1), v.tombstones.within(r)
	if r.To == r.From+"\x00" { // one key, as a lock or an election watches it among many deleted neighbors
		if it := keys.Get([]byte(r.From)); it != nil && it.CreateRevision <= start {
			tombstones = nil // it has existed all the time
		}
	}
	for _, t := range tombstones {
		if puts && t.put >= start {
			return nil, false
		}
		if deletions && t.deleted >= start && (t.prefix || !need(&Item{Key: t.key, ModRevision: t.deleted})) {
			return nil, false
		}
	}
	ok = true
	if puts {
		keys.Scan(r, false, func(it *Item) bool { return it.ModRevision < start || need(it) })
	}
	if !ok {
		return nil, false
	}
	return only, true
}
