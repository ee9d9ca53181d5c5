package node

import (
	"context"
	"errors"
	"time"

	"kv/node/server"
	kvv1 "kv/proto/kv/v1"
	"kv/proto/kverr"
)

// clusterService is the service Cluster. A node without a cluster serves it, too.
type clusterService struct {
	node    *Node
	counts  *server.Counts // of clients' requests
	hashing chan struct{}  // a semaphore of one: hashing reads the whole state
}

var _ kvv1.ClusterServer = (*clusterService)(nil)

// Invite implements kvv1.ClusterServer: a member asks this waiting node to join. A member of the same cluster that
// has no leader connects to the caller instead: they may both have moved. Errors: ErrAlreadyMember, and those of
// Node.Join.
func (s *clusterService) Invite(ctx context.Context, req *kvv1.InviteRequest) (*kvv1.InviteResponse, error) {
	if len(req.GetAddresses()) == 0 {
		return nil, kverr.ErrInvalid.Withf("the invitation has no addresses")
	}
	if id := s.node.identity(); id.ClusterID != "" {
		m := s.node.member.Load()
		if id.ClusterID != req.GetClusterId() {
			return nil, kverr.ErrAlreadyMember.Withf("node %q already belongs to cluster %q (%s), which is not this one", id.Name, id.ClusterName, id.ClusterID)
		}
		if m == nil || m.consensus.Leader().ID != "" {
			return nil, kverr.ErrAlreadyMember.Withf("node %q is already a member of this cluster", id.Name)
		}
		if _, err := m.connect(ctx, req.GetAddresses()[0]); err != nil {
			return nil, err
		}
		return &kvv1.InviteResponse{Member: m.self}, nil
	}
	if err := s.node.Join(ctx, req.GetAddresses()); err != nil {
		return nil, err
	}
	if id := s.node.identity(); req.GetClusterId() != "" && id.ClusterID != req.GetClusterId() {
		return nil, kverr.ErrAlreadyMember.Withf("node %q has just joined cluster %q (%s)", id.Name, id.ClusterName, id.ClusterID)
	}
	return &kvv1.InviteResponse{Member: s.node.self}, nil
}

// AddMember implements kvv1.ClusterServer: it invites the waiting node at a client address, which then joins
// as if it had been started with -join. Without a leader, the node must be a member that has moved: the two
// exchange their addresses, so that they can elect a leader. Errors: ErrNodeUnreachable, ErrNotKV,
// ErrAlreadyMember, ErrNoLeader, and those of membership.join.
func (s *clusterService) AddMember(ctx context.Context, req *kvv1.AddMemberRequest) (*kvv1.AddMemberResponse, error) {
	m, err := s.node.currentMember()
	if err != nil {
		return nil, err
	}
	if m.consensus.Leader().ID == "" {
		moved, err := m.connect(ctx, req.GetAddress())
		if err != nil {
			return nil, err
		}
		return &kvv1.AddMemberResponse{Header: m.header(m.machine.Revision()), Member: moved}, nil
	}
	conn, err := dialKV(m.tcp, req.GetAddress(), m.memberTLS())
	if err != nil {
		return nil, err
	}
	defer conn.Close()
	// The outcome of an invitation without an answer is unknown, so none is sent to what does not answer.
	if err := conn.probe(ctx, 3*m.cfg.ElectionTimeout); errors.Is(err, kverr.ErrVersion) {
		return nil, kverr.ErrVersion.Withf("the node at %s %s", req.GetAddress(), cannotJoin)
	} else if errors.Is(err, kverr.ErrNodeUnreachable) {
		return nil, err
	}
	clusterID, name := m.machine.Cluster()
	invite := &kvv1.InviteRequest{ClusterId: clusterID, ClusterName: name, Addresses: []string{m.self.GetKvAddress()}}
	resp, err := kvv1.NewClusterClient(conn).Invite(ctx, invite)
	if err != nil && m.guard != nil && errors.Is(conn.explain(err), kverr.ErrUntrusted) {
		return nil, kverr.ErrInvalid.Withf("a node joins a secured cluster by itself: run `token`, and start the node with -join and -token")
	}
	if err != nil {
		return nil, conn.explain(err)
	}
	return &kvv1.AddMemberResponse{Header: m.header(m.machine.Revision()), Member: resp.GetMember()}, nil
}

