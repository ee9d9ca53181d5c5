package consensus

import (
	"context"
	"errors"
	"slices"
	"strconv"
	"time"

	"github.com/hashicorp/raft"

	kvv1 "kv/proto/kv/v1"
	"kv/proto/kverr"
)

// info is what this member knows of itself and of its cluster.
type info struct {
	cfg      *Config
	library  *library
	awake    *wakefulness
	calmness calmness
}

// Servers returns the latest configuration, which may not be committed yet.
func (i *info) Servers() []Server {
	f := i.library.raft().GetConfiguration()
	if f.Error() != nil {
		return nil
	}
	return serversOf(f.Configuration())
}

// CommittedServers returns the newest configuration that this member knows to be committed; none after a start, until it
// has a snapshot or a leader.
func (i *info) CommittedServers() []Server {
	return slices.Clone(i.library.applier.committed().servers)
}

// server returns a member of the latest configuration; the zero value if there is none.
func (i *info) server(id string) Server {
	for _, s := range i.Servers() {
		if s.ID == id {
			return s
		}
	}
	return Server{}
}

// address returns the address of a member, "" if there is none, it is being removed, or the library is starting.
func (i *info) address(id raft.ServerID) raft.ServerAddress {
	if leaving := i.library.leaving.Load(); leaving != nil && *leaving == string(id) || i.library.running() == nil {
		return ""
	}
	return raft.ServerAddress(i.server(string(id)).Address)
}

// Address returns where this member reaches another one, "" for none. After a move that is not the
// address in the configuration.
func (i *info) Address(id string) string {
	return string(i.library.transport.Address(raft.ServerID(id)))
}

// Connect connects to a member that may have moved. It does not change the configuration. Errors:
// those of transport.Connect.
func (i *info) Connect(s Server) error {
	return i.library.transport.Connect(raft.ServerID(s.ID), raft.ServerAddress(s.Address))
}

// Unreachable returns the members that this one has tried to connect to lately and could not.
func (i *info) Unreachable() []*kvv1.UnreachableMember { return i.library.transport.Unreachable() }

// WantedBy tells of another cluster whose members take this one for one of theirs; see transport.WantedBy.
func (i *info) WantedBy() (cluster, caller string, silence time.Duration) {
	return i.library.transport.WantedBy()
}

// otherVoters returns the voters but this member.
func (i *info) otherVoters() []Server {
	return slices.DeleteFunc(i.Servers(), func(s Server) bool { return !s.Voter || s.ID == i.cfg.ID })
}

// pace returns how closely entries may follow each other on their way to the nearest majority, zero if they wait for
// each other.
func (i *info) pace() time.Duration {
	paces := []time.Duration{0} // to this member
	for _, s := range i.otherVoters() {
		paces = append(paces, i.library.replicator.Pace(raft.ServerID(s.ID)))
	}
	slices.Sort(paces)
	return paces[len(paces)/2]
}

// LastEntry returns the end of this member's log, which may be in a snapshot.
func (i *info) LastEntry() (index, term uint64) {
	stats := i.library.raft().Stats()
	index, _ = strconv.ParseUint(stats["last_log_index"], 10, 64)
	term, _ = strconv.ParseUint(stats["last_log_term"], 10, 64)
	if snapshot, _ := i.cfg.Stores.Snapshots.Newest(); snapshot.Index > index {
		return snapshot.Index, snapshot.Term
	}
	return index, term
}

// unapplied returns how many committed entries the state machine has still to apply.
func (i *info) unapplied() uint64 {
	committed, applied := i.library.raft().CommitIndex(), i.library.applier.applied()
	return committed - min(committed, applied)
}

// LastContact is the field of Status, at a lower cost.
func (i *info) LastContact() time.Time { return i.library.contact.time(i.library.raft()) }

// Lags reports whether this member may not have applied what its leader had applied a few seconds ago.
func (i *info) Lags() bool { return i.library.replicator.Lags() }

// Changes returns how often the role, the leader, the membership, the set of members that answer
// the leader, are stalled or have a slow link, or the condition of the disk has changed, and a channel that the next
// change closes. Call it before looking at them.
func (i *info) Changes() (count uint64, next <-chan struct{}) { return i.library.changed.state() }

// Await returns nil once cond holds. It checks cond after every change that Changes counts. Errors:
// those of ctx.
func (i *info) Await(ctx context.Context, cond func() bool) error {
	for {
		_, changed := i.Changes()
		if cond() {
			return nil
		}
		select {
		case <-changed:
		case <-ctx.Done():
			return kverr.From(ctx.Err())
		}
	}
}

// Term returns the current term. It is 0 until the library has started; the Raft port answers before that.
func (i *info) Term() uint64 {
	if r := i.library.raft(); r != nil {
		return r.CurrentTerm()
	}
	return 0
}

// IsLeader reports whether this member leads as far as it knows. It may have been deposed.
func (i *info) IsLeader() bool {
	return i.library.raft().State() == raft.Leader && i.library.succeeded() == nil
}

// Leader returns the leader that this member knows; the zero value if it knows none.
func (i *info) Leader() Server {
	if s := i.library.succeeded(); s != nil {
		return s.leader
	}
	addr, id := i.library.raft().LeaderWithID()
	return Server{ID: string(id), Address: string(addr), Voter: id != ""}
}

