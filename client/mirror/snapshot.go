package mirror

import (
	"bytes"
	"iter"

	"github.com/tidwall/btree/v2"

	"kv/client"
)

// Snapshot has the keys of a Mirror as they were at one revision. It never changes, and is safe for concurrent use.
// Snapshots share the memory of the keys that they have in common.
type Snapshot struct {
	cluster  string
	revision uint64
	keys     *tree // the same pointer as in the Snapshot before, if only the revision has changed
}

type tree = btree.Map[string, *client.KeyValue]

// ClusterID returns the ID of the cluster that had the keys.
func (s *Snapshot) ClusterID() string { return s.cluster }

// Revision returns the revision of the store at which it had the keys.
func (s *Snapshot) Revision() uint64 { return s.revision }

// Len returns the number of keys.
func (s *Snapshot) Len() int { return s.keys.Len() }

// Get returns a key, by its whole name, and whether the Snapshot has it. The caller owns the value.
func (s *Snapshot) Get(key string) (client.KeyValue, bool) {
	kv, ok := s.keys.Lookup(key)
	if !ok {
		return client.KeyValue{}, false
	}
	return clone(*kv), true
}

// All yields the keys in order. The caller owns the values.
func (s *Snapshot) All() iter.Seq[client.KeyValue] {
	return func(yield func(client.KeyValue) bool) {
		for kv := range s.keys.Values() {
			if !yield(clone(*kv)) {
				return
			}
		}
	}
}

func clone(kv client.KeyValue) client.KeyValue {
	kv.Value = bytes.Clone(kv.Value)
	return kv
}
