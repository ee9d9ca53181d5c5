package lease

import (
	"cmp"
	"context"
	"time"

	"kv/node/auth"
	kvv1 "kv/proto/kv/v1"
	"kv/proto/kverr"
)

// renewal is the state of one request to keep a lease alive.
type renewal struct {
	grant        uint64 // 0 if the lease does not exist
	ttl          time.Duration
	alive        bool // its deadline was moved
	checkpointed bool // it is alive and may have a checkpoint
	err          error
}

// KeepAliveLease renews a lease.
// Errors: ErrLeaseNotFound, ErrPermissionDenied, ErrNoLeader and those of Config.Confirm.
func (l *Lessor) KeepAliveLease(
	ctx context.Context, req *kvv1.KeepAliveLeaseRequest,
) (*kvv1.KeepAliveLeaseResponse, error) {
	responses, errs := l.Renew(ctx, []uint64{req.GetLease()})
	return responses[0], errs[0]
}

// Renew is KeepAliveLease for several leases of one caller, which share a quorum round. Each lease gets a response or
// an error.
func (l *Lessor) Renew(ctx context.Context, leases []uint64) ([]*kvv1.KeepAliveLeaseResponse, []error) {
	renewals := make([]renewal, len(leases))
	err := l.renew(ctx, leases, renewals)
	responses, errs := make([]*kvv1.KeepAliveLeaseResponse, len(leases)), make([]error, len(leases))
	header := l.cfg.Header(l.cfg.Machine.Revision())
	for i, r := range renewals {
		switch errs[i] = cmp.Or(r.err, err); {
		case errs[i] != nil:
		case !r.alive || !l.exists(r.grant):
			errs[i] = kverr.ErrLeaseNotFound
		default:
			responses[i] = &kvv1.KeepAliveLeaseResponse{Header: header, TtlMs: uint64(r.ttl.Milliseconds())}
		}
	}
	return responses, errs
}

// renew fills in the renewal of each lease. The error is that of all. The package comment says why it works in this
// order.
func (l *Lessor) renew(ctx context.Context, leases []uint64, renewals []renewal) error {
	caller, received := auth.CallerOf(ctx), l.cfg.Now()
	var renewed *deadlines
	if err := l.withDeadlines(func(d *deadlines) {
		renewed = d
		for i, id := range leases {
			renewals[i] = l.moveDeadline(d, caller, id, received)
		}
	}); err != nil {
		return err
	}
	if err := l.cfg.Confirm(ctx); err != nil {
		return err
	}
	l.removeCheckpoints(ctx, renewed, renewals)
	// This member may have lost the leadership and won it again meanwhile. Then the renewals
	// are not in the deadlines that count.
	_, term := l.cfg.Machine.Applied()
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.deadlines != renewed || renewed.term != term {
		return errNotReady
	}
	for i, r := range renewals {
		_, known := renewed.byGrant[r.grant]
		renewals[i].alive = r.alive && known
	}
	return nil
}

// moveDeadline gives a lease its TTL from the time at which a request was received. l.mu is held.
func (l *Lessor) moveDeadline(d *deadlines, caller *auth.Caller, id uint64, received time.Time) renewal {
	lease, exists := l.cfg.Machine.Lease(id)
	switch {
	case !exists:
		return renewal{}
	case !l.mayUse(caller, lease):
		return renewal{err: errNotOwner}
	}
	// Run may not have seen the lease yet. Its first deadline counts from now, and not from when the request arrived:
	// another leader may have kept the lease alive since.
	d.add(lease, l.cfg.Now())
	ttl, alive := d.renew(lease.Grant, received)
	return renewal{grant: lease.Grant, ttl: ttl, alive: alive, checkpointed: d.byGrant[lease.Grant].checkpointed}
}