// LeaderHint returns the leader as errors and headers name it.
func (i *info) LeaderHint() kverr.Leader {
	leader, term := i.Leader(), i.Term()
	if s := i.library.succeeded(); s != nil {
		leader, term = s.leader, s.term
	}
	if leader.ID == "" {
		return kverr.Leader{}
	}
	return kverr.Leader{Name: leader.Name(), Address: i.cfg.Machine.ClientAddress(leader.Name()), Term: term}
}

// Status is what a member knows of itself.
type Status struct {
	Role kvv1.Role
	Term uint64
	// LastContact is when it last heard from a leader; zero for never.
	LastContact time.Time
	// LastIndex is the end of the log. Up to CommitIndex it is committed, and up to
	// SnapshotIndex the newest snapshot has it.
	LastIndex, CommitIndex, SnapshotIndex uint64
	// Stalled is how long the disk operation under way has taken, 0 if there is none. The
	// member does not lead while DiskErr is set.
	Stalled time.Duration
	DiskErr error
	// SlowSync is how long a recent sync took if it was slow, and otherwise 0.
	SlowSync time.Duration
}

// Status returns the member's status. CommitIndex is never above what this member has on
// disk; see parallelwrite.go.
func (i *info) Status() Status {
	r := i.library.raft()
	snapshot, _ := i.cfg.Stores.Snapshots.Newest()
	return Status{
		Role: i.role(), Term: r.CurrentTerm(), LastContact: i.LastContact(),
		LastIndex: r.LastIndex(), CommitIndex: i.cfg.Stores.Log.DurableIndex(r.CommitIndex()), SnapshotIndex: snapshot.Index,
		Stalled: i.cfg.Stores.Stalled(), DiskErr: i.library.diskError(), SlowSync: i.cfg.Stores.SlowSync(),
	}
}

func (i *info) role() kvv1.Role {
	switch {
	case i.IsLeader():
		return kvv1.Role_ROLE_LEADER
	case i.library.raft().State() == raft.Candidate:
		return kvv1.Role_ROLE_CANDIDATE
	}
	for _, s := range i.Servers() {
		if s.ID == i.cfg.ID && s.Voter {
			return kvv1.Role_ROLE_FOLLOWER
		}
	}
	return kvv1.Role_ROLE_LEARNER
}

// LeaderCall returns the leader, whose ID is "" if this member knows none, and a context for a
// call to it. When another member leads, the context ends with the cause ErrLostLeadership:
// a deposed leader may never answer. When this member finds that it cannot connect to the leader, the cause is
// ErrLostConnection. After a successful call, the caller must call LeaderAnswered.
func (i *info) LeaderCall(ctx context.Context) (Server, context.Context, context.CancelFunc) {
	return i.leaderCall(ctx, i.library.doubts.forwards)
}

// leaderCall is LeaderCall for any kind of call. After a success, the caller must dispel the doubt of that kind.
func (i *info) leaderCall(ctx context.Context, d *doubt) (Server, context.Context, context.CancelFunc) {
	calls := i.library.epoch.forCalls() // before looking at the leader
	leader := i.Leader()
	if leader.ID != "" {
		d.raise()
	}
	ctx, cancel := context.WithCancelCause(ctx)
	stop := context.AfterFunc(calls, func() {
		switch cause := context.Cause(calls); {
		case i.Leader().ID != leader.ID:
			cancel(kverr.ErrLostLeadership)
		case errors.Is(cause, kverr.ErrLostConnection):
			cancel(cause)
		}
	})
	return leader, ctx, func() { stop(); cancel(nil) }
}

// LeaderAnswered reports that a call to the leader has succeeded. Without that report, this member checks whether it
// can still connect to its leader; see blockedleader.go.
func (i *info) LeaderAnswered() { i.library.doubts.forwards.dispel() }

// translate turns an error of the library into one of kverr, with its outcome:
// https://github.com/hashicorp/raft/issues/561.
func (i *info) translate(err error) error {
	_, isKnown := errors.AsType[*kverr.Error](err)
	switch {
	case err == nil, isKnown:
		return err
	case errors.Is(err, raft.ErrNotLeader):
		return i.NotLeader()
	case errors.Is(err, raft.ErrLeadershipTransferInProgress):
		return kverr.ErrTransferring
	case errors.Is(err, raft.ErrEnqueueTimeout):
		return kverr.ErrOverloaded
	case errors.Is(err, raft.ErrAbortedByRestore):
		return kverr.ErrTransferring.Withf("the member restored a snapshot while the request was waiting")
	case errors.Is(err, raft.ErrLeadershipLost):
		return kverr.ErrLostLeadership
	case errors.Is(err, raft.ErrRaftShutdown):
		return kverr.ErrShutdown // also for entries that are committed
	default:
		return kverr.ErrInternal.WithCause(err)
	}
}

// NotLeader returns ErrNotLeader with the leader, or ErrNoLeader.
func (i *info) NotLeader() error {
	leader := i.LeaderHint()
	if leader.Name == "" {
		return kverr.ErrNoLeader
	}
	return kverr.ErrNotLeader.Withf("this member is not the leader: the leader is %q", leader.Name).WithLeader(leader)
}
