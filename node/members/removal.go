package members

import (
	"cmp"
	"context"
	"errors"
	"slices"

	"kv/node/consensus"
	kvv1 "kv/proto/kv/v1"
	"kv/proto/kverr"
)

// A removal has two steps: the member loses its row in the member table, and then its place in the Raft configuration.
// The first records the decision, so that any leader can complete it. Until the second is committed, the majority may
// need the member. So it votes, and may even lead, until another member tells it that it was removed.

// ErrLeads says that the member to be removed or demoted is this leader. Only its successor does that.
var ErrLeads = errors.New("the leader cannot take its own vote")

// Remove removes a member, or completes its removal. Errors: ErrMemberNotFound, ErrUnsafeRemoval, ErrLeads, and those of
// a write.
func (m *Manager) Remove(ctx context.Context, name string) (*kvv1.Member, error) {
	m.changes.Lock()
	defer m.changes.Unlock()
	if err := m.Consensus.ConfirmLeader(ctx); err != nil {
		return nil, err
	}
	return m.remove(ctx, name)
}

// remove is Remove for a leader that is confirmed. m.changes is held.
func (m *Manager) remove(ctx context.Context, name string) (*kvv1.Member, error) {
	row, listed := m.Machine.Member(name)
	if !listed {
		s, leaving := m.roster.leaving(name)
		if !leaving {
			return nil, kverr.ErrMemberNotFound.Withf("member %q does not exist", name)
		}
		row = rowOf(s)
	}
	if err := m.checkLossOfVote(ctx, row, "remove"); err != nil {
		return nil, err
	}
	if listed {
		remove := &kvv1.RemoveMemberCommand{Name: name, Incarnation: row.GetIncarnation()}
		if err := m.write(ctx, &kvv1.Command{Op: &kvv1.Command_RemoveMember{RemoveMember: remove}}); err != nil {
			return nil, err
		}
	}
	if err := m.dismiss(serverOf(row), kvv1.Event_CAUSE_REQUESTED); err != nil {
		return nil, kverr.ErrLostLeadership.Withf("the removal of %q was interrupted, and the next leader completes it: "+
			"keep that member running while `members` lists it", name).WithCause(err)
	}
	return row, nil
}

// checkLossOfVote returns ErrUnsafeRemoval or ErrLeads if this leader must not remove or demote a member, as verb says.
func (m *Manager) checkLossOfVote(ctx context.Context, row *kvv1.Member, verb string) error {
	id := ServerID(row)
	if len(m.roster.stayingVoters(id)) == 0 {
		return kverr.ErrUnsafeRemoval.Withf("cannot %s %q: it is the only voter", verb, row.GetName())
	}
	if err := m.Consensus.CheckRemoval(ctx, id, verb); err != nil {
		return err
	}
	if id == m.ID {
		return ErrLeads
	}
	return nil
}

// resume takes the next step in the removal or the demotion of a server. m.changes is held.
func (m *Manager) resume(ctx context.Context, s consensus.Server) error {
	switch err := m.Consensus.CheckRemoval(ctx, s.ID, "do without"); {
	case err != nil:
		return err
	case s.ID != m.ID && m.roster.hasRow(s):
		return m.demote(s)
	case s.ID != m.ID:
		return m.dismiss(s, kvv1.Event_CAUSE_BEGUN_EARLIER)
	}
	staying := m.roster.stayingVoters(s.ID)
	if len(staying) == 0 { // RegisterSelf has given this member a row then
		return ErrLeads
	}
	successor := slices.MaxFunc(staying, func(a, b consensus.Server) int {
		return cmp.Compare(m.Consensus.Follower(a.ID).Match, m.Consensus.Follower(b.ID).Match)
	})
	return m.Consensus.Transfer(ctx, successor.Name())
}

// dismiss removes a server from the Raft configuration, and then notifies it.
func (m *Manager) dismiss(s consensus.Server, cause kvv1.Event_Cause) error {
	s.Address = cmp.Or(m.Consensus.Address(s.ID), s.Address)
	if err := m.Consensus.Remove(s.ID); err != nil {
		return err
	}
	m.Record(&kvv1.Event{Kind: kvv1.Event_KIND_MEMBER_REMOVED, Cause: cause, Peer: s.Name()})
	m.Consensus.NotifyRemoved(s)
	return nil
}
