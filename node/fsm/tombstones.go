package fsm

import (
	"slices"
	"sort"
	"strings"

	kvv1 "kv/proto/kv/v1"
)

// These limits are part of the state machine: all members must have the same.
const (
	// maxTombstoneBytes bounds the tombstones of a store, with tombstoneOverhead for each beside its key.
	maxTombstoneBytes = 4 << 20
	tombstoneOverhead = 64
	// buryAtOnce is the number of changes whose deletions become tombstones in one step. It bounds the memory of that.
	buryAtOnce = 1 << 16
)

// tombstone is what remains of a deleted key, or of all deleted keys with a prefix, once their changes are compacted.
type tombstone struct {
	key    string
	prefix bool
	// deleted is the last revision that deleted such a key, and put the last one that wrote a deleted version.
	deleted, put uint64
}

func (t tombstone) covers(key string) bool {
	return key == t.key || (t.prefix && strings.HasPrefix(key, t.key))
}

// absorb makes a tombstone stand for another one, too. It must cover the keys of that one.
func (t *tombstone) absorb(other tombstone) {
	t.deleted, t.put = max(t.deleted, other.deleted), max(t.put, other.put)
}

func (t tombstone) bytes() int { return len(t.key) + tombstoneOverhead }

func (t tombstone) message() *kvv1.SnapshotTombstone {
	return &kvv1.SnapshotTombstone{Key: []byte(t.key), Prefix: t.prefix, DeleteRevision: t.deleted, PutRevision: t.put}
}

func tombstoneOf(m *kvv1.SnapshotTombstone) tombstone {
	return tombstone{string(m.GetKey()), m.GetPrefix(), m.GetDeleteRevision(), m.GetPutRevision()}
}

// tombstones are in the order of their keys, and no two cover the same key. They are immutable, so views share them.
//
// No operation loses a deletion: its key stays covered by a tombstone whose revisions are at least its own. So
// tombstones may report a change that did not happen, but never miss one.
type tombstones []tombstone

func (ts tombstones) bytes() (n int) {
	for _, t := range ts {
		n += t.bytes()
	}
	return n
}

// within returns the tombstones that cover a key of a range.
func (ts tombstones) within(r Range) tombstones {
	ts = ts[sort.Search(len(ts), func(i int) bool { return ts[i].key >= r.From || ts[i].covers(r.From) }):]
	return ts[:sort.Search(len(ts), func(i int) bool { return !r.below(ts[i].key) })]
}

// seek skips the tombstones before a key, and reports whether a tombstone covers that key.
func (ts *tombstones) seek(key string) bool {
	for len(*ts) > 0 && !(*ts)[0].covers(key) {
		if (*ts)[0].key > key {
			return false
		}
		*ts = (*ts)[1:]
	}
	return len(*ts) > 0
}

// from returns the tombstones whose last deletion is at or after a revision.
func (ts tombstones) from(revision uint64) tombstones {
	return slices.DeleteFunc(slices.Clone(ts), func(t tombstone) bool { return t.deleted < revision })
}

// canAppend reports whether a tombstone comes after all others.
func (ts tombstones) canAppend(t tombstone) bool {
	n := len(ts)
	return n == 0 || (ts[n-1].key < t.key && !ts[n-1].covers(t.key))
}

// plus returns the tombstones with some more of single keys, in at most limit bytes.
func (ts tombstones) plus(added tombstones, limit int) tombstones {
	if len(added) == 0 {
		return ts
	}
	all := ts.merge(added, make(tombstones, len(ts)+len(added)))
	return slices.Clone(branch{all, all.bytes()}.shrink(all[:0], limit))
}

// with returns the tombstones that also cover the deletions among changes, in at most limit bytes.
//
// It takes buryAtOnce changes in each step. All steps work in the same two arrays: after a large deletion, new arrays
// for each step would cost several times as much as the work itself.
func (ts tombstones) with(changes []change, limit int) tombstones {
	var added, room tombstones
	for part := range slices.Chunk(changes, buryAtOnce) {
		added = appendDeletions(added[:0], part)
		if len(added) == 0 {
			continue
		}
		if room == nil { // a step leaves at most limit/tombstoneOverhead tombstones
			room = make(tombstones, min(len(ts)+len(changes), max(len(ts), limit/tombstoneOverhead)+buryAtOnce))
		}
		all := ts.merge(inOrder(added), room)
		ts = branch{all, all.bytes()}.shrink(room[:0], limit)
	}
	if room == nil {
		return ts
	}
	return slices.Clone(ts) // room would keep the merged keys in memory
}

