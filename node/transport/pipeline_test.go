package transport

import (
	"context"
	"errors"
	"io"
	"slices"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/hashicorp/raft"

	kvv1 "kv/proto/kv/v1"
)

// countedLog counts the entries that are read.
type countedLog struct {
	*raft.InmemStore
	reads atomic.Int64
}

func (l *countedLog) GetLog(index uint64, out *raft.Log) error {
	l.reads.Add(1)
	return l.InmemStore.GetLog(index, out)
}

// pair is the transport of a leader of term 2, whose log has one entry, and that of its follower. The test takes the
// place of Raft in both.
type pair struct {
	leader, follower *Transport
	log              countedLog
	term             atomic.Uint64
	checked          atomic.Pointer[func()] // called when the leader looks at its term
}

func newPair(t *testing.T) *pair {
	t.Helper()
	p := &pair{follower: mustOpen(t, "n2", nil), log: countedLog{InmemStore: raft.NewInmemStore()}}
	p.term.Store(2)
	p.leader = mustOpen(t, "n1", func(c *Config) {
		c.Log, c.MaxAppendBytes = &p.log, 1<<20
		c.Leader = func() (uint64, raft.ServerID) {
			if checked := p.checked.Load(); checked != nil {
				(*checked)()
			}
			return p.term.Load(), "n1"
		}
		c.Address = func(raft.ServerID) raft.ServerAddress { return p.follower.LocalAddr() }
	})
	p.leader.limits.append = limit
	p.store(t, 1, 1, 0)
	return p
}

// startFar makes the follower seem far away, and starts its pipeline after entry 1.
func (p *pair) startFar(t *testing.T) {
	t.Helper()
	to, err := p.leader.peers.get("n2", p.follower.LocalAddr())
	if err != nil {
		t.Fatal(err)
	}
	for to.distance.Interval() == 0 {
		to.distance.Note(time.Now().Add(-20 * time.Millisecond))
	}
	result := p.send(t, 1, 1, 0)
	p.take(t).Respond(&raft.AppendEntriesResponse{Term: 2, Success: true}, nil)
	result.expect(t, true, 1)
}

// store adds entries of the current term to the leader's log.
func (p *pair) store(t *testing.T, first, last uint64, bytes int) {
	t.Helper()
	for i := first; i <= last; i++ {
		if err := p.log.StoreLog(&raft.Log{Index: i, Term: p.term.Load(), Data: make([]byte, bytes)}); err != nil {
			t.Fatal(err)
		}
	}
	p.leader.Appended()
}

// take returns the next request that reaches the follower's Raft.
func (p *pair) take(t *testing.T) *raft.RPC {
	t.Helper()
	return new(receive(t, p.follower.Consumer(), "append"))
}

// sending is a call of AppendEntries under way.
type sending struct {
	args raft.AppendEntriesRequest
	resp raft.AppendEntriesResponse
	done chan error
}

// send calls AppendEntries as Raft does in term 2.
func (p *pair) send(t *testing.T, first, last, commit uint64) *sending {
	t.Helper()
	s := &sending{done: make(chan error, 1), args: raft.AppendEntriesRequest{
		RPCHeader: p.leader.header(), Term: 2, PrevLogEntry: first - 1, PrevLogTerm: 2 * min(first-1, 1), LeaderCommitIndex: commit,
	}}
	for i := first; i <= last; i++ {
		e := new(raft.Log)
		if err := p.log.InmemStore.GetLog(i, e); err != nil {
			t.Fatal(err)
		}
		s.args.Entries = append(s.args.Entries, e)
	}
	go func() { s.done <- p.leader.AppendEntries("n2", p.follower.LocalAddr(), &s.args, &s.resp) }()
	return s
}

// expect waits for the end of the call, and checks what Raft would conclude.
func (s *sending) expect(t *testing.T, success bool, last uint64) {
	t.Helper()
	if err := receive(t, s.done, "end of the call"); err != nil {
		t.Fatal(err)
	}
	if got := s.args.Entries[len(s.args.Entries)-1].Index; s.resp.Success != success || got != last {
		t.Fatalf("success: %t up to entry %d; want %t up to %d", s.resp.Success, got, success, last)
	}
}

func indexes(rpc *raft.RPC) (all []uint64) {
	for _, e := range rpc.Command.(*raft.AppendEntriesRequest).Entries {
		all = append(all, e.Index)
	}
	return all
}

