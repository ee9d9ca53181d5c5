package admin

import (
	"context"
	"errors"
	"time"

	"kv/node/members"

	"kv/internal/wait"
	kvv1 "kv/proto/kv/v1"
	"kv/proto/kverr"
)

var _ kvv1.ClusterServer = (*Service)(nil)

// Invite implements kvv1.ClusterServer: a member asks this waiting node to join. A member of the same cluster that
// has no leader connects to the caller instead: they may both have moved. Errors: ErrAlreadyMember, and those of
// Node.JoinAs.
func (s *Service) Invite(ctx context.Context, req *kvv1.InviteRequest) (*kvv1.InviteResponse, error) {
	if len(req.GetAddresses()) == 0 {
		return nil, kverr.ErrInvalid.Withf("the invitation has no addresses")
	}
	name := s.cfg.Self.GetName()
	if id, cluster := s.cfg.Node.Cluster(); id != "" {
		m := s.cfg.Member()
		if id != req.GetClusterId() {
			return nil, kverr.ErrAlreadyMember.Withf("node %q already belongs to cluster %q (%s), which is not this one", name, cluster, id)
		}
		if m == nil || m.Consensus.Leader().ID != "" {
			return nil, kverr.ErrAlreadyMember.Withf("node %q is already a member of this cluster", name)
		}
		if _, err := m.Registration.Connect(ctx, req.GetAddresses()[0]); err != nil {
			return nil, err
		}
		return &kvv1.InviteResponse{Member: m.Self}, nil
	}
	if err := s.cfg.Node.JoinAs(ctx, req.GetAddresses(), req.GetLearner()); err != nil {
		return nil, err
	}
	if id, cluster := s.cfg.Node.Cluster(); req.GetClusterId() != "" && id != req.GetClusterId() {
		return nil, kverr.ErrAlreadyMember.Withf("node %q has just joined cluster %q (%s)", name, cluster, id)
	}
	return &kvv1.InviteResponse{Member: s.cfg.Member().Row()}, nil
}

// AddMember implements kvv1.ClusterServer: it invites the waiting node at a client address, which then joins
// as if it had been started with -join. Without a leader, the node must be a member that has moved: the two
// exchange their addresses, so that they can elect a leader. Errors: ErrNodeUnreachable, ErrNotKV,
// ErrAlreadyMember, ErrNoLeader, and those of members.Manager.Add.
func (s *Service) AddMember(ctx context.Context, req *kvv1.AddMemberRequest) (*kvv1.AddMemberResponse, error) {
	m, err := s.cfg.Running()
	if err != nil {
		return nil, err
	}
	if m.Consensus.Leader().ID == "" {
		moved, err := m.Registration.Connect(ctx, req.GetAddress())
		if err != nil {
			return nil, err
		}
		return &kvv1.AddMemberResponse{Header: m.CurrentHeader(), Member: moved}, nil
	}
	added, err := m.Manager.Invite(ctx, req.GetAddress(), req.GetLearner())
	if err != nil {
		return nil, err
	}
	return &kvv1.AddMemberResponse{Header: m.CurrentHeader(), Member: added}, nil
}

// RemoveMember implements kvv1.ClusterServer. A leader that is to remove itself transfers leadership, and
// the next leader removes it. Errors: ErrMemberNotFound, ErrUnsafeRemoval, and those of a write.
func (s *Service) RemoveMember(ctx context.Context, req *kvv1.RemoveMemberRequest) (*kvv1.RemoveMemberResponse, error) {
	m, err := s.cfg.Running()
	if err != nil {
		return nil, err
	}
	row, isListed := m.Machine.Member(req.GetName())
	if isListed && !m.Consensus.IsLeader() && members.ServerID(row) == m.Consensus.Leader().ID {
		return s.removeLeader(ctx, m, row)
	}
	return s.remove(ctx, m, req.GetName())
}

// removeLeader is RemoveMember at a follower, for the row of its leader. When n2 forwards the removal of n1 to n1, n1
// only hands over, because no call is forwarded twice. So n2 repeats the call once, under the next leader.
func (s *Service) removeLeader(ctx context.Context, m *Member, row *kvv1.Member) (*kvv1.RemoveMemberResponse, error) {
	resp, firstErr := s.remove(ctx, m, row.GetName())
	// The error depends on what reaches this member first: news of the next leader, or the old leader's answer.
	isUnknown, isRefused := errors.Is(firstErr, kverr.ErrLostLeadership), errors.Is(firstErr, kverr.ErrNotLeader)
	if (!isUnknown && !isRefused) || !m.catchesUpWithin(ctx, 4*m.ElectionTimeout) {
		return resp, firstErr
	}
	removed := &kvv1.RemoveMemberResponse{Header: m.CurrentHeader(), Member: row}
	if current, ok := m.Machine.Member(row.GetName()); ok && current.GetIncarnation() != row.GetIncarnation() {
		return removed, nil // a new member has the name by now, and must stay
	}
	switch resp, err := s.remove(ctx, m, row.GetName()); {
	case errors.Is(err, kverr.ErrMemberNotFound):
		return removed, nil
	case err != nil && isUnknown: // the first call may still take effect
		return nil, firstErr
	default:
		return resp, err
	}
}

