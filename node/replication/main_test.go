package replication

import (
	"context"
	"errors"
	"io"
	"math"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/hashicorp/raft"

	kvv1 "kv/proto/kv/v1"
)

// The tests of this package take the place of Raft on both sides, in virtual time. Those of package transport run the
// library on it, over gRPC.

const followerAddress = "n2:1"

type fakeMember struct {
	leader  func() (uint64, raft.ServerID)
	address func() raft.ServerAddress // of the follower; nil for followerAddress
	durable *atomic.Uint64            // the last entry on the disk of a leader
}

func (m fakeMember) Leader() (uint64, raft.ServerID)       { return m.leader() }
func (fakeMember) DiskError() error                        { return nil }
func (m fakeMember) Durable(upTo uint64) uint64            { return min(upTo, m.durable.Load()) }
func (fakeMember) Applied() uint64                         { return 0 }
func (fakeMember) Received(*raft.AppendEntriesRequest)     {}
func (fakeMember) MayLoseVote(raft.ServerID) bool          { return false }
func (fakeMember) Votes() bool                             { return true }
func (fakeMember) Candidate(id string, _, _ uint64) string { return id }

func (m fakeMember) Address(raft.ServerID) raft.ServerAddress {
	if m.address == nil {
		return followerAddress
	}
	return m.address()
}

// direct is a Network without votes that calls one follower.
type direct struct {
	Network
	ctx context.Context
	to  *Replicator
}

func (d *direct) Context() context.Context { return d.ctx }

func (d *direct) Link(_ raft.ServerID, address raft.ServerAddress, _ time.Duration) (Link, error) {
	return directLink{d, address}, nil
}

type directLink struct {
	*direct
	address raft.ServerAddress
}

func (l directLink) Signal(_ context.Context, r *kvv1.AppendEntriesRequest) (*kvv1.AppendEntriesResponse, error) {
	return l.to.HandleAppend(l.ctx, r)
}

func (l directLink) Append(_ context.Context, r *kvv1.AppendEntriesRequest, _ time.Duration) (*kvv1.AppendEntriesResponse, error) {
	return l.to.HandleAppend(l.ctx, r)
}

func (l directLink) Pipeline(ctx context.Context) (Stream, error) {
	return directStream{ctx, l.to, make(chan *kvv1.AppendEntriesRequest, maxPipelined)}, nil
}

func (l directLink) Snapshot(ctx context.Context, h *kvv1.SnapshotHeader, data io.Reader, _ func()) (*kvv1.InstallSnapshotResponse, error) {
	return l.to.HandleSnapshot(ctx, h, data)
}

func (directLink) Reset() {}

func (directLink) Redial() bool { return true }

type directStream struct {
	ctx  context.Context
	to   *Replicator
	sent chan *kvv1.AppendEntriesRequest
}

func (s directStream) Send(r *kvv1.AppendEntriesRequest) error {
	s.sent <- r
	return nil
}

func (s directStream) Recv() (*kvv1.AppendEntriesResponse, error) {
	select {
	case r := <-s.sent:
		return s.to.HandleAppend(s.ctx, r)
	case <-s.ctx.Done():
		return nil, s.ctx.Err()
	}
}

// countedLog counts the entries that are read.
type countedLog struct {
	*raft.InmemStore
	reads atomic.Int64
}

func (l *countedLog) GetLog(index uint64, out *raft.Log) error {
	l.reads.Add(1)
	return l.InmemStore.GetLog(index, out)
}

// pair is a leader of term 2, whose log has one entry, and its follower.
type pair struct {
	*testing.T
	leader, follower *Replicator
	log              countedLog
	term             atomic.Uint64
	durable          atomic.Uint64          // the last entry on the leader's disk
	address          atomic.Value           // of the follower, in the configuration
	checked          atomic.Pointer[func()] // called when the leader looks at its term
}

// withPair runs a test in virtual time.
func withPair(t *testing.T, test func(*pair)) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		p := &pair{T: t, log: countedLog{InmemStore: raft.NewInmemStore()}}
		p.term.Store(2)
		p.durable.Store(math.MaxUint64)
		p.address.Store(raft.ServerAddress(followerAddress))
		p.follower = New(Config{ID: "n2", HeartbeatTimeout: time.Second, Member: fakeMember{
			leader: func() (uint64, raft.ServerID) { return 0, "" },
		}})
		p.leader = New(Config{ID: "n1", Address: "n1:1", HeartbeatTimeout: time.Second, Log: &p.log, MaxAppendBytes: 1 << 20, Member: fakeMember{
			durable: &p.durable,
			address: func() raft.ServerAddress { return p.address.Load().(raft.ServerAddress) },
			leader: func() (uint64, raft.ServerID) {
				if checked := p.checked.Load(); checked != nil {
					(*checked)()
				}
				return p.term.Load(), "n1"
			},
		}})
		p.leader.Start(&direct{ctx: t.Context(), to: p.follower})
		t.Cleanup(func() {
			p.leader.Stop()
			p.leader.Wait()
		})
		p.store(1, 1, 0)
		test(p)
	})
}

