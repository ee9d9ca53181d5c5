package members

import (
	"context"
	"slices"

	"kv/node/consensus"
)

// Align updates the Raft configuration: learners that have caught up become voters unless they are permanent, and
// removals and demotions that have begun are completed.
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
		if !m.roster.shouldVote(s) {
			change = m.resume
		}
		if err := change(ctx, s); err != nil {
			m.Logger.Debug("cannot change the Raft configuration yet", "member", s.Name(), "error", err)
		}
	}
}

// misplaced reports whether Align must change a server: one that is being removed or demoted, or a learner that has
// caught up and is not meant to stay one.
func (m *Manager) misplaced(s consensus.Server) bool {
	switch {
	case !m.roster.hasRow(s):
		return true
	case m.roster.staysLearner(s):
		return s.Voter
	}
	return !s.Voter && m.Consensus.CaughtUp(s.ID)
}
