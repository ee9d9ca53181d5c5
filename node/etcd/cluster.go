package etcd

import (
	"cmp"
	"context"
	"errors"
	"hash/crc32"
	"net/url"
	"slices"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"go.etcd.io/etcd/api/v3/mvccpb"
	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"
	"google.golang.org/protobuf/encoding/protodelim"

	kvv1 "kv/proto/kv/v1"
	"kv/proto/kverr"
)

// MemberList implements pb.ClusterServer.
func (a *api) MemberList(ctx context.Context, r *pb.MemberListRequest) (*pb.MemberListResponse, error) {
	if r.GetLinearizable() {
		if err := a.awaitReadIndex(ctx); err != nil {
			return nil, err
		}
	}
	resp, err := a.call(ctx, kvv1.ClusterServer.Members, new(kvv1.MembersRequest))
	out := &pb.MemberListResponse{Header: a.header(resp.GetHeader())}
	for _, s := range resp.GetMembers() {
		m := s.GetMember()
		out.Members = append(out.Members, &pb.Member{
			ID: memberID(m), Name: m.GetName(), PeerURLs: a.urls(m.GetRaftAddress()), ClientURLs: a.urls(m.GetKvAddress()), IsLearner: !s.GetVoter(),
		})
	}
	slices.SortFunc(out.Members, func(a, b *pb.Member) int { return cmp.Compare(a.GetID(), b.GetID()) })
	return out, err
}

// awaitReadIndex makes a linearizable read that needs no grant.
func (a *api) awaitReadIndex(ctx context.Context) error {
	_, err := a.call(ctx, kvv1.KVServer.Txn, new(kvv1.TxnRequest))
	return err
}

func (a *api) urls(address string) []string {
	switch {
	case address == "":
		return nil
	case a.Secured:
		return []string{(&url.URL{Scheme: "https", Host: address}).String()}
	default:
		return []string{(&url.URL{Scheme: "http", Host: address}).String()}
	}
}

// MemberRemove implements pb.ClusterServer.
func (a *api) MemberRemove(ctx context.Context, r *pb.MemberRemoveRequest) (*pb.MemberRemoveResponse, error) {
	list, i, err := a.findMember(ctx, r.GetID())
	if i < 0 {
		return nil, cmp.Or(err, rpctypes.ErrGRPCMemberNotFound)
	}
	req := &kvv1.RemoveMemberRequest{Name: list.Members[i].GetName()}
	_, err = a.Server.Do(ctx, kvv1.ClusterServer.RemoveMember, req)
	if len(list.Members) == 1 && errors.Is(err, kverr.ErrUnsafeRemoval) {
		return nil, rpctypes.ErrGRPCMemberNotEnoughStarted
	}
	return &pb.MemberRemoveResponse{Header: list.GetHeader(), Members: slices.Delete(list.Members, i, i+1)}, err
}

// MemberPromote implements pb.ClusterServer. Unlike etcd, it waits for a learner that is catching up.
func (a *api) MemberPromote(ctx context.Context, r *pb.MemberPromoteRequest) (*pb.MemberPromoteResponse, error) {
	list, i, err := a.findMember(ctx, r.GetID())
	if i < 0 {
		return nil, cmp.Or(err, rpctypes.ErrGRPCMemberNotFound)
	}
	member := list.Members[i]
	if !member.GetIsLearner() {
		return nil, rpctypes.ErrGRPCMemberNotLearner
	}
	req := &kvv1.PromoteMemberRequest{Name: member.GetName()}
	_, err = a.Server.Do(ctx, kvv1.ClusterServer.PromoteMember, req)
	if errors.Is(err, kverr.ErrNodeUnreachable) && kverr.From(err).Outcome == kverr.NotDone {
		return nil, rpctypes.ErrGRPCLearnerNotReady
	}
	member.IsLearner = false
	return &pb.MemberPromoteResponse{Header: list.GetHeader(), Members: list.GetMembers()}, err
}

// MoveLeader implements pb.MaintenanceServer.
func (a *api) MoveLeader(ctx context.Context, r *pb.MoveLeaderRequest) (*pb.MoveLeaderResponse, error) {
	list, i, err := a.findMember(ctx, r.GetTargetID())
	if i < 0 {
		return nil, cmp.Or(err, rpctypes.ErrGRPCBadLeaderTransferee)
	}
	req := &kvv1.TransferLeadershipRequest{Name: list.Members[i].GetName()}
	_, err = a.Server.Do(ctx, kvv1.ClusterServer.TransferLeadership, req)
	return &pb.MoveLeaderResponse{Header: a.currentHeader()}, err
}

// findMember returns the members, and the index of one or -1.
func (a *api) findMember(ctx context.Context, id uint64) (*pb.MemberListResponse, int, error) {
	list, err := a.MemberList(ctx, &pb.MemberListRequest{Linearizable: true})
	return list, slices.IndexFunc(list.GetMembers(), func(m *pb.Member) bool { return m.GetID() == id }), err
}