// awaitSent waits until the pipeline has sent the log up to an index, and has no answer to that.
func (p *pair) awaitSent(t *testing.T, index uint64) {
	t.Helper()
	pl := p.leader.peers.connected("n2").pipeline.Load()
	waitFor(t, func() string {
		pl.mu.Lock()
		defer pl.mu.Unlock()
		if n := len(pl.sent); n > 0 {
			if last, _ := lastEntry(pl.sent[n-1].request); last == index {
				return ""
			}
		}
		return "the entry was not sent"
	})
}

// Entries travel before Raft asks for it, and while earlier ones have no answer. Raft learns of each answer at once, but
// of no entry that it has not asked for.
func TestPipelineSendsAhead(t *testing.T) {
	t.Parallel()
	p := newPair(t)
	p.startFar(t)
	p.store(t, 2, 2, 10)
	first := p.take(t)
	p.store(t, 3, 5, 10)
	p.awaitSent(t, 5)

	result := p.send(t, 2, 4, 1)
	first.Respond(&raft.AppendEntriesResponse{Term: 2, Success: true}, nil)
	result.expect(t, true, 2)

	var arrived []uint64
	for len(arrived) < 3 {
		rpc := p.take(t)
		arrived = append(arrived, indexes(rpc)...)
		rpc.Respond(&raft.AppendEntriesResponse{Term: 2, Success: true}, nil)
	}
	if !slices.Equal(arrived, []uint64{3, 4, 5}) {
		t.Fatalf("entries %v arrived", arrived)
	}
	p.leader.peers.connected("n2").pipeline.Load().await(5)
	p.send(t, 3, 4, 2).expect(t, true, 4)
	p.send(t, 5, 5, 4).expect(t, true, 5)
}

// Whatever ends a pipeline, Raft's call sends the entries again and gets the follower's own answer.
func TestPipelineFallsBack(t *testing.T) {
	t.Parallel()
	for name, answer := range map[string]raft.RPCResponse{
		"rejection":   {Response: &raft.AppendEntriesResponse{Term: 2}},
		"higher term": {Response: &raft.AppendEntriesResponse{Term: 3, Success: true}},
		"error":       {Error: errors.New("the disk has failed")},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			p := newPair(t)
			p.startFar(t)
			p.store(t, 2, 2, 10)
			result := p.send(t, 2, 2, 1)
			p.take(t).Respond(answer.Response, answer.Error)
			again := p.take(t)
			if got := indexes(again); !slices.Equal(got, []uint64{2}) {
				t.Fatalf("entries %v were sent again", got)
			}
			again.Respond(&raft.AppendEntriesResponse{Term: 2, LastLog: 1}, nil)
			result.expect(t, false, 2)
		})
	}
}

// A deposed leader's log has entries of its successor, which it must not send in its own name.
func TestPipelineEndsWithItsTerm(t *testing.T) {
	t.Parallel()
	p := newPair(t)
	p.startFar(t)
	pl := p.leader.peers.connected("n2").pipeline.Load()
	p.term.Store(3)
	p.store(t, 2, 2, 10)
	receive(t, pl.ended, "end of the pipeline")
	if pl.confirmed != 1 || receiveWithin(20*time.Millisecond, p.follower.Consumer()) {
		t.Fatal("the entry was sent")
	}
}

// The term may end right after it was checked. What is committed then may be an entry that has replaced the one in the message.
func TestPipelineSendsNoLaterCommitIndex(t *testing.T) {
	t.Parallel()
	p := newPair(t)
	p.startFar(t)
	p.checked.Store(new(func() {
		if p.log.reads.Load() > 0 {
			p.leader.committed.Store(2)
		}
	}))
	p.store(t, 2, 2, 10)
	if got := p.take(t).Command.(*raft.AppendEntriesRequest); got.LeaderCommitIndex != 0 {
		t.Fatalf("entry 2 was sent with the commit index %d", got.LeaderCommitIndex)
	}
}

func TestNoEntryIsConfirmedWhileTheAddressChanges(t *testing.T) {
	t.Parallel()
	p := newPair(t)
	p.leader.cfg.Address = func(raft.ServerID) raft.ServerAddress { return "moved:1" }
	result := p.send(t, 1, 1, 0)
	p.take(t).Respond(&raft.AppendEntriesResponse{Term: 2, Success: true}, nil)
	if err := receive(t, result.done, "end of the call"); err != nil || !result.resp.Success || len(result.args.Entries) > 0 {
		t.Fatalf("error %v, %+v for %d entries", err, result.resp, len(result.args.Entries))
	}
}

