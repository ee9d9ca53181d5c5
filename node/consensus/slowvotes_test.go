package consensus

import (
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/hashicorp/raft"

	"kv/internal/test/must"
	"kv/node/nodetest/testsched"
	"kv/node/speed"
	"kv/node/storage"
)

// The exception of rule 4 in slowvotes.go does not apply while the candidate's own disk is slow.
func TestOnlyAQuickCandidateYieldsToARefusingVoter(t *testing.T) {
	t.Parallel()
	testsched.Virtual(t, func(t *testing.T) {
		// The disk's clock advances by syncTime at each reading, so a sync seems to take at least that long.
		var now, syncTime atomic.Int64
		clock := func() time.Duration { return time.Duration(now.Add(syncTime.Load())) }
		m := newMemberIn(t, "n1", t.TempDir(), storage.Options{Clock: clock}, nil)
		m.start(t)
		r, s := m.library.raft(), m.library.slowVotes

		// Neither n2 nor n3 runs, so n1 remains a candidate.
		const n2, n3 = "n2@1", "n3@1"
		if err := r.BootstrapCluster(raft.Configuration{Servers: []raft.Server{
			{ID: raft.ServerID(m.cfg.ID), Address: raft.ServerAddress(m.cfg.Transport.Advertise)},
			{ID: n2, Address: "127.0.0.1:2"}, {ID: n3, Address: "127.0.0.1:3"},
		}}).Error(); err != nil {
			t.Fatal(err)
		}
		must.Eventually(t, "n1 to campaign", func() bool { return r.State() == raft.Candidate })

		syncIn := func(took time.Duration) {
			t.Helper()
			syncTime.Store(int64(took))
			if err := m.cfg.Stores.Vote.SetUint64([]byte("CurrentTerm"), r.CurrentTerm()); err != nil {
				t.Fatal(err)
			}
		}
		wantHoldsOff := func(want bool, disk string) {
			t.Helper()
			synctest.Wait() // the library begins no other round until the test sleeps
			b := s.beginVote(r.CurrentTerm() + 1)
			s.noteVote(b, n2, voteLost)
			s.noteVote(b, n3, voteAwaited)
			if got := s.holdsOff(n2); got != want {
				t.Errorf("with a %s disk, n1 holds off the voter that has refused: %v, want %v", disk, got, want)
			}
			if !s.holdsOff(n3) {
				t.Errorf("with a %s disk, n1 does not hold off the voter that has not refused", disk)
			}
		}
		wantHoldsOff(false, "quick")
		syncIn(speed.SyncLimit)
		wantHoldsOff(true, "slow")
		syncIn(0)
		must.Eventually(t, "the slow sync to be forgotten", func() bool { return m.cfg.Stores.SlowSync() == 0 })
		wantHoldsOff(false, "recovered")
	})
}
