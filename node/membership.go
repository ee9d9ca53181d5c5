package node

import (
	"context"
	"log/slog"
	"net"
	"slices"

	"google.golang.org/protobuf/proto"

	"kv/node/consensus"
	"kv/node/fsm"
	"kv/node/internal/lock"
	"kv/node/storage"
	"kv/proto/dial"
	kvv1 "kv/proto/kv/v1"
	"kv/proto/kverr"
)

// membership adds, promotes and removes members while this member leads. The member table has their names and
// addresses, the Raft configuration says who votes. Both change under one lock.
type membership struct {
	consensus *consensus.Consensus
	machine   *fsm.Machine
	self      *kvv1.Member
	id        storage.Identity
	cfg       Config
	tcp       *dial.TCP
	write     func(context.Context, *kvv1.Command) error // member.write
	record    func(*kvv1.Event)                          // member.record
	logger    *slog.Logger

	changes lock.Mutex // held while the membership changes
}

func setMember(row *kvv1.Member) *kvv1.Command {
	return &kvv1.Command{Op: &kvv1.Command_SetMember{SetMember: &kvv1.SetMemberCommand{Member: row}}}
}

// join adds the sender as a learner or, if it is a member already, updates its addresses. It may be repeated.
// admit is the last check before the membership changes.
// Errors: ErrNotLeader, ErrNoLeader, ErrInvalid, ErrNameTaken, ErrAddressTaken, ErrRemoved, ErrVersion, and
// those of a write.
func (m *membership) join(ctx context.Context, req *kvv1.JoinRequest, admit func() error) (*kvv1.JoinResponse, error) {
	row, hasCluster := req.GetMember(), req.GetClusterId() != ""
	if err := validRow(row); err != nil {
		return nil, err
	}
	if hasCluster {
		if err := m.checkNotRemoved(ctx, row); err != nil {
			return nil, err
		}
	}
	if !m.consensus.IsLeader() {
		return nil, m.consensus.NotLeader()
	}
	m.changes.Lock()
	defer m.changes.Unlock()
	// The member table must be up to date.
	if err := m.consensus.ConfirmLeader(ctx); err != nil {
		return nil, err
	}
	clusterID, clusterName := m.machine.Cluster()
	if clusterID == "" {
		return nil, kverr.ErrNoLeader.Withf("the cluster is still being created")
	}
	if err := m.checkJoin(row, hasCluster); err != nil {
		return nil, err
	}
	if err := m.checkVersion(ctx, row, !hasCluster); err != nil {
		return nil, err
	}
	if err := admit(); err != nil {
		return nil, err
	}
	isNew := !hasServer(m.consensus.Servers(), memberID(row))
	if err := m.update(ctx, row); err != nil {
		return nil, err
	}
	if isNew {
		m.record(&kvv1.Event{Kind: kvv1.Event_KIND_MEMBER_JOINED, Peer: row.GetName()})
	}
	return &kvv1.JoinResponse{ClusterId: clusterID, ClusterName: clusterName, Leader: m.self.GetName(), Migrated: m.id.Migrated}, nil
}

func validRow(row *kvv1.Member) error {
	if err := validName(row.GetName()); err != nil {
		return kverr.ErrInvalid.Withf("%v", err)
	}
	if row.GetIncarnation() == "" {
		return kverr.ErrInvalid.Withf("joining node %q has no incarnation", row.GetName())
	}
	for _, addr := range []string{row.GetRaftAddress(), row.GetKvAddress()} {
		if host, _, err := net.SplitHostPort(addr); err != nil || host == "" {
			return kverr.ErrInvalid.Withf("joining node %q advertises the address %q, which is not HOST:PORT", row.GetName(), addr)
		}
	}
	return nil
}

// checkJoin returns why a node must not become or stay a member. hasCluster says that it was a member before.
func (m *membership) checkJoin(row *kvv1.Member, hasCluster bool) error {
	old, exists := m.machine.Member(row.GetName())
	_, leaving := m.leaving(row.GetName())
	switch {
	case exists && old.GetIncarnation() == row.GetIncarnation():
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

// update writes the row of a member, and its address to the Raft configuration. Members that had one of its addresses and
// have moved lose theirs until they register. m.changes is held. Errors: ErrAddressTaken, and those of a write.
func (m *membership) update(ctx context.Context, row *kvv1.Member) error {
	if old, ok := m.machine.Member(row.GetName()); !ok || !proto.Equal(old, row) {
		for _, other := range m.machine.Members() {
			if other.GetName() == row.GetName() || !shareAddress(other, row) {
				continue
			}
			if m.consensus.Connect(serverOf(other)) == nil {
				return kverr.ErrAddressTaken.Withf("member %q runs at %s: choose other ports than %s and %s",
					other.GetName(), other.GetRaftAddress(), row.GetRaftAddress(), row.GetKvAddress())
			}
			other.RaftAddress, other.KvAddress = "", ""
			if err := m.write(ctx, setMember(other)); err != nil {
				return err
			}
		}
		if err := m.write(ctx, setMember(row)); err != nil {
			return err
		}
	}
	return m.consensus.SetServer(memberID(row), row.GetRaftAddress())
}

func shareAddress(a, b *kvv1.Member) bool {
	used := []string{b.GetRaftAddress(), b.GetKvAddress()}
	return slices.Contains(used, a.GetRaftAddress()) || slices.Contains(used, a.GetKvAddress())
}

// align updates the Raft configuration: learners that have caught up become voters, and removals that have begun are
// completed.
func (m *membership) align(ctx context.Context) {
	if !slices.ContainsFunc(m.consensus.Servers(), m.misplaced) {
		return
	}
	m.changes.Lock()
	defer m.changes.Unlock()
	for _, s := range m.consensus.Servers() { // another change may have come first
		if ctx.Err() != nil || !m.misplaced(s) {
			continue
		}
		change := m.promote
		if !m.hasRow(s) {
			change = m.resumeRemoval
		}
		if err := change(ctx, s); err != nil {
			m.logger.Debug("cannot change the Raft configuration yet", "member", s.Name(), "error", err)
		}
	}
}

// misplaced reports whether align must change a server: a learner that has caught up, or one that is being removed.
func (m *membership) misplaced(s consensus.Server) bool {
	return !m.hasRow(s) || !s.Voter && m.consensus.CaughtUp(s.ID)
}

func (m *membership) promote(_ context.Context, s consensus.Server) error {
	if err := m.consensus.Promote(s.ID); err != nil {
		return err
	}
	m.changed(&kvv1.Event{Kind: kvv1.Event_KIND_MEMBER_PROMOTED, Peer: s.Name()})
	return nil
}

// changed logs and records a change of the Raft configuration.
func (m *membership) changed(ev *kvv1.Event) {
	m.logger.Info("changed the Raft configuration", "member", ev.GetPeer(), "event", ev.GetKind())
	m.record(ev)
}

// hasRow reports whether the member table has a server.
func (m *membership) hasRow(s consensus.Server) bool {
	row, ok := m.machine.Member(s.Name())
	return ok && memberID(row) == s.ID
}

func hasServer(servers []consensus.Server, id string) bool {
	return slices.ContainsFunc(servers, func(s consensus.Server) bool { return s.ID == id })
}
