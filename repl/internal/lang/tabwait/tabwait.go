// Package tabwait bounds how long a completion waits for the cluster.
package tabwait

import (
	"context"
	"time"
)

type key struct{}

// With returns a context in which a completion waits for d, in place of its usual times.
func With(ctx context.Context, d time.Duration) context.Context {
	return context.WithValue(ctx, key{}, d)
}

// Limit returns a context that ends after the time that was given to With, or else after usual.
func Limit(ctx context.Context, usual time.Duration) (context.Context, context.CancelFunc) {
	d, given := ctx.Value(key{}).(time.Duration)
	if !given {
		d = usual
	}
	return context.WithTimeout(ctx, d)
}
