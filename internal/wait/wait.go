// Package wait has two ways to wait that the standard library lacks: a sleep that ends with its context, and a mutex
// that works in virtual time.
package wait

import (
	"context"
	"time"
)

// Sleep waits for d and reports false if ctx ends first.
func Sleep(ctx context.Context, d time.Duration) bool {
	timer := time.NewTimer(d)
	defer timer.Stop()
	select {
	case <-timer.C:
		return true
	case <-ctx.Done():
		return false
	}
}
