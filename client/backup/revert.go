package backup

import (
	"cmp"
	"context"
	"errors"

	"kv/client"
	"kv/client/internal/leaserule"
)

// NewRevertPlan is NewPlan for the keys that a range had at a revision of the cluster itself. It reads only the keys
// that have changed since, if the cluster can tell those; see client.Differences.
//
// A key whose lease has run out or was revoked counts as one that the source lacks. If it is not known whether a key
// would have expired by now, it is Missing. Errors: those of client.Differences.
func NewRevertPlan(
	ctx context.Context, c *client.Client, keys client.Range, revision uint64, progress func(keys uint64),
) (*Plan, error) {
	since, err := c.Differences(ctx, keys, revision)
	if err != nil {
		return nil, err
	}
	p := newPlan(ctx, Of(c))
	p.Keys, p.clears = keys, true
	if err := p.takeBack(ctx, c, since, revision, nil, progress); err != nil {
		return nil, err
	}
	p.Count, p.Same = p.Count+since.Unchanged(), p.Same+since.Unchanged()
	return p, nil
}

// NewUserRevertPlan undoes each revision of one user after a revision, the newest first, for the keys of a range. See
// NewUndoPlan for the rule. A key is Overwritten if none of that user's changes to it can be undone. Errors: those of
// client.Differences.
func NewUserRevertPlan(
	ctx context.Context, c *client.Client, keys client.Range, revision uint64, user string, progress func(keys uint64),
) (*Plan, error) {
	if user == "" {
		return nil, client.ErrInvalid.Withf("the name of the user is empty")
	}
	since, err := c.Differences(ctx, keys, revision, client.By(user))
	if err != nil {
		return nil, err
	}
	p := newUndo(ctx, Of(c))
	p.Keys = keys
	if err := p.takeBack(ctx, c, since, revision, nil, progress); err != nil {
		return nil, err
	}
	return p, nil
}

// ErrNothingToUndo is the error of NewUndoPlan for a revision that has only ended leases, or changed locks and
// elections.
var ErrNothingToUndo = errors.New("the revision has only ended leases or changed locks")

// NewUndoPlan returns each key of a revision to its state before that revision, or deletes it if that state has
// expired. A key that was written later is Overwritten, unless it is back already, or is again as the revision left it
// and its last writer is the caller or the author of the revision. Locks are spared.
//
// The Keys of the plan reach from the first to the last key of the revision. The plan is AllOrNothing, so it fails if a
// key is Overwritten. Errors: ErrNothingToUndo, and those of client.DifferencesOf.
func NewUndoPlan(ctx context.Context, c *client.Client, revision uint64, progress func(keys uint64)) (*Plan, error) {
	changed, err := c.DifferencesOf(ctx, revision)
	if err != nil {
		return nil, err
	}
	p, hasData := newUndo(ctx, Of(c)), false
	p.AllOrNothing = true
	see := func(d client.Difference) {
		made := d.Selected
		p.Keys = client.Range{From: cmp.Or(p.Keys.From, made.KV.Key), To: made.KV.Key + "\x00"}
		isOfLock := isLock(made.KV) || (d.Before != nil && isLock(*d.Before))
		hasData = hasData || (!isOfLock && !hasEndedLease(made))
	}
	if err := p.takeBack(ctx, c, changed, revision-1, see, progress); err != nil {
		return nil, err
	}
	if !hasData {
		_ = p.Close() // the first error says why
		return nil, ErrNothingToUndo
	}
	return p, nil
}

// newUndo returns a plan that takes back some changes.
func newUndo(ctx context.Context, st Store) *Plan {
	p := newPlan(ctx, st)
	p.isUndo, p.leases.keepsOwners = true, true
	return p
}

// takeBack adds the changes that take some differences back to their versions at a revision or later. see, unless it is
// nil, gets each difference.
func (p *Plan) takeBack(
	ctx context.Context, c *client.Client, all *client.Differences, revision uint64,
	see func(client.Difference), progress func(keys uint64),
) error {
	defer all.Close()
	p.Present, p.name, p.prunes = all.Header, pastSource, true
	changed := func(yield func(pair, error) bool) {
		for d, err := range all.All() {
			next := pair{source: p.pastSource(d), found: d.Now()}
			if d.Overwritten {
				next.overwrite = &d.Last
			}
			if see != nil && err == nil {
				see(d)
			}
			if !yield(next, err) {
				return
			}
		}
	}
	err := p.compare(ctx, Of(c), p.leases.verified(ctx, changed), progress)
	p.Backup.Head = Head{ClusterID: all.ClusterID, Revision: revision, Keys: p.Keys}
	return err
}

// hasEndedLease reports whether a change is a deletion by the expiry or the revocation of a lease. Before cluster
// version 6, only an expiry can be told, by its author.
func hasEndedLease(c client.Change) bool { return c.LeaseEnded || c.KV.ModifiedBy == "(lease)" }

// pastSource returns a key as it was before a difference.
func (p *Plan) pastSource(d client.Difference) source {
	old, detached := d.Before, d.Detached
	if old == nil {
		return source{key: d.Last.KV.Key}
	}
	s := source{key: old.Key, value: old.Value, lease: old.Lease, origin: old.ModRevision}
	switch {
	case old.Lease == 0:
		s.state = leaserule.Plain
	case isLock(*old):
		s.state = leaserule.SourceLock
	case detached != nil && hasEndedLease(*detached):
		s.state = leaserule.Expired
	case old.TTL == 0 && (old.Granted || detached == nil):
		s.state, s.ifEnded = leaserule.LeaseLives, leaserule.Expired
	case old.TTL == 0: // from before cluster version 6; the lease may have ended only because the key was written
		s.state, s.ifEnded = leaserule.LeaseLives, leaserule.ExpiryUnknown
	case detached != nil && detached.KV.ModifiedAt.Sub(old.ModifiedAt) > old.TTL: // somebody may have renewed it
		s.state, s.ifEnded = leaserule.LeaseLives, leaserule.ExpiryUnknown
	case d.LeaseLives: // another key has kept it alive, as after a move
		s.state, s.ifEnded, s.expires = leaserule.LeaseLives, leaserule.HasTimeLeft, p.leases.expiryOf(*old)
	default:
		s.state, s.expires = leaserule.HasTimeLeft, p.leases.expiryOf(*old)
	}
	return s
}
