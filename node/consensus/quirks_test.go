package consensus

import (
	"bytes"
	"errors"
	"io"
	"log/slog"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/hashicorp/raft"

	"kv/internal/test/must"
)

// The tests in this file run the library alone. If one fails after an upgrade, the library
// has changed: the workaround in quirks.go may be unnecessary, or may not work any more.

// peers is a raft.Transport to peers that grant every vote.
type peers struct {
	requests chan raft.RPC // to the library
	// append answers the library's AppendEntries.
	append func(id raft.ServerID, args *raft.AppendEntriesRequest) error
}

func newPeers() *peers {
	return &peers{requests: make(chan raft.RPC), append: func(raft.ServerID, *raft.AppendEntriesRequest) error { return nil }}
}

func (p *peers) Consumer() <-chan raft.RPC                                  { return p.requests }
func (p *peers) LocalAddr() raft.ServerAddress                              { return "n1" }
func (p *peers) EncodePeer(_ raft.ServerID, addr raft.ServerAddress) []byte { return []byte(addr) }
func (p *peers) DecodePeer(addr []byte) raft.ServerAddress                  { return raft.ServerAddress(addr) }
func (p *peers) SetHeartbeatHandler(func(raft.RPC))                         {}

func (p *peers) AppendEntriesPipeline(raft.ServerID, raft.ServerAddress) (raft.AppendPipeline, error) {
	return nil, raft.ErrPipelineReplicationNotSupported
}

func (p *peers) AppendEntries(id raft.ServerID, _ raft.ServerAddress, args *raft.AppendEntriesRequest, resp *raft.AppendEntriesResponse) error {
	resp.Term, resp.Success = args.Term, true
	return p.append(id, args)
}

func (p *peers) RequestVote(_ raft.ServerID, _ raft.ServerAddress, args *raft.RequestVoteRequest, resp *raft.RequestVoteResponse) error {
	resp.Term, resp.Granted = args.Term, true
	return nil
}

func (p *peers) RequestPreVote(_ raft.ServerID, _ raft.ServerAddress, args *raft.RequestPreVoteRequest, resp *raft.RequestPreVoteResponse) error {
	resp.Term, resp.Granted = args.Term, true
	return nil
}

func (p *peers) InstallSnapshot(raft.ServerID, raft.ServerAddress, *raft.InstallSnapshotRequest, *raft.InstallSnapshotResponse, io.Reader) error {
	return errors.New("not supported")
}

func (p *peers) TimeoutNow(raft.ServerID, raft.ServerAddress, *raft.TimeoutNowRequest, *raft.TimeoutNowResponse) error {
	return nil
}

// request sends a request to the library and returns its answer.
func (p *peers) request(t *testing.T, command any, data io.Reader) any {
	t.Helper()
	answers := make(chan raft.RPCResponse, 1)
	p.requests <- raft.RPC{Command: command, Reader: data, RespChan: answers}
	a := <-answers
	if a.Error != nil {
		t.Fatal(a.Error)
	}
	return a.Response
}

func (p *peers) header() raft.RPCHeader {
	return raft.RPCHeader{ProtocolVersion: raft.ProtocolVersionMax, ID: []byte("n2"), Addr: []byte("n2")}
}

// blockingFSM applies nothing until blocked is closed.
type blockingFSM struct{ blocked chan struct{} }

func (f blockingFSM) Apply(*raft.Log) any                 { <-f.blocked; return nil }
func (f blockingFSM) Snapshot() (raft.FSMSnapshot, error) { return nil, errors.New("not supported") }
func (f blockingFSM) Restore(r io.ReadCloser) error       { return r.Close() }

func unblocked() blockingFSM {
	f := blockingFSM{make(chan struct{})}
	close(f.blocked)
	return f
}

const quick = 50 * time.Millisecond

func libraryConfig(timeout time.Duration) *raft.Config {
	conf := raft.DefaultConfig()
	conf.LocalID = "n1"
	conf.HeartbeatTimeout, conf.ElectionTimeout, conf.LeaderLeaseTimeout = timeout, timeout, timeout
	conf.CommitTimeout = 5 * time.Millisecond
	conf.Logger = newLogger(slog.New(slog.DiscardHandler))
	return conf
}

// monotonicStore is a log store without gaps, as ours.
type monotonicStore struct{ *raft.InmemStore }

func (monotonicStore) IsMonotonic() bool { return true }

