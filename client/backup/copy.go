package backup

import (
	"context"
	"iter"
)

// Copy is the keys without a lease, for a file of another format, which cannot hold an expiry. Such a file has no
// checksum, so its writer must have all keys before it writes the first. A Copy is for one goroutine. Close it at the
// end.
type Copy struct {
	Summary
	spool spool
}

// NewCopy reads keys as Write does, and keeps them in a temporary file or, if it cannot write one, in memory.
func NewCopy(ctx context.Context, st Store, o Options) (*Copy, error) {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	o.Full = false // other formats have only keys
	s, _, keys, err := save(ctx, st, o, nil)
	if err != nil {
		return nil, err
	}
	c := new(Copy)
	for kv, err := range keys {
		if err != nil {
			_ = c.Close() // the first error says why
			return nil, err
		}
		c.spool.add(entry{key: kv.Key, value: kv.Value})
	}
	c.Summary = *s
	return c, nil
}

// All yields the keys in order. It can be used several times.
func (c *Copy) All() iter.Seq2[Record, error] {
	return func(yield func(Record, error) bool) {
		for e, err := range c.spool.all() {
			if !yield(Record{Key: e.key, Value: e.value}, err) {
				return
			}
		}
	}
}

// Close deletes the temporary file.
func (c *Copy) Close() error { return c.spool.close() }
