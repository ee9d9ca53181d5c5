package etcd

import (
	"bytes"
	"context"
	"errors"
	"math"
	"slices"
	"sort"
	"sync/atomic"
	"time"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"golang.org/x/sync/errgroup"

	kvv1 "kv/proto/kv/v1"
	"kv/proto/kverr"
)

const (
	// leastTTL is that of a kv cluster.
	leastTTL = 100 * time.Millisecond
	// etcd lists only the IDs of leases. A page has so many, of which leaseCalls are looked up at a time.
	pageLeases, leaseCalls = 512, 32
)

func millis(seconds int64) uint64 { return uint64(max(seconds, 0)) * 1000 }

// grant rounds up to whole seconds. etcd raises the result to its minimum, by default 2 s.
func (s server) grant(ctx context.Context, r *kvv1.GrantLeaseRequest) (*kvv1.GrantLeaseResponse, error) {
	if r.TtlMs < uint64(leastTTL.Milliseconds()) {
		return nil, kverr.ErrInvalid.Withf("the time to live is %d ms, but must be between %d ms and 285 years", r.TtlMs, leastTTL.Milliseconds())
	}
	grant := &pb.LeaseGrantRequest{ID: int64(r.Lease), TTL: signed((r.TtlMs + 999) / 1000)}
	resp, err := s.call(ctx, s.lease().LeaseGrant, grant)
	if err != nil {
		return nil, err
	}
	return &kvv1.GrantLeaseResponse{Header: s.header(ctx, resp.Header), Lease: uint64(resp.ID)}, nil
}

func (s server) keepAlive(ctx context.Context, r *kvv1.KeepAliveLeaseRequest) (*kvv1.KeepAliveLeaseResponse, error) {
	var resp *pb.LeaseKeepAliveResponse
	err := s.authenticated(requireLeader(ctx), func(ctx context.Context) error {
		ctx, cancel := context.WithCancel(ctx)
		defer cancel()
		stream, err := s.lease().LeaseKeepAlive(ctx)
		if err == nil {
			_ = stream.Send(&pb.LeaseKeepAliveRequest{ID: int64(r.Lease)}) // Recv has the error
			resp, err = stream.Recv()
		}
		return err
	})
	if err != nil {
		return nil, err
	} else if resp.TTL <= 0 {
		return nil, kverr.ErrLeaseNotFound
	}
	return &kvv1.KeepAliveLeaseResponse{Header: s.header(ctx, resp.Header), TtlMs: millis(resp.TTL)}, nil
}

// Uncounted is the number of deleted keys in the answer to a revocation by a user who may not read these keys.
const Uncounted = math.MaxUint64

// revoke counts the keys beforehand, since etcd does not say how many it has deleted.
func (s server) revoke(ctx context.Context, r *kvv1.RevokeLeaseRequest) (*kvv1.RevokeLeaseResponse, error) {
	if r.Lease == 0 {
		return nil, kverr.ErrInvalid.Withf("the lease ID must not be 0")
	}
	before, err := s.leaseStatus(aside(ctx), r.Lease, true)
	if errors.Is(err, kverr.ErrPermissionDenied) { // a revocation needs only the right to write them
		before = &kvv1.LeaseStatus{KeyCount: Uncounted}
	} else if err != nil {
		return nil, err
	}
	resp, err := s.call(ctx, s.lease().LeaseRevoke, &pb.LeaseRevokeRequest{ID: int64(r.Lease)})
	if err != nil {
		return nil, err
	}
	return &kvv1.RevokeLeaseResponse{Header: s.header(ctx, resp.Header), Deleted: before.KeyCount}, nil
}

