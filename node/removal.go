package node

import (
	"cmp"
	"context"
	"errors"
	"slices"
	"strings"

	"kv/node/consensus"
	kvv1 "kv/proto/kv/v1"
	"kv/proto/kverr"
)

// A removal has two steps: the member loses its row in the member table, and then its place in the Raft configuration.
// The first records the decision, so that any leader can complete it. Until the second is committed, the majority may
// need the member. So it votes, and may even lead, until another member tells it that it was removed.

// errLeads says that the member to be removed is this leader. Only its successor removes it.
var errLeads = errors.New("the leader cannot remove itself")

// remove removes a member, or completes its removal. Errors: ErrMemberNotFound, ErrUnsafeRemoval, errLeads, and those of
// a write.
func (m *membership) remove(ctx context.Context, name string) (*kvv1.Member, error) {
	m.changes.Lock()
	defer m.changes.Unlock()
	if err := m.consensus.ConfirmLeader(ctx); err != nil {
		return nil, err
	}
	row, listed := m.machine.Member(name)
	if !listed {
		s, leaving := m.leaving(name)
		if !leaving {
			return nil, kverr.ErrMemberNotFound.Withf("member %q does not exist", name)
		}
		row = rowOf(s)
	}
	id := memberID(row)
	if len(m.stayingVoters(id)) == 0 {
		return nil, kverr.ErrUnsafeRemoval.Withf("cannot remove %q: it is the only voter", name)
	}
	if err := m.consensus.CheckRemoval(ctx, id); err != nil {
		return nil, err
	}
	if id == memberID(m.self) {
		return nil, errLeads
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

// resumeRemoval takes the next step in the removal of a server that has lost its row. m.changes is held.
func (m *membership) resumeRemoval(ctx context.Context, s consensus.Server) error {
	if err := m.consensus.CheckRemoval(ctx, s.ID); err != nil {
		return err
	}
	if s.ID != memberID(m.self) {
		return m.dismiss(s, kvv1.Event_CAUSE_BEGUN_EARLIER)
	}
	staying := m.stayingVoters(s.ID)
	if len(staying) == 0 { // member.establish has given this member a row then
		return errLeads
	}
	successor := slices.MaxFunc(staying, func(a, b consensus.Server) int {
		return cmp.Compare(m.consensus.Follower(a.ID).Match, m.consensus.Follower(b.ID).Match)
	})
	return m.consensus.Transfer(ctx, successor.Name())
}

// dismiss removes a server from the Raft configuration, and then notifies it.
func (m *membership) dismiss(s consensus.Server, cause kvv1.Event_Cause) error {
	s.Address = cmp.Or(m.consensus.Address(s.ID), s.Address)
	if err := m.consensus.Remove(s.ID); err != nil {
		return err
	}
	m.changed(&kvv1.Event{Kind: kvv1.Event_KIND_MEMBER_REMOVED, Cause: cause, Peer: s.Name()})
	m.consensus.NotifyRemoved(s)
	return nil
}

// leaving returns the server of a name whose removal has begun.
func (m *membership) leaving(name string) (consensus.Server, bool) {
	for _, s := range m.consensus.Servers() {
		if s.Name() == name && !m.hasRow(s) {
			return s, true
		}
	}
	return consensus.Server{}, false
}

// stayingVoters returns the voters that are not being removed, except for one.
func (m *membership) stayingVoters(except string) []consensus.Server {
	return slices.DeleteFunc(m.consensus.Servers(), func(s consensus.Server) bool { return !s.Voter || s.ID == except || !m.hasRow(s) })
}

// checkNotRemoved returns ErrRemoved if the removal of a former member is committed. Every member answers that, since
// the former one may not know where the leader is. Other errors: those of a linearizable read.
func (m *membership) checkNotRemoved(ctx context.Context, row *kvv1.Member) error {
	isMember := func() bool {
		return m.hasRow(serverOf(row)) || hasServer(m.consensus.CommittedServers(), memberID(row))
	}
	if isMember() {
		return nil
	}
	if err := m.consensus.AwaitReadIndex(ctx); err != nil || isMember() { // this member may have missed the join
		return err
	}
	return kverr.ErrRemoved.Withf("node %q was removed from this cluster", row.GetName())
}

// rowOf returns as much of a member's row as the Raft configuration has.
func rowOf(s consensus.Server) *kvv1.Member {
	name, incarnation, _ := strings.Cut(s.ID, "@")
	return &kvv1.Member{Name: name, Incarnation: incarnation, RaftAddress: s.Address}
}