// startLibrary starts a node of a cluster of voters.
func startLibrary(t *testing.T, timeout time.Duration, fsm raft.FSM, stable raft.StableStore, p *peers, voters ...raft.ServerID) *raft.Raft {
	t.Helper()
	log, snapshots := monotonicStore{raft.NewInmemStore()}, raft.NewInmemSnapshotStore()
	var c raft.Configuration
	for _, id := range voters {
		c.Servers = append(c.Servers, raft.Server{ID: id, Address: raft.ServerAddress(id)})
	}
	if len(voters) > 0 {
		if err := raft.BootstrapCluster(libraryConfig(timeout), log, stable, snapshots, p, c); err != nil {
			t.Fatal(err)
		}
	}
	r, err := raft.NewRaft(libraryConfig(timeout), fsm, log, stable, snapshots, p)
	if err != nil {
		t.Fatal(err)
	}
	return r
}

// returns fails the test if do does not return.
func returns(t *testing.T, what string, do func()) {
	t.Helper()
	done := make(chan struct{})
	go func() { defer close(done); do() }()
	select {
	case <-done:
	case <-time.After(30 * time.Second):
		t.Fatalf("%s does not return", what)
	}
}

// The field ShutdownCh of a future still makes it answer.
func TestLibraryFuturesHaveShutdownCh(t *testing.T) {
	t.Parallel()
	fsm := blockingFSM{make(chan struct{})}
	r := startLibrary(t, quick, fsm, raft.NewInmemStore(), newPeers(), "n1")
	must.Eventually(t, "the leader", func() bool { return r.State() == raft.Leader })
	shut := make(chan struct{})
	future := answered(r.Apply(nil, 0), shut)
	close(shut)
	returns(t, "a future without an answer", func() {
		if err := future.Error(); !errors.Is(err, raft.ErrRaftShutdown) {
			t.Errorf("the future has the error %v", err)
		}
	})
	close(fsm.blocked)
	_ = r.Shutdown().Error()
}

// AppliedIndex counts entries that the state machine has not applied yet.
func TestLibraryCountsQueuedEntriesAsApplied(t *testing.T) {
	t.Parallel()
	fsm := blockingFSM{make(chan struct{})}
	r := startLibrary(t, quick, fsm, raft.NewInmemStore(), newPeers(), "n1")
	must.Eventually(t, "the leader", func() bool { return r.State() == raft.Leader })
	future := r.Apply(nil, 0)
	must.Eventually(t, "an applied index that is too high", func() bool { return r.AppliedIndex() == r.LastIndex() })
	close(fsm.blocked)
	if err := future.Error(); err != nil || future.Index() != r.LastIndex() {
		t.Errorf("entry %d of %d: %v", future.Index(), r.LastIndex(), err)
	}
	_ = r.Shutdown().Error()
}

// handlerHook is a transport that calls a function when the library sets its heartbeat handler.
type handlerHook struct {
	*peers
	called func()
}

func (h handlerHook) SetHeartbeatHandler(func(raft.RPC)) { h.called() }

// countedReads counts the entries that are read.
type countedReads struct {
	monotonicStore
	reads atomic.Int64
}

func (s *countedReads) GetLog(index uint64, out *raft.Log) error {
	s.reads.Add(1)
	return s.monotonicStore.GetLog(index, out)
}

// Before the library sets its heartbeat handler, it has read the log, but has neither applied an entry nor started a
// goroutine that could apply or send one. scanningTransport depends on that.
func TestLibraryOnlyScansBeforeItSetsTheHeartbeatHandler(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		log := &countedReads{monotonicStore: monotonicStore{raft.NewInmemStore()}}
		snapshots := raft.NewInmemSnapshotStore()
		c := raft.Configuration{Servers: []raft.Server{{ID: "n1", Address: "n1"}}}
		if err := raft.BootstrapCluster(libraryConfig(quick), log, log, snapshots, newPeers(), c); err != nil {
			t.Fatal(err)
		}
		if err := log.StoreLogs(entriesOf(1, 2, 10)); err != nil {
			t.Fatal(err)
		}
		fsm, calls := blockingFSM{make(chan struct{})}, 0
		r, err := raft.NewRaft(libraryConfig(quick), fsm, log, log, snapshots, handlerHook{newPeers(), func() {
			calls++
			time.Sleep(100 * quick) // a running node would elect itself, and add an entry
			last, _ := log.LastIndex()
			if reads := log.reads.Load(); reads != 11 || last != 10 {
				t.Errorf("%d reads, and the log ends at %d; want the last entry and then all 10", reads, last)
			}
			close(fsm.blocked) // an entry that was applied before would have blocked the start
		}})
		if err != nil || calls != 1 {
			t.Fatalf("the handler was set %d times: %v", calls, err)
		}
		_ = r.Shutdown().Error()
	})
}

// failingVotes fails to store votes, and ends the library's goroutine then.
type failingVotes struct {
	*raft.InmemStore
	instance *instance
	failed   atomic.Bool
}

