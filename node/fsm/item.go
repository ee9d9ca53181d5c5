package fsm

import kvv1 "kv/proto/kv/v1"

// MaxItemBytes is the largest size of a key and its value together, in bytes. A larger
// Put fails with ErrTooLarge. It bounds what a reader of a snapshot allocates; the limits
// of a node are far lower.
const MaxItemBytes = 16 << 20

// Item is one version of a key: what a put or a deletion left. Items are immutable and may
// be kept and read without a lock. A nil Item stands for a key that does not exist.
type Item struct {
	// Key may be any string of bytes, even an empty one.
	Key   string
	Value []byte
	// CreateRevision is the revision of the put that created the key; 0 for a deletion.
	CreateRevision uint64
	// ModRevision is the revision of the put or deletion that made this version.
	ModRevision uint64
	// Version counts the puts since the key was created, from 1; it is 0 for a deletion.
	Version uint64
	// Lease is the ID of the lease that the key is attached to, 0 for none.
	Lease uint64
	stamp

	// older is the version that this one replaced. It is set to nil once the history is
	// compacted up to this version and no view needs the older one; see keysAt.
	older *Item
}

// newItem returns the version that a put makes of old, which is nil if the key does not
// exist. It copies the value: a kept slice of a log entry would keep the whole entry.
func newItem(key, value []byte, revision uint64, old *Item, lease uint64) *Item {
	it := &Item{Value: make([]byte, len(value)), CreateRevision: revision, ModRevision: revision, Version: 1, Lease: lease}
	copy(it.Value, value)
	if old == nil {
		it.Key = string(key)
	} else {
		it.Key, it.CreateRevision, it.Version = old.Key, old.CreateRevision, old.Version+1
	}
	return it
}

// Deleted reports whether this version is the deletion of the key.
func (it *Item) Deleted() bool { return it.Version == 0 }

// Overhead is what a key, a version in the history and a lease each count beside their
// contents, in bytes. It is about the memory that they take, so that the quota bounds the
// memory of small keys, too. It is part of the state machine: all members must have the same.
const Overhead = 200

// Size returns what the item counts towards the quota or, once it was replaced, in the size of
// the history, in bytes. An attached key counts twice, since a put may have made the lease.
func (it *Item) Size() uint64 {
	size := uint64(len(it.Key)+len(it.Value)) + Overhead
	if it.Lease != 0 {
		size += Overhead
	}
	return size
}

// existing returns the item, or nil if it is a deletion.
func (it *Item) existing() *Item {
	if it == nil || it.Deleted() {
		return nil
	}
	return it
}

// at returns the version of the key at a revision, nil if the key did not exist. It
// starts at the item and walks back.
func (it *Item) at(revision uint64) *Item {
	for it != nil && it.ModRevision > revision {
		it = it.older
	}
	return it.existing()
}

// change returns the change that made this version.
func (it *Item) change() Change { return Change{Item: it, Prev: it.older.existing()} }

// ItemOf returns the item of a message, nil for nil. It is the inverse of Message. The
// item shares the memory of the value.
func ItemOf(kv *kvv1.KeyValue) *Item {
	if kv == nil {
		return nil
	}
	f := facts{kv.GetModifiedBy(), leaseFacts{kv.GetTtlMs(), kv.GetGranted(), kv.GetLeaseEnded()}}
	return &Item{
		Key: string(kv.GetKey()), Value: kv.GetValue(), CreateRevision: kv.GetCreateRevision(), ModRevision: kv.GetModRevision(),
		Version: kv.GetVersion(), Lease: kv.GetLease(), stamp: newStamp(kv.GetModifiedAt(), f),
	}
}

// Message returns the item as a message, nil for a nil item. The message shares the
// memory of the value, which must not be modified.
func (it *Item) Message(keysOnly bool) *kvv1.KeyValue {
	if it == nil {
		return nil
	}
	kv := &kvv1.KeyValue{Key: []byte(it.Key)}
	it.Fill(kv, keysOnly)
	return kv
}

// Fill is Message for a caller that has made the message and its key.
func (it *Item) Fill(kv *kvv1.KeyValue, keysOnly bool) {
	kv.CreateRevision, kv.ModRevision, kv.Version, kv.Lease = it.CreateRevision, it.ModRevision, it.Version, it.Lease
	f := it.facts()
	kv.ModifiedAt, kv.ModifiedBy = it.time, f.author
	kv.TtlMs, kv.Granted, kv.LeaseEnded = f.ttl, f.granted, f.leaseEnded
	if !keysOnly {
		kv.Value = it.Value
	}
}
