package etcd

import (
	"bytes"
	"context"
	"errors"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"go.etcd.io/etcd/api/v3/mvccpb"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"kv/node/etcd/internal/lockpb"
	kvv1 "kv/proto/kv/v1"
)

// etcd's errors of locks and elections. Clients compare the text.
var (
	errSessionExpired = status.Error(codes.Unknown, "mutex: session is expired")
	errNotElected     = status.Error(codes.Unknown, "election: not leader")
	errNobodyElected  = status.Error(codes.Unknown, "election: no leader")
	errNoLeaderKey    = status.Error(codes.Unknown, `"leader" field must be provided`)
)

var (
	// lockMethods are the unary methods of both services.
	lockMethods = []string{"Lock", "Unlock", "Campaign", "Proclaim", "Resign", "Leader"}
	// waitingMethods wait for other clients, and so have no timeout.
	waitingMethods = []string{"Lock", "Campaign"}
)

// toLockError is toEtcd for lockMethods. There etcd gives all errors the code Unknown. kv keeps the codes by which clients
// decide to try again or to log in.
func toLockError(err error) error {
	s := status.Convert(toEtcd(err))
	if s.Code() == codes.NotFound || s.Code() == codes.InvalidArgument {
		return status.Error(codes.Unknown, s.Message())
	}
	return s.Err()
}

// Lock implements lockpb.LockServer.
func (a *api) Lock(ctx context.Context, r *lockpb.LockRequest) (*lockpb.LockResponse, error) {
	p, err := a.acquire(ctx, r.GetName(), r.GetLease(), nil)
	if errors.Is(err, errKeyLost) {
		return nil, errSessionExpired
	} else if err != nil {
		return nil, err
	}
	return &lockpb.LockResponse{Header: lockHeader(p.held), Key: p.key}, nil
}

// Unlock implements lockpb.LockServer.
func (a *api) Unlock(ctx context.Context, r *lockpb.UnlockRequest) (*lockpb.WriteResponse, error) {
	resp, err := a.DeleteRange(ctx, &pb.DeleteRangeRequest{Key: r.GetKey()})
	return &lockpb.WriteResponse{Header: lockHeader(resp.GetHeader())}, err
}

// Campaign implements lockpb.ElectionServer. Unlike etcd, it does not elect a candidate whose lease ended while it waited.
func (a *api) Campaign(ctx context.Context, r *lockpb.CampaignRequest) (*lockpb.CampaignResponse, error) {
	p, err := a.acquire(ctx, r.GetName(), r.GetLease(), append([]byte{}, r.GetValue()...)) // an empty value counts, too
	if errors.Is(err, errKeyLost) {
		return nil, errNotElected
	} else if err != nil {
		return nil, err
	}
	return &lockpb.CampaignResponse{Header: lockHeader(p.joined), Leader: &lockpb.LeaderKey{Name: r.GetName(), Key: p.key, Rev: p.created, Lease: p.lease}}, nil
}

// Proclaim implements lockpb.ElectionServer.
func (a *api) Proclaim(ctx context.Context, r *lockpb.ProclaimRequest) (*lockpb.WriteResponse, error) {
	leader := r.GetLeader()
	if leader == nil {
		return nil, errNoLeaderKey
	}
	lease, err := a.leaseOrNew(ctx, leader.GetLease())
	if err != nil {
		return nil, err
	}
	resp, err := a.Txn(ctx, &pb.TxnRequest{Compare: createdAt(leader.GetKey(), leader.GetRev()), Success: []*pb.RequestOp{putOp(leader.GetKey(), r.GetValue(), lease)}})
	if err == nil && !resp.GetSucceeded() {
		err = errNotElected
	}
	return &lockpb.WriteResponse{Header: lockHeader(resp.GetHeader())}, err
}

// Resign implements lockpb.ElectionServer.
func (a *api) Resign(ctx context.Context, r *lockpb.ResignRequest) (*lockpb.WriteResponse, error) {
	leader := r.GetLeader()
	if leader == nil {
		return nil, errNoLeaderKey
	}
	resp, err := a.Txn(ctx, &pb.TxnRequest{Compare: createdAt(leader.GetKey(), leader.GetRev()), Success: []*pb.RequestOp{deleteOp(leader.GetKey())}})
	return &lockpb.WriteResponse{Header: lockHeader(resp.GetHeader())}, err
}

// Leader implements lockpb.ElectionServer.
func (a *api) Leader(ctx context.Context, r *lockpb.LeaderRequest) (*lockpb.LeaderResponse, error) {
	resp, err := a.Range(ctx, queueOf(r.GetName()).first())
	if err != nil {
		return nil, err
	}
	if len(resp.GetKvs()) == 0 {
		return nil, errNobodyElected
	}
	return leaderResponse(resp.GetHeader(), resp.GetKvs()[0]), nil
}

// Observe implements lockpb.ElectionServer.
func (a *api) Observe(r *lockpb.LeaderRequest, to lockpb.Election_ObserveServer) error {
	q := queueOf(r.GetName())
	var sent int64 // the revision at which the last key that was sent was modified
	for {
		resp, err := a.step(to.Context(), a.Range, q.first())
		if err != nil {
			return err
		}
		var leader []byte
		send := func(h *pb.ResponseHeader, kv *mvccpb.KeyValue) error {
			if leader = kv.GetKey(); kv.GetModRevision() == sent {
				return nil
			}
			sent = kv.GetModRevision()
			return to.Send(leaderResponse(h, kv))
		}
		if kvs := resp.GetKvs(); len(kvs) > 0 {
			if err := send(resp.GetHeader(), kvs[0]); err != nil {
				return err
			}
		}
		changes := &kvv1.WatchRequest{Range: &kvv1.Range{From: q, To: q.end()}, StartRevision: uint64(resp.GetHeader().GetRevision()) + 1}
		err = a.follow(to.Context(), changes, func(h *kvv1.Header, c *kvv1.Change) error {
			switch {
			case leader != nil && !bytes.Equal(c.GetKv().GetKey(), leader):
				return nil
			case c.GetKind() == kvv1.Change_KIND_DELETE:
				return errSeenEnough
			}
			return send(a.header(h), keyValue(c.GetKv()))
		})
		if err != nil {
			return err
		}
	}
}

func lockHeader(h *pb.ResponseHeader) *lockpb.Header {
	return &lockpb.Header{ClusterId: h.GetClusterId(), MemberId: h.GetMemberId(), Revision: h.GetRevision(), RaftTerm: h.GetRaftTerm()}
}

func leaderResponse(h *pb.ResponseHeader, kv *mvccpb.KeyValue) *lockpb.LeaderResponse {
	return &lockpb.LeaderResponse{Header: lockHeader(h), Kv: &lockpb.KeyValue{
		Key: kv.GetKey(), CreateRevision: kv.GetCreateRevision(), ModRevision: kv.GetModRevision(), Version: kv.GetVersion(), Value: kv.GetValue(), Lease: kv.GetLease(),
	}}
}
