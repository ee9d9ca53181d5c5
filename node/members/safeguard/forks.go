package safeguard

import (
	"context"
	"fmt"
	"slices"
	"sync"

	"kv/internal/wait"
	"kv/node/auth"
	"kv/node/clock"
	"kv/node/consensus"
	"kv/node/lineage"
	"kv/node/members"
	kvv1 "kv/proto/kv/v1"
	"kv/proto/kverr"
)

// Forks compares this member's log with those of other members, and stops the member if it must not go on. This file
// judges what the members of its cluster say, and successor.go what those of another one say. calls.go decides whom to
// ask, and others.go reports a second cluster.
type Forks struct {
	*members.Roster
	guard *auth.Guard // nil in an open cluster
	clock *clock.Clock
	mark  *Mark
	stop  func(error)
	ended <-chan struct{} // closed when the member begins to close

	successorsMu wait.Mutex               // held while copiesFile or the successors of mark are read and changed
	conflicts    chan *consensus.Conflict // buffered by one
	warned       sync.Map                 // the server IDs of members that the log has a warning about
	sightings    *sightings
}

// NewForks returns the safeguard of a member, which closes when ctx ends. stop stops the member with a
// consensus.ErrDiverged, without waiting for that. Run must be called, too.
func NewForks(
	ctx context.Context, roster *members.Roster, guard *auth.Guard, clock *clock.Clock, mark *Mark,
	stop func(error),
) *Forks {
	return &Forks{
		Roster: roster, guard: guard, clock: clock, mark: mark, stop: stop, ended: ctx.Done(),
		conflicts: make(chan *consensus.Conflict, 1), sightings: readSightings(mark.dir, roster.Logger),
	}
}

// Refused is consensus.Config.Conflict. Which of the two members must stop depends on the leader's summary.
func (f *Forks) Refused(c *consensus.Conflict) {
	select {
	case f.conflicts <- c:
	default: // if this leader goes on, it is refused again
	}
}

// Lacks is auth.Config.Lacks.
func (f *Forks) Lacks(index, term uint64, serverID string) bool {
	entry := []*kvv1.TermRange{{Term: term, FirstIndex: index, LastIndex: index}}
	return f.Consensus.FindFork(entry) != nil ||
		lineage.Lacks(f.Consensus.Lineage(), lineage.Entry{Index: index, Term: term}, serverID)
}

// summary returns what this member says of itself. It has no addresses, because a removed member may get it.
func (f *Forks) summary() *kvv1.LogSummary {
	s := &kvv1.LogSummary{Member: f.ID, Lineage: f.Consensus.Lineage()}
	for _, m := range slices.Concat(s.Lineage.GetMembers(), s.Lineage.GetFormer()) {
		m.Address = ""
	}
	if f.guard != nil {
		s.Admissions = f.guard.Keyring.WholeChain()
	}
	return s
}

// Answer is transport.Config.CompareLogs. Errors: ErrClusterMismatch for an unrelated cluster.
func (f *Forks) Answer(ctx context.Context, caller *kvv1.LogSummary) (*kvv1.CompareLogsResponse, error) {
	own, other := f.Identity.ClusterID, caller.GetLineage().GetClusterId()
	if other != own {
		f.judgeSuccessor(caller)
		if related := f.noteCaller(ctx, caller); !related && !f.isPredecessor(other) {
			return nil, kverr.ErrClusterMismatch.Withf("this node belongs to cluster %s, not %.64s", own, other)
		}
		return &kvv1.CompareLogsResponse{Summary: f.summary()}, nil
	}
	resp := &kvv1.CompareLogsResponse{RefusesCaller: !f.believes(caller)}
	if resp.RefusesCaller && !f.isFormer(caller.GetMember()) { // a former member may have to learn of a fork
		resp.Summary = &kvv1.LogSummary{Member: f.ID, Lineage: &kvv1.Lineage{ClusterId: own}}
		return resp, nil
	}
	if f.Consensus.IsLeader() {
		ctx, cancel := f.clock.WithTimeout(ctx, f.ElectionTimeout/2)
		defer cancel()
		resp.Leads = f.Consensus.ConfirmLeader(ctx) == nil
	}
	resp.Summary = f.summary()
	if !resp.RefusesCaller {
		f.judgeFork(caller, false, nil)
	}
	return resp, nil
}

