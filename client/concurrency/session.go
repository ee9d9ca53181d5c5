// Package concurrency coordinates programs that use the same kv cluster. Update changes keys without losing the changes
// of others, Register announces a program while it runs, and Mutex and Election let one program act at a time.
package concurrency

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"sync"
	"sync/atomic"
	"time"

	"kv/client"
	"kv/client/internal/route"
	"kv/internal/wait"
)

// Session.Err wraps one of these.
var (
	// ErrSessionLost: the lease of the session has ended, or may have ended.
	ErrSessionLost = errors.New("the session is lost")
	// ErrSessionClosed: Close was called.
	ErrSessionClosed = errors.New("the session is closed")
)

// Session is a lease that is kept alive while the program runs and reaches the cluster. Mutex and
// Election build on it. Its methods are safe for concurrent use.
//
// The session ends when its lease does. If the cluster cannot be reached, it ends when the lease
// may have ended: its time to live after the start of the last successful renewal, by the local
// monotonic clock. It also ends when a renewal finds that the cluster was replaced, as by a
// restore, and when its Client reconnects or is closed. From then on other sessions may hold its locks. A program
// that was paused notices that late; see Mutex.Held for the protection against it.
type Session struct {
	client *client.Client
	router *route.Router // of the client
	lease  client.LeaseID
	keys   atomic.Uint64 // the number in the last key that it has put into a queue
	// cluster is the ID of the cluster that has the lease.
	cluster string
	// takenOver is the revision at which the session took over an existing lease; 0 for a new lease.
	takenOver uint64

	ctx context.Context // ends with the session; the cause is Err
	end context.CancelCauseFunc

	mu         sync.Mutex // orders Close against the start of a goroutine
	background sync.WaitGroup
	closed     chan struct{} // guarded by mu; nil before the first Close, and closed when that returns
}

// SessionOption changes how a Session begins.
type SessionOption func(*sessionConfig)

type sessionConfig struct{ lease client.LeaseID }

// WithExistingLease takes over a lease, such as that of an earlier run of the program, in place of granting one.
// That lease keeps its time to live. The earlier run loses a lock or an election when this session asks for it. With 0,
// NewSession grants a lease as usual.
func WithExistingLease(id client.LeaseID) SessionOption {
	return func(s *sessionConfig) { s.lease = id }
}

// NewSession grants a lease of ttl, 100 ms to 285 years, and renews it every third of ttl. Close
// ends the session. Errors: those of Client.Grant, and with WithExistingLease those of Client.KeepAlive.
func NewSession(ctx context.Context, c *client.Client, ttl time.Duration, opts ...SessionOption) (*Session, error) {
	var cfg sessionConfig
	for _, o := range opts {
		o(&cfg)
	}
	existing := cfg.lease
	for {
		s := &Session{client: c, router: route.OfClient(c), lease: existing}
		if existing == 0 {
			r, err := c.Grant(ctx, ttl)
			if err != nil {
				return nil, err
			}
			s.lease = r.ID
		}
		// Grant may have taken longer than the lease lasts, as in a failover. Only a renewal shows
		// that it still exists.
		renewed, left := time.Now(), s.router.Left()
		k, err := c.KeepAlive(ctx, s.lease)
		switch {
		case errors.Is(err, client.ErrLeaseNotFound) && existing == 0:
		case err != nil:
			if existing == 0 {
				s.revokeUnused()
			}
			return nil, err
		case time.Since(renewed) < k.TTL:
			if existing != 0 {
				s.takenOver = k.Revision
				s.keys.Store(rand.Uint64N(1 << 62)) // a late deletion by the earlier owner must not hit a key of ours
			}
			s.cluster = k.ClusterID
			s.start(renewed, k.TTL, s.renew)
			s.endWithClient(left)
			return s, nil
		}
	}
}

// revokeUnused revokes in the background a lease that the caller has not learned of. If that fails, the lease ends by
// itself.
func (s *Session) revokeUnused() {
	s.router.Go(func(ctx context.Context) { _, _ = s.client.Revoke(ctx, s.lease) })
}

// endWithClient makes Client.Close end the session, whose lease can no longer be renewed then. The session also
// ends when left is closed: the client's new cluster may have the lease, but not the locks.
func (s *Session) endWithClient(left <-chan struct{}) {
	closed := client.ErrCanceled.Withf("cannot renew its lease").WithCause(client.ErrClosed).WithOutcome(client.NotDone)
	lost := fmt.Errorf("%w: %w", ErrSessionLost, closed)
	isOpen := s.router.Go(func(open context.Context) {
		select {
		case <-open.Done():
			s.end(lost)
		case <-left:
			s.end(fmt.Errorf("%w: %w", ErrSessionLost, client.ErrClusterMismatch.Withf("the cluster was replaced")))
		case <-s.ctx.Done():
		}
	})
	if !isOpen {
		s.end(lost)
	}
}

