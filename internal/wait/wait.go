// Package wait has ways to wait that the standard library lacks: a sleep that ends with its context, a mutex that works
// in virtual time, and signals on channels that do not block.
package wait

import (
	"context"
	"time"
)

// Sleep waits until d has passed or ctx has ended. It reports false if ctx has ended.
func Sleep(ctx context.Context, d time.Duration) bool {
	timer := time.NewTimer(d)
	defer timer.Stop()
	select {
	case <-timer.C:
	case <-ctx.Done():
	}
	return ctx.Err() == nil
}

// Nudge wakes the goroutine that waits on a channel with a buffer of one, now or when it waits next. It does not block.
func Nudge(ch chan<- struct{}) {
	select {
	case ch <- struct{}{}:
	default:
	}
}

// IsClosed reports whether a channel is closed. Nothing may be sent on the channel.
func IsClosed(ch <-chan struct{}) bool {
	select {
	case <-ch:
		return true
	default:
		return false
	}
}
