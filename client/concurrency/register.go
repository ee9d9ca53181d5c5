package concurrency

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"time"

	"kv/client"
	"kv/client/mirror"
	"kv/internal/wait"
	"kv/proto/kverr"
)

var (
	// ErrKeyTaken: another program that is alive holds the key, or the key exists without a lease.
	ErrKeyTaken error = errKeyTaken
	// ErrRegistrationClosed: Registration.Close was called.
	ErrRegistrationClosed = errors.New("the registration is closed")
)

var errKeyTaken = &kverr.Error{Reason: "KEY_TAKEN", Outcome: kverr.NotDone, Text: "the key is taken"}

// Registration is a key that exists while a program runs, such as the address of a service. Its methods are safe for
// concurrent use.
//
// It puts the key again after its lease was lost or the key was deleted, and in the new cluster of a client with
// client.WithReconnect. It is no lock: while the program is cut off, another program can register the same key.
type Registration struct {
	client *client.Client
	key    string
	value  []byte
	ttl    time.Duration

	mirror  *mirror.Mirror // of the key
	session *Session       // the last one; only run uses it until stopped is closed

	ctx     context.Context // ends with the Registration; the cause is Err
	end     context.CancelCauseFunc
	stopped chan struct{} // closed when run has returned
}

// Register puts a key, and keeps it until Close. If the program dies or is cut off, the cluster deletes the key after
// ttl, 100 ms to 285 years. ctx bounds only this call. The user needs grants to read and to write the key.
//
// If the key has another lease, its holder may be dead, as when this program was restarted after a crash. So Register
// waits until that lease ends, and then takes the key. It fails with ErrKeyTaken when it sees the holder renew the
// lease, or when ctx ends during that wait.
//
// Errors: ErrKeyTaken, and those of mirror.Open, NewSession and Client.Put. After an error the key is not
// registered.
func Register(
	ctx context.Context, c *client.Client, key string, value []byte, ttl time.Duration,
) (*Registration, error) {
	if key == "" {
		return nil, client.ErrEmptyKey
	}
	r := &Registration{client: c, key: key, value: bytes.Clone(value), ttl: ttl, stopped: make(chan struct{})}
	var err error
	r.mirror, err = mirror.Open(ctx, c, oneKey(key))
	if err != nil {
		return nil, err
	}
	revision, err := r.claim(ctx)
	if err != nil {
		r.mirror.Close()
		if r.session != nil {
			_ = r.session.Close(ctx) // otherwise the lease ends by itself
		}
		return nil, err
	}
	r.ctx, r.end = context.WithCancelCause(context.Background())
	go r.run(revision)
	return r, nil
}

// Done is closed when the Registration ends: after Close, or after an error that waiting cannot cure.
func (r *Registration) Done() <-chan struct{} { return r.ctx.Done() }

// Err returns nil until the Registration has ended, and then the reason: ErrRegistrationClosed, ErrKeyTaken, or an
// error of package client such as ErrPermissionDenied, ErrClusterMismatch or ErrClosed.
func (r *Registration) Err() error { return context.Cause(r.ctx) }

// WhyNotCurrent returns nil while the Registration would notice the loss of its key at once, and Err after its end.
// Otherwise it returns the reason, as Mirror.WhyNotCurrent does. The Registration then reads its key every second.
func (r *Registration) WhyNotCurrent() error { return cmp.Or(r.Err(), r.mirror.WhyNotCurrent()) }

// Close ends the Registration and deletes the key at once, unless another program has taken it. As with Session.Close,
// `defer r.Close(ctx)` is safe even if ctx has ended. After an error the key is deleted when its lease ends.
func (r *Registration) Close(ctx context.Context) error {
	r.end(ErrRegistrationClosed)
	<-r.stopped
	if r.Err() != ErrRegistrationClosed { // run has ended the session
		return nil
	}
	return r.session.Close(ctx)
}

// run keeps the key, which was the Registration's own at a revision, until the Registration ends.
func (r *Registration) run(revision uint64) {
	defer close(r.stopped)
	defer r.mirror.Close()
	for r.ctx.Err() == nil {
		r.awaitLoss(revision)
		revision = r.reclaim()
		wait.Sleep(r.ctx, pollEvery) // the mirror may disagree with the store, if that has lost writes unnoticed
	}
	switch err := r.Err(); {
	case errors.Is(err, client.ErrClusterMismatch):
		r.session.end(err) // no revocation: the store may have given the ID of the lease to another program
	case err != ErrRegistrationClosed:
		_ = r.session.Close(r.ctx) // otherwise the lease ends by itself
	}
}

// awaitLoss waits until the key is no longer the Registration's own, or until the session or the mirror ends. While the
// mirror is not current, the key may be lost at any time, so awaitLoss returns after checkEvery.
func (r *Registration) awaitLoss(revision uint64) {
	const checkEvery = time.Second
	ctx, cancel := r.session.bind(r.ctx)
	defer cancel()
	for {
		period, cancel := context.WithTimeout(ctx, checkEvery)
		s, err := r.mirror.Wait(period, revision)
		for err == nil && r.isOwn(s) {
			revision = s.Revision() + 1
			s, err = r.mirror.Wait(period, revision)
		}
		cancel()
		if err == nil || ctx.Err() != nil || !r.mirror.Current() {
			return
		}
	}
}

