package members

import (
	"context"

	kvv1 "kv/proto/kv/v1"
	"kv/proto/kverr"
)

// Replace is Add for a node without a cluster. If a member has its name and is gone, that one is removed first. The
// node is another incarnation, and begins as a learner. It gets the role of that member, whatever it asks for. confirm
// returns an error unless the node answers at the address in its row. Errors: those of confirm, Remove and Add.
func (m *Manager) Replace(
	ctx context.Context, req *kvv1.JoinRequest, confirm func() error,
) (*kvv1.JoinResponse, error) {
	row := req.GetMember()
	if err := validRow(row); err != nil {
		return nil, err
	}
	if err := confirm(); err != nil { // not under the lock, which promotions need
		return nil, err
	}
	if err := m.removePredecessor(ctx, req, confirm); err != nil {
		return nil, err
	}
	return m.Add(ctx, req, func() error { return nil })
}

// removePredecessor removes the member with the name of a node, if there is one. Silence does not show that a voter is
// gone, as it may be cut off. That another incarnation answers at its address does.
func (m *Manager) removePredecessor(ctx context.Context, req *kvv1.JoinRequest, confirm func() error) error {
	row := req.GetMember()
	m.changes.Lock()
	defer m.changes.Unlock()
	if err := m.Consensus.ConfirmLeader(ctx); err != nil {
		return err
	}
	if !m.roster.hasRow(serverOf(m.Self)) { // at first the node trusts only those in the member table
		return kverr.ErrTransferring.Withf("the leader %q is not in the member table yet, or is being removed",
			m.Self.GetName())
	}
	old, exists := m.Machine.Member(row.GetName())
	if !exists || old.GetIncarnation() == row.GetIncarnation() {
		return nil
	}
	id, votes := ServerID(old), m.roster.votes(old)
	switch address := old.GetKvAddress(); {
	case id == m.ID || m.Consensus.Follower(id).Answers || m.Consensus.Connect(serverOf(old)) == nil:
		return kverr.ErrNameTaken.Withf("another member is named %q, and runs at %s", row.GetName(), address)
	case votes && address != "" && address != row.GetKvAddress():
		return kverr.ErrNameTaken.Withf("another member is named %q, at %s: choose another name, "+
			"or remove that member if its data is lost", row.GetName(), address)
	}
	if err := confirm(); err != nil { // again: a request that was delayed must not remove its sender's successor
		return err
	}
	m.Logger.Warn("replacing a member that has returned without its data",
		"member", row.GetName(), "address", row.GetKvAddress())
	if err := m.makeRoom(ctx, old, req); err != nil {
		return err
	}
	m.replacements.Add(1)
	return nil
}

// makeRoom removes a member in favor of its successor. If the member is a permanent learner, or the successor asks to
// be one, the successor gets its row in the same step: a failure between two steps would lose the member's role.
// m.changes is held.
func (m *Manager) makeRoom(ctx context.Context, old *kvv1.Member, successor *kvv1.JoinRequest) error {
	if !old.GetStaysLearner() && !successor.GetLearner() {
		_, err := m.remove(ctx, old.GetName())
		return err
	}
	if err := m.checkLossOfVote(ctx, old, "remove"); err != nil {
		return err
	}
	row := marked(successor.GetMember(), old.GetStaysLearner())
	if err := m.writeRow(ctx, row, old.GetIncarnation()); err != nil {
		return err
	}
	return m.dismiss(serverOf(old), kvv1.Event_CAUSE_REQUESTED)
}

// Replacements returns how many members this member has removed as the leader, because they returned without data.
func (m *Manager) Replacements() uint64 { return m.replacements.Load() }
