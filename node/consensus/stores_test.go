package consensus

import (
	"path/filepath"
	"testing"
	"time"

	"github.com/hashicorp/raft"

	"kv/internal/test/must"
	"kv/node/fsm"
	"kv/node/nodetest/testsched"
	"kv/node/storage"
	kvv1 "kv/proto/kv/v1"
)

// newMemberWithSyncs returns n1, which has not started. Before each sync, it calls a function with the path.
func newMemberWithSyncs(t *testing.T, before func(path string)) *testMember {
	t.Helper()
	hook := func(op storage.DiskOp) (func(error) error, error) {
		if op.Kind == storage.Sync {
			before(op.Path)
		}
		return nil, nil
	}
	return newMemberIn(t, "n1", t.TempDir(), storage.Options{}, hook)
}

// slowLog delays the syncs of the log, so that a caller that does not wait for one returns before it.
func slowLog(path string) {
	if filepath.Ext(path) == ".seg" {
		time.Sleep(10 * time.Millisecond)
	}
}

func (m *testMember) expectDurableLog(t *testing.T, event string) {
	t.Helper()
	_, last := mustBounds(t, m)
	if durable := m.cfg.Stores.Log.DurableIndex(last); durable != last {
		t.Errorf("%s while its disk has only %d of %d entries", event, durable, last)
	}
}

// askForVote asks for a vote as after a transfer of leadership, so that a member answers although it has a leader.
// All candidates have the same address, and a longer log than the member.
func (m *testMember) askForVote(t *testing.T, candidate string, term uint64) bool {
	t.Helper()
	caller := &kvv1.Caller{ProtocolVersion: 3, Id: []byte(ServerID(candidate, "1")), Addr: []byte("127.0.0.1:1")}
	resp, err := m.library.replicator.HandleVote(t.Context(), &kvv1.RequestVoteRequest{
		Caller: caller, Term: term, LastLogIndex: 100, LastLogTerm: term - 1, LeadershipTransfer: true,
	})
	must.NoError(t, err)
	return resp.GetGranted()
}

func TestFollowerSyncsBeforeItConfirms(t *testing.T) {
	t.Parallel()
	testsched.Virtual(t, func(t *testing.T) {
		m := newMemberWithSyncs(t, slowLog)
		m.start(t)
		if !leaderOf(t, m).append(t, 1, 0, 0, 3, 0) {
			t.Fatal("the entries are rejected")
		}
		m.expectDurableLog(t, "the follower has confirmed an append")
	})
}

// In a later term, a former leader confirms the entries that it has without storing them again.
func TestLeaderSyncsItsLogBeforeItEntersALaterTerm(t *testing.T) {
	t.Parallel()
	testsched.Virtual(t, func(t *testing.T) {
		m := newMemberWithSyncs(t, slowLog)
		m.withFollowers(t, 2, 0)
		m.startLeading(t)
		index := m.Status().LastIndex + 1
		m.library.propose(putCommand(t, "k"))
		must.Eventually(t, "the entry", func() bool { return m.Status().LastIndex == index })
		if !leaderOf(t, m).append(t, scriptedTerm+1, index, scriptedTerm, index, 0) {
			t.Fatal("the next leader is rejected")
		}
		m.expectDurableLog(t, "the former leader has confirmed its log")
	})
}

func TestLeaderWritesOnlyCommandsAheadOfItsDisk(t *testing.T) {
	t.Parallel()
	testsched.Virtual(t, func(t *testing.T) {
		m := newLeader(t)
		for _, kind := range []raft.LogType{raft.LogConfiguration, raft.LogNoop, raft.LogBarrier} {
			if m.library.writesAhead([]*raft.Log{{Type: raft.LogCommand}, {Type: kind}}) {
				t.Errorf("a %s counts for the majority before it is on the leader's disk", kind)
			}
		}
	})
}

