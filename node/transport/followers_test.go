package transport

import (
	"testing"
	"time"

	"github.com/hashicorp/raft"

	"kv/node/nodetest/testsched"
)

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
				a := mustOpen(t, "n1", func(c *setup) {
					c.leader = func() (uint64, raft.ServerID) { return tc.term, tc.leader }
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
					if receiveWithin(time.Second, received) {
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
