package concurrency_test

import (
	"context"
	"errors"
	"fmt"
	"sync/atomic"
	"testing"
	"time"

	"kv/client"
	"kv/client/concurrency"
	"kv/client/internal/worldtest"
	"kv/internal/test/must"
	kvv1 "kv/proto/kv/v1"
)

// waitForLock calls Lock in the background, and returns when that call waits for its turn.
func waitForLock(ctx context.Context, m *concurrency.Mutex) <-chan error {
	result := make(chan error, 1)
	go func() { result <- m.Lock(ctx) }()
	time.Sleep(time.Second)
	return result
}

func TestLockHasOneHolder(t *testing.T) {
	t.Parallel()
	onBothAPIs(t, 1, nil, func(t *testing.T, w *world) {
		ctx, c := within(t, time.Minute), w.Dial()
		s := w.session(c)
		holder := concurrency.NewMutex(s, "q")
		second, third := concurrency.NewMutex(s, "q"), concurrency.NewMutex(s, "q")
		must.Do(holder.Lock(ctx))

		lease := must.Get(c.Grant(ctx, time.Hour)).ID
		heir := must.Get(concurrency.NewSession(ctx, c, 0, concurrency.WithExistingLease(lease)))
		defer heir.Close(ctx)
		if err := concurrency.NewMutex(heir, "q").TryLock(ctx); !errors.Is(err, concurrency.ErrLocked) {
			t.Fatalf("a session that takes over one lease must not take the lock of another: %v", err)
		}

		// Another program deletes the key of the third call. Then the second call gives up, which wakes the third.
		impatient, giveUp := context.WithCancel(ctx)
		waitForLock(impatient, second)
		locked := waitForLock(ctx, third)
		must.Get(w.Other.Delete(ctx, w.Keys("q/")[2]))
		giveUp()
		time.Sleep(time.Second)
		if len(locked) > 0 {
			t.Fatalf("the lock is still held, but a waiter whose key was deleted has stopped waiting: %v", <-locked)
		}

		must.Do(holder.Unlock(ctx))
		must.Do(<-locked)
		if w.isHeld(holder) || w.isHeld(second) || !w.isHeld(third) {
			t.Error("the condition Held must be true for the holder, and for nobody else")
		}
	})
}

// The key of a lock of etcd's clients is empty, and is named by its lease in hexadecimal.
func TestLockOfAnEtcdClientExcludesAMutex(t *testing.T) {
	t.Parallel()
	onBothAPIs(t, 1, nil, func(t *testing.T, w *world) {
		lease := must.Get(w.Other.GrantID(t.Context(), 0xab, time.Hour)).ID
		must.Get(w.Other.Put(t.Context(), "q/ab", nil, client.WithLease(lease)))
		err := concurrency.NewMutex(w.session(w.Dial()), "q").TryLock(t.Context())
		if !errors.Is(err, concurrency.ErrLocked) {
			t.Errorf("a client of etcd holds the lock, but TryLock returns %v", err)
		}
	})
}

// A candidate of etcd's clients writes its value to a key that is named by its lease in hexadecimal.
func TestLeaderOfAnEtcdClientExcludesACandidate(t *testing.T) {
	t.Parallel()
	onBothAPIs(t, 1, nil, func(t *testing.T, w *world) {
		ctx, etcd := t.Context(), worldtest.NewClient(t, w.Addresses(), worldtest.LikeEtcd()...)
		lease := must.Get(etcd.Grant(ctx, time.Hour)).ID
		must.Get(etcd.Put(ctx, fmt.Sprintf("boss/%x", uint64(lease)), []byte("etcd"), client.WithLease(lease)))
		election := concurrency.NewElection(w.session(w.Dial()), "boss")
		if err := election.Campaign(within(t, time.Second), []byte("kv")); !errors.Is(err, client.ErrTimeout) {
			t.Fatalf("a client of etcd leads, but Campaign returns %v", err)
		}
		if leader, err := election.Leader(ctx); string(leader.Value) != "etcd" {
			t.Errorf("the leader is %+v, %v", leader, err)
		}
		must.Get(etcd.Revoke(ctx, lease))
		must.Do(election.Campaign(within(t, time.Second), []byte("kv")))
	})
}

// Another client has deleted the key of the leader.
func TestFormerLeaderCannotProclaim(t *testing.T) {
	t.Parallel()
	onKVAPI(t, func(t *testing.T, w *world) {
		ctx, election := t.Context(), concurrency.NewElection(w.session(w.Dial()), "e")
		must.Do(election.Campaign(ctx, nil))
		must.Get(w.Other.DeleteRange(ctx, client.Prefix("e/")))
		err := election.Proclaim(ctx, []byte("v"))
		if !errors.Is(err, concurrency.ErrNotElected) || len(w.Keys("e/")) > 0 {
			t.Errorf("Proclaim returns %v, and the keys are %v", err, w.Keys("e/"))
		}
		if token := election.Token(); token != 0 {
			t.Errorf("the former leader still has the token %d", token)
		}
	})
}

