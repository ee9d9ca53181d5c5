package lineage

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"

	kvv1 "kv/proto/kv/v1"
)

// logEntry is an entry of a model log. members is nil unless it is a configuration.
type logEntry struct {
	Entry
	members []string
}

func configuration(ids []string) (members []*kvv1.LineageMember) {
	for _, id := range ids {
		name, learns := strings.CutSuffix(id, "?")
		members = append(members, &kvv1.LineageMember{Id: name, Voter: !learns})
	}
	return members
}

// membersAt returns the configuration at the end of a log.
func membersAt(log []logEntry) []string {
	for _, e := range slices.Backward(log) {
		if e.members != nil {
			return e.members
		}
	}
	return nil
}

// extend appends random entries, the first in a new term. Members come and go.
func extend(r *rand.Rand, log []logEntry, count int) []logEntry {
	log = slices.Clone(log)
	for i := range count {
		e := logEntry{Index: uint64(len(log) + 1), Term: 1, AppendedAt: 1 + r.Int64N(1<<60)}
		if len(log) > 0 {
			e.Term = log[len(log)-1].Term
		}
		if i == 0 || r.IntN(3) == 0 {
			e.Term += 1 + r.Uint64N(2)
		}
		if members := membersAt(log); len(log) == 0 || r.IntN(4) == 0 {
			e.members = append(slices.Clone(members[max(0, len(members)-2):]), fmt.Sprint("n", r.Uint64()))
		}
		log = append(log, e)
	}
	return log
}

func replay(record *Record, log []logEntry) *kvv1.Lineage {
	for _, e := range log {
		record.Add(e.Entry, configuration(e.members))
	}
	return record.Get()
}

// someMember returns the lineage of a member that has a part of a log, and may have got some of it as a snapshot.
func someMember(r *rand.Rand, log []logEntry) *kvv1.Lineage {
	record, end := NewRecord(new(kvv1.Lineage)), 1+r.IntN(len(log))
	snapshot := 1 + r.IntN(end)
	replay(record, log[:r.IntN(snapshot)])
	var leaders *kvv1.Lineage
	if r.IntN(2) == 0 {
		leaders = replay(NewRecord(new(kvv1.Lineage)), log[:snapshot+r.IntN(len(log)-snapshot+1)])
	}
	record.Install(log[snapshot-1].Entry, configuration(membersAt(log[:snapshot])), leaders)
	return replay(record, log[:end])
}

// The long logs have more terms and former members than a lineage keeps.
func TestOneLogNeverLooksForked(t *testing.T) {
	for seed := range uint64(200) {
		r := rand.New(rand.NewPCG(seed, 0))
		length := 1 + r.IntN(40)
		if seed%100 == 0 {
			length = 4000
		}
		log := extend(r, nil, length)
		a, b := someMember(r, log), someMember(r, log)
		if seed%100 == 0 {
			a = replay(NewRecord(new(kvv1.Lineage)), log)
		}
		if fork := FindFork(a.GetTerms(), b.GetTerms()); fork != nil {
			t.Fatalf("seed %d: a fork at %d between %v and %v", seed, fork.Index, a, b)
		}
		for i, e := range log {
			for _, member := range membersAt(log[:i+1]) {
				if Lacks(a, e.Entry, member) {
					t.Fatalf("seed %d: %v is said to lack %s at entry %d", seed, a, member, e.Index)
				}
			}
		}
		if len(a.GetTerms()) > maxTerms || len(a.GetFormer()) > maxFormer {
			t.Fatalf("seed %d: %d terms and %d former members", seed, len(a.GetTerms()), len(a.GetFormer()))
		}
	}
}

