package consensus

import (
	"errors"
	"testing"
	"time"

	"kv/internal/test/must"
	"kv/node/nodetest/testsched"
	"kv/proto/kverr"
)

// The voter n3 and the learner n4 answer heartbeats, but their disks hang.
func TestMajorityNeverComesToDependOnAMemberThatStoresNothing(t *testing.T) {
	t.Parallel()
	testsched.Virtual(t, func(t *testing.T) {
		m := newMember(t, "n1")
		followers := m.withFollowers(t, 2, 1)
		m.startLeading(t)
		for _, f := range followers[1:] {
			f.storesNothing.Store(true)
		}
		time.Sleep(2 * m.cfg.HeartbeatTimeout) // their last entries are no longer recent

		if err := m.CheckRemoval(t.Context(), "n2@1", "remove"); !errors.Is(err, kverr.ErrUnsafeRemoval) {
			t.Errorf("without n2 no majority stores entries, but the check of its removal returns %v", err)
		}
		must.NoError(t, m.CheckRemoval(t.Context(), "n3@1", "remove"))
		defer time.AfterFunc(time.Second, m.Close).Stop() // ends the wait for a promotion that cannot be committed
		if err := m.Promote("n4@1"); !errors.Is(err, kverr.ErrNodeUnreachable) {
			t.Errorf("n4 stores no entries, but its promotion was not refused: %v", err)
		}
	})
}

// The learner n3 has just stored entries, but not the one that has promoted n2.
func TestLearnerIsPromotedOnlyIfItKnowsAllVoters(t *testing.T) {
	t.Parallel()
	testsched.Virtual(t, func(t *testing.T) {
		m := newMember(t, "n1")
		followers := m.withFollowers(t, 0, 2)
		m.startLeading(t)
		followers[1].storesNothing.Store(true)
		must.NoError(t, m.Promote("n2@1"))
		if err := m.Promote("n3@1"); !errors.Is(err, kverr.ErrNodeUnreachable) {
			t.Errorf("n3 does not know that n2 votes, but its promotion was not refused: %v", err)
		}
	})
}
