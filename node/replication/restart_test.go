package replication

import (
	"testing"
	"time"
)

// commitFirstEntry leaves a follower that has confirmed entry 1, and knows that it is committed.
func (p *pair) commitFirstEntry() {
	p.Helper()
	result := p.send(1, 1, 1)
	p.take().Respond(accepted, nil)
	result.expect(true, 1)
	p.leader.Committed(1)
	time.Sleep(10 * commitDelay)
	p.expectNoRequest("the follower has the commit index already")
}

// The follower returns with an old disk, so it refuses the append.
func TestRestartedFollowerGetsTheCommitIndexOnce(t *testing.T) {
	withPair(t, func(p *pair) {
		p.commitFirstEntry()
		p.leader.Restarted("n2")
		rpc := p.take()
		if got := commitIndex(rpc); got != 1 {
			p.Errorf("the follower got the commit index %d", got)
		}
		rpc.Respond(rejected, nil)
		time.Sleep(time.Minute)
		p.expectNoRequest("the refused append was repeated")
	})
}

func TestRestartedFollowerGetsNothingOfAnEndedTerm(t *testing.T) {
	withPair(t, func(p *pair) {
		p.commitFirstEntry()
		p.term.Store(4)
		p.leader.Restarted("n2")
		p.expectNoRequest("an append of term 2 was sent in term 4")
	})
}
