// Package replication stands between hashicorp/raft and the network. To the library a [Replicator] is its raft.Transport. On
// a leader it decides what each follower is sent and when, and on a follower it checks and merges what arrives. It knows
// its member through [Member], and the others through [Network].
//
// follower.go has the states of a follower. DESIGN.md lists all workarounds for the library.
package replication

import (
	"cmp"
	"context"
	"io"
	"sync"
	"sync/atomic"
	"time"

	"github.com/hashicorp/raft"

	"kv/internal/wait"
	"kv/node/clock"
	kvv1 "kv/proto/kv/v1"
)

// Member is the member that a Replicator works for. Its methods are called from many goroutines and must not block.
type Member interface {
	// Leader returns the current term and the leader that the member follows, "" for none.
	Leader() (term uint64, leader raft.ServerID)
	// Address returns the address of a member in the latest configuration; "" if it is none, or is being removed.
	Address(raft.ServerID) raft.ServerAddress
	// MayLoseVote reports whether the log may have an uncommitted entry that takes the vote from a member.
	MayLoseVote(raft.ServerID) bool
	// Votes reports whether this member is a voter in its latest configuration.
	Votes() bool
	// DiskError returns an error while the disk fails or hangs. No AppendEntries and no request for a vote is sent then.
	DiskError() error
	// Durable returns the last index, at most upTo, up to which the log is on disk.
	Durable(upTo uint64) uint64
	// Applied returns the last index that the state machine has applied.
	Applied() uint64
	// Received is called with each AppendEntries before Raft gets it, and may change it.
	Received(*raft.AppendEntriesRequest)
	// Candidate returns the ID under which Raft gets the request of a candidate whose log ends with an entry.
	Candidate(id string, lastIndex, lastTerm uint64) string
}

// Network carries messages to other members. Those that arrive it passes to the Handle methods of the Replicator.
type Network interface {
	// Context returns the context of the calls that begin now. It ends when Raft or the network stops.
	Context() context.Context
	// Link returns the link to a follower that understands this member's entries. If the network must ask the follower
	// for that, it waits up to wait for a connection. The results are equal as long as the follower keeps its address.
	Link(id raft.ServerID, address raft.ServerAddress, wait time.Duration) (Link, error)

	// These fail at once without a connection, and otherwise within an election timeout.
	RequestVote(raft.ServerID, raft.ServerAddress, *kvv1.RequestVoteRequest) (*kvv1.RequestVoteResponse, error)
	RequestPreVote(raft.ServerID, raft.ServerAddress, *kvv1.RequestPreVoteRequest) (*kvv1.RequestPreVoteResponse, error)
	TimeoutNow(raft.ServerID, raft.ServerAddress, *kvv1.TimeoutNowRequest) (*kvv1.TimeoutNowResponse, error)
}

// Link carries messages to one follower. A message may arrive twice.
type Link interface {
	// Signal sends an append without entries, which does not wait behind those with entries. It fails at once without a
	// connection, and otherwise within a heartbeat timeout.
	Signal(context.Context, *kvv1.AppendEntriesRequest) (*kvv1.AppendEntriesResponse, error)
	// Append sends an append. It waits for a connection.
	Append(ctx context.Context, r *kvv1.AppendEntriesRequest, timeout time.Duration) (*kvv1.AppendEntriesResponse, error)
	// Pipeline opens a stream, which ends with ctx.
	Pipeline(ctx context.Context) (Stream, error)
	// Snapshot sends a snapshot, and calls progress whenever a part has left.
	Snapshot(ctx context.Context, h *kvv1.SnapshotHeader, data io.Reader, progress func()) (*kvv1.InstallSnapshotResponse, error)
	// Reset discards what Append, Pipeline and Snapshot have not delivered, and connects anew.
	Reset()
	// Redial ends the pauses between attempts to connect. It reports whether Signal has a connection within a heartbeat
	// timeout.
	Redial() bool
}

// Stream carries appends to a follower, and one answer to each in their order.
type Stream interface {
	Send(*kvv1.AppendEntriesRequest) error
	Recv() (*kvv1.AppendEntriesResponse, error)
}

// Config describes a member. All fields are required unless they say otherwise.
type Config struct {
	// ID and Address are the member's own.
	ID      raft.ServerID
	Address raft.ServerAddress
	Member  Member
	// Log is what pipelines read; see Replicator.Appended. If it is nil, a follower gets one append at a time.
	Log raft.LogStore
	// HeartbeatTimeout is Raft's.
	HeartbeatTimeout time.Duration
	// MaxAppendBytes bounds the entries of one append, which has at least one entry of any size, and those that a pipeline
	// has sent without an answer. Default: DefaultAppendBytes.
	MaxAppendBytes int
	// Clock measures deadlines. Nil is the ordinary time.
	Clock *clock.Clock
	// Guard is optional, and needs Log.
	Guard Guard
	// LastEntry is optional. It returns the end of the member's log, which the answers to requests for votes report.
	LastEntry func() (index, term uint64)
	// Electing is optional. It reports whether the member awaits the result of an election, and therefore refuses
	// a pre-vote to a rival.
	Electing func(rival raft.ServerID) bool
	// Observer is optional.
	Observer Observer
}