// After the proclamation, the leader's key has changed later than the waiter's. The client reads the queue with a
// transaction, or with a list if the store refuses that.
func TestLeaderStaysLeaderWhenItProclaims(t *testing.T) {
	t.Parallel()
	onBothAPIs(t, 1, nil, func(t *testing.T, w *world) {
		var refusal error
		c := w.DialWithAnswers(func(req any) error {
			if _, isTxn := req.(*kvv1.TxnRequest); isTxn {
				return refusal
			}
			return nil
		})
		ctx, s := t.Context(), w.session(c)
		election := concurrency.NewElection(s, "e")
		must.Do(election.Campaign(ctx, nil))
		waitForLock(ctx, concurrency.NewMutex(w.session(w.Other), "e"))
		must.Do(election.Proclaim(ctx, []byte("v")))
		for _, refusal = range []error{nil, client.ErrResultTooLarge} {
			if leader, err := election.Leader(ctx); leader.Lease != s.Lease() {
				t.Errorf("a leader must keep its place and its lease, but others see %+v, %v", leader, err)
			}
		}
	})
}

// Before the first call of Lock learns that it has the lock, its key is deleted, and a second call gets the lock.
func TestLateLockKeepsTheTokenOfTheHolder(t *testing.T) {
	t.Parallel()
	onKVAPI(t, func(t *testing.T, w *world) {
		var m *concurrency.Mutex
		ctx, overtaken := t.Context(), false
		c := w.DialWithAnswers(func(req any) error {
			if _, reads := req.(*kvv1.TxnRequest); !reads || overtaken {
				return nil
			}
			overtaken = true
			must.Get(w.Other.DeleteRange(ctx, client.Prefix("q/")))
			return m.Lock(ctx)
		})
		m = concurrency.NewMutex(w.session(c), "q")
		must.Do(m.Lock(ctx))
		if !w.isHeld(m) {
			t.Error("a call that has lost the lock has replaced the token of the holder")
		}
	})
}

// Before Unlock gets its answer, another goroutine gets the lock with the same Mutex.
func TestSlowUnlockKeepsTheTokenOfTheNextHolder(t *testing.T) {
	t.Parallel()
	onKVAPI(t, func(t *testing.T, w *world) {
		var m *concurrency.Mutex
		ctx := t.Context()
		c := w.DialWithAnswers(func(req any) error {
			if _, isTxn := req.(*kvv1.TxnRequest); isTxn && isWrite(req) {
				return m.Lock(ctx)
			}
			return nil
		})
		m = concurrency.NewMutex(w.session(c), "q")
		must.Do(m.Lock(ctx))
		must.Do(m.Unlock(ctx))
		if m.Token() == 0 || !w.isHeld(m) {
			t.Error("the call of the former holder has removed the token of the next one")
		}
	})
}

// The holder keeps the lock, so only the end of the waiter's own session can end its wait.
func TestWaitEndsWithItsSessionOrClient(t *testing.T) {
	t.Parallel()
	onKVAPI(t, func(t *testing.T, w *world) {
		ctx, c := t.Context(), w.Dial()
		must.Do(concurrency.NewMutex(w.session(w.Other), "q").Lock(ctx))
		for _, want := range []error{concurrency.ErrSessionClosed, concurrency.ErrSessionLost} {
			s := w.session(c)
			locked := waitForLock(ctx, concurrency.NewMutex(s, "q"))
			if want == concurrency.ErrSessionClosed {
				must.Do(s.Close(ctx))
			} else {
				must.Do(c.Close())
			}
			time.Sleep(time.Second)
			if len(locked) == 0 || !errors.Is(s.Err(), want) {
				t.Fatalf("want %q; the session reports %v, and Lock has returned: %t", want, s.Err(), len(locked) > 0)
			}
			if err := <-locked; !errors.Is(err, want) && !errors.Is(err, client.ErrClosed) {
				t.Errorf("Lock returns %v, want %q", err, want)
			}
		}
	})
}

// The holder unlocks when the waiter has read the queue, but has not begun to watch it.
func TestWaiterMissesNoUnlock(t *testing.T) {
	t.Parallel()
	onBothAPIs(t, 1, nil, func(t *testing.T, w *world) {
		ctx, holder := within(t, time.Minute), concurrency.NewMutex(w.session(w.Other), "q")
		must.Do(holder.Lock(ctx))
		c := w.DialWithAnswers(func(req any) error {
			if _, reads := req.(*kvv1.TxnRequest); reads && holder.Token() != 0 {
				return holder.Unlock(ctx)
			}
			return nil
		})
		if err := concurrency.NewMutex(w.session(c), "q").Lock(ctx); err != nil {
			t.Errorf("a waiter has missed an unlock between its read and its watch: %v", err)
		}
	})
}

