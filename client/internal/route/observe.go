package route

import (
	"context"

	kvv1 "kv/proto/kv/v1"
)

// Observer is called when Router.Do begins. Its result is called before each attempt, and again after a success.
type Observer func(call *kvv1.Call) func(address string, succeeded bool)

type observerKey struct{}

// Observe returns a context whose requests have an observer.
func Observe(ctx context.Context, o Observer) context.Context {
	return context.WithValue(ctx, observerKey{}, o)
}

// report tells the observer of a request about an attempt, if it has one.
func (q *request) report(address string, succeeded bool) {
	if q.attempted != nil {
		q.attempted(address, succeeded)
	}
}
