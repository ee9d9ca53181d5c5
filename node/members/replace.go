package members

import (
	"context"
	"slices"

	"kv/node/consensus"
	kvv1 "kv/proto/kv/v1"
	"kv/proto/kverr"
)

// Replace is Add for a node without a cluster. If a member has its name and is gone, that one is removed first. The node is
// another incarnation, and begins as a learner. confirm returns an error unless the node answers at the address in its row.
// Errors: those of confirm, Remove and Add.
func (m *Manager) Replace(ctx context.Context, row *kvv1.Member, confirm func() error) (*kvv1.JoinResponse, error) {
	if err := validRow(row); err != nil {
		return nil, err
	}
	if err := confirm(); err != nil { // not under the lock, which promotions need
		return nil, err
	}
	if err := m.removePredecessor(ctx, row, confirm); err != nil {
		return nil, err
	}
	return m.Add(ctx, &kvv1.JoinRequest{Member: row}, func() error { return nil })
}

// removePredecessor removes the member with the name of a node, if there is one. Silence does not show that a voter is gone,
// as it may be cut off. That another incarnation answers at its address does.
func (m *Manager) removePredecessor(ctx context.Context, row *kvv1.Member, confirm func() error) error {
	m.changes.Lock()
	defer m.changes.Unlock()
	if err := m.Consensus.ConfirmLeader(ctx); err != nil {
		return err
	}
	if !m.roster.hasRow(serverOf(m.Self)) { // at first the node trusts only those in the member table
		return kverr.ErrTransferring.Withf("the leader %q is not in the member table yet, or is being removed", m.Self.GetName())
	}
	old, exists := m.Machine.Member(row.GetName())
	if !exists || old.GetIncarnation() == row.GetIncarnation() {
		return nil
	}
	id := ServerID(old)
	votes := slices.ContainsFunc(m.Consensus.Servers(), func(s consensus.Server) bool { return s.ID == id && s.Voter })
	switch address := old.GetKvAddress(); {
	case id == m.ID || m.Consensus.Follower(id).Answers || m.Consensus.Connect(serverOf(old)) == nil:
		return kverr.ErrNameTaken.Withf("another member is named %q, and runs at %s", row.GetName(), address)
	case votes && address != "" && address != row.GetKvAddress():
		return kverr.ErrNameTaken.Withf("another member is named %q, at %s: choose another name, or remove that member if its data is lost",
			row.GetName(), address)
	}
	if err := confirm(); err != nil { // again: a request that was delayed must not remove its sender's successor
		return err
	}
	m.Logger.Warn("replacing a member that has returned without its data", "member", row.GetName(), "address", row.GetKvAddress())
	if _, err := m.remove(ctx, row.GetName()); err != nil {
		return err
	}
	m.replacements.Add(1)
	return nil
}

// Replacements returns how many members this member has removed as the leader, because they returned without data.
func (m *Manager) Replacements() uint64 { return m.replacements.Load() }
