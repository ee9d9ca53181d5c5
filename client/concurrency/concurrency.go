// Package concurrency has locks and elections for programs that use the same kv cluster.
//
// Its types forward to those of the same names in package client, which describe the guarantees and the errors.
package concurrency

import (
	"context"
	"iter"
	"time"

	"kv/client"
)

// The errors of sessions, locks and elections.
var (
	ErrSessionLost   = client.ErrSessionLost
	ErrSessionClosed = client.ErrSessionClosed
	ErrLocked        = client.ErrLocked
	ErrNotLocked     = client.ErrNotLocked
	ErrNotElected    = client.ErrNotElected
)

// Session is a lease that is kept alive while the program runs and reaches the cluster; see [client.Session].
type Session struct{ session *client.Session }

// NewSession grants a lease of ttl and renews it until Close.
func NewSession(ctx context.Context, c *client.Client, ttl time.Duration) (*Session, error) {
	s, err := c.NewSession(ctx, ttl)
	if err != nil {
		return nil, err
	}
	return &Session{s}, nil
}

// Lease returns the lease of the session.
func (s *Session) Lease() client.LeaseID { return s.session.Lease() }

// Done is closed when the session ends.
func (s *Session) Done() <-chan struct{} { return s.session.Done() }

// Err returns nil until the session has ended, and then why.
func (s *Session) Err() error { return s.session.Err() }

// Close ends the session and revokes the lease, which deletes its keys, even if ctx has ended.
func (s *Session) Close(ctx context.Context) error { return s.session.Close(ctx) }

// Mutex is a fair lock that at most one session of a cluster holds; see [client.Mutex].
type Mutex struct{ mutex *client.Mutex }

// NewMutex returns a lock without locking it.
func NewMutex(s *Session, name string) *Mutex { return &Mutex{client.NewMutex(s.session, name)} }

// Lock waits until the lock is held.
func (m *Mutex) Lock(ctx context.Context) error { return m.mutex.Lock(ctx) }

// TryLock is Lock, but returns ErrLocked if another holds the lock or waits for it.
func (m *Mutex) TryLock(ctx context.Context) error { return m.mutex.TryLock(ctx) }

// Unlock releases the lock, even if ctx has ended.
func (m *Mutex) Unlock(ctx context.Context) error { return m.mutex.Unlock(ctx) }

// Token returns the fencing token, or 0 while the lock is not held.
func (m *Mutex) Token() uint64 { return m.mutex.Token() }

// Held is the condition of a transaction that the lock is held.
func (m *Mutex) Held() client.Compare { return m.mutex.Held() }

// Election elects a leader among sessions; see [client.Election].
type Election struct{ election *client.Election }

// NewElection returns an election without becoming a candidate.
func NewElection(s *Session, name string) *Election {
	return &Election{client.NewElection(s.session, name)}
}

// Campaign waits until this is the leader. Leader and Observe show the value to others.
func (e *Election) Campaign(ctx context.Context, value []byte) error {
	return e.election.Campaign(ctx, value)
}

// Proclaim changes the value of the leader.
func (e *Election) Proclaim(ctx context.Context, value []byte) error {
	return e.election.Proclaim(ctx, value)
}

// Resign makes the next candidate the leader, even if ctx has ended.
func (e *Election) Resign(ctx context.Context) error { return e.election.Resign(ctx) }

// Token returns the fencing token, or 0 while this is not the leader.
func (e *Election) Token() uint64 { return e.election.Token() }

// Held is the condition of a transaction that this is the leader.
func (e *Election) Held() client.Compare { return e.election.Held() }

// Leader returns the key of the leader, or ErrNotElected if there is none.
func (e *Election) Leader(ctx context.Context) (client.KeyValue, error) {
	return e.election.Leader(ctx)
}

// Observe yields the key of the leader, and again after each change of the leader or of its value.
func (e *Election) Observe(ctx context.Context) iter.Seq2[client.KeyValue, error] {
	return e.election.Observe(ctx)
}
