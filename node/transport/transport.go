// Package transport connects the nodes of a cluster: it is hashicorp/raft's Transport over gRPC, and carries the node's
// own calls (Confirm, ReadIndex, Join, Removed) and further services on the same port.
package transport

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"sync/atomic"
	"time"

	"github.com/hashicorp/raft"
	"google.golang.org/grpc"

	"kv/node/connlimit"
	"kv/node/internal/lock"
)

// Transport is one node's end of all its connections to others. Its methods are safe for concurrent use.
type Transport struct {
	cfg    Config
	limits limits

	// requests is Raft's Consumer. It is unbuffered, so that a request whose caller has given up never reaches Raft.
	requests chan raft.RPC
	// logTurn is a semaphore of one, held by the incoming call that may add to the log: an append with entries, or a
	// snapshot from the look at the log until its installation.
	logTurn chan struct{}

	server       *connlimit.Server
	listener     *listener
	contacts     contacts
	otherCluster atomic.Pointer[otherCluster] // the last one; nil for none
	oldMembers   sync.Map                     // raft.ServerID of each member of e01555d that was logged
	peers        peers
	followers    followers
	committed    atomic.Uint64 // highest index passed to Committed
	commits      chan struct{} // buffered by one: a follower may lack the commit index
	highest      atomic.Uint64 // highest term in any message
	heartbeatAt  atomic.Pointer[time.Time]
	calls        calls

	closed    chan struct{} // closed when Close begins
	closeOnce lock.Once
	wg        sync.WaitGroup
}

// limits are the timeouts that Config does not set. Tests shorten them.
type limits struct {
	append         time.Duration // of an AppendEntries that is no heartbeat, besides the time that its bytes need
	snapshotIdle   time.Duration // between two chunks of a snapshot
	snapshotAnswer time.Duration // from the last chunk to the answer, if the receiver answers no heartbeats
	busy           time.Duration // after which a heartbeat is answered for a busy Raft
	drain          time.Duration // for calls under way at Close
}

func defaultLimits(cfg Config) limits {
	return limits{
		append:         5 * time.Second,
		snapshotIdle:   10 * time.Second,
		snapshotAnswer: 10 * time.Second,
		busy:           min(50*time.Millisecond, cfg.HeartbeatTimeout/10),
		drain:          500 * time.Millisecond,
	}
}

// Open serves cfg.Listener and returns the transport, which the caller must Close. An error means that cfg is wrong.
func Open(cfg Config) (*Transport, error) {
	cfg, err := cfg.withDefaults()
	if err != nil {
		return nil, fmt.Errorf("open transport: %w", err)
	}
	t := &Transport{
		cfg:      cfg,
		limits:   defaultLimits(cfg),
		listener: newListener(cfg.Listener),
		requests: make(chan raft.RPC),
		logTurn:  make(chan struct{}, 1),
		commits:  make(chan struct{}, 1),
		closed:   make(chan struct{}),
	}
	t.peers.cfg, t.peers.contacts, t.peers.process = cfg, &t.contacts, newProcess(cfg.Advertise)
	t.calls.renew()
	t.server = newServer(t)
	t.wg.Go(t.sendCommits)
	t.wg.Go(func() {
		if err := t.server.Serve(t.listener); err != nil && !errors.Is(err, grpc.ErrServerStopped) {
			cfg.Logger.Error("the raft port stopped serving", "address", cfg.Advertise, "error", err)
		}
	})
	return t, nil
}

// Close cancels outgoing calls, gives incoming ones half a second to end, closes the port and all connections, and waits
// for every goroutine. Later calls fail with raft.ErrTransportShutdown. It may be called again.
//
// It returns nothing because with `Close() error` the transport would implement raft.WithClose, and raft.Shutdown would
// close it, although the node may start Raft again on the same transport.
func (t *Transport) Close() {
	t.closeOnce.Do(func() {
		close(t.closed)
		t.calls.close()
		t.peers.close()
		stopped := make(chan struct{})
		t.wg.Go(func() {
			select {
			case <-stopped:
			case <-time.After(t.limits.drain):
				t.listener.closeAll()
				t.server.Stop()
			}
		})
		// Raft answers no more, so nothing on the pooled streams is worth waiting for.
		t.listener.closePooled()
		t.server.GracefulStop()
		close(stopped)
	})
	t.wg.Wait()
}

// CancelCalls cancels all outgoing calls and incoming snapshots, so that raft.Shutdown does not wait for their deadlines:
// it waits for the replication goroutines first. Later calls work again.
func (t *Transport) CancelCalls() { t.calls.renew() }

// spawn starts a goroutine that Close waits for. It reports false if the transport is closed.
func (t *Transport) spawn(do func()) bool {
	t.calls.mu.Lock()
	defer t.calls.mu.Unlock()
	if !t.calls.closed {
		t.wg.Go(do)
	}
	return !t.calls.closed
}

// errCanceled is the cause of calls that CancelCalls ended.
var errCanceled = errors.New("canceled by this node")

// calls is the context of all outgoing calls.
type calls struct {
	mu     sync.Mutex
	ctx    context.Context         // guarded by mu
	cancel context.CancelCauseFunc // guarded by mu
	closed bool                    // guarded by mu
}

func (c *calls) context() context.Context {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.ctx
}

// renew cancels the calls under way. Later calls get a new context, unless the transport is closed.
func (c *calls) renew() {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.closed {
		return
	}
	if c.cancel != nil {
		c.cancel(errCanceled)
	}
	c.ctx, c.cancel = context.WithCancelCause(context.Background())
}

func (c *calls) close() {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.closed = true
	c.cancel(raft.ErrTransportShutdown)
}
