package members

import (
	"context"

	"kv/node/consensus"
	kvv1 "kv/proto/kv/v1"
	"kv/proto/kverr"
)

// A promotion and a demotion have two steps, as a removal has. The mark StaysLearner in the member table records the
// decision, and then the Raft configuration follows. So any leader can complete the change; see Align.

// Promote waits until a learner has caught up, and makes it a voter. Until then it changes nothing. Errors:
// ErrUpgrading, ErrMemberNotFound, ErrNodeUnreachable, and those of a write.
func (m *Manager) Promote(ctx context.Context, name string) (*kvv1.Member, error) {
	row, err := m.rowToMark(ctx, name)
	if err == nil {
		err = m.Consensus.AwaitCaughtUp(ctx, ServerID(row)) // not under the lock, so that it delays no other change
	}
	if err == nil && !m.roster.votes(row) {
		err = m.Consensus.CheckPromotion(ServerID(row))
	}
	if err != nil {
		return nil, err
	}
	m.changes.Lock()
	defer m.changes.Unlock()
	if row, err = m.rowToMark(ctx, name); err != nil {
		return nil, err
	}
	if err := m.mark(ctx, row, false); err != nil || m.roster.votes(row) {
		return row, err
	}
	if err := m.promote(ctx, serverOf(row)); err != nil {
		return nil, kverr.From(err).Withf("the promotion of %q was interrupted, and the leader completes it once that "+
			"member has caught up", name).WithOutcome(kverr.Unknown)
	}
	return row, nil
}

// Demote makes a member a permanent learner. Errors: ErrUpgrading, ErrMemberNotFound, ErrUnsafeRemoval, ErrLeads, and
// those of a write.
func (m *Manager) Demote(ctx context.Context, name string) (*kvv1.Member, error) {
	m.changes.Lock()
	defer m.changes.Unlock()
	row, err := m.rowToMark(ctx, name)
	if err == nil {
		err = m.checkLossOfVote(ctx, row, "demote")
	}
	if err != nil {
		return nil, err
	}
	if err := m.mark(ctx, row, true); err != nil || !m.roster.votes(row) {
		return row, err
	}
	if err := m.demote(serverOf(row)); err != nil {
		return nil, kverr.ErrLostLeadership.Withf("the demotion of %q was interrupted, and the next leader "+
			"completes it: keep that member running while `members` lists it as a voter", name).WithCause(err)
	}
	return row, nil
}

// rowToMark returns the current row of a member, if this member leads a cluster that can have permanent learners.
func (m *Manager) rowToMark(ctx context.Context, name string) (*kvv1.Member, error) {
	if err := m.Consensus.ConfirmLeader(ctx); err != nil {
		return nil, err
	}
	if err := m.checkLearners(); err != nil {
		return nil, err
	}
	row, ok := m.Machine.Member(name)
	if !ok {
		return nil, kverr.ErrMemberNotFound.Withf("member %q does not exist", name)
	}
	return row, nil
}

// checkLearners returns ErrUpgrading if the cluster version has no permanent learners.
func (m *Manager) checkLearners() error {
	if m.Machine.Version() < kvv1.Version5 {
		return kverr.Upgrading(kvv1.Version5, m.roster.List(true))
	}
	return nil
}

// mark changes a row, and writes it if that was necessary. m.changes is held.
func (m *Manager) mark(ctx context.Context, row *kvv1.Member, staysLearner bool) error {
	if row.GetStaysLearner() == staysLearner {
		return nil
	}
	row.StaysLearner = staysLearner
	return m.write(ctx, setMember(row))
}

func (m *Manager) promote(_ context.Context, s consensus.Server) error {
	if err := m.Consensus.Promote(s.ID); err != nil {
		return err
	}
	m.Record(&kvv1.Event{Kind: kvv1.Event_KIND_MEMBER_PROMOTED, Peer: s.Name()})
	return nil
}

func (m *Manager) demote(s consensus.Server) error {
	if err := m.Consensus.Demote(s.ID); err != nil {
		return err
	}
	m.Record(&kvv1.Event{Kind: kvv1.Event_KIND_MEMBER_DEMOTED, Peer: s.Name()})
	return nil
}
