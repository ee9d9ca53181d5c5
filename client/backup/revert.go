package backup

import (
	"context"
	"time"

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
	defer since.Close()
	p := &Plan{Keys: keys, Present: since.Header, name: pastSource, prunes: true, leases: newLeaseFinder(ctx, Of(c))}
	p.Backup.Head = Head{ClusterID: since.ClusterID, Revision: revision, Keys: keys}
	changed := func(yield func(pair, error) bool) {
		for d, err := range since.All() {
			if !yield(pair{p.pastSource(d), d.Now()}, err) {
				return
			}
		}
	}
	if err := p.compare(ctx, Of(c), p.leases.verified(ctx, changed), progress); err != nil {
		return nil, err
	}
	p.Count, p.Same = p.Count+since.Unchanged(), p.Same+since.Unchanged()
	return p, nil
}

// expiryDelay is how long a key may outlive its TTL without a renewal, while the leader ends its lease.
const expiryDelay = time.Second

// pastSource returns a key as it was before a difference.
func (p *Plan) pastSource(d client.Difference) source {
	old, detached := d.Before, d.Detached
	if old == nil {
		return source{key: d.Last.KV.Key}
	}
	s := source{key: old.Key, value: old.Value, lease: old.Lease}
	switch {
	case old.Lease == 0:
		s.state = leaserule.Plain
	case isLock(*old):
		s.state = leaserule.SourceLock
	case detached != nil && (detached.LeaseEnded || detached.KV.ModifiedBy == "(lease)"):
		s.state = leaserule.Expired
	case old.TTL == 0 && (old.Granted || detached == nil):
		s.state, s.ifEnded = leaserule.LeaseLives, leaserule.Expired
	case old.TTL == 0: // from before cluster version 6; the lease may have ended only because the key was written
		s.state, s.ifEnded = leaserule.LeaseLives, leaserule.ExpiryUnknown
	case detached != nil && detached.KV.ModifiedAt.Sub(old.ModifiedAt) > old.TTL+expiryDelay: // somebody renewed it
		s.state, s.ifEnded = leaserule.LeaseLives, leaserule.ExpiryUnknown
	default:
		s.state, s.expires = leaserule.HasTimeLeft, p.leases.expiryOf(*old)
	}
	return s
}
