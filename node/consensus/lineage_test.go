package consensus

import (
	"testing"

	"kv/node/lineage"
	"kv/node/nodetest/testsched"
	kvv1 "kv/proto/kv/v1"
)

// lineageAfterKill returns the lineage that a start would find if the member were killed now.
func (m *testMember) lineageAfterKill(clusterID string) *kvv1.Lineage {
	return loadLineage(m.cfg.Stores, clusterID, m.cfg.Logger).record.Get()
}

// Once a snapshot has replaced entries, only the stored lineage can show a fork among them.
func TestLineageIsStoredBeforeTheLogIsTrimmed(t *testing.T) {
	t.Parallel()
	testsched.Virtual(t, func(t *testing.T) {
		m, _ := newFollower(t)
		m.snapshot(t, 1)
		forked := []*kvv1.TermRange{{Term: 2, FirstIndex: 3, LastIndex: 3}}
		if terms := m.lineageAfterKill("c").GetTerms(); lineage.FindFork(terms, forked) == nil {
			t.Errorf("after a kill, the member would miss a fork at entry 3: it knows only %v", terms)
		}
	})
}

// n1 has n2 in its configuration. It learns only from the leader's snapshot that n2 was removed.
func TestLineageIsStoredWithAnInstalledSnapshot(t *testing.T) {
	t.Parallel()
	testsched.Virtual(t, func(t *testing.T) {
		m := newMember(t, "n1")
		m.library.lineage.record.Add(lineage.Entry{Index: 1, Term: 1}, []*kvv1.LineageMember{{Id: "n2@1"}})
		m.start(t)
		leaderOf(t, m).install(t, 1, 5, 5)
		if lineage.Former(m.lineageAfterKill("c"), "n2@1") == nil {
			t.Error("after a kill, the member would believe an old copy of the removed n2")
		}
		if l := m.lineageAfterKill("recovered"); l.GetClusterId() != "recovered" {
			t.Errorf("after a recovery, the member would still speak for its old cluster: %v", l)
		}
	})
}
