package members

import (
	"context"
	"slices"

	"kv/node/consensus"
	kvv1 "kv/proto/kv/v1"
)

// Align updates the Raft configuration: learners that have caught up become voters, and removals that have begun are
// completed.
func (m *Manager) Align(ctx context.Context) {
	if !slices.ContainsFunc(m.Consensus.Servers(), m.misplaced) {
		return
	}
	m.changes.Lock()
	defer m.changes.Unlock()
	for _, s := range m.Consensus.Servers() { // another change may have come first
		if ctx.Err() != nil || !m.misplaced(s) {
			continue
		}
		change := m.promote
		if !m.roster.hasRow(s) {
			change = m.resumeRemoval
		}
		if err := change(ctx, s); err != nil {
			m.Logger.Debug("cannot change the Raft configuration yet", "member", s.Name(), "error", err)
		}
	}
}

// misplaced reports whether Align must change a server: a learner that has caught up, or one that is being removed.
func (m *Manager) misplaced(s consensus.Server) bool {
	return !m.roster.hasRow(s) || !s.Voter && m.Consensus.CaughtUp(s.ID)
}

func (m *Manager) promote(_ context.Context, s consensus.Server) error {
	if err := m.Consensus.Promote(s.ID); err != nil {
		return err
	}
	m.Record(&kvv1.Event{Kind: kvv1.Event_KIND_MEMBER_PROMOTED, Peer: s.Name()})
	return nil
}
