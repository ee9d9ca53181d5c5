package route

import (
	"context"
	"errors"
	"sync"
	"sync/atomic"
	"time"

	"kv/proto/kverr"
)

const (
	// maxFastWaiters is the number of waiting requests above which each waits longer.
	maxFastWaiters = 32
	// maxWait bounds how long a request waits because of the others.
	maxWait = 2 * time.Second
	// minAttempt is the least time for an attempt after a wait. With less, the attempt would only
	// make the outcome of a write unknown. After a long wait it is half of that wait.
	minAttempt = 5 * time.Millisecond
	// maxIdleEnd is the longest time that a request waits for its deadline although it will make no further attempt.
	maxIdleEnd = time.Second
)

// waiters are the requests that wait because no member could serve them. Thousands of requests that
// look for a leader at the same time would keep the members from electing one. So the more requests
// wait, the longer each of them does, and the first one that is served wakes all others.
type waiters struct {
	count atomic.Int64 // changed under mu

	mu     sync.Mutex
	served chan struct{} // guarded by mu; closed and replaced by wake
}

// enter returns how long to wait in place of d, and a channel that ends the wait. The caller calls
// leave afterwards.
func (w *waiters) enter(d time.Duration) (time.Duration, <-chan struct{}) {
	w.mu.Lock()
	defer w.mu.Unlock()
	return sharedWait(d, int(w.count.Add(1))), w.served
}

func (w *waiters) leave() {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.count.Add(-1)
}

// wake ends the wait of all. It is called after each success that shows that the cluster has a
// leader.
func (w *waiters) wake() {
	if w.count.Load() == 0 {
		return
	}
	w.mu.Lock()
	defer w.mu.Unlock()
	close(w.served)
	w.served = make(chan struct{})
}

// sharedWait returns how long each of count requests waits in place of d.
func sharedWait(d time.Duration, count int) time.Duration {
	if count <= maxFastWaiters {
		return d
	}
	return max(d, min(d*time.Duration(count/maxFastWaiters), maxWait))
}

// waitWithOthers waits for d or, if many requests do, for longer, but at most for half of the time
// until end.
func (r *Router) waitWithOthers(ctx context.Context, end time.Time, d time.Duration) error {
	long, served := r.waiters.enter(d)
	defer r.waiters.leave()
	if !end.IsZero() {
		long = max(d, min(long, time.Until(end)/2))
	}
	return r.wait(ctx, end, long, served)
}

// wait waits for d or until wake is closed. It returns an error when ctx or the Router ends; end may be zero.
//
// If there is no time for an attempt after d, it returns an error at end, so that a call does not end just before its
// deadline. It does so at once if end is still far away, as when a member asks for a pause of a minute.
func (r *Router) wait(ctx context.Context, end time.Time, d time.Duration, wake <-chan struct{}) error {
	if left := time.Until(end); !end.IsZero() && left < d+max(minAttempt, d/2) {
		if left > maxIdleEnd {
			return context.DeadlineExceeded
		}
		return r.await(ctx, end, nil)
	}
	t := time.NewTimer(d)
	defer t.Stop()
	select {
	case <-t.C:
		return nil
	case <-wake:
		return nil
	case <-ctx.Done():
		return ctx.Err()
	case <-r.ctx.Done():
		return ErrClosed
	}
}

// await waits for done. It returns an error when ctx or the Router ends, or at end unless that is
// zero.
func (r *Router) await(ctx context.Context, end time.Time, done <-chan struct{}) error {
	if !end.IsZero() {
		var cancel context.CancelFunc
		ctx, cancel = context.WithDeadline(ctx, end)
		defer cancel()
	}
	select {
	case <-done:
		return nil
	case <-ctx.Done():
		return ctx.Err()
	case <-r.ctx.Done():
		return ErrClosed
	}
}

// ErrClosed is the cause of the ErrCanceled that a request after Close returns.
var ErrClosed = errors.New("the client is closed")

func errClosed() *kverr.Error {
	return kverr.ErrCanceled.Withf("not sent").WithCause(ErrClosed).WithOutcome(kverr.NotDone)
}
