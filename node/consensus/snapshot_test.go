package consensus

import (
	"errors"
	"sync"
	"testing"
	"time"

	"github.com/hashicorp/raft"

	"kv/internal/test/must"
	"kv/node/nodetest/testsched"
)

// newFollower returns a member that has applied ten entries of term 1, and its leader.
func newFollower(t *testing.T) (*testMember, remoteLeader) {
	t.Helper()
	m := newMember(t, "n1")
	m.start(t)
	leader := leaderOf(t, m)
	must.Eventually(t, "the first entries", func() bool { return leader.append(t, 1, 0, 0, 10, 10) })
	must.Eventually(t, "them to be applied", func() bool { return m.library.applier.applied() == 10 })
	return m, leader
}

func (m *testMember) snapshot(t *testing.T, keep uint64) {
	t.Helper()
	if _, err := m.TakeSnapshot(t.Context(), keep); err != nil {
		t.Fatal(err)
	}
}

func mustDiverge(t *testing.T, m *testMember) {
	t.Helper()
	select {
	case err := <-m.failed:
		if !errors.Is(err, ErrDiverged) {
			t.Errorf("the member failed with %v", err)
		}
	default:
		t.Error("the member still runs")
	}
}

// A request whose answer was lost is repeated. Meanwhile the follower may have removed from its log
// what the request begins with.
func TestRepeatedRequestAfterSnapshot(t *testing.T) {
	t.Parallel()
	m, leader := newFollower(t)
	m.snapshot(t, 1)
	if first, _ := mustBounds(t, m); first != 10 {
		t.Fatalf("the log begins at %d", first)
	}
	for _, prev := range []uint64{0, 3, 9, 10} {
		if !leader.append(t, 1, prev, min(prev, 1), 12, 0) {
			t.Errorf("the entries after %d are rejected", prev)
		}
	}
	if first, last := mustBounds(t, m); first != 10 || last != 12 {
		t.Errorf("the log has the entries %d to %d", first, last)
	}
}

// After the installation of a snapshot the log begins with the next entry.
func TestRepeatedRequestAfterInstalledSnapshot(t *testing.T) {
	t.Parallel()
	m := newMember(t, "n1")
	m.start(t)
	leader := leaderOf(t, m)
	must.Eventually(t, "the snapshot", func() bool {
		leader.install(t, 1, 5, 5)
		return m.library.applier.applied() == 5
	})
	for range 2 {
		if !leader.append(t, 1, 5, 1, 8, 0) {
			t.Error("the entries after the snapshot are rejected")
		}
	}
	if !leader.append(t, 2, 5, 1, 6, 6) {
		t.Error("another leader's entries are rejected")
	}
	must.Eventually(t, "them to be applied", func() bool { return m.library.applier.applied() == 6 })
	if first, last := mustBounds(t, m); first != 6 || last != 6 {
		t.Errorf("the log has the entries %d to %d", first, last)
	}
}

// The state never goes back, even if the leader has only an older snapshot.
func TestOlderSnapshotIsNotInstalled(t *testing.T) {
	t.Parallel()
	m, leader := newFollower(t)
	m.snapshot(t, 1)
	leader.install(t, 1, 5, 5)
	if applied := m.library.applier.applied(); applied != 10 {
		t.Errorf("the state went back to index %d", applied)
	}
	if !leader.append(t, 1, 5, 1, 12, 12) {
		t.Error("the entries after the snapshot are rejected")
	}
	must.Eventually(t, "them to be applied", func() bool { return m.library.applier.applied() == 12 })
}

// A snapshot hides none of the applied entries that a leader lacks.
func TestOverwritingEntriesInASnapshot(t *testing.T) {
	t.Parallel()
	for name, keep := range map[string]uint64{"which the log has": 100, "which are not in the log": 1} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			m, leader := newFollower(t)
			m.snapshot(t, keep)
			if leader.append(t, 2, 0, 0, 12, 0) {
				t.Error("applied entries were replaced")
			}
			mustDiverge(t, m)
		})
	}
	t.Run("which was installed", func(t *testing.T) {
		t.Parallel()
		m := newMember(t, "n1")
		m.start(t)
		leader := leaderOf(t, m)
		must.Eventually(t, "the snapshot", func() bool {
			leader.install(t, 1, 5, 5)
			return m.library.applier.applied() == 5
		})
		if !leader.append(t, 1, 5, 1, 8, 0) {
			t.Fatal("the entries after the snapshot are rejected")
		}
		if leader.append(t, 3, 5, 2, 8, 0) {
			t.Error("the snapshot was ignored")
		}
		mustDiverge(t, m)
	})
}

