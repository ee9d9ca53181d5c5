package client

import (
	"cmp"
	"context"
	"time"

	"kv/client/internal/etcd"
	"kv/client/internal/route"
	"kv/internal/mux"
	kvv1 "kv/proto/kv/v1"
)

// LeaseID names a lease. IDs that the store chooses count up from 1.
type LeaseID uint64

// GrantResult is the result of Grant.
type GrantResult struct {
	Header
	ID LeaseID
}

// Grant creates a lease that ends after ttl, 100 ms to 285 years, unless KeepAlive renews it. When
// it ends, the keys that are attached to it are deleted. Errors: ErrInvalid, ErrTooManyLeases, and
// those of an unavailable cluster.
func (c *Client) Grant(ctx context.Context, ttl time.Duration) (GrantResult, error) {
	return c.GrantID(ctx, 0, ttl)
}

// GrantID is Grant with an ID that the caller chooses; 0 lets the store choose. The ID is free again when
// the lease has ended. Errors: ErrLeaseExists, and those of Grant.
func (c *Client) GrantID(ctx context.Context, lease LeaseID, ttl time.Duration) (GrantResult, error) {
	return c.grant(ctx, lease, ttl, false)
}

// GrantMigrated is GrantID for the copy of a lease of another cluster, whose holder is not known. In a secured cluster,
// any user who may write all of its keys may use it. It needs cluster version 4. Errors: ErrUpgrading,
// ErrPermissionDenied unless the caller is an admin, and those of GrantID.
func (c *Client) GrantMigrated(ctx context.Context, lease LeaseID, ttl time.Duration) (GrantResult, error) {
	return c.grant(ctx, lease, ttl, true)
}

func (c *Client) grant(ctx context.Context, lease LeaseID, ttl time.Duration, migrated bool) (GrantResult, error) {
	ms, err := ttlMillis(ttl)
	if err != nil {
		return GrantResult{}, err
	}
	id := new(kvv1.RequestID)
	resp, err := c.router.Invoke[kvv1.GrantLeaseResponse](ctx, route.Options{Kind: route.Write, ID: id},
		kvv1.Leases_GrantLease_FullMethodName,
		&kvv1.GrantLeaseRequest{Lease: uint64(lease), TtlMs: ms, RequestId: id, Migrated: migrated})
	return GrantResult{headerOf(resp.GetHeader()), LeaseID(resp.GetLease())}, err
}

// KeepAliveResult is the result of KeepAlive.
type KeepAliveResult struct {
	Header
	// TTL is how long the lease lasts at least, counted from the call of KeepAlive.
	TTL time.Duration
}

// KeepAlive renews a lease: it lasts for its whole time again. Errors: ErrLeaseNotFound if it has
// ended, and those of an unavailable cluster.
func (c *Client) KeepAlive(ctx context.Context, id LeaseID) (KeepAliveResult, error) {
	call := mux.NewCall()
	defer call.Free()
	call.KeepAlive(uint64(id))
	if err := c.router.Do(ctx, route.Options{}, call); err != nil {
		return KeepAliveResult{}, err
	}
	resp := call.Response.(*kvv1.KeepAliveLeaseResponse)
	return KeepAliveResult{headerOf(resp.GetHeader()), millis(resp.GetTtlMs())}, nil
}

// RevokeResult is the result of Revoke.
type RevokeResult struct {
	Header
	// Deleted is the number of keys that were attached to the lease.
	Deleted uint64
	// Uncounted is true if that number is not known, and Deleted is 0.
	// etcd tells the number only to a user who may read the keys.
	Uncounted bool
}

// Revoke ends a lease and deletes its keys, all at one revision. Errors: ErrLeaseNotFound if it has
// ended already, and those of an unavailable cluster.
func (c *Client) Revoke(ctx context.Context, lease LeaseID) (RevokeResult, error) {
	id := new(kvv1.RequestID)
	o := route.Options{Kind: route.Write, ID: id, DeletesMany: true}
	resp, err := c.router.Invoke[kvv1.RevokeLeaseResponse](ctx, o,
		kvv1.Leases_RevokeLease_FullMethodName, &kvv1.RevokeLeaseRequest{Lease: uint64(lease), RequestId: id})
	if resp.GetDeleted() == etcd.Uncounted {
		return RevokeResult{Header: headerOf(resp.GetHeader()), Uncounted: true}, err
	}
	return RevokeResult{Header: headerOf(resp.GetHeader()), Deleted: resp.GetDeleted()}, err
}

