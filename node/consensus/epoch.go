package consensus

import (
	"context"
	"sync"

	"github.com/hashicorp/raft"

	"kv/proto/kverr"
)

// epoch is the time between two changes of the leader.
type epoch struct {
	mu     sync.Mutex
	leader raft.ServerID   // guarded by mu; the last one known
	before raft.ServerID   // guarded by mu; the leader of the epoch before
	ctx    context.Context // guarded by mu; ends with the epoch
	cancel context.CancelFunc
	// calls ends with the epoch, or earlier with breakCalls. Both fields are guarded by mu.
	calls    context.Context
	endCalls context.CancelCauseFunc
}

// forCalls returns a context whose end ends the calls to the leader that begin now.
func (e *epoch) forCalls() context.Context {
	e.mu.Lock()
	defer e.mu.Unlock()
	return e.calls
}

// breakCalls ends the calls to the leader that are under way, with the cause ErrLostConnection.
func (e *epoch) breakCalls() {
	e.mu.Lock()
	defer e.mu.Unlock()
	e.endCalls(kverr.ErrLostConnection)
	e.calls, e.endCalls = context.WithCancelCause(e.ctx)
}

func (e *epoch) present() context.Context {
	e.mu.Lock()
	defer e.mu.Unlock()
	return e.ctx
}

func (e *epoch) lastLeader() raft.ServerID {
	e.mu.Lock()
	defer e.mu.Unlock()
	return e.leader
}

func (e *epoch) previousLeader() raft.ServerID {
	e.mu.Lock()
	defer e.mu.Unlock()
	return e.before
}

// next begins an epoch if the leader is another one. To know none does not end an epoch,
// since the same member may be elected again.
func (e *epoch) next(leader raft.ServerID) {
	e.mu.Lock()
	defer e.mu.Unlock()
	if e.ctx != nil && (leader == "" || leader == e.leader) {
		return
	}
	if e.cancel != nil {
		e.cancel()
	}
	e.before, e.leader = e.leader, leader
	e.ctx, e.cancel = context.WithCancel(context.Background())
	e.calls, e.endCalls = context.WithCancelCause(e.ctx)
}
