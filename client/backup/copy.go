package backup

import (
	"context"
	"fmt"
	"iter"
	"time"
)

// Copy is keys for a file of another format, which cannot hold an expiry. It lacks the keys of locks, and those with a
// granted lease, which belong to running programs. Such a file has no checksum, so its writer must have all keys before
// it writes the first. A Copy is for one goroutine. Close it at the end.
type Copy struct {
	Summary
	spool spool
}

// Expiring says what NewCopy does with the keys that were put with a TTL. They are data, but an import of the file
// would make them permanent.
type Expiring uint8

// The choices.
const (
	// RefuseExpiring fails with an *ExpiringError if there is such a key.
	RefuseExpiring Expiring = iota
	// SkipExpiring leaves such keys out.
	SkipExpiring
	// IncludeExpiring copies such keys without their expiry.
	IncludeExpiring
)

// ExpiringError is the error of NewCopy for a key that was put with a TTL; see Options.Expiring.
type ExpiringError struct{ Key string }

func (e *ExpiringError) Error() string {
	return fmt.Sprintf("%.100q was put with a TTL, and the file cannot hold an expiry", e.Key)
}

// NewCopy reads keys as Write does, and keeps them in a temporary file or, if it cannot write one, in memory.
func NewCopy(ctx context.Context, st Store, o Options) (*Copy, error) {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	o.Full = false // other formats have only keys
	if o.Time.IsZero() {
		o.Time = time.Now()
	}
	leases := newExpiries(ctx, st, o)
	leases.onlyKinds = true
	s, _, found, err := save(ctx, st, o, leases)
	if err != nil {
		return nil, err
	}
	c := new(Copy)
	keeps := func(k Key) bool { return k.TTL != 0 && o.Expiring != SkipExpiring }
	for k, err := range s.counting(leases.add(ctx, found), keeps, o.Progress) {
		if err == nil && k.TTL != 0 && o.Expiring == RefuseExpiring {
			err = &ExpiringError{k.Key}
		}
		if err != nil {
			_ = c.Close() // the first error says why
			return nil, err
		}
		c.spool.add(entry{key: k.Key, value: k.Value})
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
