package backup

import (
	"bytes"
	"cmp"
	"iter"

	"kv/client"
)

// Kind is what a restore does with a key.
type Kind uint8

// The kinds.
const (
	// Same: the backup and the store have the same value.
	Same Kind = iota
	// Put: the store does not have the key, or has another value.
	Put
	// Delete: the backup does not have the key.
	Delete
	// Leased: the key in the store is attached to a lease. A restore does not change it.
	Leased
)

// Difference is the comparison of one key.
type Difference struct {
	Kind Kind
	Key  string
	// Value is the value to put.
	Value []byte
	// ModRevision is that of the key in the store; 0 if the store does not have it.
	ModRevision uint64

	origin  origin // only in a transfer
	rereads int    // of the origin
}

// Compare compares two sequences that are sorted by key. It holds one key of each. An error of
// either comes last.
func Compare(backup, store iter.Seq2[client.KeyValue, error]) iter.Seq2[Difference, error] {
	return func(yield func(Difference, error) bool) {
		unleased := func(yield func(client.KeyValue, error) bool) { // as in any backup
			for kv, err := range backup {
				if kv.Lease = 0; !yield(kv, err) {
					return
				}
			}
		}
		for c, err := range compare(unleased, store) {
			if !yield(c.Difference, err) {
				return
			}
		}
	}
}

// change is a Difference with its effect on the size of the store.
type change struct {
	Difference
	wanted bool  // the key is in the backup
	growth int64 // in bytes, as the quota counts them; negative if the store shrinks
}

// keyOverhead is what a key counts towards the quota beside its bytes; see client.Status.LiveBytes.
const keyOverhead = 200

func quotaBytes(kv client.KeyValue) int64 { return int64(len(kv.Key) + len(kv.Value) + keyOverhead) }

func compare(backup, store iter.Seq2[client.KeyValue, error]) iter.Seq2[change, error] {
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
			c := change{Difference: differenceOf(wanted, found, useWanted, useFound), wanted: useWanted}
			if useWanted {
				c.growth += quotaBytes(wanted)
			}
			if useFound {
				c.growth -= quotaBytes(found)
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

// differenceOf compares a key that is in the backup, in the store, or in both.
func differenceOf(wanted, found client.KeyValue, inBackup, inStore bool) Difference {
	switch {
	case !inStore:
		return Difference{Kind: Put, Key: wanted.Key, Value: wanted.Value}
	case found.Lease != 0:
		return Difference{Kind: Leased, Key: found.Key, ModRevision: found.ModRevision}
	case !inBackup:
		return Difference{Kind: Delete, Key: found.Key, ModRevision: found.ModRevision}
	case bytes.Equal(wanted.Value, found.Value) && wanted.Lease == 0: // only a migration wants leases
		return Difference{Kind: Same, Key: found.Key, ModRevision: found.ModRevision}
	default:
		return Difference{Kind: Put, Key: found.Key, Value: wanted.Value, ModRevision: found.ModRevision}
	}
}