// The state of a snapshot may be ahead of its index, when it was taken right after the leader's
// instance was replaced. No applied entry is lost then.
func TestSnapshotAheadOfIndex(t *testing.T) {
	t.Parallel()
	m, leader := newFollower(t)
	leader.install(t, 2, 15, 20)
	if applied := m.library.applier.applied(); applied != 20 {
		t.Fatalf("the state is at index %d", applied)
	}
	if !leader.append(t, 2, 15, 2, 22, 22) {
		t.Error("the entries after the snapshot are rejected")
	}
	must.Eventually(t, "them to be applied", func() bool { return m.library.applier.applied() == 22 })
	select {
	case err := <-m.failed:
		t.Errorf("the member failed: %v", err)
	default:
	}
}

// A request cannot contradict the newest snapshot of a member that has none.
func TestInvalidPreviousTerm(t *testing.T) {
	t.Parallel()
	m, leader := newFollower(t)
	leader.append(t, 2, 0, 7, 0, 0) // there is no entry 0, so it has no term
	select {
	case err := <-m.failed:
		t.Errorf("the member failed: %v", err)
	default:
	}
}

// A request that ends before the log begins says nothing about the entries of the log.
func TestOldRequestCommitsNothingAfterTheSnapshot(t *testing.T) {
	t.Parallel()
	testsched.Virtual(t, func(t *testing.T) {
		m, leader := newFollower(t)
		m.snapshot(t, 1)
		if !leader.append(t, 1, 10, 1, 12, 10) {
			t.Fatal("the entries after the snapshot are rejected")
		}
		for _, last := range []uint64{3, 5, 9} {
			leader.append(t, 1, 3, 1, last, 12)
			if committed := m.Status().CommitIndex; committed != 10 {
				t.Fatalf("a request that ends with entry %d has committed entry %d", last, committed)
			}
		}
	})
}

// A snapshot of the leader was stored, but could not be applied. The state lacks its entries.
func TestNoEntryFollowsASnapshotThatWasNotApplied(t *testing.T) {
	t.Parallel()
	testsched.Virtual(t, func(t *testing.T) {
		m := newMember(t, "n1")
		m.start(t)
		sink, err := m.cfg.Stores.Snapshots.Create(raft.SnapshotVersionMax, 5, 1, raft.Configuration{}, 1, nil)
		must.NoError(t, err)
		must.NoError(t, sink.Close())
		if leaderOf(t, m).append(t, 1, 5, 1, 6, 0) {
			t.Error("the member confirms entry 6, although its state lacks the entries 1 to 5")
		}
	})
}

// The follower has committed the entries 1 to 10 in term 1. Its log has only entry 10, or no entry at all.
func TestTrimmedEntriesAreConfirmedOnlyIfCommitted(t *testing.T) {
	t.Parallel()
	for name, start := range map[string]func(*testing.T) remoteLeader{
		"taken": func(t *testing.T) remoteLeader {
			m, leader := newFollower(t)
			m.snapshot(t, 1)
			return leader
		},
		"installed": func(t *testing.T) remoteLeader {
			m := newMember(t, "n1")
			m.start(t)
			leader := leaderOf(t, m)
			leader.install(t, 1, 10, 10)
			return leader
		},
	} {
		t.Run(name, func(t *testing.T) {
			testsched.Virtual(t, func(t *testing.T) {
				leader := start(t)
				for last := uint64(4); last < 10; last++ {
					if !leader.append(t, 1, 3, 1, last, last) {
						t.Errorf("the committed entries 4 to %d are rejected", last)
					}
				}
				// The leader of term 2 is an old copy, whose log ended with entry 3.
				for last := uint64(4); last <= 10; last++ {
					if leader.append(t, 2, 3, 1, last, last-1) {
						t.Errorf("the entries 4 to %d of a forked log are confirmed", last)
					}
				}
			})
		})
	}
}

// The library records its own snapshot between Persist and Release. An installation must not end in between.
func TestInstallationWaitsUntilOwnSnapshotIsRecorded(t *testing.T) {
	t.Parallel()
	testsched.Virtual(t, func(t *testing.T) {
		m, leader := newFollower(t)
		own, err := m.library.applier.Snapshot()
		must.NoError(t, err)
		sink, err := m.cfg.Stores.Snapshots.Create(raft.SnapshotVersionMax, 10, 1, raft.Configuration{}, 1, nil)
		must.NoError(t, err)
		must.NoError(t, own.Persist(sink))
		var installing sync.WaitGroup
		installing.Go(func() { leader.install(t, 1, 20, 20) })
		time.Sleep(100 * time.Millisecond)
		before := m.library.applier.applied()
		own.Release()
		installing.Wait()
		if after := m.library.applier.applied(); before != 10 || after != 20 {
			t.Errorf("the state was at index %d before Release, and at %d afterwards", before, after)
		}
	})
}
