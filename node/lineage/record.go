// Package lineage summarizes a member's committed log, and compares two such summaries.
//
// Raft assumes that no member forgets what it has stored. If an operator starts members from old copies of their disks,
// the log can fork: two groups of members commit different entries at the same index. A lineage has enough of the log
// to notice that, even after snapshots have replaced the entries: the term of each committed entry, the members, and
// the former members. node/members/safeguard/DESIGN.md says what a member does about a fork.
package lineage

import (
	"slices"
	"sync"

	"google.golang.org/protobuf/proto"

	kvv1 "kv/proto/kv/v1"
)

// A lineage forgets its oldest terms and former members beyond these bounds. What it has forgotten proves nothing.
const (
	maxTerms  = 1000
	maxFormer = 200
)

// Entry identifies a log entry.
type Entry struct {
	Index, Term uint64
	// AppendedAt is when the leader appended it: Unix time in nanoseconds, 0 if that is not known.
	AppendedAt int64
}

// Record is the lineage of a member. It is safe for concurrent use.
type Record struct {
	mu      sync.Mutex
	lineage *kvv1.Lineage // guarded by mu
}

// NewRecord returns a record that continues a lineage, and takes ownership of it.
func NewRecord(l *kvv1.Lineage) *Record { return &Record{lineage: l} }

// Get returns a copy of the lineage.
func (r *Record) Get() *kvv1.Lineage {
	r.mu.Lock()
	defer r.mu.Unlock()
	return proto.CloneOf(r.lineage)
}

// Last returns the last entry that is known to be committed, without its time. Its index is 0 if there is none.
func (r *Record) Last() Entry {
	r.mu.Lock()
	defer r.mu.Unlock()
	return Last(r.lineage)
}

// Add records a committed entry. members is its configuration, nil for other kinds of entries. An entry that is
// recorded already has no effect. After a gap, the terms begin anew.
func (r *Record) Add(e Entry, members []*kvv1.LineageMember) {
	r.mu.Lock()
	defer r.mu.Unlock()
	l := r.lineage
	switch last := Last(l); {
	case e.Index <= last.Index:
		return
	case e.Index > last.Index+1:
		l.Terms = []*kvv1.TermRange{{Term: e.Term, FirstIndex: e.Index, LastIndex: e.Index}}
	case e.Term == last.Term && last.Index > 0:
		l.Terms[len(l.Terms)-1].LastIndex = e.Index
	default:
		begun := &kvv1.TermRange{Term: e.Term, FirstIndex: e.Index, LastIndex: e.Index, BeganAt: e.AppendedAt}
		l.Terms = append(l.Terms[max(0, len(l.Terms)+1-maxTerms):], begun)
	}
	if members != nil {
		configure(l, e, members)
	}
}

// Install records that a snapshot has replaced the log. It ends with an entry, and has the configuration members.
// leaders is the lineage of the leader that has sent it; nil if there is none.
func (r *Record) Install(e Entry, members []*kvv1.LineageMember, leaders *kvv1.Lineage) {
	r.mu.Lock()
	defer r.mu.Unlock()
	l := r.lineage
	if e.Index <= Last(l).Index {
		return
	}
	l.Terms = []*kvv1.TermRange{{Term: e.Term, FirstIndex: e.Index, LastIndex: e.Index}}
	if rangeAt(leaders.GetTerms(), e.Index) != nil {
		leaders = proto.CloneOf(leaders)
		l.Terms = clip(leaders.Terms, 0, e.Index)
		l.Members, l.Former = nil, leaders.Former
	}
	if leaders != nil {
		l.Predecessors = leaders.GetPredecessors()
	}
	configure(l, e, members)
	for _, m := range l.Members { // a snapshot names no demotion; a later one arrives with the log
		if known := find(leaders.GetMembers(), m.GetId()); known != nil && known.GetDemotedIndex() <= e.Index {
			m.DemotedIndex = known.GetDemotedIndex()
		}
	}
}

// Succeed records what a recovery says of the new cluster: the clusters that it replaces, and the members that it has
// given up. A recovery that is recorded already has no effect.
func (r *Record) Succeed(succession *kvv1.Lineage) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if l := r.lineage; len(l.GetPredecessors()) == 0 {
		l.Predecessors, l.Former = succession.GetPredecessors(), append(succession.GetFormer(), l.GetFormer()...)
	}
}

// configure records the configuration of an entry.
func configure(l *kvv1.Lineage, e Entry, members []*kvv1.LineageMember) {
	// A node that was removed before it had the answer to its request to join may join again with the same ID.
	l.Former = slices.DeleteFunc(l.Former, func(m *kvv1.LineageMember) bool { return find(members, m.GetId()) != nil })
	for _, m := range l.Members {
		switch now := find(members, m.GetId()); {
		case now == nil:
			m.Voter, m.RemovedIndex, m.RemovedAt = false, e.Index, e.AppendedAt
			l.Former = append(l.Former, m)
		case m.GetVoter() && !now.GetVoter():
			now.DemotedIndex = e.Index
		default:
			now.DemotedIndex = m.GetDemotedIndex()
		}
	}
	l.Members = members
	for len(l.Former) > maxFormer {
		// The terms must not cover an entry with a member that is forgotten: Lacks would take it for one of a fork.
		l.Terms = clip(l.Terms, min(l.Former[0].GetRemovedIndex(), e.Index), e.Index)
		l.Former = l.Former[1:]
	}
}

// clip returns the terms of the entries from first to last. It changes the ranges at both ends.
func clip(terms []*kvv1.TermRange, first, last uint64) []*kvv1.TermRange {
	var kept []*kvv1.TermRange
	for _, t := range terms {
		t.FirstIndex, t.LastIndex = max(t.GetFirstIndex(), first), min(t.GetLastIndex(), last)
		if t.GetFirstIndex() <= t.GetLastIndex() {
			kept = append(kept, t)
		}
	}
	return kept
}

// Last returns the last entry of a lineage, without its time. Its index is 0 if there is none.
func Last(l *kvv1.Lineage) Entry {
	terms := l.GetTerms()
	if len(terms) == 0 {
		return Entry{}
	}
	last := terms[len(terms)-1]
	return Entry{Index: last.GetLastIndex(), Term: last.GetTerm()}
}

// Former returns the former member with a server ID, nil if the lineage has none.
func Former(l *kvv1.Lineage, id string) *kvv1.LineageMember { return find(l.GetFormer(), id) }

func find(members []*kvv1.LineageMember, id string) *kvv1.LineageMember {
	for _, m := range members {
		if m.GetId() == id {
			return m
		}
	}
	return nil
}

// rangeAt returns the range that has an index, nil for none.
func rangeAt(terms []*kvv1.TermRange, index uint64) *kvv1.TermRange {
	for _, t := range terms {
		if t.GetFirstIndex() <= index && index <= t.GetLastIndex() {
			return t
		}
	}
	return nil
}
