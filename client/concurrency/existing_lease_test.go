package concurrency_test

import (
	"errors"
	"testing"
	"time"

	"kv/client"
	"kv/client/concurrency"
)

// The key of the earlier run must neither block the new one, nor pass for its own.
func TestSessionWithExistingLease(t *testing.T) {
	t.Parallel()
	ctx, c := within(t, time.Minute), dial(t)
	lock := func(opts ...concurrency.SessionOption) (*concurrency.Session, *concurrency.Mutex) {
		s, err := concurrency.NewSession(ctx, c, time.Minute, opts...)
		if err != nil {
			t.Fatal(err)
		}
		t.Cleanup(func() { s.Close(ctx) })
		m := concurrency.NewMutex(s, t.Name())
		if err := m.TryLock(ctx); err != nil {
			t.Fatal(err)
		}
		return s, m
	}
	first, before := lock()
	second, after := lock(concurrency.WithExistingLease(first.Lease()))
	if second.Lease() != first.Lease() || after.Token() <= before.Token() {
		t.Errorf("lease %d and token %d follow %d and %d", second.Lease(), after.Token(), first.Lease(), before.Token())
	}
	if err := concurrency.NewMutex(second, t.Name()).TryLock(ctx); !errors.Is(err, concurrency.ErrLocked) {
		t.Errorf("the session takes the lock from itself: %v", err)
	}
	if err := before.Unlock(ctx); !errors.Is(err, concurrency.ErrNotLocked) {
		t.Errorf("the earlier run unlocks: %v", err)
	}
	if err := after.Unlock(ctx); err != nil {
		t.Error(err)
	}
	_, err := concurrency.NewSession(ctx, c, time.Minute, concurrency.WithExistingLease(1<<40))
	if !errors.Is(err, client.ErrLeaseNotFound) {
		t.Errorf("a lease that does not exist: %v", err)
	}
}
