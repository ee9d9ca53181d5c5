// Package wait has two ways to wait that the standard library lacks: a sleep that ends with its context, and a mutex
// that works in virtual time.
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