// seen returns the follower as the leader sees it.
func (p *pair) seen() *follower { return p.leader.followers.in(2, "n2") }

func (p *pair) pipeline() *pipeline {
	_, pl := p.seen().current()
	return pl
}

// expectState checks the state and the invariants when nothing moves any more.
func (p *pair) expectState(want state) {
	p.Helper()
	synctest.Wait()
	f := p.seen()
	f.mu.Lock()
	defer f.mu.Unlock()
	if f.state != want || (f.pipeline != nil) != (f.state == statePipeline) || f.commit > f.Match {
		p.Fatalf("state %d, want %d; pipeline %p, commit %d, match %d", f.state, want, f.pipeline, f.commit, f.Match)
	}
}

// startFar makes the follower seem far away, and starts its pipeline after entry 1.
func (p *pair) startFar() {
	p.Helper()
	for f := p.seen(); f.distance.Interval() == 0; {
		f.distance.Note(time.Now().Add(-20 * time.Millisecond))
	}
	result := p.send(1, 1, 0)
	p.take().Respond(accepted, nil)
	result.expect(true, 1)
}

// store adds entries of the current term to the leader's log.
func (p *pair) store(first, last uint64, bytes int) {
	p.Helper()
	for i := first; i <= last; i++ {
		if err := p.log.StoreLog(&raft.Log{Index: i, Term: p.term.Load(), Data: make([]byte, bytes)}); err != nil {
			p.Fatal(err)
		}
	}
	p.leader.Appended()
}

// What the follower's Raft answers.
var (
	accepted = &raft.AppendEntriesResponse{Term: 2, Success: true}
	rejected = &raft.AppendEntriesResponse{Term: 2}
	errDisk  = errors.New("the disk has failed")
)

// take returns the next request that reaches the follower's Raft.
func (p *pair) take() *raft.RPC { return new(<-p.follower.Consumer()) }

// expectNoRequest fails with a message if a request reaches the follower's Raft before time passes.
func (p *pair) expectNoRequest(message string) {
	p.Helper()
	synctest.Wait()
	select {
	case rpc := <-p.follower.Consumer():
		p.Fatalf("%s: %+v", message, rpc.Command)
	default:
	}
}

func indexes(rpc *raft.RPC) (all []uint64) {
	for _, e := range rpc.Command.(*raft.AppendEntriesRequest).Entries {
		all = append(all, e.Index)
	}
	return all
}

// sending is a call of AppendEntries under way.
type sending struct {
	*testing.T
	args raft.AppendEntriesRequest
	resp raft.AppendEntriesResponse
	done chan error
}

// send calls AppendEntries as Raft does in term 2.
func (p *pair) send(first, last, commit uint64) *sending {
	p.Helper()
	s := &sending{T: p.T, done: make(chan error, 1), args: raft.AppendEntriesRequest{
		RPCHeader: p.leader.header(), Term: 2, PrevLogEntry: first - 1, PrevLogTerm: 2 * min(first-1, 1), LeaderCommitIndex: commit,
	}}
	for i := first; i <= last; i++ {
		e := new(raft.Log)
		if err := p.log.InmemStore.GetLog(i, e); err != nil {
			p.Fatal(err)
		}
		s.args.Entries = append(s.args.Entries, e)
	}
	go func() { s.done <- p.leader.AppendEntries("n2", followerAddress, &s.args, &s.resp) }()
	return s
}

// expect waits for the end of the call, and checks what Raft would conclude: last is 0 if it gets no entry back.
func (s *sending) expect(success bool, last uint64) {
	s.Helper()
	if err := <-s.done; err != nil {
		s.Fatal(err)
	}
	var got uint64
	for _, e := range s.args.Entries {
		got = e.Index
	}
	if s.resp.Success != success || got != last {
		s.Fatalf("success: %t up to entry %d; want %t up to %d", s.resp.Success, got, success, last)
	}
}
