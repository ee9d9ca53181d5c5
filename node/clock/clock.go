// Package clock has timeouts that can be paused. A member waits for other members by such
// a clock, so that a playground can hold their messages without any of them timing out.
package clock

import (
	"context"
	"sync"
	"time"
)

// Clock measures timeouts. Its methods are safe for concurrent use. A nil Clock follows
// the time and is never paused; the zero value runs.
type Clock struct {
	mu       sync.Mutex
	pausedAt time.Time     // guarded by mu; zero while the clock runs
	lost     time.Duration // guarded by mu; total length of the pauses that have ended
	changed  chan struct{} // guarded by mu; closed by the next Pause or Resume
}

// Pause stops the clock. It has no effect on a paused clock.
func (c *Clock) Pause() {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.pausedAt.IsZero() {
		c.pausedAt = time.Now()
		c.notify()
	}
}

// Resume lets the clock run again.
func (c *Clock) Resume() {
	c.mu.Lock()
	defer c.mu.Unlock()
	if !c.pausedAt.IsZero() {
		c.lost += time.Since(c.pausedAt)
		c.pausedAt = time.Time{}
		c.notify()
	}
}

// notify wakes those who wait for a change. c.mu is held.
func (c *Clock) notify() {
	if c.changed != nil {
		close(c.changed)
		c.changed = nil
	}
}

// Paused reports whether the clock is paused.
func (c *Clock) Paused() bool {
	paused, _ := c.State()
	return paused
}

// State reports whether the clock is paused, and returns a channel that is closed when
// that changes. The channel of a nil Clock is nil.
func (c *Clock) State() (paused bool, changed <-chan struct{}) {
	if c == nil {
		return false, nil
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.changed == nil {
		c.changed = make(chan struct{})
	}
	return !c.pausedAt.IsZero(), c.changed
}

// lostTime returns the total length of all pauses, and whether one lasts.
func (c *Clock) lostTime() (time.Duration, bool) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.pausedAt.IsZero() {
		return c.lost, false
	}
	return c.lost + time.Since(c.pausedAt), true
}

// WithTimeout is context.WithTimeout by this clock. Unless the clock is nil, the context
// has no Deadline, and after the timeout its Err is context.Canceled and its Cause
// context.DeadlineExceeded.
func (c *Clock) WithTimeout(parent context.Context, d time.Duration) (context.Context, context.CancelFunc) {
	if c == nil {
		return context.WithTimeout(parent, d)
	}
	ctx, cancel := context.WithCancelCause(parent)
	timer := c.AfterFunc(d, func() { cancel(context.DeadlineExceeded) })
	return ctx, func() { timer.Stop(); cancel(context.Canceled) }
}

// Timer is a time.Timer of AfterFunc by a Clock.
type Timer struct {
	clock *Clock
	do    func()

	mu    sync.Mutex
	timer *time.Timer   // guarded by mu
	lost  time.Duration // guarded by mu; the clock's lostTime when the timer was set
	off   bool          // guarded by mu; stopped or expired
}

// AfterFunc calls do on a goroutine of its own after d by this clock.
func (c *Clock) AfterFunc(d time.Duration, do func()) *Timer {
	t := &Timer{clock: c, do: do}
	if c == nil {
		t.timer = time.AfterFunc(d, do)
		return t
	}
	t.mu.Lock()
	defer t.mu.Unlock()
	t.lost, _ = c.lostTime()
	t.timer = time.AfterFunc(d, t.expire)
	return t
}

// pausedRetry is how often an expired timer checks whether a paused clock runs again.
const pausedRetry = 20 * time.Millisecond

// expire runs when the timer would expire if the clock had not been paused.
func (t *Timer) expire() {
	t.mu.Lock()
	if t.off {
		t.mu.Unlock()
		return
	}
	lost, paused := t.clock.lostTime()
	if missing := lost - t.lost; paused || missing > 0 {
		t.lost = lost
		t.timer.Reset(max(missing, pausedRetry))
		t.mu.Unlock()
		return
	}
	t.off = true
	t.mu.Unlock()
	t.do()
}

// Stop keeps do from being called if that has not begun.
func (t *Timer) Stop() {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.off = true
	t.timer.Stop()
}

// Reset sets the timer to d from now.
func (t *Timer) Reset(d time.Duration) {
	t.mu.Lock()
	defer t.mu.Unlock()
	if t.clock != nil {
		t.lost, _ = t.clock.lostTime()
	}
	t.off = false
	t.timer.Reset(d)
}