// remove makes one attempt to remove a member.
func (s *Service) remove(ctx context.Context, m *Member, name string) (*kvv1.RemoveMemberResponse, error) {
	if m.Consensus.IsLeader() {
		row, err := m.Manager.Remove(ctx, name)
		if !errors.Is(err, members.ErrLeads) {
			return &kvv1.RemoveMemberResponse{Header: m.CurrentHeader(), Member: row}, err
		}
		if err := m.handOver(ctx); err != nil {
			return nil, err
		}
	}
	resp := new(kvv1.RemoveMemberResponse)
	err := m.Forwarder.Call(ctx, kvv1.Cluster_RemoveMember_FullMethodName, &kvv1.RemoveMemberRequest{Name: name}, resp)
	if err != nil && name == m.Self.GetName() && errors.Is(s.cfg.Node.Err(), kverr.ErrRemoved) {
		// This node was removed, which has canceled the forwarded call.
		return &kvv1.RemoveMemberResponse{Header: m.CurrentHeader(), Member: m.Self}, nil
	}
	return resp, err
}

// handOver transfers leadership, and waits until the next leader serves reads: before that, it cannot change the
// membership. If this member's own disk is slow, it may never keep up with the leader while clients write. Then it
// waits for only an election timeout.
func (m *Member) handOver(ctx context.Context) error {
	if err := m.Consensus.Transfer(ctx, ""); err != nil {
		return kverr.From(err).WithOutcome(kverr.NotDone) // even if the transfer follows, no change of the members does
	}
	for !m.catchesUpWithin(ctx, m.ElectionTimeout) && m.Consensus.Status().SlowSync == 0 {
		if ctx.Err() != nil {
			return kverr.From(ctx.Err())
		}
	}
	return nil
}

// catchesUpWithin reports whether this member gets a read index from a leader, and applies it, within a timeout.
func (m *Member) catchesUpWithin(ctx context.Context, timeout time.Duration) bool {
	ctx, cancel := context.WithTimeout(ctx, timeout)
	defer cancel()
	for m.Consensus.AwaitReadIndex(ctx) != nil {
		if !wait.Sleep(ctx, 20*time.Millisecond) {
			return false
		}
	}
	return true
}

// TransferLeadership implements kvv1.ClusterServer. Errors: ErrMemberNotFound, ErrNotVoter, ErrInvalid,
// ErrTransferring.
func (s *Service) TransferLeadership(ctx context.Context, req *kvv1.TransferLeadershipRequest) (*kvv1.TransferLeadershipResponse, error) {
	m, err := s.cfg.Running()
	if err != nil {
		return nil, err
	}
	response := func(leader kverr.Leader) *kvv1.TransferLeadershipResponse {
		return &kvv1.TransferLeadershipResponse{Header: m.CurrentHeader(), Leader: members.LeaderMessage(leader)}
	}
	if m.Consensus.IsLeader() {
		if req.GetName() != m.Self.GetName() { // a client repeats a slow transfer, and then reaches the new leader
			m.Record(&kvv1.Event{Kind: kvv1.Event_KIND_TRANSFER_REQUESTED, Peer: req.GetName()})
		}
		if err := m.Consensus.Transfer(ctx, req.GetName()); err != nil {
			return nil, err
		}
		return response(m.Consensus.LeaderHint()), nil
	}
	before, resp := m.Consensus.LeaderHint(), new(kvv1.TransferLeadershipResponse)
	err = m.Forwarder.Call(ctx, kvv1.Cluster_TransferLeadership_FullMethodName, req, resp)
	if !errors.Is(err, kverr.ErrLostLeadership) {
		return resp, err
	}
	// A forwarded call ends when another leader is elected, which is what this call asked for.
	var leader kverr.Leader
	if m.Consensus.Await(ctx, func() bool { leader = m.Consensus.LeaderHint(); return leader.Name != "" }) != nil {
		return nil, err
	}
	if name := req.GetName(); leader.Name == name || name == "" && leader.Name != before.Name {
		return response(leader), nil
	}
	return nil, err
}
