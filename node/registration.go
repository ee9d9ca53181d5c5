package node

import (
	"cmp"
	"context"
	"errors"
	"slices"
	"sync"

	"google.golang.org/protobuf/proto"

	"kv/node/consensus"
	"kv/node/fsm"
	"kv/node/storage"
	kvv1 "kv/proto/kv/v1"
	"kv/proto/kverr"
)

// registration keeps this member's addresses in the member table up to date, and stops the node when another
// member says that the cluster has removed it.
type registration struct {
	consensus *consensus.Consensus
	machine   *fsm.Machine
	self      *kvv1.Member
	id        storage.Identity
	cfg       Config
	peers     func() []consensus.Server // member.peers
	removed   func()                    // stops the node, without waiting for that

	once       sync.Once     // closes registered
	registered chan struct{} // closed when the member table has this member
}

// handleRemoved is called when the leader has removed this member.
func (r *registration) handleRemoved(req *kvv1.RemovedRequest) (*kvv1.RemovedResponse, error) {
	if id := consensus.ServerID(req.GetName(), req.GetIncarnation()); id != memberID(r.self) {
		return nil, kverr.ErrWrongReceiver.Withf("this is node %s, not %s", memberID(r.self), id)
	}
	r.removed()
	return &kvv1.RemovedResponse{}, nil
}

func removedError(name, dir string) error {
	return kverr.ErrRemoved.Withf("node %q was removed from its cluster: to use it again, join with a new data directory instead of %s", name, dir)
}

// update is called when the member table may have changed.
func (r *registration) update() {
	if row, ok := r.machine.Member(r.self.GetName()); ok && row.GetIncarnation() == r.self.GetIncarnation() {
		r.once.Do(func() { close(r.registered) })
	}
}

// run registers this member when its addresses have changed. It also does so after some time without a leader:
// the cluster may have removed this member while it was down, and no longer contacts it.
func (r *registration) run(ctx context.Context) {
	for leaderless := 0; sleep(ctx, r.cfg.HeartbeatTimeout); {
		if leader := r.consensus.Leader(); leader.ID != "" || r.cfg.Clock.Paused() {
			leaderless = 0
		} else {
			leaderless++
		}
		if r.consensus.IsLeader() || r.cfg.Clock.Paused() || r.isCurrent() && leaderless < 3 {
			continue
		}
		others := r.peers()
		for _, s := range r.consensus.Servers() { // peers ignores a configuration that has removed this member
			if leaderless >= 3 && s.ID != memberID(r.self) && !slices.Contains(others, s) {
				others = append(others, s)
			}
		}
		if err := r.register(ctx, others); err != nil {
			r.cfg.Logger.Debug("cannot register with the cluster", "error", err)
		}
	}
}

// isCurrent reports whether the member table and the Raft configuration have this member's addresses.
func (r *registration) isCurrent() bool {
	row, ok := r.machine.Member(r.self.GetName())
	return ok && proto.Equal(row, r.self) && slices.ContainsFunc(r.consensus.Servers(), func(s consensus.Server) bool {
		return s.ID == memberID(r.self) && s.Address == r.self.GetRaftAddress()
	})
}

// register sends this member's row to the other members in turn, until one of them leads and accepts it.
func (r *registration) register(ctx context.Context, others []consensus.Server) error {
	last := errors.New("no other member is known")
	for _, s := range others {
		ctx, cancel := r.cfg.Clock.WithTimeout(ctx, r.cfg.ElectionTimeout)
		last = r.consensus.AskToRegister(ctx, s, &kvv1.JoinRequest{Member: r.self, ClusterId: r.id.ClusterID})
		if last != nil && r.consensus.Leader().ID == "" {
			_, err := connectToAll(ctx, r.consensus, r.consensus.Conn(s))
			if errors.Is(err, kverr.ErrWrongReceiver) { // another member has moved to its address
				_ = r.consensus.Connect(consensus.Server{ID: s.ID, Address: cmp.Or(r.consensus.Address(s.ID), s.Address)})
			}
		}
		cancel()
		if errors.Is(last, kverr.ErrRemoved) {
			r.removed()
		}
		if last == nil || errors.Is(last, kverr.ErrRemoved) {
			return last
		}
	}
	return last
}
