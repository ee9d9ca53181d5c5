package backup

import (
	"context"
	"maps"
	"time"

	"kv/client"
)

// NewRevertPlan is NewPlan for the keys that a range had at a revision of the cluster itself.
//
// A key returns to the lease that it had then, so that the owner's renewals keep it alive. If that lease is another
// user's, the key gets the time that the lease has left. If the lease has ended, the key counts as Leased and is not
// changed. In both cases, a key that has another lease by now keeps that one. Errors: those of client.List.
func NewRevertPlan(
	ctx context.Context, c *client.Client, keys client.Range, revision uint64, progress func(keys uint64),
) (*Plan, error) {
	if revision == 0 {
		return nil, client.ErrInvalid.Withf("the revision must not be 0")
	}
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	store, then := newPatient(Of(c)), Read{Revision: revision}
	_, old, err := store.scan(ctx, keys, then, true)
	if err != nil {
		return nil, err
	}
	present, found, err := store.scan(ctx, keys, Read{}, false)
	if err != nil {
		return nil, err
	}
	leases := newExpiries(ctx, Of(c), Options{Read: then})
	if err := leases.list(ctx); err != nil {
		return nil, err
	}
	r := reverter{own: maps.Clone(leases.known), ownsAll: c.IsEtcd(ctx)}
	p := &Plan{Keys: keys, Present: present, isRevert: true, spool: new(spool)}
	p.Backup.Head = Head{ClusterID: present.ClusterID, Revision: revision, Keys: keys}
	if err := p.addAll(compare(leases.add(ctx, old), found, r.changeOf), progress); err != nil {
		return nil, err
	}
	return p, nil
}

// reverter decides what a revert does with each key.
type reverter struct {
	own     map[client.LeaseID]time.Time // the leases to which the caller may attach keys
	ownsAll bool                         // the leases of etcd have no owners
}

// changeOf compares a key as it was with the key as it is. One of the two may be nil.
func (r reverter) changeOf(then *Key, now *client.KeyValue) change {
	if then == nil || then.Lease == 0 {
		return changeOf(then, now)
	}
	c := changeOf(&Key{KeyValue: then.KeyValue}, now) // without an expiry, because a lease may be renewed
	_, isOwn := r.own[then.Lease]
	switch hasEnded := then.Expires.IsZero(); {
	case c.Kind != Put:
	case isLock(then.KeyValue), hasEnded && !c.KeepsLease:
		c.Kind = Leased
	case c.KeepsLease && (hasEnded || now.Lease == then.Lease):
	case isOwn || r.ownsAll:
		c.origin.lease, c.KeepsLease = then.Lease, false
	case !c.KeepsLease:
		c.Expires = then.Expires
	}
	return c
}
