package replication

import (
	"testing"
	"time"

	"github.com/hashicorp/raft"
)

func commitIndex(rpc *raft.RPC) uint64 {
	return rpc.Command.(*raft.AppendEntriesRequest).LeaderCommitIndex
}

// Raft counts the leader for the majority before its sync has ended. A follower that learned of such a commit index
// would apply an entry that only its own disk has.
func TestCommitIndexStaysWithinTheLeadersDisk(t *testing.T) {
	withPair(t, func(p *pair) {
		p.durable.Store(1)
		p.store(2, 2, 10)
		for _, first := range []uint64{2, 3} { // entry 2, and then an append without entries
			result := p.send(first, 2, 2)
			rpc := p.take()
			if got := commitIndex(rpc); got != 1 {
				p.Errorf("the follower got the commit index %d, but the leader's disk ends with entry 1", got)
			}
			rpc.Respond(accepted, nil)
			if err := <-result.done; err != nil {
				p.Fatal(err)
			}
		}
	})
}

// n2 has confirmed entry 1 in term 2. What n1 commits at that index in term 4 may be another entry.
func TestCommitIndexOfALaterTermIsNotSentForOldEntries(t *testing.T) {
	withPair(t, func(p *pair) {
		result := p.send(1, 1, 0)
		p.take().Respond(accepted, nil)
		result.expect(true, 1)
		p.term.Store(4)
		p.leader.Committed(1)
		time.Sleep(10 * commitDelay)
		p.expectNoRequest("a commit index of term 4 was sent in term 2")
	})
}