// Lease is a lease as the leader sees it.
type Lease struct {
	ID LeaseID
	// TTL is how long the lease lasts after it was granted or renewed.
	TTL time.Duration
	// Remaining is the time until it ends.
	Remaining time.Duration
	// KeyCount is the number of keys that are attached to it.
	KeyCount uint64
	// Keys are these keys. Only LeaseInfo sets them. One that is attached during the call may be missing.
	Keys []string
	// Ephemeral: WithTTL has made the lease. It is false on etcd, and on a member before kv 0.12.0.
	Ephemeral bool
	// GrantedAfter is the revision of the store when the lease was made. An ID can be used again, so a version of a key
	// from this revision or an earlier one had another lease. It is 0 on etcd, and below cluster version 6.
	GrantedAfter uint64
}

// Leases returns the leases by ID. One that is granted or ends during the call may be missing.
// Errors: those of an unavailable cluster.
func (c *Client) Leases(ctx context.Context) ([]Lease, error) {
	return c.allLeases(etcd.ListingLeases(ctx, false), leaseOf)
}

// LeaseIDs is Leases for a caller that needs only the IDs. On etcd, it saves a request for each lease.
func (c *Client) LeaseIDs(ctx context.Context) ([]LeaseID, error) {
	idOf := func(l *kvv1.LeaseStatus) LeaseID { return LeaseID(l.GetLease()) }
	return c.allLeases(etcd.ListingLeases(ctx, true), idOf)
}

func (c *Client) allLeases[T any](ctx context.Context, convert func(*kvv1.LeaseStatus) T) ([]T, error) {
	var all []T
	for after, more := uint64(0), true; more; {
		page, err := c.listLeases(ctx, &kvv1.ListLeasesRequest{After: after})
		if err != nil {
			return nil, err
		}
		last := after
		for _, l := range page.GetLeases() {
			all = append(all, convert(l))
			after = l.GetLease()
		}
		more = page.GetMore() && after > last
	}
	return all, nil
}

// LeaseInfo returns one lease with its keys. Errors: ErrLeaseNotFound, and those of an unavailable
// cluster.
func (c *Client) LeaseInfo(ctx context.Context, id LeaseID) (Lease, error) {
	if id == 0 {
		return Lease{}, ErrLeaseNotFound // the request would be for all leases
	}
	var keys [][]byte
	for after := []byte(nil); ; after = keys[len(keys)-1] {
		resp, err := c.listLeases(ctx, &kvv1.ListLeasesRequest{Lease: uint64(id), AfterKey: after})
		if len(resp.GetLeases()) == 0 || err != nil {
			return Lease{}, cmp.Or[error](err, ErrLeaseNotFound)
		}
		page := resp.GetLeases()[0]
		if keys = append(keys, page.GetKeys()...); !resp.GetMore() || len(page.GetKeys()) == 0 {
			page.Keys = keys
			return leaseOf(page), nil
		}
	}
}

// TimeToLive returns a lease without its keys. Any user may ask that of any lease. The options are Stale and At. Only a
// leader knows the remaining time, so with Stale it is the whole time to live. KeyCount is 0 for another user's lease,
// and on etcd. Errors: those of LeaseInfo.
func (c *Client) TimeToLive(ctx context.Context, id LeaseID, opts ...ReadOption) (Lease, error) {
	if id == 0 {
		return Lease{}, ErrLeaseNotFound // the request would be for all leases
	}
	o, err := apply("TimeToLive", opts)
	if err != nil {
		return Lease{}, err
	}
	resp, err := c.router.Invoke[kvv1.ListLeasesResponse](ctx, route.Options{At: o.at, Local: o.stale},
		kvv1.Leases_ListLeases_FullMethodName,
		&kvv1.ListLeasesRequest{Lease: uint64(id), NoKeys: true, Consistency: consistency(o.stale)})
	if len(resp.GetLeases()) == 0 || err != nil {
		return Lease{}, cmp.Or[error](err, ErrLeaseNotFound)
	}
	return leaseOf(resp.GetLeases()[0]), nil
}

func (c *Client) listLeases(ctx context.Context, req *kvv1.ListLeasesRequest) (*kvv1.ListLeasesResponse, error) {
	return c.router.Invoke[kvv1.ListLeasesResponse](ctx, route.Options{}, kvv1.Leases_ListLeases_FullMethodName, req)
}

func leaseOf(l *kvv1.LeaseStatus) Lease {
	out := Lease{
		ID: LeaseID(l.GetLease()), TTL: millis(l.GetTtlMs()), Remaining: millis(l.GetRemainingMs()),
		KeyCount: l.GetKeyCount(), Ephemeral: l.GetEphemeral(), GrantedAfter: l.GetGrantedAfter(),
	}
	for _, k := range l.GetKeys() {
		out.Keys = append(out.Keys, string(k))
	}
	return out
}