func TestNoEntryIsAppliedBeforeItIsDurable(t *testing.T) {
	t.Parallel()
	testsched.Virtual(t, func(t *testing.T) {
		m, durable := newMember(t, "n1"), uint64(1)
		a := m.library.applier
		a.durable = func(index uint64) bool { return index <= durable }
		a.ApplyBatch(entriesOf(1, 1, 2))
		if a.applied() > durable {
			t.Fatalf("entry %d was applied, but the disk has only entry %d", a.applied(), durable)
		}
		durable = 3
		if _, ok := a.Apply(&raft.Log{Index: 3, Term: 1}).([]fsm.Result); ok || a.applied() == 3 {
			t.Error("entry 3 was applied, although entry 2 was left out")
		}
	})
}

// A member that forgot a term would accept the entries of a deposed leader, and confirm that leader's reads.
func TestTermSurvivesARestart(t *testing.T) {
	t.Parallel()
	testsched.Virtual(t, func(t *testing.T) {
		m := newMember(t, "n1")
		m.start(t)
		leader, term := leaderOf(t, m), uint64(1)
		leader.append(t, term, 0, 0, 1, 0)
		for _, c := range []struct {
			message string
			send    func()
		}{
			{"a heartbeat", func() { leader.append(t, term, 0, 0, 0, 0) }},
			{"an append", func() { leader.append(t, term, 1, 1, 2, 0) }},
			{"a request for a vote", func() { m.askForVote(t, "n2", term) }},
			{"a snapshot", func() { leader.install(t, term, 5, 5) }},
		} {
			term++
			c.send()
			must.NoError(t, m.library.replace())
			resp, err := handler{m.Consensus}.Confirm(t.Context(), &kvv1.ConfirmRequest{Term: term - 1})
			must.NoError(t, err)
			if resp.GetTerm() != term {
				t.Errorf("%s brought term %d, but the restarted member reports %d", c.message, term, resp.GetTerm())
			}
		}
	})
}

// n2 gets the vote in two terms. n3 has taken over the address of n2, and asks in the same terms.
func TestMemberVotesOnceInATerm(t *testing.T) {
	t.Parallel()
	testsched.Virtual(t, func(t *testing.T) {
		m := newMember(t, "n1")
		m.start(t)
		for _, term := range []uint64{2, 3} {
			if !m.askForVote(t, "n2", term) {
				t.Fatalf("the first candidate of term %d is refused", term)
			}
			if m.askForVote(t, "n3", term) {
				t.Errorf("two candidates have got the vote of term %d", term)
			}
			must.NoError(t, m.library.replace())
			if m.askForVote(t, "n3", term) {
				t.Errorf("after a restart, a second candidate has got the vote of term %d", term)
			}
		}
	})
}

func TestLogKeepsWhatIsAppliedDuringASnapshot(t *testing.T) {
	t.Parallel()
	testsched.Virtual(t, func(t *testing.T) {
		var m *testMember
		command := putCommand(t, "during the snapshot")
		m = newMemberWithSyncs(t, func(path string) {
			if filepath.Base(path) != "state.bin" {
				return
			}
			for range 3 {
				if _, err := m.Propose(t.Context(), command); err != nil {
					t.Error(err)
				}
			}
		})
		m.cfg.Create = true
		m.startLeading(t)
		m.snapshot(t, 1)
		end := m.Status().SnapshotIndex
		if first, last := mustBounds(t, m); first != end+1 || last != end+3 {
			t.Errorf("three writes followed the snapshot of entry %d, but the log has %d to %d", end, first, last)
		}
	})
}

func TestEmptyLogContinuesRightAfterTheSnapshot(t *testing.T) {
	t.Parallel()
	testsched.Virtual(t, func(t *testing.T) {
		m := newMember(t, "n1")
		m.start(t)
		leaderOf(t, m).install(t, 1, 5, 5)
		log := logStore{m.cfg.Stores.Log, m.library, m.library.instance.Load()}
		if log.StoreLogs(entriesOf(1, 7, 8)) == nil {
			t.Fatal("entry 6 is in neither the snapshot nor the log")
		}
		must.NoError(t, log.StoreLogs(entriesOf(1, 6, 8)))
	})
}
