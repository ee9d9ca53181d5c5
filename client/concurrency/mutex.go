package concurrency

import (
	"context"

	"kv/client"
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
// sync.Mutex it is not reentrant. It shares its queue with the locks and elections of etcd's clients
// that have the same name.
//
// A holder must stop when its session ends (Session.Done). It may notice that late, for example if
// the process was paused. So protect the data that belongs to the lock: in kv with the condition
// Held in each transaction, elsewhere with the Token.
//
// Like a sync.Mutex, it does not belong to a goroutine: Unlock, Token and Held are about the last Lock that has
// succeeded. If other clients may delete its keys, give each goroutine a Mutex of its own, so that one that has lost
// the lock cannot act for the next holder.
type Mutex struct{ queue queue }

// NewMutex returns a lock without locking it. Its keys are NAME/LEASE-NUMBER.
func NewMutex(s *Session, name string) *Mutex {
	return &Mutex{queue{session: s, name: name, notHeld: ErrNotLocked}}
}

// Lock waits until the lock is held. Only ctx bounds the wait for other holders. Errors: that of
// the session if it has ended, ErrTimeout and ErrCanceled when ctx ends, and those of an
// unavailable cluster. After an error the call leaves the queue, in the background if need be.
func (m *Mutex) Lock(ctx context.Context) error { return m.queue.enter(ctx, nil, true) }

// TryLock is Lock, but returns ErrLocked if another holds the lock or waits for it.
func (m *Mutex) TryLock(ctx context.Context) error { return m.queue.enter(ctx, nil, false) }

// Unlock releases the lock, even if ctx has ended, so `defer m.Unlock(ctx)` is safe.
//
// If ctx has ended, a timeout of the client (WithTimeout or WithConnectTimeout) is over, or the outcome of the release
// is unknown, Unlock tries for 2 s with a context of its own. If that fails, too, it sets Token to 0, goes on in the
// background while the session lives, and returns nil. It only ever deletes the key of the Lock that held the Mutex
// when Unlock was called.
//
// Errors: ErrNotLocked, that of the session if it has ended, and those of Txn. After one of Txn the lock is still
// held, and this call releases nothing later.
func (m *Mutex) Unlock(ctx context.Context) error { return m.queue.exit(ctx) }

// Token returns the fencing token of the last Lock: each holder has a higher one than those before. It is 0 before
// Lock, after Unlock, and once the session has ended.
//
// Token does not ask the cluster, so it stays the same when another client deletes the holder's key. To learn whether
// the lock is still held, put Held in a transaction.
func (m *Mutex) Token() uint64 { return m.queue.token() }

// Held is the condition of a transaction that the lock is held. It is false in any cluster but that of the session.
func (m *Mutex) Held() client.Compare { return m.queue.isHeld() }
