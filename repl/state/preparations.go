package state

import (
	"context"
	"sync/atomic"
	"time"

	"kv/internal/wait"
)

// Preparations counts how often lessons have replaced, repaired or prepared the cluster. What the nodes go through
// meanwhile means nothing to a person.
type Preparations struct{ begun, ended atomic.Int64 }

// Begin notes a preparation that lasts until end is called. It may be a part of another one.
func (p *Preparations) Begin() (end func()) {
	p.begun.Add(1)
	return func() { p.ended.Add(1) }
}

// Count returns how many preparations have begun, and whether one of them is still going on.
func (p *Preparations) Count() (begun int64, ongoing bool) {
	ended := p.ended.Load()
	begun = p.begun.Load()
	return begun, begun > ended
}

// Watch returns a function that reports whether a preparation has been going on at any time since Watch was called.
func (p *Preparations) Watch() (overlaps func() bool) {
	ended := p.ended.Load()
	return func() bool { return p.begun.Load() > ended }
}

// Wait waits until no preparation is going on. It returns an error if ctx ends first.
func (p *Preparations) Wait(ctx context.Context) error {
	for {
		if _, ongoing := p.Count(); !ongoing {
			return nil
		}
		if !wait.Sleep(ctx, 20*time.Millisecond) {
			return ctx.Err()
		}
	}
}