func TestEveryForkIsFoundAndStopsOneSide(t *testing.T) {
	for seed := range uint64(500) {
		r := rand.New(rand.NewPCG(seed, 0))
		common := extend(r, nil, 1+r.IntN(20))
		var sides [2]*kvv1.LogSummary
		for i := range sides {
			log := extend(r, common, 1+r.IntN(10))
			members, whole := membersAt(log), replay(NewRecord(new(kvv1.Lineage)), log)
			sides[i] = &kvv1.LogSummary{Member: members[r.IntN(len(members))], Lineage: whole}
		}
		stops := 0
		for i, ours := range sides {
			theirs := sides[1-i]
			fork := FindFork(ours.Lineage.GetTerms(), theirs.Lineage.GetTerms())
			if fork == nil || fork.Index != uint64(len(common)+1) || !fork.IsFirst {
				t.Fatalf("seed %d: the logs fork after entry %d, but the result is %+v", seed, len(common), fork)
			}
			if Judge(ours, theirs, *fork, i == 0) != GoesOn { // the second side leads
				stops++
			}
		}
		removedEachOther := Former(sides[0].Lineage, sides[1].Member) != nil &&
			Former(sides[1].Lineage, sides[0].Member) != nil
		maySpare := func(ours, theirs *kvv1.LogSummary) bool {
			return !knows(ours.Lineage, theirs.Member) && hasFormerOf(theirs.Lineage, ours.Lineage)
		}
		mayBothGoOn := removedEachOther || maySpare(sides[0], sides[1]) || maySpare(sides[1], sides[0])
		if stops > 1 || (stops == 0 && !mayBothGoOn) {
			t.Fatalf("seed %d: %d sides stop: %v", seed, stops, sides)
		}
	}
}

// side returns the summary for a text that has a member, its members with ? for a learner, and its former members.
func side(text string) *kvv1.LogSummary {
	parts := strings.Split(text, "|")
	members, former := strings.Fields(parts[1]), strings.Fields(parts[2])
	l := &kvv1.Lineage{Members: configuration(members), Former: configuration(former)}
	return &kvv1.LogSummary{Member: parts[0], Lineage: l}
}

// n9 has joined old copies, and calls a healthy member that has never heard of it.
func TestLaterSideStops(t *testing.T) {
	for healthy, joiner := range map[string]string{
		"n1|n1 n2 n3|":      "n9|n1 n9|",       // n1 has its right disk again
		"n1|n1 n4 n5|n2 n3": "n9|n1 n2 n3 n9|", // the copies are those of removed members
	} {
		if got := Judge(side(healthy), side(joiner), Fork{IsFirst: true}, true); got != GoesOn {
			t.Errorf("%s: verdict %d", healthy, got)
		}
		if got := Judge(side(joiner), side(healthy), Fork{IsFirst: true, OursIsLater: true}, false); got != LostChange {
			t.Errorf("%s: verdict %d", joiner, got)
		}
	}
}

// The old copies of n1 and n2 have committed an entry that n1 had never sent, so their term is the earlier one.
func TestJoinerOfRemovedMembersStopsNobody(t *testing.T) {
	fork := Fork{IsFirst: true, OursIsLater: true}
	if got := Judge(side("n3|n3 n4 n5|n1 n2"), side("n9|n1 n2 n3 n9|"), fork, true); got != GoesOn {
		t.Errorf("verdict %d", got)
	}
}

// n2 and n3 were removed before the lineage of n1 begins. Their old copies lead, and call n1.
func TestRemovalBeforeTheLineageStopsNobody(t *testing.T) {
	for _, text := range []string{"n1|n1|", "n1|n1 n4 n5|"} {
		healthy, copied := side(text), side("n2|n1 n2 n3|")
		healthy.Lineage.Terms = []*kvv1.TermRange{{Term: 5, FirstIndex: 100, LastIndex: 110}}
		copied.Lineage.Terms = []*kvv1.TermRange{{Term: 3, FirstIndex: 20, LastIndex: 105}}
		fork := FindFork(healthy.Lineage.Terms, copied.Lineage.Terms)
		if got := Judge(healthy, copied, *fork, true); got != GoesOn {
			t.Errorf("%s: verdict %d", text, got)
		}
	}
}