// DefaultAppendBytes is the default of Config.MaxAppendBytes.
const DefaultAppendBytes = 4 << 20

// Timeouts are those that Config does not set.
type Timeouts struct {
	Append   time.Duration // of an append that is no heartbeat, besides the time that its bytes need
	Snapshot time.Duration // between two parts of a snapshot, and from the last to the answer
	Busy     time.Duration // after which a heartbeat is answered for a busy Raft
}

// Replicator is one member's end of Raft's messages. It outlives a restart of the library. Its methods are safe for
// concurrent use.
type Replicator struct {
	// Timeouts may be changed by tests, before the first message.
	Timeouts Timeouts

	cfg     Config
	member  Member
	network Network       // nil until Start
	highest atomic.Uint64 // term in any message

	// As a candidate:
	tally tally

	// As a leader:
	followers followers
	withheld  atomic.Uint64 // the term whose entries are not sent, 0 for none; see Withhold
	committed atomic.Uint64 // highest index passed to Committed
	commits   chan struct{} // buffered by one: a follower may lack the commit index

	asked atomic.Pointer[campaignRequest] // the last one that may have arrived; nil for none
	move  atomic.Pointer[move]            // nil for none

	// As a follower:
	requests   chan raft.RPC // unbuffered, so that a request whose caller has given up never reaches Raft
	logTurn    chan struct{} // a semaphore of one; see lockLog
	arrivalsMu sync.Mutex
	arrivals   arrivals // guarded by arrivalsMu
	lag        lag

	mu      sync.Mutex // keeps Stop apart from spawn
	stopped chan struct{}
	running sync.WaitGroup
}

var (
	_ raft.Transport   = (*Replicator)(nil)
	_ raft.WithPreVote = (*Replicator)(nil)
)

// New returns a replicator that has not started.
func New(cfg Config) *Replicator {
	cfg.MaxAppendBytes = cmp.Or(cfg.MaxAppendBytes, DefaultAppendBytes)
	if cfg.Guard == nil {
		cfg.Guard = noGuard{}
	}
	if cfg.LastEntry == nil {
		cfg.LastEntry = func() (index, term uint64) { return 0, 0 }
	}
	if cfg.Electing == nil {
		cfg.Electing = func(raft.ServerID) bool { return false }
	}
	if cfg.Observer == nil {
		cfg.Observer = noObserver{}
	}
	return &Replicator{
		Timeouts: Timeouts{Append: 5 * time.Second, Snapshot: 10 * time.Second, Busy: min(50*time.Millisecond, cfg.HeartbeatTimeout/10)},
		cfg:      cfg,
		member:   cfg.Member,
		commits:  make(chan struct{}, 1),
		requests: make(chan raft.RPC),
		logTurn:  make(chan struct{}, 1),
		lag:      lag{limit: max(maxLag, cfg.HeartbeatTimeout)},
		stopped:  make(chan struct{}),
	}
}

// Start is called once by the network, before the first message.
func (r *Replicator) Start(n Network) {
	r.network = n
	r.spawn(r.sendCommits)
}

// Stop is called once by the network, when it has ended its context for good. Requests that wait for Raft fail.
func (r *Replicator) Stop() {
	r.mu.Lock()
	defer r.mu.Unlock()
	close(r.stopped)
}

// Wait waits for the goroutines after Stop. One of them may be reading the log.
func (r *Replicator) Wait() { r.running.Wait() }

// spawn starts a goroutine that Wait waits for. It reports false after Stop.
func (r *Replicator) spawn(do func()) bool {
	r.mu.Lock()
	defer r.mu.Unlock()
	if wait.IsClosed(r.stopped) {
		return false
	}
	r.running.Go(do)
	return true
}

// Term returns the member's current term.
func (r *Replicator) Term() uint64 {
	term, _ := r.member.Leader()
	return term
}

// LocalAddr returns Config.Address.
func (r *Replicator) LocalAddr() raft.ServerAddress { return r.cfg.Address }

// header is what Raft puts into its own messages.
func (r *Replicator) header() raft.RPCHeader {
	return raft.RPCHeader{ProtocolVersion: raft.ProtocolVersionMax, ID: []byte(r.cfg.ID), Addr: []byte(r.cfg.Address)}
}
