package consensus

import (
	"context"
	"errors"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/hashicorp/raft"

	"kv/internal/test/must"
	"kv/node/nodetest/testsched"
	kvv1 "kv/proto/kv/v1"
	"kv/proto/kverr"
)

// A learner's term says nothing about elections. So a learner confirms no read: neither by its answer to the leader,
// nor by its own request for the read index.
func TestLearnerConfirmsNoRead(t *testing.T) {
	t.Parallel()
	testsched.Virtual(t, func(t *testing.T) {
		leader, voter, learner := newMember(t, "n1"), newMember(t, "n2"), newMember(t, "n3")
		leader.cfg.Create = true
		for _, m := range []*testMember{leader, voter, learner} {
			m.cfg.HeartbeatTimeout, m.cfg.ElectionTimeout = 10*time.Second, 10*time.Second // n1 must not step down
			m.start(t)
		}
		must.Eventually(t, "the leader to be ready", func() bool { return leader.AwaitReadIndex(t.Context()) == nil })
		for _, m := range []*testMember{voter, learner} {
			if err := leader.SetServer(m.cfg.ID, m.cfg.Transport.Advertise); err != nil {
				t.Fatal(err)
			}
		}
		must.Eventually(t, "the promotion", func() bool { return leader.Promote(voter.cfg.ID) == nil })
		leader.put(t, "k")
		must.Eventually(t, "a read at the learner", func() bool { return learner.AwaitReadIndex(t.Context()) == nil })

		if err := learner.ConfirmLeader(t.Context()); !errors.Is(err, kverr.ErrNotLeader) {
			t.Errorf("the learner may answer what only the leader knows: %v", err)
		}

		voter.Disconnect()
		for name, m := range map[string]*testMember{"leader": leader, "learner": learner} {
			if err := m.AwaitReadIndex(t.Context()); !errors.Is(err, kverr.ErrNoQuorum) {
				t.Errorf("a read at the %s, with one of two voters: %v", name, err)
			}
		}
		if !leader.IsLeader() {
			t.Error("the leader has stepped down, so the reads prove nothing")
		}
	})
}

// One voter after the other enters a later term, and n1 does not hear of it. Once n1 and the remaining voters are no
// majority, another leader may have confirmed writes. Two learners stay with n1.
func TestReadNeedsAMajorityInTheLeadersTerm(t *testing.T) {
	t.Parallel()
	for voters := 2; voters <= 5; voters++ {
		testsched.Virtual(t, func(t *testing.T) {
			m := newMember(t, "n1")
			followers := m.withFollowers(t, voters-1, 2)
			m.startLeading(t)
			for left := voters; left > 0; left-- {
				for _, f := range followers[:voters-left] {
					f.term.Store(scriptedTerm + 1)
				}
				for read, err := range m.readEverywhere(t.Context(), followers) {
					if left > voters/2 {
						must.NoError(t, err)
					} else if !errors.Is(err, kverr.ErrNoQuorum) {
						t.Errorf("only %d of %d voters are in the leader's term, so %s may be stale; its error is %v",
							left, voters, read, err)
					}
				}
			}
		})
	}
}

// The previous leader may have confirmed entry 2. n1 learns that only by committing an entry of its own term.
func TestNewLeaderConfirmsNoReadBeforeItHasCommitted(t *testing.T) {
	t.Parallel()
	testsched.Virtual(t, func(t *testing.T) {
		m := newMember(t, "n1")
		followers := m.withFollowers(t, 2, 0)
		must.NoError(t, m.cfg.Stores.Log.StoreLog(&raft.Log{Index: 2, Term: 1, Data: putCommand(t, "k")}))
		for _, f := range followers {
			f.storesNothing.Store(true)
		}
		m.start(t)
		must.Eventually(t, "the election", m.IsLeader)
		for read, err := range m.readEverywhere(t.Context(), followers) {
			if !errors.Is(err, kverr.ErrNoLeader) {
				t.Errorf("%s would miss a write of the previous term; its error is %v", read, err)
			}
		}
	})
}

// A follower may have applied a committed entry, and shown it to a client, before the leader applies it.
func TestReadWaitsUntilAllCommittedEntriesAreApplied(t *testing.T) {
	t.Parallel()
	testsched.Virtual(t, func(t *testing.T) {
		var slow atomic.Bool
		m := newMember(t, "n1")
		m.cfg.Create = true
		m.cfg.Applied = func() {
			if slow.Swap(false) {
				time.Sleep(time.Second)
			}
		}
		m.startLeading(t)
		synctest.Wait()
		slow.Store(true)
		for _, key := range []string{"applied", "only committed"} {
			m.library.propose(putCommand(t, key))
			synctest.Wait()
		}
		committed := m.Status().CommitIndex
		for name, wait := range map[string]func(context.Context) error{
			"AwaitReadIndex": m.AwaitReadIndex,
			"ConfirmLeader":  m.ConfirmLeader,
			"StateAt": func(ctx context.Context) error {
				_, _, err := m.StateAt(ctx, committed)
				return err
			},
		} {
			ctx, cancel := context.WithTimeout(t.Context(), 100*time.Millisecond)
			if err := wait(ctx); !errors.Is(err, kverr.ErrTimeout) {
				t.Errorf("a read must fail if its time ends before the entries are applied, but %s returns %v",
					name, err)
			}
			cancel()
		}
		must.NoError(t, m.AwaitReadIndex(t.Context()))
		if applied := m.library.applier.applied(); applied < committed {
			t.Errorf("a read sees entry %d, but entry %d was committed before it began", applied, committed)
		}
	})
}

func TestWaitForAnEntryEndsRightAfterItIsApplied(t *testing.T) {
	t.Parallel()
	testsched.Virtual(t, func(t *testing.T) {
		m := newMember(t, "n1")
		time.AfterFunc(time.Second, func() { m.library.applier.ApplyBatch(entriesOf(1, 1, 3)) })
		state, _, err := m.StateAt(t.Context(), 2)
		must.NoError(t, err)
		defer state.Release()
		if index, _ := state.Applied(); index != 2 {
			t.Errorf("the wait for entry 2 has ended with the state of entry %d", index)
		}
		synctest.Wait()
	})
}

// While the library is replaced, the new instance may have voted in a term that the old one does not know.
func TestNoReadIsConfirmedDuringARestart(t *testing.T) {
	t.Parallel()
	testsched.Virtual(t, func(t *testing.T) {
		m := newLeader(t)
		m.library.replacing.Store(true)
		defer m.library.replacing.Store(false)
		if _, err := (handler{m.Consensus}).Confirm(t.Context(), new(kvv1.ConfirmRequest)); err == nil {
			t.Error("the member reports the term of its old instance")
		}
		if m.AwaitReadIndex(t.Context()) == nil {
			t.Error("the member serves a read in the term of its old instance")
		}
	})
}