// A follower that is near and far behind gets all committed entries during one call. Each is read once, and no message
// is large.
func TestPipelineCatchesUp(t *testing.T) {
	t.Parallel()
	const last, size = 200, 50 << 10
	p := newPair(t)
	p.store(t, 2, last, size)
	var next atomic.Uint64
	answer(t, p.follower, func(rpc raft.RPC) (any, error) {
		got := indexes(&rpc)
		if got[0] != next.Load()+1 || len(got)*size > 3*p.leader.cfg.MaxAppendBytes/2 {
			t.Errorf("entries %v after entry %d", got, next.Load())
		}
		next.Store(got[len(got)-1])
		return &raft.AppendEntriesResponse{Term: 2, Success: true}, nil
	})
	p.send(t, 1, 1, last).expect(t, true, 1)
	p.send(t, 2, 9, last).expect(t, true, last)
	receive(t, p.leader.peers.connected("n2").pipeline.Load().ended, "end of the pipeline")
	if reads := p.log.reads.Load(); reads != last-1 {
		t.Errorf("%d reads for %d entries", reads, last-1)
	}
}

// An append that may be rejected is small.
func TestProbeIsSmall(t *testing.T) {
	t.Parallel()
	p := newPair(t)
	p.store(t, 2, 9, probeBytes/2)
	result := p.send(t, 2, 9, 1)
	p.take(t).Respond(&raft.AppendEntriesResponse{Term: 2}, nil)
	result.expect(t, false, 2)
}

func appendOf(term, previous uint64, entries, bytes int) *kvv1.AppendEntriesRequest {
	r := &kvv1.AppendEntriesRequest{Term: term, PrevLogIndex: previous, PrevLogTerm: term, LeaderCommitIndex: previous}
	for i := range uint64(entries) {
		r.Entries = append(r.Entries, &kvv1.Entry{Index: previous + 1 + i, Term: term, Data: make([]byte, bytes)})
	}
	return r
}

// However much a leader sends, the follower reads only so far ahead of its Raft.
func TestInboxIsBounded(t *testing.T) {
	t.Parallel()
	for bytes, want := range map[int]int{1: maxPipelined + 1, 300 << 10: 4, 5 << 20: 2} {
		synctest.Test(t, func(t *testing.T) {
			var received atomic.Int64
			in := newInbox(1 << 20)
			go in.fill(t.Context(), func() (*kvv1.AppendEntriesRequest, error) {
				return appendOf(2, uint64(received.Add(1)), 1, bytes), nil
			})
			synctest.Wait()
			if got := received.Load(); got != int64(want) {
				t.Errorf("%d appends of %d bytes were read, not %d", got, bytes, want)
			}
			if merged, count, _ := in.take(); count < want-1 || len(merged.GetEntries()) != count {
				t.Errorf("%d appends became one of %d entries", count, len(merged.GetEntries()))
			}
		})
	}
}

// FuzzInbox: each append gets one answer, each entry is passed on once and in order, and a merged append continues the
// log if its parts do.
func FuzzInbox(f *testing.F) {
	f.Add([]byte{1, 2, 1, 0, 5, 1, 9, 2, 3, 131, 1})
	f.Fuzz(func(t *testing.T, steps []byte) {
		var requests []*kvv1.AppendEntriesRequest
		var want []*kvv1.Entry
		term, previous := uint64(1), uint64(0)
		for _, step := range steps { // the number of entries, a gap, a new term, and the size
			term, previous = term+uint64(step>>3&1), previous+uint64(step>>2&1)
			r := appendOf(term, previous, int(step&3), int(step>>4)*100)
			requests, want, previous = append(requests, r), append(want, r.GetEntries()...), previous+uint64(step&3)
		}
		in := newInbox(2000)
		var filling sync.WaitGroup
		defer filling.Wait()
		filling.Go(func() {
			in.fill(context.Background(), func() (r *kvv1.AppendEntriesRequest, err error) {
				if len(requests) == 0 {
					return nil, io.EOF
				}
				r, requests = requests[0], requests[1:]
				return r, nil
			})
		})
		var got []*kvv1.Entry
		answers := 0
		for merged, count, err := in.take(); err == nil; merged, count, err = in.take() {
			for i, e := range merged.GetEntries() {
				if e.GetIndex() != merged.GetPrevLogIndex()+1+uint64(i) || e.GetTerm() != merged.GetTerm() {
					t.Errorf("%v does not belong into the append after %d", e, merged.GetPrevLogIndex())
				}
			}
			got, answers = append(got, merged.GetEntries()...), answers+count
		}
		if answers != len(steps) || !slices.Equal(got, want) {
			t.Errorf("%d answers to %d appends, %d of %d entries", answers, len(steps), len(got), len(want))
		}
	})
}