func (r *Registration) isOwn(s *mirror.Snapshot) bool {
	kv, _ := s.Get(r.key)
	return kv.Lease == r.session.Lease() && bytes.Equal(kv.Value, r.value)
}

// reclaim repeats claim until that succeeds or the Registration ends. The mirror judges which errors of the cluster are
// final, but it does not write.
func (r *Registration) reclaim() (revision uint64) {
	for r.mirror.Err() == nil {
		err := r.mirror.Verify(r.ctx) // first, because a put could hide that the store's revision has fallen
		if err == nil {
			revision, err = r.claim(r.ctx)
		}
		if errors.Is(err, ErrKeyTaken) || errors.Is(err, client.ErrPermissionDenied) {
			r.end(err)
		}
		if err == nil || !wait.Sleep(r.ctx, pollEvery) {
			return revision
		}
	}
	r.end(r.mirror.Err())
	return 0
}

// claim makes the key the Registration's own, and returns a revision at which it was.
func (r *Registration) claim(ctx context.Context) (revision uint64, _ error) {
	for {
		if err := r.ensureSession(ctx); err != nil {
			return 0, err
		}
		got, err := r.client.Get(ctx, r.key)
		if err != nil {
			return 0, err
		}
		lease, modified := r.session.Lease(), uint64(0)
		switch {
		case got.KV == nil:
		case got.KV.Lease != lease:
			if err := awaitHolder(ctx, r.client, got); err != nil {
				return 0, err
			}
			continue
		case bytes.Equal(got.KV.Value, r.value):
			return got.Revision, nil
		default:
			modified = got.KV.ModRevision
		}
		put, err := r.client.Put(ctx, r.key, r.value, client.WithLease(lease), client.IfRevision(modified))
		switch {
		case errors.Is(err, client.ErrLeaseNotFound):
			r.session.end(err)
		case !errors.Is(err, client.ErrConflict):
			return put.Revision, err
		}
	}
}

// ensureSession replaces a session that has ended. A lease can outlive its session, because a cluster without a leader
// ends no lease. The new session then takes the lease over, so that nobody sees the key vanish.
func (r *Registration) ensureSession(ctx context.Context) error {
	var lease client.LeaseID
	if r.session != nil {
		if r.session.Err() == nil {
			return nil
		}
		lease = r.session.Lease()
	}
	s, err := NewSession(ctx, r.client, r.ttl, WithExistingLease(lease))
	if errors.Is(err, client.ErrLeaseNotFound) {
		s, err = NewSession(ctx, r.client, r.ttl)
	}
	if err == nil {
		r.session = s
	}
	return err
}

// awaitHolder finds out whether the holder of a key is alive, and then returns ErrKeyTaken. It returns nil when the key
// has gone. It also returns nil after an election, because a new leader extends leases as a renewal does.
func awaitHolder(ctx context.Context, c *client.Client, held client.GetResult) error {
	key, lease := held.KV.Key, held.KV.Lease
	if lease == 0 {
		return errKeyTaken.Withf("the key %q exists without a lease; delete it, or register another key", key)
	}
	var seen leaseObserver
	for {
		asked := time.Now()
		l, leaseErr := c.TimeToLive(ctx, lease)
		isRenewed := seen.showsRenewal(l.Remaining, asked, time.Now())
		now, err := c.Get(ctx, key)
		switch {
		case ctx.Err() != nil:
			return errKeyTaken.Withf("the key %q still has another program's lease %d", key, lease).WithCause(ctx.Err())
		case leaseErr != nil && !errors.Is(leaseErr, client.ErrLeaseNotFound):
			return leaseErr
		case err != nil:
			return err
		case now.KV == nil || now.Term != held.Term || now.ClusterID != held.ClusterID:
			return nil
		case isRenewed || now.KV.ModRevision != held.KV.ModRevision:
			return errKeyTaken.Withf("another program holds the key %q, with lease %d", key, now.KV.Lease)
		}
		wait.Sleep(ctx, pollEvery)
	}
}

// leaseObserver tells from the remaining times of a lease whether its holder renews it.
type leaseObserver struct {
	remaining   time.Duration // in the last answer
	latestEnd   time.Time     // of the lease, unless it is extended; zero before the first answer
	wasExtended bool
}

// showsRenewal takes the answer to one question for the remaining time. An extension of the lease need not be a
// renewal: a leader that has stalled gives a lease up to 3 s, but only once between two renewals.
func (o *leaseObserver) showsRenewal(remaining time.Duration, asked, answered time.Time) bool {
	const stallGrace = 3 * time.Second
	const rounding = time.Second // etcd reports the remaining time in whole seconds
	isFirst := o.latestEnd.IsZero()
	endsLater := remaining > 0 && asked.Add(remaining).After(o.latestEnd)
	isExtended := !isFirst && (remaining > o.remaining || endsLater)
	isRenewed := isExtended && (o.wasExtended || remaining > stallGrace)
	if isFirst || isExtended {
		o.latestEnd = answered.Add(remaining).Add(rounding)
	}
	o.remaining, o.wasExtended = remaining, o.wasExtended || isExtended
	return isRenewed
}
