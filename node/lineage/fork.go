package lineage

import (
	"cmp"
	"slices"

	kvv1 "kv/proto/kv/v1"
)

// Fork is the proof that two committed logs differ.
type Fork struct {
	// Index is that of an entry that only one of the logs has.
	Index uint64
	// IsFirst is set if the logs are known to agree before that entry.
	IsFirst bool
	// OursIsLater says whose term began later at that entry, by the clocks of the two leaders.
	OursIsLater bool
}

// FindFork returns the proof that another member's committed log neither continues ours nor is a part of it; nil if
// there is no proof. Members that have forgotten nothing never have one, however far apart they are.
func FindFork(ours, theirs []*kvv1.TermRange) *Fork {
	agreed := false
	for i, j := 0, 0; i < len(ours) && j < len(theirs); {
		a, b := ours[i], theirs[j]
		first := max(a.GetFirstIndex(), b.GetFirstIndex())
		overlap := first <= min(a.GetLastIndex(), b.GetLastIndex())
		if overlap && !sameLeader(a, b) {
			return &Fork{Index: first, IsFirst: agreed, OursIsLater: beganLater(a, b)}
		}
		agreed = agreed || overlap
		if a.GetLastIndex() <= b.GetLastIndex() {
			i++
		} else {
			j++
		}
	}
	if len(ours) == 0 || len(theirs) == 0 {
		return nil
	}
	// Their terms may begin after ours have ended. Terms never fall along a log, and each has one leader.
	a, b := ours[len(ours)-1], theirs[0]
	if b.GetFirstIndex() > a.GetLastIndex() && b.GetTerm() <= a.GetTerm() && !sameLeader(a, b) {
		return &Fork{Index: a.GetLastIndex(), OursIsLater: beganLater(a, b)}
	}
	return nil
}

// beganLater reports whether the term of a began after that of b.
func beganLater(a, b *kvv1.TermRange) bool {
	return cmp.Or(cmp.Compare(a.GetBeganAt(), b.GetBeganAt()), cmp.Compare(a.GetTerm(), b.GetTerm())) > 0
}

// firstIndex returns that of the first entry that a lineage covers, 0 if it covers none.
func firstIndex(l *kvv1.Lineage) uint64 {
	if len(l.GetTerms()) == 0 {
		return 0
	}
	return l.GetTerms()[0].GetFirstIndex()
}

// sameLeader reports whether one leader may have written both ranges.
func sameLeader(a, b *kvv1.TermRange) bool {
	return a.GetTerm() == b.GetTerm() && !TimesDiffer(a.GetBeganAt(), b.GetBeganAt())
}

// TimesDiffer reports whether two values of Entry.AppendedAt are known, and show that the entries are not the same.
func TimesDiffer(a, b int64) bool { return a != 0 && b != 0 && a != b }

// Lacks reports whether it is certain that a lineage's log does not have an entry at which a server ID was a member,
// and never will.
func Lacks(l *kvv1.Lineage, e Entry, member string) bool {
	if FindFork(l.GetTerms(), []*kvv1.TermRange{{Term: e.Term, FirstIndex: e.Index, LastIndex: e.Index}}) != nil {
		return true
	}
	return rangeAt(l.GetTerms(), e.Index) != nil && !knows(l, member)
}

// knows reports whether a server ID is or was a member.
func knows(l *kvv1.Lineage, id string) bool {
	return find(l.GetMembers(), id) != nil || Former(l, id) != nil
}

// missesChange reports whether other has a joining, a promotion, a demotion or a removal that l lacks.
func missesChange(l, other *kvv1.Lineage) bool {
	isFurther := func(m *kvv1.LineageMember) bool {
		own := find(l.GetMembers(), m.GetId())
		return !knows(l, m.GetId()) || (own != nil && hasLaterRole(m, own))
	}
	return slices.ContainsFunc(other.GetMembers(), isFurther) || hasFormerOf(l, other)
}

// hasLaterRole reports whether a has a demotion or a promotion that b, a record of the same member, lacks.
func hasLaterRole(a, b *kvv1.LineageMember) bool {
	if a.GetDemotedIndex() != b.GetDemotedIndex() {
		return a.GetDemotedIndex() > b.GetDemotedIndex()
	}
	return a.GetVoter() && !b.GetVoter()
}

// hasFormerOf reports whether l has a member that other has removed.
func hasFormerOf(l, other *kvv1.Lineage) bool {
	isMember := func(m *kvv1.LineageMember) bool { return find(l.GetMembers(), m.GetId()) != nil }
	return slices.ContainsFunc(other.GetFormer(), isMember)
}

// voters returns the sorted server IDs of the voters.
func voters(l *kvv1.Lineage) (ids []string) {
	for _, m := range l.GetMembers() {
		if m.GetVoter() {
			ids = append(ids, m.GetId())
		}
	}
	slices.Sort(ids)
	return ids
}

// Verdict says whether a member must stop because its log and another member's have forked, and why.
type Verdict int

const (
	// GoesOn means that the member does not stop. The other one may have to.
	GoesOn Verdict = iota
	// LostChange means that the member's log lacks a change of the members: its disk, or that of a member that it has
	// followed, is an old copy.
	LostChange
	// LeftBehind means that the cluster has gone on without entries that the member knows to be committed.
	LeftBehind
)

// Judge returns the verdict for the member ours. The member theirs comes to the opposite result, or both go on until
// one of them meets a leader.
func Judge(ours, theirs *kvv1.LogSummary, fork Fork, theyLead bool) Verdict {
	own, other := ours.GetLineage(), theirs.GetLineage()
	weMiss, theyMiss := missesChange(own, other), missesChange(other, own)
	weKnowThem, theyKnowUs := knows(own, theirs.GetMember()), knows(other, ours.GetMember())
	switch {
	case Former(own, theirs.GetMember()) != nil: // a removed member never stops another one
		return GoesOn
	case Former(other, ours.GetMember()) != nil:
		return LeftBehind

	// The other member may have been removed before our lineage begins, for example before an upgrade.
	case !weKnowThem && !fork.IsFirst && firstIndex(own) > firstIndex(other):
		return GoesOn

	// The sides have the same voters, so at most one side has a majority.
	case slices.Equal(voters(own), voters(other)) || (!weMiss && !theyMiss):
		return stopsIf(theyLead, LeftBehind)

	// The sides have different voters, so each may have a majority. For example, n1 was copied while it was the only
	// voter, n2 and n3 have joined, and the copy was restored. n1 must stop, even though it leads.
	case weMiss != theyMiss:
		return stopsIf(weMiss, LostChange)

	// Both sides have changed their members. A node that has joined members that we have removed is one of them.
	case !weKnowThem && hasFormerOf(other, own):
		return GoesOn

	// A new node has joined the restored n1. The entries that n1 has lost were written before it was restored, so its
	// side has the later term at the first difference.
	case fork.IsFirst || weKnowThem == theyKnowUs:
		return stopsIf(fork.OursIsLater, LostChange)

	// The first difference is not known. n2 calls n1, which never had n2.
	default:
		return stopsIf(theyKnowUs, LostChange)
	}
}

func stopsIf(condition bool, verdict Verdict) Verdict {
	if condition {
		return verdict
	}
	return GoesOn
}
