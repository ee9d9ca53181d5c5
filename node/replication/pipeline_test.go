package replication

import (
	"slices"
	"testing"
	"testing/synctest"

	"github.com/hashicorp/raft"

	"kv/internal/wait"
)

// Entries travel before Raft asks for it, and while earlier ones have no answer. Raft learns of each answer at once, but
// of no entry that it has not asked for.
func TestPipelineSendsAhead(t *testing.T) {
	withPair(t, func(p *pair) {
		p.startFar()
		p.store(2, 2, 10)
		first := p.take()
		p.store(3, 5, 10)
		synctest.Wait()
		sent := p.pipeline().sent
		if last, _ := lastEntry(sent[len(sent)-1].request); last != 5 {
			p.Fatalf("entries up to %d were sent", last)
		}

		result := p.send(2, 4, 1)
		first.Respond(accepted, nil)
		result.expect(true, 2)

		var arrived []uint64
		for len(arrived) < 3 {
			rpc := p.take()
			arrived = append(arrived, indexes(rpc)...)
			rpc.Respond(accepted, nil)
		}
		if !slices.Equal(arrived, []uint64{3, 4, 5}) {
			p.Fatalf("entries %v arrived", arrived)
		}
		synctest.Wait()
		p.send(3, 4, 2).expect(true, 4)
		p.send(5, 5, 4).expect(true, 5)
	})
}

// Whatever ends a pipeline, Raft's call sends the entries again and gets the follower's own answer.
func TestPipelineFallsBack(t *testing.T) {
	t.Parallel()
	for name, answer := range map[string]raft.RPCResponse{
		"rejection":   {Response: rejected},
		"higher term": {Response: &raft.AppendEntriesResponse{Term: 3, Success: true}},
		"error":       {Error: errDisk},
	} {
		t.Run(name, func(t *testing.T) {
			withPair(t, func(p *pair) {
				p.startFar()
				p.store(2, 2, 10)
				result := p.send(2, 2, 1)
				p.take().Respond(answer.Response, answer.Error)
				again := p.take()
				if got := indexes(again); !slices.Equal(got, []uint64{2}) {
					p.Fatalf("entries %v were sent again", got)
				}
				again.Respond(rejected, nil)
				result.expect(false, 2)
				p.expectState(stateProbe)
			})
		})
	}
}

// A deposed leader's log has entries of its successor, which it must not send in its own name. The entry here has
// term 2, because the follower would refuse one of term 3, and that would end the pipeline, too.
func TestPipelineEndsWithItsTerm(t *testing.T) {
	withPair(t, func(p *pair) {
		p.startFar()
		synctest.Wait()
		p.term.Store(3)
		if err := p.log.StoreLog(&raft.Log{Index: 2, Term: 2}); err != nil {
			p.Fatal(err)
		}
		p.leader.Appended()
		p.expectNoRequest("the pipeline of term 2 has sent an entry that it read in term 3")
		if pl := p.pipeline(); !wait.IsClosed(pl.ended) || pl.confirmed != 1 {
			p.Fatal("the pipeline outlasts its term")
		}
	})
}

func TestPipelineEndsWithItsLink(t *testing.T) {
	withPair(t, func(p *pair) {
		p.startFar()
		if _, err := p.leader.connect(p.seen(), "moved:1", 0); err != nil {
			p.Fatal(err)
		}
		synctest.Wait()
		if !wait.IsClosed(p.pipeline().ended) {
			p.Fatal("the pipeline to the old address runs on")
		}
	})
}

// The term may end right after it was checked. What is committed then may be an entry that has replaced the one in the message.
func TestPipelineSendsNoLaterCommitIndex(t *testing.T) {
	withPair(t, func(p *pair) {
		p.startFar()
		p.checked.Store(new(func() {
			if p.log.reads.Load() > 0 {
				p.leader.committed.Store(2)
			}
		}))
		p.store(2, 2, 10)
		if got := p.take().Command.(*raft.AppendEntriesRequest); got.LeaderCommitIndex != 0 {
			p.Fatalf("entry 2 was sent with the commit index %d", got.LeaderCommitIndex)
		}
	})
}

// A follower that is near and far behind gets all committed entries during one call. Each is read once, and no message
// is large.
func TestPipelineCatchesUp(t *testing.T) {
	withPair(t, func(p *pair) {
		const last, size = 200, 50 << 10
		p.store(2, last, size)
		go func() {
			for next := uint64(1); next <= last; {
				rpc := p.take()
				got := indexes(rpc)
				if got[0] != next || len(got)*size > p.leader.cfg.MaxAppendBytes/2 {
					p.Errorf("entries %v instead of entry %d", got, next)
				}
				next += uint64(len(got))
				rpc.Respond(accepted, nil)
			}
		}()
		p.send(1, 1, last).expect(true, 1)
		p.send(2, 9, last).expect(true, last)
		<-p.pipeline().ended
		if reads := p.log.reads.Load(); reads != last-1 {
			p.Errorf("%d reads for %d entries", reads, last-1)
		}
	})
}

// The pipeline of a silent follower begins after an entry that the follower may lack.
func TestPipelineConfirmsNoEntryBeforeItsStart(t *testing.T) {
	withPair(t, func(p *pair) {
		p.store(2, 3, 10)
		link, err := p.leader.connect(p.seen(), followerAddress, 0)
		if err != nil {
			p.Fatal(err)
		}
		p.leader.openPipeline(p.seen(), link, 2, 2)
		p.take().Respond(rejected, nil)
		synctest.Wait()
		result := p.send(2, 2, 0)
		synctest.Wait()
		if len(result.done) > 0 {
			p.Fatal("Raft has an answer for entry 2, which the follower was never sent")
		}
		p.take().Respond(rejected, nil)
		result.expect(false, 2)
	})
}

func TestWithheldEntriesAreNotSent(t *testing.T) {
	withPair(t, func(p *pair) {
		p.startFar()
		defer p.leader.Withhold(2)()
		p.store(2, 2, 10)
		p.expectNoRequest("the pipeline has sent an entry during a handover")
		result := p.send(2, 2, 1)
		p.expectNoRequest("Raft has sent an entry during a handover")
		if <-result.done == nil {
			p.Error("an append that was not sent has succeeded")
		}
	})
}
