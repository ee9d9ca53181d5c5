package members

import (
	"cmp"
	"context"
	"errors"
	"slices"
	"sync"
	"time"

	"google.golang.org/grpc"
	"google.golang.org/protobuf/proto"

	"kv/node/clock"
	"kv/node/consensus"
	"kv/node/lineage"

	"kv/internal/wait"
	"kv/node/storage"
	kvv1 "kv/proto/kv/v1"
	"kv/proto/kverr"
)

// Registration keeps this member's addresses in the member table up to date, and stops the node when another
// member says that the cluster has removed it.
type Registration struct {
	*Replica
	roster  *Roster
	dialer  Dialer
	clock   *clock.Clock
	removed func()

	warnUnknown sync.Once

	once       sync.Once     // closes registered
	registered chan struct{} // closed when the member table has this member
}

// NewRegistration returns a Registration that waits for others by a clock. removed stops the node, without waiting for
// that. Run must be called, too.
func NewRegistration(roster *Roster, dialer Dialer, clock *clock.Clock, removed func()) *Registration {
	return &Registration{
		Replica:    roster.Replica,
		roster:     roster,
		dialer:     dialer,
		clock:      clock,
		removed:    removed,
		registered: make(chan struct{}),
	}
}

// HandleRemoved is called when the leader, which has a server ID, has removed this member.
func (r *Registration) HandleRemoved(leader string, req *kvv1.RemovedRequest) (*kvv1.RemovedResponse, error) {
	if lineage.Former(r.Consensus.Lineage(), leader) != nil {
		return nil, kverr.ErrUntrusted.Withf("%q was removed from this cluster itself", consensus.Name(leader))
	}
	if id := consensus.ServerID(req.GetName(), req.GetIncarnation()); id != r.ID {
		return nil, kverr.ErrWrongReceiver.Withf("this is node %s, not %s", r.ID, id)
	}
	r.removed()
	return &kvv1.RemovedResponse{}, nil
}

// Notify must be called when the member table may have changed.
func (r *Registration) Notify() {
	if row, ok := r.Machine.Member(r.Self.GetName()); ok && row.GetIncarnation() == r.Self.GetIncarnation() {
		r.once.Do(func() { close(r.registered) })
	}
}

// Run registers this member when its addresses have changed. It also does so after some time without a leader:
// the cluster may have removed this member while it was down, and no longer contacts it.
func (r *Registration) Run(ctx context.Context) {
	for leaderless := 0; wait.Sleep(ctx, r.HeartbeatTimeout); {
		if leader := r.Consensus.Leader(); leader.ID != "" || r.clock.Paused() {
			leaderless = 0
		} else {
			leaderless++
		}
		if r.Consensus.IsLeader() || r.clock.Paused() || r.isCurrent() && leaderless < 3 {
			continue
		}
		others := r.roster.Peers()
		for _, s := range r.Consensus.Servers() { // Peers ignores a configuration that has removed this member
			if leaderless >= 3 && s.ID != r.ID && !slices.Contains(others, s) {
				others = append(others, s)
			}
		}
		// Each silent member costs an election timeout, and a learner does not lead.
		voters := slices.DeleteFunc(slices.Clone(others), func(s consensus.Server) bool { return !s.Voter })
		others = append(voters, slices.DeleteFunc(others, func(s consensus.Server) bool { return s.Voter })...)
		if err := r.register(ctx, others); err != nil {
			r.Logger.Debug("cannot register with the cluster", "error", err)
		}
	}
}

// isCurrent reports whether the member table and the Raft configuration have this member's addresses.
func (r *Registration) isCurrent() bool {
	row, ok := r.Machine.Member(r.Self.GetName())
	return ok && proto.Equal(row, r.Row()) && slices.ContainsFunc(r.Consensus.Servers(), func(s consensus.Server) bool {
		return s.ID == r.ID && s.Address == r.Self.GetRaftAddress()
	})
}

// Recorded reports whether the cluster has recorded this member's addresses.
func (r *Registration) Recorded() bool {
	return r.Consensus.Leader().ID != "" && r.AppliedInTerm() && r.isCurrent()
}

// register sends this member's row to the other members in turn, until one of them leads and accepts it.
func (r *Registration) register(ctx context.Context, others []consensus.Server) error {
	last := errors.New("no other member is known")
	for _, s := range others {
		ctx, cancel := r.clock.WithTimeout(ctx, r.ElectionTimeout)
		last = r.Consensus.AskToRegister(ctx, s, &kvv1.JoinRequest{Member: r.Self, ClusterId: r.Identity.ClusterID})
		if last != nil && r.Consensus.Leader().ID == "" {
			_, err := connectToAll(ctx, r.Consensus, r.Consensus.Conn(s))
			if errors.Is(err, kverr.ErrWrongReceiver) { // another member has moved to its address
				_ = r.Consensus.Connect(consensus.Server{ID: s.ID, Address: cmp.Or(r.Consensus.Address(s.ID), s.Address)})
			}
		}
		cancel()
		switch {
		case last == nil:
			return nil
		case provesRemoval(last):
			r.removed()
			return last
		case errors.Is(last, kverr.ErrRemoved), errors.Is(last, kverr.ErrMemberNotFound):
			r.warnUnknown.Do(func() {
				r.Logger.Warn("another member does not know this one: either this member was removed, or the other "+
					"one runs on an old copy of its data directory; keep this member's data until you know which",
					"member", s.Name())
			})
		}
	}
	return last
}

// Await returns when the member has applied the entry that added it, which may take a snapshot and a long
// log. Errors: that of ctx, and ErrTimeout after timeout without progress, unless that is 0.
func (r *Registration) Await(ctx context.Context, snapshots *storage.SnapshotStore, timeout time.Duration) error {
	tick := time.NewTicker(r.HeartbeatTimeout / 4)
	defer tick.Stop()
	for last, since := r.progress(snapshots), time.Now(); ; {
		select {
		case <-r.registered:
			return nil
		case <-ctx.Done():
			return ctx.Err()
		case <-tick.C:
		}
		if now := r.progress(snapshots); now != last {
			last, since = now, time.Now()
		} else if timeout > 0 && time.Since(since) > timeout {
			return kverr.ErrTimeout
		}
	}
}

// progress returns a number that changes while the member receives or applies data.
func (r *Registration) progress(snapshots *storage.SnapshotStore) uint64 {
	applied, _ := r.Machine.Applied()
	return r.Consensus.Status().LastIndex + applied + uint64(snapshots.Moved())
}

// connectToAll asks a member where the others are, connects to those that have moved, and returns all.
func connectToAll(ctx context.Context, c *consensus.Consensus, member grpc.ClientConnInterface) ([]consensus.Server, error) {
	resp, err := kvv1.NewClusterClient(member).Members(ctx, &kvv1.MembersRequest{})
	if err != nil {
		return nil, kverr.FromStatus(err)
	}
	var (
		all   []consensus.Server
		calls sync.WaitGroup
	)
	for _, s := range resp.GetMembers() {
		found := serverOf(s.GetMember())
		all = append(all, found)
		if found.Address != c.Address(found.ID) {
			calls.Go(func() { _ = c.Connect(found) }) // the address may be an old one
		}
	}
	calls.Wait()
	return all, nil
}