func (v *failingVotes) Set([]byte, []byte) error {
	v.failed.Store(true)
	v.instance.exitGoroutine(errors.New("disk full"))
	return errors.New("unreachable")
}

// A goroutine of the library can end within a call to a store, and the library still shuts down.
func TestLibraryGoroutinesMayExit(t *testing.T) {
	t.Parallel()
	votes := &failingVotes{InmemStore: raft.NewInmemStore(), instance: &instance{failed: make(chan struct{})}}
	r := startLibrary(t, quick, unblocked(), votes, newPeers(), "n1", "n2")
	must.Eventually(t, "a vote", votes.failed.Load)
	returns(t, "Shutdown", func() { _ = r.Shutdown().Error() })
}

// After a crash between its two writes, BootstrapCluster refuses for good.
func TestLibraryCannotRepeatBootstrap(t *testing.T) {
	t.Parallel()
	store := raft.NewInmemStore()
	if err := store.SetUint64([]byte("CurrentTerm"), 1); err != nil {
		t.Fatal(err)
	}
	c := raft.Configuration{Servers: []raft.Server{{ID: "n1", Address: "n1"}}}
	err := raft.BootstrapCluster(libraryConfig(quick), store, store, raft.NewInmemSnapshotStore(), newPeers(), c)
	if !errors.Is(err, raft.ErrCantBootstrap) {
		t.Errorf("BootstrapCluster: %v; library.create may be needless", err)
	}
}

func entriesOf(term, first, last uint64) (logs []*raft.Log) {
	for i := first; i <= last; i++ {
		logs = append(logs, &raft.Log{Index: i, Term: term})
	}
	return logs
}

// appendAfter sends entries of term 2, and reports whether they were accepted.
func (p *peers) appendAfter(t *testing.T, prev, prevTerm, last uint64) bool {
	t.Helper()
	req := &raft.AppendEntriesRequest{RPCHeader: p.header(), Term: 2, PrevLogEntry: prev, PrevLogTerm: prevTerm, Entries: entriesOf(2, prev+1, last)}
	return p.request(t, req, nil).(*raft.AppendEntriesResponse).Success
}

// install sends a snapshot that ends with entry 5 of term 2.
func (p *peers) install(t *testing.T) {
	t.Helper()
	c := raft.Configuration{Servers: []raft.Server{{ID: "n1", Address: "n1"}, {ID: "n2", Address: "n2"}}}
	installed := p.request(t, &raft.InstallSnapshotRequest{RPCHeader: p.header(), SnapshotVersion: raft.SnapshotVersionMax,
		Term: 2, LastLogIndex: 5, LastLogTerm: 2, Configuration: raft.EncodeConfiguration(c), ConfigurationIndex: 1, Size: 1}, bytes.NewReader([]byte{0}))
	if !installed.(*raft.InstallSnapshotResponse).Success {
		t.Fatal("the snapshot is rejected")
	}
}

// After a snapshot has replaced conflicting entries, the library rejects what follows it.
func TestLibraryRejectsEntriesAfterASnapshot(t *testing.T) {
	t.Parallel()
	p := newPeers()
	r := startLibrary(t, quick, unblocked(), raft.NewInmemStore(), p)
	defer func() { _ = r.Shutdown().Error() }()
	appended := p.request(t, &raft.AppendEntriesRequest{RPCHeader: p.header(), Term: 1, Entries: entriesOf(1, 1, 10)}, nil)
	if !appended.(*raft.AppendEntriesResponse).Success {
		t.Fatal("the first entries are rejected")
	}
	p.install(t)
	if p.appendAfter(t, 5, 2, 6) {
		t.Error("hashicorp/raft#697 is fixed: library.replaceLog need not have the instance replaced")
	}
}

// The library does not know the last entry of a snapshot when its log begins with the next one.
func TestLibraryForgetsTheEndOfASnapshot(t *testing.T) {
	t.Parallel()
	p := newPeers()
	r := startLibrary(t, quick, unblocked(), raft.NewInmemStore(), p)
	defer func() { _ = r.Shutdown().Error() }()
	p.install(t)
	if !p.appendAfter(t, 5, 2, 8) {
		t.Fatal("the entries after the snapshot are rejected")
	}
	if p.appendAfter(t, 5, 2, 8) {
		t.Error("a repeated request is accepted: library.received may be needless")
	}
}

