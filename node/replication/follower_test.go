package replication

import (
	"strings"
	"testing"

	"github.com/hashicorp/raft"

	kvv1 "kv/proto/kv/v1"
)

// A follower that is near goes through all states. Only in stateProbe an append is cut to probeBytes.
func TestStatesOfAFollower(t *testing.T) {
	withPair(t, func(p *pair) {
		exchange := func(first, last, commit uint64, answer *raft.AppendEntriesResponse, confirmed uint64, then state) {
			p.Helper()
			result := p.send(first, last, commit)
			p.take().Respond(answer, nil)
			result.expect(answer.Success, confirmed)
			p.expectState(then)
		}
		p.store(2, 9, probeBytes/2)
		p.expectState(stateProbe)
		exchange(3, 9, 1, rejected, 3, stateProbe)
		exchange(2, 9, 1, accepted, 2, stateReplicate)
		exchange(3, 5, 2, accepted, 5, stateReplicate)

		exchange(6, 6, 9, accepted, 6, statePipeline) // it lacks committed entries
		exchange(7, 7, 9, accepted, 9, statePipeline) // the pipeline has ended, and nobody has noticed
		p.store(10, 10, 0)
		exchange(10, 10, 9, accepted, 10, stateReplicate)
		p.store(11, 11, 0)
		exchange(11, 11, 10, rejected, 11, stateProbe)

		done := make(chan error)
		go func() {
			args := &raft.InstallSnapshotRequest{SnapshotVersion: 1, Term: 2, LastLogIndex: 11, LastLogTerm: 2, Configuration: oneVoter}
			done <- p.leader.InstallSnapshot("n2", followerAddress, args, new(raft.InstallSnapshotResponse), strings.NewReader(""))
		}()
		p.take().Respond(rejected, nil) // the log lacks its last entry
		p.expectState(stateSnapshot)
		p.take().Respond(&raft.InstallSnapshotResponse{Term: 2, Success: true}, nil)
		if err := <-done; err != nil {
			p.Fatal(err)
		}
		p.expectState(stateProbe)
		if got := p.leader.Progress("n2", 2); got.Match != 10 || got.Snapshot != 11 {
			p.Errorf("progress %+v", got)
		}
	})
}

func TestLeavingMemberGetsNoEntries(t *testing.T) {
	withPair(t, func(p *pair) {
		p.address.Store(raft.ServerAddress(""))
		p.store(2, 2, 0)
		result := p.send(2, 2, 1)
		rpc := p.take()
		if got := indexes(rpc); len(got) > 0 {
			p.Errorf("entries %v were sent", got)
		}
		rpc.Respond(accepted, nil)
		result.expect(true, 0)
	})
}

// What followers have answered counts for the term in which they were asked.
func TestFollowersByTerm(t *testing.T) {
	t.Parallel()
	r := New(Config{})
	answered := func(term, prev uint64, entries int, success bool, applied uint64) {
		r.followers.in(term, "n2").answered(appendOf(term, prev, entries, 0), &kvv1.AppendEntriesResponse{Success: success, AppliedIndex: applied})
	}
	answered(3, 10, 5, true, 12)
	answered(3, 0, 0, true, 0)   // a heartbeat
	answered(3, 30, 5, false, 0) // rejected
	if f := r.Progress("n2", 3); f.Match != 15 || f.Applied != 12 || f.Contact.IsZero() {
		t.Errorf("in term 3: %+v", f)
	}
	answered(4, 0, 0, false, 12)
	answered(3, 20, 0, true, 20) // late
	if f := r.Progress("n2", 4); f.Match != 0 || f.Applied != 12 {
		t.Errorf("in term 4: %+v", f)
	}
	if f := r.Progress("n2", 3); !f.Contact.IsZero() {
		t.Errorf("of term 3, in term 4: %+v", f)
	}
}

func TestCommitIndexIsAwaited(t *testing.T) {
	t.Parallel()
	f := &follower{id: "n2", term: 1}
	answer := func(match, commit uint64, out *kvv1.AppendEntriesResponse) bool {
		f.answered(&kvv1.AppendEntriesRequest{Term: 1, PrevLogIndex: match, LeaderCommitIndex: commit}, out)
		_, awaited, _ := f.lacksCommit(9)
		return awaited
	}
	plain := &kvv1.AppendEntriesResponse{Success: true}
	if answer(9, 4, plain) || f.reading(4) {
		t.Error("awaited without a client that waits")
	}
	if !f.reading(5) || !answer(9, 4, plain) || answer(9, 5, plain) {
		t.Error("a read must count until the follower has its index")
	}
	if !answer(9, 5, &kvv1.AppendEntriesResponse{Success: true, Watched: true}) || answer(9, 5, &kvv1.AppendEntriesResponse{Watched: true}) {
		t.Error("a watch must count unless the follower refuses the message")
	}
}

// A delayed append arrives after the follower has found that it needs a snapshot. If Raft applied the entries first,
// the snapshot would take the state back.
func TestNoAppendOvertakesASnapshot(t *testing.T) {
	withPair(t, func(p *pair) {
		installed := make(chan error, 1)
		go func() {
			_, err := p.follower.HandleSnapshot(p.Context(), &kvv1.SnapshotHeader{
				SnapshotVersion: 1, Term: 2, LastLogIndex: 1, LastLogTerm: 2, Configuration: oneVoter,
			}, strings.NewReader(""))
			installed <- err
		}()
		lookAtLog := p.take()
		p.store(2, 2, 0)
		delayed := p.send(1, 2, 2)
		p.expectNoRequest("an append has overtaken the snapshot")
		lookAtLog.Respond(rejected, nil)
		snapshot := p.take()
		p.expectNoRequest("an append does not wait for the installation")
		snapshot.Respond(&raft.InstallSnapshotResponse{Term: 2, Success: true}, nil)
		if err := <-installed; err != nil {
			p.Fatal(err)
		}
		p.take().Respond(accepted, nil)
		delayed.expect(true, 2)
	})
}
