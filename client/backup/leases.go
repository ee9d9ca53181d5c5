package backup

import (
	"context"
	"errors"
	"iter"
	"slices"
	"sync"
	"time"

	"golang.org/x/sync/errgroup"

	"kv/client"
	"kv/client/internal/leaserule"
)

// clockOffset returns how far the clock of a member, or of any for "", is ahead of the clock of this process. It is 0
// if the member does not tell, as on etcd, and if the two agree as far as that can be measured.
func clockOffset(ctx context.Context, st Store, member string) time.Duration {
	c, ok := st.(clientStore)
	if !ok {
		return 0
	}
	s, err := c.Status(ctx, member)
	if err != nil || s.ClockOffset.Abs() <= s.ClockError {
		return 0
	}
	return s.ClockOffset
}

// leaseFinder finds out for a plan what has become of the leases in its source. It is safe for concurrent use.
type leaseFinder struct {
	client *client.Client // nil if the Store is not that of a client
	offset func() time.Duration
	// keepsOwners: a key must stay with a lease that lives. Otherwise a key that may not have the lease of another user
	// gets the time which that lease has left.
	keepsOwners bool
}

func newLeaseFinder(ctx context.Context, st Store) leaseFinder {
	c, _ := st.(clientStore)
	ctx = context.WithoutCancel(ctx) // Apply may be the first to need the clock
	offset := sync.OnceValue(func() time.Duration { return clockOffset(ctx, st, "") })
	return leaseFinder{client: c.Client, offset: offset}
}

// expiryOf returns when a version that was put with a TTL expires without a renewal, by the clock of this process.
func (f leaseFinder) expiryOf(kv client.KeyValue) time.Time {
	return kv.ModifiedAt.Add(kv.TTL - f.offset())
}

// verified yields the pairs once the cluster has said whether their sources can return to their leases. It asks only
// about keys that do not have their lease any more.
func (f leaseFinder) verified(ctx context.Context, all iter.Seq2[pair, error]) iter.Seq2[pair, error] {
	size := func(p pair) int {
		if p.found == nil {
			return len(p.value)
		}
		return len(p.value) + len(p.found.Value)
	}
	return inChunks(all, size, func(chunk []pair) error {
		var sources []*source
		for i, p := range chunk {
			if p.state == leaserule.LeaseLives && p.target() != leaserule.SameLease {
				sources = append(sources, &chunk[i].source)
			}
		}
		return f.verify(ctx, sources)
	})
}

// verify corrects the state LeaseLives of sources whose lease has ended, or is another user's.
func (f leaseFinder) verify(ctx context.Context, sources []*source) error {
	byLease := make(map[client.LeaseID][]*source)
	for _, s := range sources {
		byLease[s.lease] = append(byLease[s.lease], s)
	}
	calls, ctx := errgroup.WithContext(ctx)
	calls.SetLimit(leaseCalls)
	for id, sharing := range byLease {
		calls.Go(func() error {
			began := time.Now()
			l, err := f.ask(ctx, id)
			for _, s := range sharing {
				isAnother := l.GrantedAfter != 0 && l.GrantedAfter >= s.origin // a later lease has the same ID
				switch {
				case isAnother, errors.Is(err, client.ErrLeaseNotFound):
					s.state = s.ifEnded
				case errors.Is(err, client.ErrPermissionDenied) && f.keepsOwners:
					s.state = leaserule.OthersLease
				case errors.Is(err, client.ErrPermissionDenied):
					s.state, s.expires = leaserule.HasTimeLeft, began.Add(l.Remaining)
				case err != nil:
					return err
				}
			}
			return nil
		})
	}
	return calls.Wait()
}

// refusedLease are the errors of a transaction that may attach a key to a lease which has ended, or is another user's.
var refusedLease = []error{client.ErrLeaseNotFound, client.ErrPermissionDenied}

// explain finds the changes of a refused transaction that cannot have the lease of their source, and corrects their
// sources. It returns the refusal if that has another cause.
func (f leaseFinder) explain(ctx context.Context, refusal error, changes []spooled) error {
	if f.client == nil {
		return refusal
	}
	var sources []*source
	for i, c := range changes {
		if c.Kind == Put && c.source.state == leaserule.LeaseLives && !c.KeepsLease {
			sources = append(sources, &changes[i].source)
		}
	}
	if err := f.verify(ctx, sources); err != nil {
		return notDone(err)
	}
	isCorrected := slices.ContainsFunc(sources, func(s *source) bool { return s.state != leaserule.LeaseLives })
	if !isCorrected && errors.Is(refusal, client.ErrPermissionDenied) {
		return refusal
	}
	return nil
}

// ask returns a lease. Errors: ErrLeaseNotFound, and with the lease ErrPermissionDenied if the caller may not attach
// keys to it.
func (f leaseFinder) ask(ctx context.Context, id client.LeaseID) (client.Lease, error) {
	if f.client == nil {
		return client.Lease{}, client.ErrLeaseNotFound
	}
	l, err := f.client.TimeToLive(ctx, id)
	if err == nil && l.KeyCount == 0 && !f.client.IsEtcd(ctx) { // only its owner learns the number of its keys
		_, err = f.client.LeaseInfo(ctx, id)
	}
	return l, err
}

// inChunks yields the elements of a sequence after complete has seen them. It holds back a part of them, so that
// complete can make its requests at the same time.
func inChunks[T any](all iter.Seq2[T, error], size func(T) int, complete func([]T) error) iter.Seq2[T, error] {
	return func(yield func(T, error) bool) {
		var held []T
		var none T
		bytes := 0
		flush := func() (more bool) {
			if len(held) == 0 {
				return true
			}
			if err := complete(held); err != nil {
				yield(none, err)
				return false
			}
			for _, element := range held {
				if !yield(element, nil) {
					return false
				}
			}
			held, bytes = held[:0], 0
			return true
		}
		for element, err := range all {
			if err != nil {
				yield(none, err)
				return
			}
			held, bytes = append(held, element), bytes+size(element)
			if (len(held) == partElements || bytes >= batchBytes) && !flush() {
				return
			}
		}
		flush()
	}
}
