package fsm

import (
	"time"

	"github.com/tidwall/btree"
)

// maxLeases is how many leases a store holds. It is part of the state machine: all members
// must have the same.
const maxLeases = 1_000_000

// Lease is a lease without its deadline: the state machine has no clock, and a lease ends
// when a command revokes it.
type Lease struct {
	// ID is not 0. It may be used again after the lease has ended.
	ID uint64
	// Grant is the number of its grant. It counts up from 1 and is never used again.
	Grant uint64
	// TTL is how long the lease lasts after it was last renewed.
	TTL time.Duration
	// Keys is the number of keys attached to the lease.
	Keys int
	// Owner is the ID of the user who granted it; 0 for none.
	Owner uint64
}

// lease is an entry of the lease table. Snapshots share it, and read all but keys.
type lease struct {
	id, ttl uint64 // ttl in milliseconds
	grant   uint64
	owner   uint64
	// ephemeral: a put made the lease, and it ends when no key is attached any more.
	ephemeral bool
	keys      int // attached to it
}

// public returns the lease as callers see it.
func (l *lease) public() Lease {
	const maxTTL = uint64(1<<63-1) / uint64(time.Millisecond)
	return Lease{ID: l.id, Grant: l.grant, TTL: time.Duration(min(l.ttl, maxTTL)) * time.Millisecond, Keys: l.keys, Owner: l.owner}
}

// leaseTable holds the leases by ID and by grant, and the keys that are attached to them.
type leaseTable struct {
	byID, byGrant *btree.BTreeG[*lease]
	attached      *btree.BTreeG[attachment]
	last          uint64 // the last ID that the store chose
	lastGrant     uint64
	// unused are the leases that end with the current command, unless they have keys after it:
	// a revoked one, and ephemeral ones that lost their last key.
	unused []*lease
}

// attachment is a key that is attached to a lease.
type attachment struct {
	lease uint64
	key   string
}

func newLeaseTable() leaseTable {
	options := btree.Options{Degree: degree, NoLocks: true}
	return leaseTable{
		byID:    btree.NewBTreeGOptions(func(a, b *lease) bool { return a.id < b.id }, options),
		byGrant: btree.NewBTreeGOptions(func(a, b *lease) bool { return a.grant < b.grant }, options),
		attached: btree.NewBTreeGOptions(func(a, b attachment) bool {
			return a.lease < b.lease || a.lease == b.lease && a.key < b.key
		}, options),
	}
}

// get returns a lease, nil if it does not exist.
func (t *leaseTable) get(id uint64) *lease {
	l, _ := t.byID.Get(&lease{id: id})
	return l
}

// freeID returns the first ID after another that is not in use.
func (t *leaseTable) freeID(after uint64) uint64 {
	id := after + 1
	for t.get(id) != nil {
		id++
	}
	return id
}

// grant numbers a new lease and adds it.
func (t *leaseTable) grant(l *lease) {
	t.lastGrant++
	l.grant = t.lastGrant
	t.byID.Set(l)
	t.byGrant.Set(l)
}

// leasesAfter returns up to max leases that follow another in an index.
func leasesAfter(index *btree.BTreeG[*lease], after *lease, max int) (out []Lease) {
	index.Ascend(after, func(l *lease) bool {
		if index.Less(after, l) && len(out) < max {
			out = append(out, l.public())
		}
		return len(out) < max
	})
	return out
}

// attach adds an item's key to its lease, if it has one.
func (t *leaseTable) attach(it *Item) {
	if it.Lease != 0 {
		t.attached.Set(attachment{it.Lease, it.Key})
		t.get(it.Lease).keys++
	}
}

// detach removes an item's key from its lease, if it has one.
func (t *leaseTable) detach(it *Item) {
	if it.Lease == 0 {
		return
	}
	t.attached.Delete(attachment{it.Lease, it.Key})
	l := t.get(it.Lease)
	if l.keys--; l.keys == 0 && l.ephemeral {
		t.unused = append(t.unused, l)
	}
}

// keys returns up to max of the keys that are attached to a lease, in order, from a key on.
func (t *leaseTable) keys(id uint64, from string, max int) []string {
	var keys []string
	t.attached.Ascend(attachment{id, from}, func(a attachment) bool {
		if a.lease != id || len(keys) >= max {
			return false
		}
		keys = append(keys, a.key)
		return true
	})
	return keys
}

// grant makes a lease and returns its ID, which the store chooses if id is 0.
func (s *state) grant(id, ttl, owner uint64) (uint64, error) {
	switch {
	case ttl == 0:
		return 0, ErrInvalid
	case s.leases.get(id) != nil:
		return 0, ErrLeaseExists
	case s.leases.byID.Len() >= maxLeases:
		return 0, ErrTooManyLeases
	}
	if err := s.fits(Overhead); err != nil {
		return 0, err
	}
	s.liveBytes += Overhead
	if id == 0 {
		id = s.leases.freeID(s.leases.last)
		s.leases.last = id
	}
	s.leases.grant(&lease{id: id, ttl: ttl, owner: owner})
	return id, nil
}

// endUnusedLeases ends the leases that a command has left without a key. It runs after the
// command, since a transaction may detach one key and attach another.
func (s *state) endUnusedLeases() {
	for _, l := range s.leases.unused {
		if l.keys > 0 {
			continue
		}
		s.leases.byGrant.Delete(l)
		if _, existed := s.leases.byID.Delete(l); existed && !l.ephemeral {
			s.liveBytes -= Overhead
		}
	}
	s.leases.unused = s.leases.unused[:0]
}
