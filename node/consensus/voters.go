package consensus

import (
	"cmp"
	"context"
	"errors"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/hashicorp/raft"

	"kv/internal/quorum"
	"kv/internal/wait"
	"kv/proto/kverr"
)

// A change of the voters takes effect when the leader appends it, and only the new majority can commit or undo it. So
// the majority must not come to depend on a member that has not just stored an entry. That it answers is no proof: its
// disk may hang, or its link may lose large packets.

// Promote makes a learner a voter. Errors: those of CheckPromotion, and those of a write.
func (m *membership) Promote(id string) error {
	if err := m.CheckPromotion(id); err != nil {
		return err
	}
	return m.change(func(r *raft.Raft) raft.Future {
		return r.AddVoter(raft.ServerID(id), raft.ServerAddress(m.info.server(id).Address), 0, m.cfg.ElectionTimeout)
	})
}

// CheckPromotion returns ErrNodeUnreachable unless a learner answers now, has the configuration, and has just stored an
// entry. In an idle cluster it appends an entry and waits for the learner to store it. Other errors: those of storing.
func (m *membership) CheckPromotion(id string) error {
	s := m.info.server(id)
	ctx, cancel := context.WithTimeout(m.tasks.ctx, m.cfg.ElectionTimeout)
	defer cancel()
	if !m.reach(ctx, s) {
		return kverr.ErrNodeUnreachable.Withf("member %q cannot be reached", Name(id))
	}
	for m.Follower(id).Match < m.library.applier.committed().index { // another learner may just have been promoted
		if !wait.Sleep(ctx, m.cfg.ElectionTimeout/500) {
			return kverr.ErrNodeUnreachable.Withf("member %q lacks the configuration", Name(id))
		}
	}
	if !m.justStored(id) {
		if storing, err := m.storing(m.tasks.ctx, []Server{s}, 1); storing == 0 {
			return cmp.Or[error](err, kverr.ErrNodeUnreachable.Withf("member %q stores no log entries", Name(id)))
		}
	}
	return nil
}

// justStored reports whether a member has confirmed new entries within a heartbeat timeout.
func (m *membership) justStored(id string) bool {
	return time.Since(m.library.replicator.Progress(raft.ServerID(id), m.info.Term()).Stored) <= m.cfg.HeartbeatTimeout
}

// reach calls a member until it answers, and returns false if ctx ends first.
func (m *membership) reach(ctx context.Context, s Server) bool {
	for {
		if _, err := m.library.transport.Confirm(ctx, raft.ServerID(s.ID), raft.ServerAddress(s.Address), m.info.Term()); err == nil {
			return true
		}
		if !wait.Sleep(ctx, m.cfg.ElectionTimeout/50) {
			return false
		}
	}
}

// CheckRemoval is called before a member loses its vote; verb is "remove" or "demote". It returns ErrUnsafeRemoval
// unless a majority of the voters that would remain store a new entry. Earlier entries do not count: one of the voters
// may have failed a moment ago. Other errors: those of storing.
func (m *membership) CheckRemoval(ctx context.Context, id, verb string) error {
	if !m.info.server(id).Voter {
		return nil
	}
	left := slices.DeleteFunc(m.info.Servers(), func(s Server) bool { return !s.Voter || s.ID == id })
	if len(left) == 0 {
		return kverr.ErrUnsafeRemoval.Withf("cannot %s %q: it is the only voter", verb, Name(id))
	}
	majority := quorum.Majority(len(left))
	storing, err := m.storing(ctx, left, majority)
	switch answering := m.answering(left); {
	case err != nil || storing >= majority:
		return err
	case answering < majority:
		return kverr.ErrUnsafeRemoval.Withf("cannot %s %q: only %d of the other %d voters can be reached, "+
			"which is no majority", verb, Name(id), answering, len(left))
	default:
		return kverr.ErrUnsafeRemoval.Withf("cannot %s %q: only %d of the other %d voters store new log entries, "+
			"which is no majority", verb, Name(id), storing, len(left))
	}
}

// storing appends an entry without commands, and returns how many of the servers have it on disk. It waits for as many as
// are needed: for an election timeout, and for up to three while that many answer. Errors: ErrNotLeader, ErrNoLeader,
// ErrTransferring, and those of ctx.
func (m *membership) storing(ctx context.Context, servers []Server, needed int) (int, error) {
	began, term, next := time.Now(), m.info.Term(), m.library.raft().LastIndex()+1 // any entry at that index will do
	var proposed atomic.Pointer[error]
	propose := sync.OnceFunc(func() {
		m.tasks.spawn(func(context.Context) { proposed.Store(new(m.library.propose(nil).Error())) })
	})
	for wait.Sleep(ctx, m.cfg.ElectionTimeout/500) {
		count, durable := 0, m.cfg.Stores.Log.DurableIndex(m.library.raft().LastIndex())
		for _, s := range servers {
			if s.ID == m.cfg.ID && durable >= next || m.Follower(s.ID).Match >= next {
				count++
			}
		}
		patience := m.cfg.ElectionTimeout
		if m.answering(servers) >= needed { // otherwise a removal that waits for a member would fill the log
			propose()
			patience *= 3
		}
		switch err := proposed.Load(); {
		case !m.info.IsLeader() || m.info.Term() != term:
			return 0, m.info.NotLeader()
		case err != nil && errors.Is(*err, raft.ErrLeadershipTransferInProgress):
			return 0, kverr.ErrTransferring
		case count >= needed || time.Since(began) > patience:
			return count, nil
		}
	}
	return 0, kverr.From(ctx.Err()).WithOutcome(kverr.NotDone)
}

// answering returns how many of the servers have answered within an election timeout, including this member.
func (m *membership) answering(servers []Server) (count int) {
	for _, s := range servers {
		if s.ID == m.cfg.ID || m.Follower(s.ID).Answers {
			count++
		}
	}
	return count
}

// Remove removes another member; see CheckRemoval.
//
// The member does not get the entry that removes it. With it, it would never be a candidate again, but its longer log
// would make it refuse its vote to the others. If this leader fails before they have the entry, they may need that vote.
func (m *membership) Remove(id string) error {
	m.library.leaving.Store(&id)
	defer m.library.leaving.Store(nil)
	return m.change(func(r *raft.Raft) raft.Future { return r.RemoveServer(raft.ServerID(id), 0, m.cfg.ElectionTimeout) })
}

// Demote makes another voter a learner; see CheckRemoval. For the same reason as in Remove, the member gets the entry
// only once it is committed.
func (m *membership) Demote(id string) error {
	m.library.leaving.Store(&id) // the library begins to send the entry before its configuration shows the change
	defer m.library.leaving.Store(nil)
	return m.change(func(r *raft.Raft) raft.Future {
		return r.DemoteVoter(raft.ServerID(id), 0, m.cfg.ElectionTimeout)
	})
}

// mayLoseVote reports whether the log may have an uncommitted demotion of a member. It may be that of an earlier
// leader. So until a new leader has applied an entry of its term, that holds for each learner.
func (i *info) mayLoseVote(id string) bool {
	leaving, s := i.library.leaving.Load(), i.server(id) // in this order, because a demotion ends the first
	switch {
	case s.ID == "":
		return false
	case leaving != nil && *leaving == id:
		return true
	case s.Voter:
		return false
	}
	_, term := i.library.applier.machine.Applied()
	votes := func(committed Server) bool { return committed.ID == id && committed.Voter }
	return term != i.Term() || slices.ContainsFunc(i.library.applier.committed().servers, votes)
}
