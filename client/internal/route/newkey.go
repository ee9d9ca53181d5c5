package route

import (
	"context"
	"time"

	"kv/proto/kverr"
)

// Key describes the private key in a client's credentials file.
type Key struct {
	Version uint64    // rises each time the file has another key
	Written time.Time // the modification time of the file when it got this key; zero for the first key
}

// FollowKey must be called before the first request. read reads the credentials file.
func (r *Router) FollowKey(read func() Key) { r.readKey = read }

// AwaitKeyAfterRefusal must be called before the first request. await gives a pipe some time to deliver a new key.
func (r *Router) AwaitKeyAfterRefusal(await func(context.Context)) { r.awaitKey = await }

// awaitNewKey waits for a new key if a member has refused the client, so that the request would fail without one. It
// leaves half of the time for the next attempt, or for the report of the refusal.
func (r *Router) awaitNewKey(ctx context.Context, timeLeft time.Duration, e *kverr.Error) {
	if r.awaitKey != nil && e.Is(kverr.ErrUnauthenticated) {
		ctx, cancel := context.WithTimeout(ctx, timeLeft/2)
		defer cancel()
		defer context.AfterFunc(r.ctx, cancel)()
		r.awaitKey(ctx)
	}
}

// reconnectForNewKey returns e, the error of an attempt, unless the member has refused a key that the file no longer
// has. A connection keeps the key of its handshake, so all connections are closed then, and the request is tried again.
func (r *Router) reconnectForNewKey(c *conn, e *kverr.Error) *kverr.Error {
	if r.readKey == nil || !e.Is(kverr.ErrUnauthenticated) {
		return e
	}
	version := r.readKey().Version
	if version == c.keyVersion {
		return e
	}
	for _, old := range r.pool.useKey(version) {
		old.close()
	}
	return kverr.ErrLostConnection.Withf("the credentials file has a new key").WithOutcome(e.Outcome)
}

// useKey empties the pool if a version of the key is new, and returns the connections that it had.
func (p *pool) useKey(version uint64) (old map[string]*conn) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.conns != nil && version > p.keyVersion.Load() {
		old, p.conns = p.conns, make(map[string]*conn)
		p.keyVersion.Store(version)
	}
	return old
}

// checkSameKey returns an error if a write may have been executed, and its key was refused or replaced meanwhile.
// The new key may be a new user's, and the store keeps the request IDs of each user apart: it would write twice.
func (r *Router) checkSameKey(q *request, a *attempts) *kverr.Error {
	mayBeDone := q.Kind == Write && (a.mayHaveSucceeded || q.open.count() > 0)
	if !mayBeDone || r.readKey == nil {
		return nil
	}
	if r.pool.keyVersion.Load() != q.keyVersion || r.readKey().Written.After(q.began) {
		return kverr.ErrLostConnection.Withf("the client changed to a new key before the write was answered")
	}
	return nil
}
