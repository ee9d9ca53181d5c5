package connlimit

import (
	"context"
	"errors"
	"sync"
	"time"

	"kv/internal/wait"
)

// charge is the memory that an encoded message keeps until it is sent.
type charge struct {
	own    int64    // bytes of its buffer
	values [][]byte // to which it refers; see share.go
}

// budget makes messages wait, in the order of their arrival, while others use up a limit. A value counts once,
// however many messages refer to it. The last message may exceed the limit, so one of any size gets its turn.
type budget struct {
	limit int64
	turn  chan struct{} // buffered by one; filled by the first of those that wait
	freed chan struct{} // buffered by one; wakes that message

	mu       sync.Mutex // guards what follows
	used     int64
	values   map[valueID]int // how many messages refer to each
	waiting  int
	returned uint64 // counts the calls of give
}

// valueID identifies the memory of a value.
type valueID struct {
	first *byte
	bytes int
}

func newBudget(limit int64) *budget {
	return &budget{limit: limit, turn: make(chan struct{}, 1), freed: make(chan struct{}, 1), values: map[valueID]int{}}
}

// tryTake takes a charge if it need not wait.
func (b *budget) tryTake(c charge) bool {
	b.mu.Lock()
	defer b.mu.Unlock()
	return b.waiting == 0 && b.add(c)
}

var errNoProgress = errors.New("no message was sent in time")

// take waits until it can take a charge. It fails with errNoProgress if nothing is given back for a timeout.
func (b *budget) take(ctx context.Context, c charge, timeout time.Duration) error {
	var seen uint64
	b.locked(func() { b.waiting, seen = b.waiting+1, b.returned })
	defer b.locked(func() { b.waiting-- })
	check := time.NewTicker(timeout)
	defer check.Stop()
	turn, freed := b.turn, chan struct{}(nil) // one of them is nil
	for taken := false; !taken; {
		select {
		case turn <- struct{}{}:
			defer func() { <-b.turn }()
			turn, freed = nil, b.freed
		case <-freed:
		case <-check.C:
			before := seen
			b.locked(func() { seen = b.returned })
			if seen == before {
				return errNoProgress
			}
		case <-ctx.Done():
			return ctx.Err()
		}
		b.locked(func() { taken = turn == nil && b.add(c) })
	}
	return nil
}

func (b *budget) locked(do func()) {
	b.mu.Lock()
	defer b.mu.Unlock()
	do()
}

// add takes a charge unless the limit is used up. b.mu is held.
func (b *budget) add(c charge) bool {
	if b.used >= b.limit {
		return false
	}
	b.used += c.own
	for _, v := range c.values {
		id := valueID{&v[0], len(v)}
		if b.values[id] == 0 {
			b.used += int64(len(v))
		}
		b.values[id]++
	}
	return true
}

// give returns a charge that was taken.
func (b *budget) give(c charge) {
	b.mu.Lock()
	defer b.mu.Unlock()
	b.used -= c.own
	for _, v := range c.values {
		id := valueID{&v[0], len(v)}
		b.values[id]--
		if b.values[id] == 0 {
			b.used -= int64(len(v))
			delete(b.values, id)
		}
	}
	b.returned++
	if b.waiting > 0 {
		wait.Nudge(b.freed)
	}
}

// short reports whether a message waits.
func (b *budget) short() bool {
	b.mu.Lock()
	defer b.mu.Unlock()
	return b.waiting > 0
}
