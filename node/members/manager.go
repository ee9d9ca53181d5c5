package members

import (
	"context"
	"sync/atomic"

	"google.golang.org/protobuf/proto"

	"kv/node/portcheck"

	"kv/internal/wait"
	kvv1 "kv/proto/kv/v1"
	"kv/proto/kverr"
)

// Manager changes the membership while this member leads. The member table and the Raft configuration change under one
// lock.
type Manager struct {
	*Replica
	roster *Roster
	dialer Dialer
	write  func(context.Context, *kvv1.Command) error

	changes      wait.Mutex    // held while the membership changes
	replacements atomic.Uint64 // see Replacements
	linkChecks   chan struct{} // has an element for each call of CheckLinks that is trying links
}

// NewManager returns a Manager. write replicates a command, and returns when it is applied.
func NewManager(roster *Roster, dialer Dialer, write func(context.Context, *kvv1.Command) error) *Manager {
	return &Manager{
		Replica: roster.Replica, roster: roster, dialer: dialer, write: write,
		linkChecks: make(chan struct{}, portcheck.MaxRequests),
	}
}

func setMember(row *kvv1.Member) *kvv1.Command {
	return &kvv1.Command{Op: &kvv1.Command_SetMember{SetMember: &kvv1.SetMemberCommand{Member: row}}}
}

// update writes the row of a member, and its address to the Raft configuration. A member keeps its mark, whatever the
// row says; a new one gets staysLearner. m.changes is held. Errors: those of writeRow.
func (m *Manager) update(ctx context.Context, row *kvv1.Member, staysLearner bool) error {
	old, exists := m.Machine.Member(row.GetName())
	if exists {
		staysLearner = old.GetStaysLearner()
	}
	if row = marked(row, staysLearner); !proto.Equal(old, row) {
		if err := m.writeRow(ctx, row, ""); err != nil {
			return err
		}
	}
	return m.Consensus.SetServer(ServerID(row), row.GetRaftAddress())
}

// writeRow writes a row, in place of that of the incarnation replaces unless that is "". Members that had one of its
// addresses and have moved lose theirs until they register. m.changes is held. Errors: ErrAddressTaken, and those of a
// write.
func (m *Manager) writeRow(ctx context.Context, row *kvv1.Member, replaces string) error {
	for _, other := range m.Machine.Members() {
		if other.GetName() == row.GetName() || !shareAddress(other, row) {
			continue
		}
		if m.Consensus.Connect(serverOf(other)) == nil {
			return kverr.ErrAddressTaken.Withf("member %q runs at %s: choose other ports than %s and %s",
				other.GetName(), other.GetRaftAddress(), row.GetRaftAddress(), row.GetKvAddress())
		}
		other.RaftAddress, other.KvAddress = "", ""
		if err := m.write(ctx, setMember(other)); err != nil {
			return err
		}
	}
	set := setMember(row)
	set.GetSetMember().Replaces = replaces
	return m.write(ctx, set)
}

// RegisterSelf writes the leader's own addresses. A leader that is being removed gets no new row, unless no other voter
// would stay: it has then created the cluster, or was recovered.
func (m *Manager) RegisterSelf(ctx context.Context) error {
	m.changes.Lock()
	defer m.changes.Unlock()
	if self := serverOf(m.Self); !m.roster.hasRow(self) && len(m.roster.stayingVoters(self.ID)) > 0 {
		return nil
	}
	return m.update(ctx, m.Self, false)
}