// A leadership transfer whose target is lost may never end: the member rejects all entries,
// even when it leads again.
func TestLibraryTransferMayNeverEnd(t *testing.T) {
	t.Parallel()
	p := newPeers()
	var mu sync.Mutex
	hang := make(chan struct{}) // guarded by mu; calls to n3 hang until it is closed
	p.append = func(id raft.ServerID, args *raft.AppendEntriesRequest) error {
		mu.Lock()
		h := hang
		mu.Unlock()
		if id == "n3" && len(args.Entries) > 0 {
			<-h
			return errors.New("lost")
		}
		return nil
	}
	r := startLibrary(t, quick, unblocked(), raft.NewInmemStore(), p, "n1", "n2", "n3")
	defer func() {
		mu.Lock()
		close(hang)
		mu.Unlock()
		_ = r.Shutdown().Error()
	}()
	leads := func() bool { return r.State() == raft.Leader }
	for began := time.Now(); time.Since(began) < time.Minute; { // whether it happens depends on the library's select
		must.Eventually(t, "the leader", leads)
		for range 2 { // the second one waits for the channel that the first one has filled
			_ = r.LeadershipTransferToServer("n3", "n3").Error() // a timeout, or nil if the leader's lease ends first
		}
		deposed := p.request(t, &raft.AppendEntriesRequest{RPCHeader: p.header(), Term: r.CurrentTerm() + 1}, nil)
		if !deposed.(*raft.AppendEntriesResponse).Success {
			t.Fatal("a leader of a higher term is rejected")
		}
		mu.Lock()
		close(hang)
		hang = make(chan struct{})
		mu.Unlock()
		must.Eventually(t, "the leader to be elected again", leads)
		rejected := time.Now()
		for errors.Is(r.Apply(nil, 0).Error(), raft.ErrLeadershipTransferInProgress) {
			if time.Since(rejected) > 10*quick {
				return // it never ends
			}
			time.Sleep(time.Millisecond)
		}
	}
	t.Error("leadership transfers end: Consensus.commitMarker need not have the instance replaced")
}

// VerifyLeader counts answers to messages that were sent before it was called.
func TestLibraryVerifiesLeadersByOldAnswers(t *testing.T) {
	t.Parallel()
	p := newPeers()
	var held atomic.Bool
	sent, answer := make(chan struct{}, 10), make(chan struct{})
	p.append = func(raft.ServerID, *raft.AppendEntriesRequest) error {
		if held.Load() {
			select {
			case sent <- struct{}{}:
			default:
			}
			<-answer
		}
		return nil
	}
	// The leader must keep its leadership while its messages are held.
	r := startLibrary(t, 10*time.Second, unblocked(), raft.NewInmemStore(), p, "n1", "n2")
	p.request(t, &raft.TimeoutNowRequest{RPCHeader: p.header()}, nil)
	must.Eventually(t, "the leader", func() bool { return r.State() == raft.Leader })
	if err := r.Apply(nil, 0).Error(); err != nil {
		t.Fatal(err)
	}
	held.Store(true)
	<-sent // a heartbeat or an empty append
	verified := r.VerifyLeader()
	for range 50 { // until the main loop has begun to verify
		p.request(t, &raft.AppendEntriesRequest{RPCHeader: p.header()}, nil)
	}
	answer <- struct{}{}
	if err := verified.Error(); err != nil {
		t.Errorf("%v: VerifyLeader may be safe for reads now", err)
	}
	close(answer)
	_ = r.Shutdown().Error()
}

func TestLibraryVotesOnlyForItsVoters(t *testing.T) {
	p := newPeers()
	r := startLibrary(t, time.Hour, unblocked(), raft.NewInmemStore(), p, "n1", "n3")
	defer func() { _ = r.Shutdown().Error() }()
	for _, id := range []string{"n2", "n3"} {
		header := p.header() // with the address of n2
		header.ID = []byte(id)
		pre := p.request(t, &raft.RequestPreVoteRequest{RPCHeader: header, Term: 2, LastLogIndex: 9, LastLogTerm: 1}, nil).(*raft.RequestPreVoteResponse)
		vote := p.request(t, &raft.RequestVoteRequest{RPCHeader: header, Term: 2, LastLogIndex: 9, LastLogTerm: 1}, nil).(*raft.RequestVoteResponse)
		if want := id == "n3"; pre.Granted != want || vote.Granted != want {
			t.Errorf("%s gets the pre-vote: %t, the vote: %t", id, pre.Granted, vote.Granted)
		}
	}
	other := raft.RPCHeader{ProtocolVersion: raft.ProtocolVersionMax, ID: []byte("n3"), Addr: []byte("n3")}
	if p.request(t, &raft.RequestVoteRequest{RPCHeader: other, Term: 2, LastLogIndex: 9, LastLogTerm: 1}, nil).(*raft.RequestVoteResponse).Granted {
		t.Error("two candidates with the same ID have got a vote in one term")
	}
}