// compare calls the node at the address of a member or a former member, and judges its answer. conflict is nil unless
// this member has refused that member as its leader.
func (f *Forks) compare(ctx context.Context, s consensus.Server, conflict *consensus.Conflict) {
	ctx, cancel := f.clock.WithTimeout(ctx, 3*f.ElectionTimeout)
	defer cancel()
	successors := f.mark.currentSuccessors()
	resp, err := f.Consensus.CompareLogs(ctx, s, f.summary())
	other := resp.GetSummary()
	f.findSurvivor(successors, other)
	switch {
	case err != nil:
	case other.GetLineage().GetClusterId() != f.Identity.ClusterID:
		f.judgeSuccessor(other)
		f.noteAnswer(other, s.Address)
	case f.isFormer(other.GetMember()):
		f.RemindRemoved(ctx, consensus.Server{ID: other.GetMember(), Address: s.Address})
	case conflict != nil && other.GetMember() == s.ID: // its appends have passed the checks of a member
		f.judgeFork(other, true, conflict)
	case f.believes(other):
		f.judgeFork(other, resp.GetLeads(), nil)
		if resp.GetRefusesCaller() && f.Consensus.IsLeader() && len(other.GetLineage().GetTerms()) == 0 {
			f.warnOnce(other.GetMember(), "a member refuses this leader: %[1]q has missed so many changes of the "+
				"members that it cannot verify %[2]q. Remove %[1]q, and let it join again with an empty data "+
				"directory, and -join or -peers")
		}
	}
}

// believes reports whether the summary of a node with this cluster's ID may stop this member.
func (f *Forks) believes(other *kvv1.LogSummary) bool {
	return !f.isFormer(other.GetMember()) && (f.guard == nil || f.guard.Verifies(other))
}

func (f *Forks) isFormer(id string) bool { return lineage.Former(f.Consensus.Lineage(), id) != nil }

func (f *Forks) findFork(other *kvv1.LogSummary) *lineage.Fork {
	return f.Consensus.FindFork(other.GetLineage().GetTerms())
}

// judgeFork stops this member if its log has forked from that of another member, and that member's side goes on.
func (f *Forks) judgeFork(other *kvv1.LogSummary, leads bool, conflict *consensus.Conflict) {
	fork := f.findFork(other)
	if fork == nil && conflict == nil {
		return
	}
	if fork == nil { // one of the two members does not know that its entry is committed
		fork = &lineage.Fork{Index: conflict.Index}
	}
	switch lineage.Judge(f.summary(), other, *fork, leads) {
	case lineage.GoesOn:
		f.warnOnce(other.GetMember(), "the log of another member has forked: %[1]q and %[2]q have committed "+
			"different entries, because a member has started from an old copy of its data directory. "+
			"Keep the data of the members that stop")
	case lineage.LostChange:
		f.stop(lostChange(consensus.Name(other.GetMember()), fork.Index))
	case lineage.LeftBehind:
		f.stop(&consensus.Conflict{Leader: consensus.Server{ID: other.GetMember()}, Index: fork.Index})
	}
}

// warnOnce logs the first warning about another member. format takes the name of that member, and that of this one.
func (f *Forks) warnOnce(id, format string) {
	if _, logged := f.warned.LoadOrStore(id, true); !logged {
		name := consensus.Name(id)
		f.Logger.Warn(fmt.Sprintf(format, name, f.Self.GetName()), "member", name)
	}
}
