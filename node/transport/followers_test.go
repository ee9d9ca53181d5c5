package transport

import (
	"testing"

	"github.com/hashicorp/raft"

	kvv1 "kv/proto/kv/v1"

	"kv/node/testsched"
)

// What followers have answered counts for the term in which they were asked.
func TestFollowersByTerm(t *testing.T) {
	t.Parallel()
	tr := mustOpen(t, "n1", nil)
	answered := func(term, prev uint64, entries int, success bool, applied uint64) {
		r := &kvv1.AppendEntriesRequest{Term: term, PrevLogIndex: prev}
		for i := range entries {
			r.Entries = append(r.Entries, entry(prev+uint64(i)+1, term, raft.LogCommand, nil))
		}
		tr.answered("n2", r, &kvv1.AppendEntriesResponse{Success: success, AppliedIndex: applied})
	}
	answered(3, 10, 5, true, 12)
	answered(3, 0, 0, true, 0)   // a heartbeat
	answered(3, 30, 5, false, 0) // rejected
	if f := tr.Follower("n2", 3); f.Match != 15 || f.Applied != 12 || f.Contact.IsZero() {
		t.Errorf("in term 3: %+v", f)
	}
	answered(4, 0, 0, false, 12)
	answered(3, 20, 0, true, 20) // late
	if f := tr.Follower("n2", 4); f.Match != 0 || f.Applied != 12 {
		t.Errorf("in term 4: %+v", f)
	}
	if f := tr.Follower("n2", 3); !f.Contact.IsZero() {
		t.Errorf("of term 3, in term 4: %+v", f)
	}
}

// A follower learns that its last entries are committed without another entry, and long before Raft repeats the commit
// index.
func TestFollowersLearnTheLastCommit(t *testing.T) {
	t.Parallel()
	testsched.Virtual(t, func(t *testing.T) {
		c := newCluster(t, never, nil)
		leader := c.leader(t)
		write(t, leader, 8, 10)
		leader.trans.Committed(leader.CommitIndex())
		c.waitApplied(t, 8)
	})
}

// Only the leader of the term in which a follower confirmed its log may send it a commit index, and only of entries that
// the follower has.
func TestOnlyTheLeaderSendsCommits(t *testing.T) {
	t.Parallel()
	for name, tc := range map[string]struct {
		term   uint64
		leader raft.ServerID
		sent   uint64 // 0 for none
	}{
		"leader":           {10, "n1", 101},
		"leader again":     {12, "n1", 0},
		"follower":         {10, "n3", 0},
		"without a leader": {10, "", 0},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			testsched.Virtual(t, func(t *testing.T) {
				a := mustOpen(t, "n1", func(c *Config) {
					c.Leader = func() (uint64, raft.ServerID) { return tc.term, tc.leader }
				})
				b := mustOpen(t, "n2", nil)
				received := make(chan *raft.AppendEntriesRequest, 2)
				answer(t, b, func(rpc raft.RPC) (any, error) {
					received <- rpc.Command.(*raft.AppendEntriesRequest)
					return &raft.AppendEntriesResponse{Term: 10, Success: true}, nil
				})
				if err := a.AppendEntries("n2", b.LocalAddr(), appendRequest(), &raft.AppendEntriesResponse{}); err != nil {
					t.Fatal(err)
				}
				<-received
				a.Committed(200)
				if tc.sent == 0 {
					if receiveWithin(5*commitDelay, received) {
						t.Error("a commit index was sent")
					}
					return
				}
				r := receive(t, received, "commit index")
				if r.LeaderCommitIndex != tc.sent || r.PrevLogEntry != 101 || r.PrevLogTerm != 4 || r.Term != 10 || len(r.Entries) > 0 {
					t.Errorf("sent %+v", r)
				}
			})
		})
	}
}

func TestCommitIndexIsAwaited(t *testing.T) {
	t.Parallel()
	testsched.Virtual(t, func(t *testing.T) {
		var fs followers
		answer := func(commit uint64, out *kvv1.AppendEntriesResponse) bool {
			return fs.answered("b", &kvv1.AppendEntriesRequest{Term: 1, PrevLogIndex: 5, LeaderCommitIndex: commit}, out).awaited()
		}
		plain := &kvv1.AppendEntriesResponse{Success: true}
		if answer(4, plain) || fs.reads("b", 4) {
			t.Error("awaited without a client that waits")
		}
		if !fs.reads("b", 5) || !answer(4, plain) || answer(5, plain) {
			t.Error("a read must count until the follower has its index")
		}
		if !answer(5, &kvv1.AppendEntriesResponse{Success: true, Watched: true}) || answer(5, &kvv1.AppendEntriesResponse{Watched: true}) {
			t.Error("a watch must count unless the follower refuses the message")
		}
	})
}
