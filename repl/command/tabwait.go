package command

import (
	"context"
	"time"
)

// This file bounds how long a completion waits for the cluster.

type key struct{}

// WithTabWait returns a context in which a completion waits for d, in place of its usual times.
func WithTabWait(ctx context.Context, d time.Duration) context.Context {
	return context.WithValue(ctx, key{}, d)
}

// LimitTabWait returns a context that ends after the time that was given to With, or else after usual.
func LimitTabWait(ctx context.Context, usual time.Duration) (context.Context, context.CancelFunc) {
	d, given := ctx.Value(key{}).(time.Duration)
	if !given {
		d = usual
	}
	return context.WithTimeout(ctx, d)
}