// appendDeletions appends a tombstone for each deletion among changes.
func appendDeletions(ts tombstones, changes []change) tombstones {
	for i, c := range changes {
		if it := c.item; it.Deleted() {
			ts = slices.Grow(ts, len(changes)-i)
			ts = append(ts, tombstone{key: it.Key, deleted: it.ModRevision, put: it.older.ModRevision})
		}
	}
	return ts
}

// inOrder sorts the tombstones of single keys in place, and leaves one for each key. Those of one deletion of a range
// or of a lease are in order already.
func inOrder(added []tombstone) tombstones {
	ascending := 1
	for ascending < len(added) && added[ascending-1].key < added[ascending].key {
		ascending++
	}
	if ascending == len(added) {
		return added
	}
	slices.SortFunc(added, func(a, b tombstone) int { return strings.Compare(a.key, b.key) })
	unique := tombstones(added[:0])
	for _, t := range added {
		unique = unique.add(t)
	}
	return unique
}

// add appends a tombstone that does not come before the last one, unless the last one can absorb it.
func (ts tombstones) add(t tombstone) tombstones {
	if n := len(ts); n > 0 && ts[n-1].covers(t.key) {
		ts[n-1].absorb(t)
		return ts
	}
	return append(ts, t)
}

// merge writes ts and the tombstones of single keys to the beginning of room, which must be long enough for both. ts
// may be in room already.
func (ts tombstones) merge(added, room tombstones) tombstones {
	before := sort.Search(len(ts), func(i int) bool { return ts[i].key > added[0].key })
	moved := room[before+len(added) : len(ts)+len(added)] // there, each is read before it is overwritten
	copy(moved, ts[before:])
	all := append(room[:0], ts[:before]...)
	for len(moved) > 0 {
		if len(added) == 0 || moved[0].key <= added[0].key { // a prefix comes before its keys
			all, moved = all.add(moved[0]), moved[1:]
		} else {
			all, added = all.add(added[0]), added[1:]
		}
	}
	for len(added) > 0 && len(all) > 0 && all[len(all)-1].covers(added[0].key) {
		all, added = all.add(added[0]), added[1:]
	}
	return append(all, added...)
}

// branch is the tombstones with a common prefix, and their size.
type branch struct {
	tombstones
	size int
}

// shrink appends tombstones to out that cover those of b in at most limit bytes, which is at least tombstoneOverhead.
// It never appends more than it has read, so out may end where b begins, or earlier in the same array.
//
// The keys form a tree of prefixes. The branches of each prefix share its bytes equally, and a branch that needs less
// leaves the rest to the others. A prefix with too few bytes for its branches becomes one tombstone. So a program that
// deletes many keys blurs its own prefix, and not those of its neighbors.
func (b branch) shrink(out tombstones, limit int) tombstones {
	ts := b.tombstones
	if b.size <= limit {
		return append(out, ts...)
	}
	prefix := commonPrefix(ts[0].key, ts[len(ts)-1].key)
	branches := ts.split(len(prefix), make([]branch, 0, 16))
	// Each branch needs room for one more byte than the prefix has, or two of them would cover the same keys.
	if len(branches) == 1 || limit/len(branches) < tombstoneOverhead+len(prefix)+1 {
		merged := tombstone{key: strings.Clone(prefix[:min(len(prefix), limit-tombstoneOverhead)]), prefix: true}
		for _, t := range ts {
			merged.absorb(t)
		}
		return append(out, merged)
	}
	share := fairShare(branches, limit)
	for _, each := range branches {
		out = each.shrink(out, share)
	}
	return out
}

// split appends a branch for each byte that follows the common prefix of ts. It reads each key in turn, which takes
// less time than binary searches: the processor then fetches many keys from memory at once.
func (ts tombstones) split(prefixBytes int, branches []branch) []branch {
	begin, size, last := 0, 0, -1 // -1 stands for the key that is the prefix itself, which can only be the first
	for i := range ts {
		key, next := ts[i].key, -1
		if len(key) > prefixBytes {
			next = int(key[prefixBytes])
		}
		if i > 0 && next != last {
			branches = append(branches, branch{ts[begin:i], size})
			begin, size = i, 0
		}
		size, last = size+len(key)+tombstoneOverhead, next
	}
	return append(branches, branch{ts[begin:], size})
}

// fairShare returns the most bytes that each branch may take, so that all together take at most limit.
func fairShare(branches []branch, limit int) int {
	sizes := make([]int, 0, 16)
	for _, b := range branches {
		sizes = append(sizes, b.size)
	}
	slices.Sort(sizes)
	for len(sizes) > 1 && sizes[0] <= limit/len(sizes) {
		limit, sizes = limit-sizes[0], sizes[1:]
	}
	return limit / len(sizes)
}

func commonPrefix(a, b string) string {
	n := 0
	for n < min(len(a), len(b)) && a[n] == b[n] {
		n++
	}
	return a[:n]
}