func TestJudge(t *testing.T) {
	for _, c := range []struct {
		name, ours, theirs string
		theyLead           bool
		want               Verdict
	}{
		{"the restored only voter", "n1|n1|", "n2|n1 n2 n3|", false, LostChange},
		{"the member that meets it", "n2|n1 n2 n3|", "n1|n1|", true, GoesOn},
		{"a copy from before a promotion", "n1|n1 n2?|", "n2|n1 n2|", false, LostChange},
		{"the member that was promoted", "n2|n1 n2|", "n1|n1 n2?|", true, GoesOn},
		{"a copy from before a removal", "n3|n1 n2 n3 n4|", "n1|n1 n2 n3|n4", false, LostChange},
		{"the last copy of a write", "n1|n1 n2 n3|", "n2|n1 n2 n3|", true, LeftBehind},
		{"the majority that meets it", "n2|n1 n2 n3|", "n1|n1 n2 n3|", false, GoesOn},
		{"the majority that has lost a learner", "n2|n1 n2 n3|", "n1|n1 n2 n3 n4?|", false, GoesOn},
		{"a removed member leads", "n3|n3|n1 n2", "n1|n1 n2 n3 n4|", true, GoesOn},
		{"the restored only voter has a new member", "n1|n1 n4|", "n2|n1 n2 n3|", false, LostChange},
		{"the member that meets that one", "n2|n1 n2 n3|", "n1|n1 n4|", true, GoesOn},
	} {
		if got := Judge(side(c.ours), side(c.theirs), Fork{}, c.theyLead); got != c.want {
			t.Errorf("%s: verdict %d, want %d", c.name, got, c.want)
		}
	}
}

// logOf returns a log of configurations, each as in side.
func logOf(configurations ...string) (log []logEntry) {
	for i, text := range configurations {
		log = append(log, logEntry{Entry{Index: uint64(i + 1), Term: 1}, strings.Fields(text)})
	}
	return log
}

// histories returns the lineage of each member that has a whole log. It may have got any part of the log as a snapshot,
// from a leader that had any part of the rest.
func histories(log []logEntry) (all []*kvv1.Lineage) {
	all = append(all, replay(NewRecord(new(kvv1.Lineage)), log))
	for snapshot, e := range log {
		for leaderHas := snapshot + 1; leaderHas <= len(log); leaderHas++ {
			record := NewRecord(new(kvv1.Lineage))
			record.Install(e.Entry, configuration(e.members), replay(NewRecord(new(kvv1.Lineage)), log[:leaderHas]))
			all = append(all, replay(record, log))
		}
	}
	return all
}

// n2 gets and loses its vote three times. An old copy of n1 stops if it has other voters, even though it leads.
func TestCopyFromBeforeAChangeOfAVoteStops(t *testing.T) {
	log := logOf("n1", "n1 n2?", "n1 n2", "n1 n2?", "n1 n2", "n1 n2?", "n1 n2", "n1 n2?")
	for copied := 2; copied < len(log); copied++ {
		for now := copied + 1; now <= len(log); now += 2 {
			for _, old := range histories(log[:copied]) {
				for _, current := range histories(log[:now]) {
					n1 := &kvv1.LogSummary{Member: "n1", Lineage: old}
					n2 := &kvv1.LogSummary{Member: "n2", Lineage: current}
					ofCopy, ofOther := Judge(n1, n2, Fork{}, false), Judge(n2, n1, Fork{}, true)
					if ofCopy != LostChange || ofOther != GoesOn {
						t.Fatalf("the copy %v has verdict %d, and %v has verdict %d", old, ofCopy, current, ofOther)
					}
				}
			}
		}
	}
}

// Our log has the entries 1 to 10 of term 3. After a snapshot, another member may know the term of only one entry.
func TestOneEntryCanProveAFork(t *testing.T) {
	ours := side("n1|n1|").Lineage
	ours.Terms = []*kvv1.TermRange{{Term: 3, FirstIndex: 1, LastIndex: 10, BeganAt: 100}}
	for _, c := range []struct {
		index, term uint64
		beganAt     int64
		forked      bool
	}{
		{10, 3, 0, false}, {10, 4, 0, true}, {10, 3, 200, true},
		{11, 3, 0, false}, {11, 4, 0, false}, {11, 2, 0, true}, {11, 3, 200, true},
	} {
		theirs := []*kvv1.TermRange{{Term: c.term, FirstIndex: c.index, LastIndex: c.index, BeganAt: c.beganAt}}
		if fork := FindFork(ours.Terms, theirs); (fork != nil) != c.forked {
			t.Errorf("%+v: the proof of a fork is %+v", c, fork)
		}
		if c.beganAt == 0 && Lacks(ours, Entry{Index: c.index, Term: c.term}, "n1") != c.forked {
			t.Errorf("%+v: our log is said to lack the entry: %t", c, !c.forked)
		}
	}
	if !Lacks(ours, Entry{Index: 10, Term: 3}, "n2") {
		t.Error("an entry at which n2 was a member passes for ours, although our log never had n2")
	}
}