// RemoveMember implements kvv1.ClusterServer. A leader that is to remove itself transfers leadership, and
// the next leader removes it. Errors: ErrMemberNotFound, ErrUnsafeRemoval, and those of a write.
func (s *clusterService) RemoveMember(ctx context.Context, req *kvv1.RemoveMemberRequest) (*kvv1.RemoveMemberResponse, error) {
	m, err := s.node.currentMember()
	if err != nil {
		return nil, err
	}
	if m.consensus.IsLeader() {
		row, err := m.membership.remove(ctx, req.GetName())
		if !errors.Is(err, errLeads) {
			return &kvv1.RemoveMemberResponse{Header: m.header(m.machine.Revision()), Member: row}, err
		}
		if err := m.consensus.Transfer(ctx, ""); err != nil {
			return nil, err
		}
		if err := m.awaitReadyLeader(ctx); err != nil {
			return nil, err
		}
	}
	resp := new(kvv1.RemoveMemberResponse)
	err = m.forward(ctx, kvv1.Cluster_RemoveMember_FullMethodName, req, resp)
	if err != nil && req.GetName() == m.cfg.Name && errors.Is(s.node.Err(), kverr.ErrRemoved) {
		// This node was removed, which has canceled the forwarded call.
		return &kvv1.RemoveMemberResponse{Header: m.header(m.machine.Revision()), Member: m.self}, nil
	}
	return resp, err
}

// awaitReadyLeader waits until the leader serves reads: before that, a new leader cannot change the
// membership.
func (m *member) awaitReadyLeader(ctx context.Context) error {
	for {
		attempt, cancel := context.WithTimeout(ctx, 100*time.Millisecond)
		err := m.consensus.AwaitReadIndex(attempt)
		cancel()
		if err == nil {
			return nil
		}
		if !sleep(ctx, 20*time.Millisecond) {
			return kverr.From(ctx.Err())
		}
	}
}

// TransferLeadership implements kvv1.ClusterServer. Errors: ErrMemberNotFound, ErrNotVoter, ErrInvalid,
// ErrTransferring.
func (s *clusterService) TransferLeadership(ctx context.Context, req *kvv1.TransferLeadershipRequest) (*kvv1.TransferLeadershipResponse, error) {
	m, err := s.node.currentMember()
	if err != nil {
		return nil, err
	}
	response := func(leader kverr.Leader) *kvv1.TransferLeadershipResponse {
		return &kvv1.TransferLeadershipResponse{Header: m.header(m.machine.Revision()), Leader: protoLeader(leader)}
	}
	if m.consensus.IsLeader() {
		m.record(&kvv1.Event{Kind: kvv1.Event_KIND_TRANSFER_REQUESTED, Peer: req.GetName()})
		if err := m.consensus.Transfer(ctx, req.GetName()); err != nil {
			return nil, err
		}
		return response(m.consensus.LeaderHint()), nil
	}
	before, resp := m.consensus.LeaderHint(), new(kvv1.TransferLeadershipResponse)
	err = m.forward(ctx, kvv1.Cluster_TransferLeadership_FullMethodName, req, resp)
	if !errors.Is(err, kverr.ErrLostLeadership) {
		return resp, err
	}
	// A forwarded call ends when another leader is elected, which is what this call asked for.
	var leader kverr.Leader
	if m.consensus.Await(ctx, func() bool { leader = m.consensus.LeaderHint(); return leader.Name != "" }) != nil {
		return nil, err
	}
	if name := req.GetName(); leader.Name == name || name == "" && leader.Name != before.Name {
		return response(leader), nil
	}
	return nil, err
}
