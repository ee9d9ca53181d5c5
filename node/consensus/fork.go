package consensus

import (
	"fmt"
	"sync/atomic"
	"time"

	"kv/node/lineage"
	kvv1 "kv/proto/kv/v1"
	"kv/proto/kverr"
)

// Conflict says that this member has refused a leader, because the leader's log lacks an entry that this member must
// keep. That happens only if some member has lost data. It is an ErrDiverged.
type Conflict struct {
	Leader Server
	// Index is that of an entry of this member that the leader lacks.
	Index uint64
}

// Error implements error.
func (c *Conflict) Error() string {
	return fmt.Sprintf("%v: %q lacks entry %d of this member's log, because another member has lost data, "+
		"probably by starting from an old copy of its data directory", ErrDiverged, c.Leader.Name(), c.Index)
}

// Unwrap returns ErrDiverged.
func (c *Conflict) Unwrap() error { return ErrDiverged }

// forkGuard keeps a leader whose log has forked from this member's away from the library. The library would let the
// leader overwrite committed entries, and would take two entries with the same index and term for the same entry.
// It implements replication.Guard.
type forkGuard struct {
	cfg     *Config
	library *library
	refused atomic.Pointer[refusedLeader] // the last one; nil for none
}

type refusedLeader struct {
	id   string
	term uint64
	at   time.Time
}

// Lineage implements replication.Guard.
func (g *forkGuard) Lineage() *kvv1.Lineage { return g.library.lineage.record.Get() }

// CheckAppend implements replication.Guard.
func (g *forkGuard) CheckAppend(in *kvv1.AppendEntriesRequest) error {
	return g.check(in.GetCaller(), in.GetTerm(), in.GetCommittedTerms(), func() uint64 {
		if g.hasOther(in.GetPrevLogIndex(), in.GetPrevLogTerm(), in.GetPrevLogAppendedAt()) {
			return in.GetPrevLogIndex()
		}
		last, _ := g.cfg.Stores.Log.LastIndex()
		for _, e := range in.GetEntries() {
			if e.GetIndex() <= last && g.hasOther(e.GetIndex(), e.GetTerm(), e.GetAppendedAt()) {
				return e.GetIndex()
			}
		}
		return 0
	})
}

// CheckSnapshot implements replication.Guard.
func (g *forkGuard) CheckSnapshot(h *kvv1.SnapshotHeader) error {
	terms := h.GetLineage().GetTerms()
	if err := g.check(h.GetCaller(), h.GetTerm(), terms, func() uint64 { return 0 }); err != nil {
		return err
	}
	g.library.lineage.offered.Store(h.GetLineage())
	return nil
}

// check refuses the leader of a term if its committed terms show a fork, or if differsAt returns an index.
func (g *forkGuard) check(caller *kvv1.Caller, term uint64, terms []*kvv1.TermRange, differsAt func() uint64) error {
	if r := g.library.raft(); r != nil && term < r.CurrentTerm() {
		return nil // the library refuses a deposed leader, and tells it the term
	}
	// Its heartbeats are refused, too, so that this member can follow another leader.
	last := g.refused.Load()
	isLast := last != nil && last.term == term && last.id == string(caller.GetId())
	if isLast && time.Since(last.at) < 2*g.cfg.ElectionTimeout {
		return errForked
	}
	index := differsAt()
	if fork := g.findFork(terms); fork != nil {
		index = fork.Index
	}
	if index == 0 {
		return nil
	}
	return g.refuse(Server{ID: string(caller.GetId()), Address: string(caller.GetAddr()), Voter: true}, term, index)
}

// errForked is the answer to a leader that is refused.
var errForked = kverr.ErrInvalid.Withf("the follower has committed log entries that this leader lacks")

// refuse reports a conflict with the leader of a term, and returns the answer to it.
func (g *forkGuard) refuse(leader Server, term, index uint64) error {
	g.refused.Store(&refusedLeader{leader.ID, term, time.Now()})
	if conflict := (&Conflict{leader, index}); g.cfg.Conflict != nil {
		g.cfg.Conflict(conflict)
	} else {
		g.cfg.Fatal(conflict)
	}
	return errForked
}

// hasOther reports whether the log has an entry with an index and a term, but from another leader than the one that
// appended its entry at a time. For example, n1 was elected in term 3, was restored from a copy of term 2, and was
// elected in term 3 again.
func (g *forkGuard) hasOther(index, term uint64, at int64) bool {
	if at == 0 {
		return false
	}
	own, ok := g.library.lineage.entry(index)
	return ok && own.Term == term && lineage.TimesDiffer(appendedAt(own), at)
}

// findFork is info.FindFork.
func (g *forkGuard) findFork(terms []*kvv1.TermRange) *lineage.Fork {
	if len(terms) == 0 {
		return nil
	}
	if fork := lineage.FindFork(g.Lineage().GetTerms(), terms); fork != nil {
		return fork
	}
	// Nothing is committed without the only voter. Its log is read last, because it grows before the voters change.
	r, index := g.library.running(), terms[len(terms)-1].GetLastIndex()
	if r != nil && isOnlyVoter(serversOf(r.GetConfiguration().Configuration()), g.cfg.ID) && index > r.LastIndex() {
		return &lineage.Fork{Index: index, IsFirst: true, OursIsLater: true}
	}
	return nil
}

// isOnlyVoter reports whether a server ID votes, and no other one does.
func isOnlyVoter(servers []Server, id string) bool {
	votes := false
	for _, s := range servers {
		if s.Voter && s.ID != id {
			return false
		}
		votes = votes || s.Voter
	}
	return votes
}

// FindFork returns the proof that the committed log of another member, which has these terms, has forked from this
// member's log; nil if there is no proof.
func (i *info) FindFork(terms []*kvv1.TermRange) *lineage.Fork {
	return i.library.forks.findFork(terms)
}
