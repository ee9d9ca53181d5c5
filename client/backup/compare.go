package backup

import (
	"bytes"
	"cmp"
	"iter"
	"time"

	"kv/client"
)

// Kind is what a restore does with a key.
type Kind uint8

// The kinds.
const (
	// Same: the backup and the store have the same value.
	Same Kind = iota
	// Put: the store does not have the key, or has another value, or only one of the two has a lease.
	Put
	// Delete: the backup does not have the key, or the key has expired since.
	Delete
	// Leased: the key in the store is not changed, because it belongs to a lock or an election, or because it has a
	// lease and would be deleted.
	Leased
	// Expired: the key has expired since the backup, and the store does not have it.
	Expired
)

// Difference is the comparison of one key.
type Difference struct {
	Kind Kind
	Key  string
	// Value is the value to put.
	Value []byte
	// ModRevision is that of the key in the store; 0 if the store does not have it.
	ModRevision uint64

	// KeepsLease: the key has a lease in both the backup and the store, and keeps that of the store.
	KeepsLease bool
	// Expires is when the key expires according to the backup. It is zero if the key has no lease there, or has the
	// same lease as in the store.
	Expires time.Time

	hasLease bool   // in the store
	origin   origin // in a transfer; in a revert, it has the lease that the key returns to
	rereads  int    // of the origin
}

// Compare compares two sequences that are sorted by key. It holds one key of each, and ignores the leases of the first.
// An error of either comes last.
func Compare(backup, store iter.Seq2[client.KeyValue, error]) iter.Seq2[Difference, error] {
	return func(yield func(Difference, error) bool) {
		unleased := func(yield func(client.KeyValue, error) bool) {
			for kv, err := range backup {
				if kv.Lease = 0; !yield(kv, err) {
					return
				}
			}
		}
		for c, err := range compare(withoutExpiry(unleased), store, changeOf) {
			if !yield(c.Difference, err) {
				return
			}
		}
	}
}

// change is a Difference with its effect on the size of the store.
type change struct {
	Difference
	wanted  bool  // the key is in the backup
	expired bool  // since the backup
	growth  int64 // in bytes, as the quota counts them; negative if the store shrinks
}

// keyOverhead is what a key counts towards the quota beside its bytes; see client.Status.LiveBytes.
const keyOverhead = 200

func quotaBytes(kv client.KeyValue) int64 { return int64(len(kv.Key) + len(kv.Value) + keyOverhead) }

// compare pairs the keys of two sorted sequences, and yields what changeOf makes of each pair.
func compare(
	backup iter.Seq2[Key, error], store iter.Seq2[client.KeyValue, error], changeOf func(*Key, *client.KeyValue) change,
) iter.Seq2[change, error] {
	return func(yield func(change, error) bool) {
		nextWanted, stop := iter.Pull2(backup)
		defer stop()
		nextFound, stop2 := iter.Pull2(store)
		defer stop2()
		wanted, werr, more := nextWanted()
		found, ferr, more2 := nextFound()
		for more || more2 {
			if err := cmp.Or(werr, ferr); err != nil {
				yield(change{}, err)
				return
			}
			useWanted := more && (!more2 || wanted.Key <= found.Key)
			useFound := more2 && (!more || found.Key <= wanted.Key)
			var c change
			switch {
			case !useFound:
				c = changeOf(&wanted, nil)
			case !useWanted:
				c = changeOf(nil, &found)
			default:
				c = changeOf(&wanted, &found)
			}
			if !yield(c, nil) {
				return
			}
			if useWanted {
				wanted, werr, more = nextWanted()
			}
			if useFound {
				found, ferr, more2 = nextFound()
			}
		}
	}
}

// changeOf compares a key of the backup with that of the store. One of the two may be nil.
func changeOf(wanted *Key, found *client.KeyValue) (c change) {
	if found != nil {
		c.Key, c.ModRevision, c.hasLease = found.Key, found.ModRevision, found.Lease != 0
		c.growth = -quotaBytes(*found)
	}
	leased := false // in the backup
	if wanted != nil {
		c.Key, c.wanted = wanted.Key, true
		leased = wanted.Lease != 0 || !wanted.Expires.IsZero()
		if !c.hasLease || found.Lease != wanted.Lease { // otherwise the lease has been renewed, and the key lives on
			c.Expires = wanted.Expires
		}
		c.expired = hasExpired(c.Expires)
	}
	switch gone := wanted == nil || c.expired; {
	case c.hasLease && (gone || isLock(*found)):
		c.Kind = Leased
	case gone && found == nil:
		c.Kind = Expired
	case gone:
		c.Kind, c.Expires = Delete, time.Time{}
	case found != nil && bytes.Equal(wanted.Value, found.Value) && leased == c.hasLease:
		c.Kind = Same
	default:
		c.Kind, c.Value, c.KeepsLease = Put, wanted.Value, leased && c.hasLease
		c.growth += quotaBytes(wanted.KeyValue)
	}
	return c
}
