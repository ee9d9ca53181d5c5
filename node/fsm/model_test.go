package fsm

import (
	"cmp"
	"maps"
	"slices"
	"strings"

	kvv1 "kv/proto/kv/v1"
)

// model is the store in its simplest form: a list of all changes. Compacted changes stay in the
// list, but no read returns them.
type model struct {
	index                uint64 // of the entry that is being applied
	revision, oldest     uint64
	live                 map[string]*Item
	log                  []Change // ascending; never cut
	leases               map[uint64]modelLease
	lastLease, lastGrant uint64
	quota                uint64
	members              map[string]string // incarnation by name
	sessions             []*modelSession   // the least recently used first
	forgotten            uint64
}

type modelLease struct {
	ttl       uint64 // milliseconds
	grant     uint64
	ephemeral bool
	fresh     bool // granted by the current command
}

func newModel() *model {
	return &model{revision: 1, oldest: 1, live: map[string]*Item{}, leases: map[uint64]modelLease{}, members: map[string]string{}}
}

// clone returns a copy. It shares the items, which are immutable.
func (m *model) clone() *model {
	c := *m
	c.live, c.leases, c.members = maps.Clone(m.live), maps.Clone(m.leases), maps.Clone(m.members)
	c.log, c.sessions = slices.Clone(m.log), slices.Clone(m.sessions)
	return &c
}

// within reports whether a key is in a range.
func within(r Range, key string) bool { return r.From <= key && (r.To == "" || key < r.To) }

// sorted lists what is in m by key.
func sorted(items map[string]*Item, r Range, reverse bool) []*Item {
	var out []*Item
	for _, it := range items {
		if within(r, it.Key) {
			out = append(out, it)
		}
	}
	slices.SortFunc(out, func(a, b *Item) int { return strings.Compare(a.Key, b.Key) })
	if reverse {
		slices.Reverse(out)
	}
	return out
}

// at makes the keys as they were at a revision from the list of changes.
func (m *model) at(revision uint64) (map[string]*Item, error) {
	switch {
	case revision == 0:
		revision = m.revision
	case revision > m.revision:
		return nil, ErrFutureRevision
	case revision+1 < m.oldest:
		return nil, ErrCompacted
	}
	items := map[string]*Item{}
	for _, c := range m.log {
		switch {
		case c.Item.ModRevision > revision:
			return items, nil
		case c.Item.Version == 0:
			delete(items, c.Item.Key)
		default:
			items[c.Item.Key] = c.Item
		}
	}
	return items, nil
}

// changes lists the changes from a revision on that are kept.
func (m *model) changes(from uint64) (out []Change) {
	for _, c := range m.log {
		if c.Item.ModRevision >= max(from, m.oldest) {
			out = append(out, c)
		}
	}
	return out
}

// history lists the kept changes of a key, the newest first, and then the version before them, if
// the key existed.
func (m *model) history(key string) (out []Change) {
	for _, c := range slices.Backward(m.log) {
		if c.Item.Key != key {
			continue
		}
		if c.Item.ModRevision >= m.oldest {
			out = append(out, c)
			continue
		}
		if c.Item.Version > 0 {
			out = append(out, Change{Item: c.Item})
		}
		break
	}
	return out
}

// bytes is the size of the keys, values and leases that exist: 200 more for each.
func (m *model) bytes() (n uint64) {
	for _, it := range m.live {
		n += sizeOf(it)
	}
	for _, l := range m.leases {
		if !l.ephemeral {
			n += 200
		}
	}
	return n
}

func sizeOf(it *Item) uint64 {
	n := uint64(len(it.Key)+len(it.Value)) + 200
	if it.Lease != 0 {
		n += 200
	}
	return n
}

// keysOf lists the keys that are attached to a lease.
func (m *model) keysOf(lease uint64) (out []string) {
	for _, it := range sorted(m.live, Range{}, false) {
		if it.Lease == lease {
			out = append(out, it.Key)
		}
	}
	return out
}

// leaseIDs lists the leases.
func (m *model) leaseIDs() []uint64 {
	return slices.SortedFunc(maps.Keys(m.leases), cmp.Compare)
}

// set gives a key a new version.
func (m *model) set(key string, value []byte, lease uint64) {
	now := m.revision + 1
	it := &Item{Key: key, Value: value, CreateRevision: now, ModRevision: now, Version: 1, Lease: lease}
	prev := m.live[key]
	if prev != nil {
		it.CreateRevision, it.Version = prev.CreateRevision, prev.Version+1
	}
	m.live[key] = it
	m.log = append(m.log, Change{Item: it, Prev: prev})
}

// remove deletes an existing key.
func (m *model) remove(key string) {
	m.log = append(m.log, Change{Item: &Item{Key: key, ModRevision: m.revision + 1}, Prev: m.live[key]})
	delete(m.live, key)
}

// endUnusedLeases ends the leases that a put has granted and that have no key any more. It runs
// after the command.
func (m *model) endUnusedLeases() {
	for _, id := range m.leaseIDs() {
		row := m.leases[id]
		row.fresh = false
		m.leases[id] = row
		if row.ephemeral && len(m.keysOf(id)) == 0 {
			delete(m.leases, id)
		}
	}
}

// removeAll deletes the keys of a range and returns their number.
func (m *model) removeAll(r Range) uint64 {
	items := sorted(m.live, r, false)
	for _, it := range items {
		m.remove(it.Key)
	}
	return uint64(len(items))
}

// keyValueOf returns an item as a part of a response.
func keyValueOf(it *Item, keysOnly bool) *kvv1.KeyValue {
	if it == nil {
		return nil
	}
	kv := &kvv1.KeyValue{Key: []byte(it.Key), Value: it.Value, Lease: it.Lease,
		CreateRevision: it.CreateRevision, ModRevision: it.ModRevision, Version: it.Version}
	if keysOnly {
		kv.Value = nil
	}
	return kv
}
