package consensus

import (
	"testing"
	"time"

	"github.com/hashicorp/raft"

	"kv/internal/test/must"
	"kv/node/nodetest/testsched"
	kvv1 "kv/proto/kv/v1"
)

// n1 has committed two entries of term 2. Their leader was restored from a copy, and has written other entries at the
// same indexes, perhaps in term 2 again. Each of its messages shows that in another way.
func TestLeaderWithAForkedLogIsRefused(t *testing.T) {
	t.Parallel()
	const ownTime, otherTime = 100, 200
	forked := []*kvv1.TermRange{{Term: 2, FirstIndex: 1, LastIndex: 5, BeganAt: otherTime}}
	for sign, check := range map[string]func(*forkGuard) error{
		"the previous entry": func(g *forkGuard) error {
			return g.CheckAppend(&kvv1.AppendEntriesRequest{
				Term: 3, PrevLogIndex: 2, PrevLogTerm: 2, PrevLogAppendedAt: otherTime,
			})
		},
		"an entry": func(g *forkGuard) error {
			entries := []*kvv1.Entry{{Index: 2, Term: 2, AppendedAt: otherTime}}
			return g.CheckAppend(&kvv1.AppendEntriesRequest{Term: 3, PrevLogIndex: 1, PrevLogTerm: 2, Entries: entries})
		},
		"the committed terms": func(g *forkGuard) error {
			return g.CheckAppend(&kvv1.AppendEntriesRequest{Term: 3, CommittedTerms: forked})
		},
		"the lineage of a snapshot": func(g *forkGuard) error {
			return g.CheckSnapshot(&kvv1.SnapshotHeader{Term: 3, Lineage: &kvv1.Lineage{Terms: forked}})
		},
	} {
		testsched.Virtual(t, func(t *testing.T) {
			m, entries := newMember(t, "n1"), entriesOf(2, 1, 2)
			for _, e := range entries {
				e.AppendedAt = time.Unix(0, ownTime)
			}
			must.NoError(t, m.cfg.Stores.Vote.SetUint64([]byte("CurrentTerm"), 3))
			must.NoError(t, m.cfg.Stores.Log.StoreLogs(entries))
			m.library.lineage.committed(entries)
			m.start(t)
			heartbeat := &kvv1.AppendEntriesRequest{Term: 3}
			must.NoError(t, m.library.forks.CheckAppend(heartbeat))

			if check(m.library.forks) == nil {
				t.Fatalf("the member follows a leader whose fork shows in %s", sign)
			}
			mustDiverge(t, m)
			if m.library.forks.CheckAppend(heartbeat) == nil {
				t.Error("the member accepts the heartbeats of a leader that it has refused")
			}
		})
	}
}

// After a start, a member has applied nothing, but its lineage says what was committed.
func TestEntriesThatWereCommittedBeforeTheStartAreNotOverwritten(t *testing.T) {
	t.Parallel()
	testsched.Virtual(t, func(t *testing.T) {
		m, entries := newMember(t, "n1"), []*raft.Log{{Index: 1, Term: 1}}
		must.NoError(t, m.cfg.Stores.Log.StoreLogs(entries))
		m.library.lineage.committed(entries)
		m.library.lineage.note()
		m.library.lineage.record = loadLineage(m.cfg.Stores, "c", m.cfg.Logger).record
		m.start(t)
		if leaderOf(t, m).append(t, 2, 0, 0, 1, 0) {
			t.Error("a committed entry was replaced")
		}
		mustDiverge(t, m)
	})
}

// Nothing is committed without the only voter. So if another member has committed more, this one is an old copy.
func TestOnlyVoterNoticesACommittedEntryThatItLacks(t *testing.T) {
	t.Parallel()
	testsched.Virtual(t, func(t *testing.T) {
		m := newLeader(t)
		terms := m.Lineage().GetTerms()
		if fork := m.FindFork(terms); fork != nil {
			t.Fatalf("its own log is taken for a fork: %+v", fork)
		}
		terms[len(terms)-1].LastIndex++
		if m.FindFork(terms) == nil {
			t.Error("the only voter takes a longer committed log for the continuation of its own")
		}
	})
}

// The leader of term 1 has a forked log, but can no longer replace an entry of n1, which is in term 2.
func TestDeposedLeaderStopsNobody(t *testing.T) {
	t.Parallel()
	testsched.Virtual(t, func(t *testing.T) {
		m := newLeader(t)
		last := m.Status().LastIndex
		leaderOf(t, m).install(t, 1, last, last)
		select {
		case err := <-m.failed:
			t.Errorf("a message of an earlier term has stopped the member: %v", err)
		default:
		}
	})
}
