package route

import "context"

// WaitObserver is told that a call begins to wait for a cluster; see client.ObserveWaits.
type WaitObserver func(member string, addresses []string) (ended func(error))

type waitObserverKey struct{}

// ObserveWaits returns a context whose requests have an observer of their waits.
func ObserveWaits(ctx context.Context, o WaitObserver) context.Context {
	return context.WithValue(ctx, waitObserverKey{}, o)
}

// beginWait tells the observer of a context that a wait begins. The caller must call ended when the wait is over.
func (r *Router) beginWait(ctx context.Context, member string) (ended func(error)) {
	if observe, _ := ctx.Value(waitObserverKey{}).(WaitObserver); observe != nil {
		return observe(member, r.Addresses())
	}
	return func(error) {}
}
