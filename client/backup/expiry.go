package backup

import (
	"context"
	"errors"
	"iter"
	"sync"
	"time"

	"golang.org/x/sync/errgroup"

	"kv/client"
)

// Key is a key of a backup.
type Key struct {
	client.KeyValue
	// Expires is when the lease of the key would have ended without a renewal; zero for a key without a lease.
	Expires time.Time
}

// shortestTTL is the least time to live that a cluster accepts.
const shortestTTL = 100 * time.Millisecond

// hasExpired reports whether it is too late to write a key with an expiry. The zero Time never expires.
func hasExpired(expires time.Time) bool {
	return !expires.IsZero() && time.Until(expires) < shortestTTL
}

// timeLeft returns the time to live for a key that has not expired. It rounds up, because an expiry is rounded down.
func timeLeft(expires time.Time) time.Duration {
	return max((time.Until(expires) + time.Millisecond - 1).Truncate(time.Millisecond), shortestTTL)
}

// isLock reports whether a key holds or waits for a lock or an election. A copy of such a key would block the next
// holder, and a change of it would take the lock from the present holder.
func isLock(kv client.KeyValue) bool {
	if kv.Lease == 0 {
		return false
	}
	_, ok := kv.Queue()
	return ok
}

// withoutExpiry yields keys whose expiry does not matter.
func withoutExpiry(keys iter.Seq2[client.KeyValue, error]) iter.Seq2[Key, error] {
	return func(yield func(Key, error) bool) {
		for kv, err := range keys {
			if !yield(Key{KeyValue: kv}, err) {
				return
			}
		}
	}
}

// expiries finds out when the leases of a backup end. A remaining time counts from before its request, so that no key
// expires later in the backup than in the cluster.
type expiries struct {
	client *client.Client // nil if no member can be asked
	read   Read
	ahead  time.Duration // how far the time of the backup is ahead of the clock
	local  bool          // there is no leader, so a lease counts with its whole time to live
	listed bool          // known has all leases that the caller owns

	mu    sync.Mutex
	known map[client.LeaseID]time.Time // guarded by mu
}

func newExpiries(ctx context.Context, st Store, o Options) *expiries {
	e := &expiries{read: o.Read, known: make(map[client.LeaseID]time.Time)}
	if !o.Time.IsZero() {
		e.ahead = time.Until(o.Time)
	}
	if c, ok := st.(clientStore); ok {
		e.client = c.Client
	}
	if e.client != nil && o.Stale {
		s, err := e.client.Status(ctx, o.At)
		e.local = err != nil || s.Leader.Name == ""
	}
	return e
}

// list learns all leases of the caller, which for an admin are all. That takes one request for a thousand leases,
// except on etcd.
func (e *expiries) list(ctx context.Context) error {
	if e.listed || e.local || e.client.IsEtcd(ctx) {
		return nil
	}
	began := time.Now().Add(e.ahead)
	leases, err := e.client.Leases(ctx)
	for _, l := range leases {
		e.known[l.ID] = began.Add(l.Remaining)
	}
	e.listed = err == nil
	return err
}

// add yields keys with their expiry, which stays zero for a lock, and if it cannot be known. It holds back a part of
// the keys, to ask for their leases at the same time.
func (e *expiries) add(ctx context.Context, keys iter.Seq2[client.KeyValue, error]) iter.Seq2[Key, error] {
	return func(yield func(Key, error) bool) {
		var held []Key
		size := 0
		flush := func() (more bool) {
			if err := e.fillOrDoWithout(ctx, held); err != nil {
				yield(Key{}, err)
				return false
			}
			for _, k := range held {
				if !yield(k, nil) {
					return false
				}
			}
			held, size = held[:0], 0
			return true
		}
		for kv, err := range keys {
			if err != nil {
				yield(Key{}, err)
				return
			}
			held = append(held, Key{KeyValue: kv})
			size += len(kv.Key) + len(kv.Value)
			if (len(held) == partElements || size >= mostBytes) && !flush() {
				return
			}
		}
		flush()
	}
}

// fillOrDoWithout is fill, except that a stale backup does not fail for want of a leader. It asks its member instead,
// and leaves the expiry unknown if that fails too, as it does on etcd and before kv 0.11.0.
func (e *expiries) fillOrDoWithout(ctx context.Context, keys []Key) error {
	for e.client != nil {
		err := e.fill(ctx, keys)
		if err == nil || !e.read.Stale || ctx.Err() != nil {
			return err
		}
		if e.local {
			e.client = nil
		}
		e.local = true
	}
	return nil
}

// fill sets the expiry of keys.
func (e *expiries) fill(ctx context.Context, keys []Key) error {
	if len(e.known) >= partElements { // more are likely to come
		if err := e.list(ctx); err != nil {
			return err
		}
	}
	calls, ctx := errgroup.WithContext(ctx)
	calls.SetLimit(leaseCalls)
	for i := range keys {
		k := &keys[i]
		if k.Lease == 0 || isLock(k.KeyValue) {
			continue
		}
		e.mu.Lock()
		k.Expires = e.known[k.Lease]
		e.mu.Unlock()
		if k.Expires.IsZero() {
			calls.Go(func() (err error) {
				k.Expires, err = e.ofKey(ctx, k.KeyValue)
				return err
			})
		}
	}
	return calls.Wait()
}

// ofKey asks for the expiry of a key, which is zero if the key has lost its lease. A program that keeps a key alive by
// putting it again ends the old lease each time. If that happens during the backup, the new lease counts.
func (e *expiries) ofKey(ctx context.Context, kv client.KeyValue) (time.Time, error) {
	for range mostRereads {
		expires, err := e.ofLease(ctx, kv.Lease)
		if !errors.Is(err, client.ErrLeaseNotFound) {
			return expires, err
		}
		if e.read.Revision != 0 || e.local {
			break
		}
		now, err := e.client.Get(ctx, kv.Key)
		if now.KV == nil || now.KV.CreateRevision != kv.CreateRevision {
			return time.Time{}, err
		}
		kv.Lease = now.KV.Lease
	}
	return time.Time{}, nil
}

func (e *expiries) ofLease(ctx context.Context, id client.LeaseID) (time.Time, error) {
	var options []client.ReadOption
	if e.local {
		options = append(options, client.Stale(), client.At(e.read.At))
	}
	began := time.Now().Add(e.ahead)
	l, err := e.client.TimeToLive(ctx, id, options...)
	if err != nil {
		return time.Time{}, err
	}
	e.mu.Lock()
	defer e.mu.Unlock()
	e.known[id] = began.Add(l.Remaining)
	return e.known[id], nil
}
