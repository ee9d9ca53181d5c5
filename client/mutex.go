package client

import (
	"context"

	"kv/proto/kverr"
)

var (
	// ErrLocked: another holds the lock, or waits for it.
	ErrLocked error = &kverr.Error{Reason: "LOCKED", Outcome: kverr.NotDone, Text: "the lock is already held"}
	// ErrNotLocked: the Mutex does not hold the lock, or has lost it because another client deleted its
	// key.
	ErrNotLocked error = &kverr.Error{Reason: "NOT_LOCKED", Outcome: kverr.NotDone, Text: "the lock is not held"}
)

// Mutex is a lock that at most one session of a cluster holds, as long as that session lives.
// Waiters get it in the order in which they came. Its methods are safe for concurrent use; like a
// sync.Mutex it is not reentrant. It shares its queue with the locks of etcd's clients that have the
// same name.
//
// A holder must stop when its session ends (Session.Done). It may notice that late, for example if
// the process was paused. So protect the data that belongs to the lock: in kv with the condition
// Held in each transaction, elsewhere with the Token.
type Mutex struct{ queue queue }

// NewMutex returns a lock without locking it. Its keys are NAME/LEASE-NUMBER.
func NewMutex(s *Session, name string) *Mutex {
	return &Mutex{queue{session: s, name: name, notHeld: ErrNotLocked}}
}

// Lock waits until the lock is held. Only ctx bounds the wait for other holders. Errors: that of
// the session if it has ended, ErrTimeout and ErrCanceled when ctx ends, and those of an
// unavailable cluster.
func (m *Mutex) Lock(ctx context.Context) error { return m.queue.enter(ctx, nil, true) }

// TryLock is Lock, but returns ErrLocked if another holds the lock or waits for it.
func (m *Mutex) TryLock(ctx context.Context) error { return m.queue.enter(ctx, nil, false) }

// Unlock releases the lock. Errors: ErrNotLocked, that of the session if it has ended, and those of
// Txn. After one of Txn the lock is still held.
func (m *Mutex) Unlock(ctx context.Context) error { return m.queue.exit(ctx) }

// Token returns the fencing token: each holder has a higher one than those before. It is 0 while
// the lock is not held.
func (m *Mutex) Token() uint64 { return m.queue.getToken() }

// Held is the condition of a transaction that the lock is held.
func (m *Mutex) Held() Compare { return m.queue.held() }