func TestObserverMissesNoChangeWhileItIsBusy(t *testing.T) {
	t.Parallel()
	onBothAPIs(t, 1, nil, func(t *testing.T, w *world) {
		ctx, election := within(t, 10*time.Second), concurrency.NewElection(w.session(w.Dial()), "e")
		must.Do(election.Campaign(ctx, []byte("leader")))
		for leader, err := range election.Observe(ctx) {
			if err != nil {
				t.Fatalf("an observer still shows a leader that has resigned: %v", err)
			}
			if leader.Key == "" {
				break
			}
			must.Do(election.Resign(ctx))
		}
	})
}

// The answer to the first renewal takes longer than the lease lasts.
func TestSessionBeginsWithALiveLease(t *testing.T) {
	t.Parallel()
	onBothAPIs(t, 1, nil, func(t *testing.T, w *world) {
		const ttl = 2 * time.Second
		ctx, delayed := t.Context(), false
		c := w.DialWithAnswers(func(req any) error {
			if _, renews := req.(*kvv1.KeepAliveLeaseRequest); renews && !delayed {
				delayed = true
				time.Sleep(ttl + time.Second)
			}
			return nil
		})
		s := must.Get(concurrency.NewSession(ctx, c, ttl))
		defer s.Close(ctx)
		if _, err := w.Other.LeaseInfo(ctx, s.Lease()); err != nil {
			t.Errorf("a session has begun with a lease that had expired: %v", err)
		}
	})
}

// The answer to the first renewal takes a second, and no later renewal succeeds.
func TestNewSessionEndsNoLaterThanItsLease(t *testing.T) {
	t.Parallel()
	onKVAPI(t, func(t *testing.T, w *world) {
		const ttl = 2 * time.Second
		var renewed time.Time
		c := w.DialWithAnswers(func(req any) error {
			if _, renews := req.(*kvv1.KeepAliveLeaseRequest); !renews {
				return nil
			}
			if !renewed.IsZero() {
				return client.ErrInvalid
			}
			renewed = time.Now()
			time.Sleep(time.Second)
			return nil
		})
		s := must.Get(concurrency.NewSession(t.Context(), c, ttl))
		defer s.Close(t.Context())
		<-s.Done()
		if lasted := time.Since(renewed); lasted > ttl {
			t.Errorf("a session has lasted for %v after the renewal of a lease of %v", lasted, ttl)
		}
	})
}

// The first renewal fails. Only the caller knows of a lease that it has given, and nobody knows of a new one.
func TestSessionThatCannotBeginRevokesOnlyItsOwnLease(t *testing.T) {
	t.Parallel()
	onKVAPI(t, func(t *testing.T, w *world) {
		ctx := t.Context()
		c := w.DialWithAnswers(func(req any) error {
			if _, renews := req.(*kvv1.KeepAliveLeaseRequest); renews {
				return client.ErrPermissionDenied
			}
			return nil
		})
		given := must.Get(c.Grant(ctx, time.Hour)).ID
		for _, opts := range [][]concurrency.SessionOption{nil, {concurrency.WithExistingLease(given)}} {
			_, err := concurrency.NewSession(ctx, c, time.Hour, opts...)
			if !errors.Is(err, client.ErrPermissionDenied) {
				t.Fatalf("NewSession returns %v", err)
			}
		}
		time.Sleep(time.Second)
		if left := must.Get(w.Other.LeaseIDs(ctx)); len(left) != 1 || left[0] != given {
			t.Errorf("the leases are %v, want only %d", left, given)
		}
	})
}

// A program may close its client as soon as any call of Close has returned.
func TestSecondCloseWaitsForTheFirst(t *testing.T) {
	t.Parallel()
	onKVAPI(t, func(t *testing.T, w *world) {
		var revoked atomic.Bool
		s := w.session(w.DialWithAnswers(func(req any) error {
			if _, revokes := req.(*kvv1.RevokeLeaseRequest); revokes {
				time.Sleep(time.Second)
				revoked.Store(true)
			}
			return nil
		}))
		first := make(chan error, 1)
		go func() { first <- s.Close(t.Context()) }()
		<-s.Done()
		if err := s.Close(t.Context()); err != nil || !revoked.Load() {
			t.Errorf("the second Close returns %v; the first has got its answer: %t", err, revoked.Load())
		}
		must.Do(<-first)
	})
}