// renew renews the lease, and returns its new time to live. It ends the session if another cluster has taken the place
// of its own, because others can get its locks there at once. Only a request that has ended shows that, so a request
// does not last for the whole of a long time to live.
func (s *Session) renew(ctx context.Context) (time.Duration, error) {
	ctx, cancel := context.WithTimeout(ctx, s.requestTimeout())
	defer cancel()
	ctx = route.OnReplaced(ctx, func(err error) { s.end(fmt.Errorf("%w: %w", ErrSessionLost, err)) })
	k, err := s.client.KeepAlive(ctx, s.lease)
	return k.TTL, err
}

// requestTimeout bounds a request that no caller waits for. A short timeout of the client does not shorten it.
func (s *Session) requestTimeout() time.Duration {
	timeout, _ := s.client.Timeout()
	return max(timeout, route.DefaultTimeout)
}

// start begins to renew the lease, which lasts for ttl after renewed.
func (s *Session) start(renewed time.Time, ttl time.Duration, renew func(context.Context) (time.Duration, error)) {
	s.ctx, s.end = context.WithCancelCause(context.Background())
	s.background.Go(func() { s.keepAlive(renewed, ttl, renew) })
}

// keepAlive renews the lease until the session ends. renew returns the new time to live.
func (s *Session) keepAlive(renewed time.Time, ttl time.Duration, renew func(context.Context) (time.Duration, error)) {
	expiry := time.AfterFunc(time.Until(renewed.Add(ttl)), func() {
		s.end(fmt.Errorf("%w: its lease was not renewed in time", ErrSessionLost))
	})
	defer expiry.Stop()
	next := renewed.Add(ttl / 3)
	for wait.Sleep(s.ctx, time.Until(next)) {
		now := time.Now()
		ctx, cancel := context.WithDeadline(s.ctx, renewed.Add(ttl))
		newTTL, err := renew(ctx)
		cancel()
		switch {
		case err == nil && !expiry.Stop():
			return // the answer came too late
		case err == nil:
			renewed, ttl = now, newTTL
			next = renewed.Add(ttl / 3)
			expiry.Reset(time.Until(renewed.Add(ttl)))
		case errors.Is(err, client.ErrLeaseNotFound), errors.Is(err, client.ErrClosed):
			s.end(fmt.Errorf("%w: %w", ErrSessionLost, err))
			return
		default:
			next = time.Now().Add(min(250*time.Millisecond, ttl/10))
		}
	}
}

// spawn runs a function in the background, unless the session has ended. The function must return when it ends.
func (s *Session) spawn(run func()) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.ctx.Err() == nil {
		s.background.Go(run)
	}
}

// Lease returns the lease of the session. A key that is attached to it lives as long as the
// session.
func (s *Session) Lease() client.LeaseID { return s.lease }

// Done is closed when the session ends.
func (s *Session) Done() <-chan struct{} { return s.ctx.Done() }

// Err returns nil until the session has ended, and then an error that wraps ErrSessionLost or
// ErrSessionClosed.
func (s *Session) Err() error {
	if s.ctx.Err() == nil {
		return nil
	}
	return context.Cause(s.ctx)
}

// Close ends the session and revokes the lease, which deletes its keys. If ctx has ended, it tries for 2 s with a
// context of its own, so `defer s.Close(ctx)` is safe. After an error the lease ends by itself. A second Close only
// waits for the first one, and returns nil.
func (s *Session) Close(ctx context.Context) error {
	s.mu.Lock()
	first := s.closed == nil
	if first {
		s.closed = make(chan struct{})
		s.end(ErrSessionClosed)
	}
	closed := s.closed
	s.mu.Unlock()
	if !first {
		awaitClosed(ctx, closed)
		return nil
	}
	defer close(closed)
	s.background.Wait()
	return s.revoke(ctx)
}

// awaitClosed waits until a channel is closed, but no longer than cleanupTimeout after ctx has ended.
func awaitClosed(ctx context.Context, closed <-chan struct{}) {
	select {
	case <-closed:
		return
	case <-ctx.Done():
	}
	select {
	case <-closed:
	case <-time.After(cleanupTimeout):
	}
}

func (s *Session) revoke(ctx context.Context) error {
	_, err := s.client.Revoke(ctx, s.lease)
	if err != nil && ctx.Err() != nil {
		own, cancel := cleanupContext(ctx)
		defer cancel()
		first := err
		_, err = s.client.Revoke(own, s.lease)
		if err != nil && !errors.Is(err, client.ErrLeaseNotFound) && client.OutcomeOf(first) == client.Unknown {
			return first
		}
	}
	if errors.Is(err, client.ErrLeaseNotFound) {
		return nil
	}
	return err
}

// bind returns a context that also ends with the session.
func (s *Session) bind(ctx context.Context) (context.Context, context.CancelFunc) {
	ctx, cancel := context.WithCancel(ctx)
	stop := context.AfterFunc(s.ctx, cancel)
	return ctx, func() { stop(); cancel() }
}

// reason returns err or, if the session has ended, why. An error about the lease ends it.
func (s *Session) reason(err error) error {
	if errors.Is(err, client.ErrLeaseNotFound) {
		s.end(fmt.Errorf("%w: %w", ErrSessionLost, err))
	}
	if s.ctx.Err() != nil {
		return s.Err()
	}
	return err
}