// leaseStatus returns a lease. With its keys, that needs the right to read them.
func (s server) leaseStatus(ctx context.Context, id uint64, keys bool) (*kvv1.LeaseStatus, error) {
	resp, err := s.call(ctx, s.lease().LeaseTimeToLive, &pb.LeaseTimeToLiveRequest{ID: int64(id), Keys: keys})
	if err != nil {
		return nil, translate(err)
	} else if resp.GrantedTTL == 0 {
		return nil, kverr.ErrLeaseNotFound
	}
	slices.SortFunc(resp.Keys, bytes.Compare)
	return &kvv1.LeaseStatus{Lease: id, TtlMs: millis(resp.GrantedTTL), RemainingMs: millis(resp.TTL), KeyCount: uint64(len(resp.Keys)), Keys: resp.Keys}, nil
}

func (s server) leases(ctx context.Context, r *kvv1.ListLeasesRequest) (*kvv1.ListLeasesResponse, error) {
	if r.Lease != 0 {
		one, err := s.leaseStatus(ctx, r.Lease, !r.NoKeys)
		if err == nil && r.Consistency == kvv1.Consistency_CONSISTENCY_STALE { // as a member of kv answers
			one.RemainingMs = one.TtlMs
		}
		return &kvv1.ListLeasesResponse{Header: s.header(ctx, nil), Leases: []*kvv1.LeaseStatus{one}}, err
	}
	listing, ok := ctx.Value(listingKey{}).(*leaseListing)
	if !ok {
		listing = new(leaseListing)
	}
	ids, err := listing.after(ctx, s, r.After)
	if err != nil {
		return nil, err
	}
	out := &kvv1.ListLeasesResponse{Header: s.header(ctx, nil)}
	if listing.idsOnly {
		for _, id := range ids {
			out.Leases = append(out.Leases, &kvv1.LeaseStatus{Lease: id})
		}
		return out, nil
	}
	for page := range slices.Chunk(ids, pageLeases) {
		if out.More = len(out.Leases) > 0; out.More { // the client takes an empty page for the end
			break
		}
		if out.Leases, err = s.lookUp(ctx, page); err != nil {
			return nil, err
		}
	}
	return out, nil
}

// leaseListing is what the pages of one list of leases share.
type leaseListing struct {
	idsOnly bool
	ids     atomic.Pointer[[]uint64] // sorted; nil before the first page
}

type listingKey struct{}

// ListingLeases returns the context for the pages of one list of leases, for which etcd then sends the IDs only once.
// With idsOnly, nothing else is asked.
func ListingLeases(ctx context.Context, idsOnly bool) context.Context {
	return context.WithValue(ctx, listingKey{}, &leaseListing{idsOnly: idsOnly})
}

// after returns the IDs above one, in order.
func (l *leaseListing) after(ctx context.Context, s server, id uint64) ([]uint64, error) {
	if l.ids.Load() == nil {
		resp, err := s.call(ctx, s.lease().LeaseLeases, new(pb.LeaseLeasesRequest))
		if err != nil {
			return nil, err
		}
		var ids []uint64
		for _, lease := range resp.Leases {
			ids = append(ids, uint64(lease.GetID()))
		}
		slices.Sort(ids)
		l.ids.Store(&ids)
	}
	ids := *l.ids.Load()
	return ids[sort.Search(len(ids), func(i int) bool { return ids[i] > id }):], nil
}

// lookUp returns those of some leases that still exist, without their keys.
func (s server) lookUp(ctx context.Context, ids []uint64) ([]*kvv1.LeaseStatus, error) {
	found := make([]*kvv1.LeaseStatus, len(ids))
	calls, ctx := errgroup.WithContext(ctx)
	calls.SetLimit(leaseCalls)
	for i, id := range ids {
		calls.Go(func() (err error) {
			if found[i], err = s.leaseStatus(ctx, id, true); err == nil {
				found[i].Keys = nil
			} else if errors.Is(err, kverr.ErrLeaseNotFound) {
				return nil
			}
			return err
		})
	}
	err := calls.Wait()
	return slices.DeleteFunc(found, func(l *kvv1.LeaseStatus) bool { return l == nil }), err
}
