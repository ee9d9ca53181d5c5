package members

import (
	"context"
	"errors"
	"fmt"

	kvv1 "kv/proto/kv/v1"
	"kv/proto/kverr"
)

// Add adds the sender as a learner or, if it is a member already, updates its addresses. It may be repeated.
// admit is the last check before the membership changes.
// Errors: ErrNotLeader, ErrNoLeader, ErrInvalid, ErrNameTaken, ErrAddressTaken, ErrRemoved, ErrVersion,
// ErrUpgrading, and those of a write.
func (m *Manager) Add(ctx context.Context, req *kvv1.JoinRequest, admit func() error) (*kvv1.JoinResponse, error) {
	row, hasCluster := req.GetMember(), req.GetClusterId() != ""
	if err := validRow(row); err != nil {
		return nil, err
	}
	if hasCluster {
		if err := m.roster.checkNotRemoved(ctx, row); err != nil {
			return nil, err
		}
	}
	if !m.Consensus.IsLeader() {
		return nil, m.Consensus.NotLeader()
	}
	m.changes.Lock()
	defer m.changes.Unlock()
	// The member table must be up to date.
	if err := m.Consensus.ConfirmLeader(ctx); err != nil {
		return nil, err
	}
	clusterID, clusterName := m.Machine.Cluster()
	if clusterID == "" {
		return nil, kverr.ErrNoLeader.Withf("the cluster is still being created")
	}
	if err := m.checkJoin(row, hasCluster); err != nil {
		return nil, err
	}
	if err := m.checkVersion(row); err != nil {
		return nil, err
	}
	if err := m.checkLearners(); err != nil && req.GetLearner() {
		return nil, err
	}
	if err := admit(); err != nil {
		return nil, err
	}
	isNew := !hasServer(m.Consensus.Servers(), ServerID(row))
	if err := m.update(ctx, row, req.GetLearner()); err != nil {
		return nil, err
	}
	if isNew {
		m.Record(&kvv1.Event{Kind: kvv1.Event_KIND_MEMBER_JOINED, Peer: row.GetName()})
	}
	return &kvv1.JoinResponse{ClusterId: clusterID, ClusterName: clusterName, Leader: m.Self.GetName(), Migrated: m.Identity.Migrated}, nil
}

// checkJoin returns why a node must not become or stay a member. hasCluster says that it was a member before.
func (m *Manager) checkJoin(row *kvv1.Member, hasCluster bool) error {
	old, exists := m.Machine.Member(row.GetName())
	_, leaving := m.roster.leaving(row.GetName())
	switch {
	case exists && old.GetIncarnation() == row.GetIncarnation() && !leaving: // a predecessor may be leaving
		return nil
	case hasCluster || leaving: // a member learns of its removal from checkNotRemoved, and a new node retries
		return kverr.ErrNoLeader.Withf("the removal of member %q is not complete yet", row.GetName())
	case exists:
		return kverr.ErrNameTaken.Withf("another member is named %q, at %s: choose another name, or remove that member if its data is lost",
			row.GetName(), old.GetKvAddress())
	default:
		return nil
	}
}

// checkVersion returns ErrVersion if a node is too old to become or stay a member.
func (m *Manager) checkVersion(row *kvv1.Member) error {
	if !row.Supports(max(m.Machine.Version(), kvv1.OldestProtocol)) {
		return kverr.TooOld(fmt.Sprintf("node %q", row.GetName()))
	}
	return nil
}

// Invite asks the waiting node at a client address to join this cluster, and returns its row. Any member that has a leader
// may call it. Errors: ErrNodeUnreachable, ErrNotKV, ErrAlreadyMember, ErrNoLeader, and those of Add.
func (m *Manager) Invite(ctx context.Context, address string, learner bool) (*kvv1.Member, error) {
	conn, err := m.dialer.dial(address)
	if err != nil {
		return nil, err
	}
	defer conn.Close()
	// The outcome of an invitation without an answer is unknown, so none is sent to what does not answer.
	if err := conn.Probe(ctx, 3*m.ElectionTimeout); errors.Is(err, kverr.ErrVersion) {
		return nil, kverr.TooOld("the node at " + address)
	} else if errors.Is(err, kverr.ErrNodeUnreachable) {
		return nil, err
	}
	clusterID, name := m.Machine.Cluster()
	invite := &kvv1.InviteRequest{
		ClusterId: clusterID, ClusterName: name, Addresses: []string{m.Self.GetKvAddress()}, Learner: learner,
	}
	resp, err := kvv1.NewClusterClient(conn).Invite(ctx, invite)
	if err != nil && m.dialer.Guard != nil && errors.Is(conn.Explain(err), kverr.ErrUntrusted) {
		return nil, kverr.ErrInvalid.Withf("a node joins a secured cluster by itself: run `token`, and start the node with -join and -token")
	}
	if err != nil {
		return nil, conn.Explain(err)
	}
	return resp.GetMember(), nil
}
