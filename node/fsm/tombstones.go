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

// with returns the tombstones that also cover the deletions among changes, in at most limit bytes.
func (ts tombstones) with(changes []change, limit int) tombstones {
	var added tombstones
	for _, c := range changes {
		if it := c.item; it.Deleted() {
			added = append(added, tombstone{key: it.Key, deleted: it.ModRevision, put: it.older.ModRevision})
		}
	}
	if len(added) == 0 {
		return ts
	}
	slices.SortFunc(added, func(a, b tombstone) int { return strings.Compare(a.key, b.key) })
	all := make(tombstones, 0, len(ts)+len(added))
	for len(ts)+len(added) > 0 {
		next := &added
		if len(added) == 0 || (len(ts) > 0 && ts[0].key <= added[0].key) { // a prefix comes before its keys
			next = &ts
		}
		if t, n := (*next)[0], len(all); n > 0 && all[n-1].covers(t.key) {
			all[n-1].absorb(t)
		} else {
			all = append(all, t)
		}
		*next = (*next)[1:]
	}
	return all.shrink(nil, limit) // the array of all would keep the merged keys in memory
}

// shrink appends tombstones to out that cover ts in at most limit bytes, which is at least tombstoneOverhead.
//
// The keys form a tree of prefixes. The branches of each prefix share its bytes equally, and a branch that needs less
// leaves the rest to the others. A prefix with too few bytes for its branches becomes one tombstone. So a program that
// deletes many keys blurs its own prefix, and not those of its neighbors.
func (ts tombstones) shrink(out tombstones, limit int) tombstones {
	if ts.bytes() <= limit {
		return append(out, ts...)
	}
	prefix := commonPrefix(ts[0].key, ts[len(ts)-1].key)
	branches := ts.branches(len(prefix))
	// Each branch needs room for one more byte than the prefix has, or two of them would cover the same keys.
	if len(branches) == 1 || limit/len(branches) < tombstoneOverhead+len(prefix)+1 {
		merged := tombstone{key: strings.Clone(prefix[:min(len(prefix), limit-tombstoneOverhead)]), prefix: true}
		for _, t := range ts {
			merged.absorb(t)
		}
		return append(out, merged)
	}
	share := fairShare(branches, limit)
	for _, branch := range branches {
		out = branch.shrink(out, share)
	}
	return out
}

// branches splits tombstones with a common prefix by the byte that follows it.
func (ts tombstones) branches(prefixBytes int) (branches []tombstones) {
	next := func(t tombstone) string { return t.key[prefixBytes:min(prefixBytes+1, len(t.key))] }
	for len(ts) > 0 {
		n := sort.Search(len(ts), func(i int) bool { return next(ts[i]) != next(ts[0]) })
		branches, ts = append(branches, ts[:n]), ts[n:]
	}
	return branches
}

// fairShare returns the most bytes that each branch may take, so that all together take at most limit.
func fairShare(branches []tombstones, limit int) int {
	sizes := make([]int, len(branches))
	for i, branch := range branches {
		sizes[i] = branch.bytes()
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