// Status implements pb.MaintenanceServer.
func (a *api) Status(ctx context.Context, _ *pb.StatusRequest) (*pb.StatusResponse, error) {
	a.awaitOwnWrites(ctx)
	m, memberErr := a.Member()
	s, err := a.call(ctx, kvv1.ClusterServer.Status, new(kvv1.StatusRequest))
	if err := cmp.Or(memberErr, err); err != nil {
		return nil, err
	}
	h := s.GetHeader()
	leader, _ := m.Machine.Member(h.GetLeader().GetName())
	size := int64(max(s.GetLiveBytes()+s.GetHistoryBytes(), 1)) // clients divide by it
	out := &pb.StatusResponse{
		Header: a.header(h), Version: apiVersion, StorageVersion: apiVersion, DowngradeInfo: new(pb.DowngradeInfo),
		DbSize: size, DbSizeInUse: size, DbSizeQuota: int64(s.GetQuotaBytes()),
		Leader: memberID(leader), IsLearner: s.GetRole() == kvv1.Role_ROLE_LEARNER,
		RaftTerm: h.GetTerm(), RaftIndex: s.GetCommitIndex(), RaftAppliedIndex: h.GetAppliedIndex(),
	}
	if leader == nil {
		out.Errors = []string{rpctypes.ErrNoLeader.Error()}
	}
	return out, nil
}

// Alarm implements pb.MaintenanceServer. kv has no alarms: a full store accepts writes again as soon as it has room.
func (a *api) Alarm(_ context.Context, r *pb.AlarmRequest) (*pb.AlarmResponse, error) {
	if r.GetAction() == pb.AlarmRequest_ACTIVATE {
		return nil, status.Error(codes.Unimplemented, "kv has no alarms: see `kv health`")
	}
	return &pb.AlarmResponse{Header: a.currentHeader()}, nil
}

// Defragment implements pb.MaintenanceServer. There is nothing to do.
func (a *api) Defragment(context.Context, *pb.DefragmentRequest) (*pb.DefragmentResponse, error) {
	return &pb.DefragmentResponse{Header: a.currentHeader()}, nil
}

// HashKV implements pb.MaintenanceServer. It hashes this member's keys at a revision, without their history.
func (a *api) HashKV(ctx context.Context, r *pb.HashKVRequest) (*pb.HashKVResponse, error) {
	m, err := a.Member()
	if err != nil {
		return nil, err
	}
	_ = m.AwaitReadIndex(ctx) // so that members agree right after a write; it also works without a leader
	select {
	case a.hashing <- struct{}{}:
		defer func() { <-a.hashing }()
	case <-ctx.Done():
		return nil, ctx.Err()
	}
	hash := crc32.New(crc32.MakeTable(crc32.Castagnoli))
	add := func(kvs []*mvccpb.KeyValue) error {
		for _, kv := range kvs {
			if _, err := protodelim.MarshalTo(hash, kv); err != nil {
				return err
			}
		}
		return nil
	}
	last, err := a.list(ctx, &pb.RangeRequest{Key: []byte{0}, RangeEnd: []byte{0}, Revision: r.GetRevision(), Serializable: true}, add)
	if err := cmp.Or(err, add(last.GetKvs())); err != nil {
		return nil, err
	}
	out := &pb.HashKVResponse{Header: last.GetHeader(), Hash: hash.Sum32(), HashRevision: cmp.Or(r.GetRevision(), last.GetHeader().GetRevision()), CompactRevision: -1}
	if oldest := m.Machine.Stats().Oldest; oldest > 1 {
		out.CompactRevision = int64(oldest)
	}
	return out, nil
}

// Hash implements pb.MaintenanceServer.
func (a *api) Hash(ctx context.Context, _ *pb.HashRequest) (*pb.HashResponse, error) {
	resp, err := a.HashKV(ctx, new(pb.HashKVRequest))
	return &pb.HashResponse{Header: resp.GetHeader(), Hash: resp.GetHash()}, err
}

// AuthStatus implements pb.AuthServer.
func (a *api) AuthStatus(context.Context, *pb.AuthStatusRequest) (*pb.AuthStatusResponse, error) {
	return &pb.AuthStatusResponse{Header: a.currentHeader(), Enabled: a.Secured}, nil
}

// Authenticate implements pb.AuthServer. kv has no passwords. After this error etcd's Go client goes on without a
// token, but others give up.
func (a *api) Authenticate(context.Context, *pb.AuthenticateRequest) (*pb.AuthenticateResponse, error) {
	if a.AnyPassword && !a.Secured {
		return &pb.AuthenticateResponse{Header: a.currentHeader(), Token: "playground.1"}, nil // no call looks at it
	}
	return nil, rpctypes.ErrGRPCAuthNotEnabled
}
