package admin

import (
	"context"
	"errors"

	"kv/node/members"
	kvv1 "kv/proto/kv/v1"
	"kv/proto/kverr"
)

// PromoteMember implements kvv1.ClusterServer. Errors: those of members.Manager.Promote.
func (s *Service) PromoteMember(
	ctx context.Context, req *kvv1.PromoteMemberRequest,
) (*kvv1.PromoteMemberResponse, error) {
	m, err := s.cfg.Running()
	if err != nil {
		return nil, err
	}
	if m.Consensus.IsLeader() {
		row, err := m.Manager.Promote(ctx, req.GetName())
		return &kvv1.PromoteMemberResponse{Header: m.CurrentHeader(), Member: row}, err
	}
	resp := new(kvv1.PromoteMemberResponse)
	return resp, m.Forwarder.Call(ctx, kvv1.Cluster_PromoteMember_FullMethodName, req, resp)
}

// DemoteMember implements kvv1.ClusterServer. A leader that is to demote itself hands over, and the next leader demotes
// it. Errors: those of members.Manager.Demote.
func (s *Service) DemoteMember(ctx context.Context, req *kvv1.DemoteMemberRequest) (*kvv1.DemoteMemberResponse, error) {
	m, err := s.cfg.Running()
	if err != nil {
		return nil, err
	}
	isForOwnLeader := !m.Consensus.IsLeader() && m.Consensus.Leader().Name() == req.GetName()
	resp, firstErr := m.demote(ctx, req)
	// That leader has only handed over, as in removeLeader.
	isUnknown, isRefused := errors.Is(firstErr, kverr.ErrLostLeadership), errors.Is(firstErr, kverr.ErrNotLeader)
	if !isForOwnLeader || (!isUnknown && !isRefused) || !m.catchesUpWithin(ctx, 4*m.ElectionTimeout) {
		return resp, firstErr
	}
	if resp, err = m.demote(ctx, req); err != nil && isUnknown { // the first call may still take effect
		return nil, firstErr
	}
	return resp, err
}

// demote makes one attempt to demote a member.
func (m *Member) demote(ctx context.Context, req *kvv1.DemoteMemberRequest) (*kvv1.DemoteMemberResponse, error) {
	if m.Consensus.IsLeader() {
		row, err := m.Manager.Demote(ctx, req.GetName())
		if !errors.Is(err, members.ErrLeads) {
			return &kvv1.DemoteMemberResponse{Header: m.CurrentHeader(), Member: row}, err
		}
		if err := m.handOver(ctx); err != nil {
			return nil, err
		}
	}
	resp := new(kvv1.DemoteMemberResponse)
	return resp, m.Forwarder.Call(ctx, kvv1.Cluster_DemoteMember_FullMethodName, req, resp)
}
