package consensus

import (
	"cmp"
	"context"
	"io"
	"slices"
	"sync"
	"sync/atomic"

	"github.com/hashicorp/raft"

	"kv/internal/wait"
	"kv/node/fsm"
	kvv1 "kv/proto/kv/v1"
	"kv/proto/kverr"
)

// applier is the state machine as the library sees it. It publishes what is really applied:
// the library's AppliedIndex counts what it has handed over
// (https://github.com/hashicorp/raft/issues/146).
type applier struct {
	cfg     *Config
	machine *fsm.Machine
	lineage *lineageKeeper
	// durable waits until this member's log is on disk up to an index, and reports false if
	// that will not happen.
	durable func(index uint64) bool
	// changed is called after entries were applied or a snapshot was installed. configured is
	// set if that may have changed the membership.
	changed func(configured bool)
	// stopped is set for good when an entry was not applied that the library takes for applied.
	stopped atomic.Bool
	// installed is set when the library has installed a snapshot, until it removes the log.
	installed atomic.Bool
	// snapshotTurn orders the installation of a snapshot and the end of an ownSnapshot.
	snapshotTurn wait.Mutex
	// exact is how many waiters want a snapshot of the state.
	exact atomic.Int32
	// configuration is the newest one that is applied or about to be; nil before the first.
	configuration atomic.Pointer[configuration]

	mu      sync.Mutex
	waiters map[*waiter]struct{} // guarded by mu
}

// configuration is a committed Raft configuration, and the index of its entry.
type configuration struct {
	index   uint64
	servers []Server
}

// committed returns the newest committed configuration that this member knows of.
func (a *applier) committed() configuration {
	return *cmp.Or(a.configuration.Load(), new(configuration))
}

// configure records a committed configuration. The library applies entries again after it was replaced.
func (a *applier) configure(index uint64, c raft.Configuration) {
	if index > a.committed().index {
		a.configuration.Store(&configuration{index, serversOf(c)})
	}
}

// waiter waits until the log is applied up to index.
type waiter struct {
	index uint64
	exact bool               // it wants the state right after that entry
	done  chan *fsm.Snapshot // buffered by one; the snapshot is nil unless exact
}

var _ raft.BatchingFSM = (*applier)(nil)

func newApplier(cfg *Config, durable func(uint64) bool, changed func(configured bool)) *applier {
	return &applier{cfg: cfg, machine: cfg.Machine, durable: durable, changed: changed, waiters: make(map[*waiter]struct{})}
}

// applied returns the last applied index.
func (a *applier) applied() uint64 {
	index, _ := a.machine.Applied()
	return index
}

// Apply implements raft.FSM.
func (a *applier) Apply(l *raft.Log) any { return a.ApplyBatch([]*raft.Log{l})[0] }

// ApplyBatch implements raft.BatchingFSM.
func (a *applier) ApplyBatch(logs []*raft.Log) []any {
	first, last := logs[0].Index, logs[len(logs)-1].Index
	// A leader may apply only what its own disk has; see parallelwrite.go.
	if a.stopped.Load() || !a.durable(last) {
		a.stopped.Store(true)
		return slices.Repeat([]any{raft.ErrRaftShutdown}, len(logs))
	}
	if a.cfg.Observer.Tracing() {
		step(a.cfg.Observer, kvv1.TraceStep_KIND_COMMITTED, first, last, "")
		defer step(a.cfg.Observer, kvv1.TraceStep_KIND_APPLIED, first, last, "")
	}
	a.lineage.committed(logs)
	configured := false
	for _, l := range logs {
		if l.Type == raft.LogConfiguration {
			a.configure(l.Index, raft.DecodeConfiguration(l.Data))
			configured = true
		}
	}
	defer a.changed(configured)
	if a.exact.Load() == 0 {
		results := a.machine.ApplyBatch(logs)
		a.wake(a.applied())
		return results
	}
	results := make([]any, 0, len(logs))
	for i, l := range logs {
		a.wake(l.Index - 1) // the state machine does not get all entries
		results = append(results, a.machine.ApplyBatch(logs[i:i+1])...)
		a.wake(l.Index)
	}
	return results
}

// Snapshot implements raft.FSM. The library would label a snapshot with the index of an entry
// that was not applied.
func (a *applier) Snapshot() (raft.FSMSnapshot, error) {
	if a.stopped.Load() {
		return nil, raft.ErrRaftShutdown
	}
	state, err := a.machine.Snapshot()
	if err != nil {
		return nil, err
	}
	return &ownSnapshot{FSMSnapshot: state, applier: a}, nil
}

// Restore implements raft.FSM. The library installs a snapshot, and removes the log next if there
// is one.
func (a *applier) Restore(r io.ReadCloser) error {
	a.snapshotTurn.Lock()
	defer a.snapshotTurn.Unlock()
	snapshot, _ := a.cfg.Stores.Snapshots.Newest()
	a.lineage.installed(snapshot)
	err := a.restore(r)
	a.lineage.save()
	last, _ := a.cfg.Stores.Log.LastIndex()
	a.installed.Store(err == nil && last > 0)
	return err
}

// restore replaces the state by that of a snapshot.
func (a *applier) restore(r io.ReadCloser) error {
	snapshot, _ := a.cfg.Stores.Snapshots.Newest()
	a.configure(snapshot.ConfigurationIndex, snapshot.Configuration)
	err := a.machine.Restore(r)
	a.wake(a.applied())
	a.changed(true)
	return err
}

// install is restore for a snapshot that has been read.
func (a *applier) install(snapshot raft.SnapshotMeta, loaded *fsm.Loaded) {
	a.configure(snapshot.ConfigurationIndex, snapshot.Configuration)
	a.machine.Install(loaded)
	a.wake(a.applied())
	a.changed(true)
}

// wake ends the waits for indexes up to index, which is applied.
func (a *applier) wake(index uint64) {
	a.mu.Lock()
	defer a.mu.Unlock()
	for w := range a.waiters {
		if w.index <= index {
			a.end(w)
		}
	}
}

// end ends a wait. a.mu is held.
func (a *applier) end(w *waiter) {
	delete(a.waiters, w)
	if !w.exact {
		w.done <- nil
		return
	}
	a.exact.Add(-1)
	w.done <- a.machine.TakeSnapshot()
}

// wait returns once the log is applied up to index. Errors: those of ctx.
func (a *applier) wait(ctx context.Context, index uint64, exact bool) (*fsm.Snapshot, error) {
	if !exact && a.applied() >= index {
		return nil, nil
	}
	w := &waiter{index: index, exact: exact, done: make(chan *fsm.Snapshot, 1)}
	a.mu.Lock()
	a.waiters[w] = struct{}{}
	if exact {
		a.exact.Add(1)
	}
	if a.applied() >= index { // nothing may be applied for a while
		a.end(w)
	}
	a.mu.Unlock()
	select {
	case snapshot := <-w.done:
		return snapshot, nil
	case <-ctx.Done():
	}
	a.mu.Lock()
	defer a.mu.Unlock()
	if _, waits := a.waiters[w]; !waits {
		return <-w.done, nil
	}
	delete(a.waiters, w)
	if exact {
		a.exact.Add(-1)
	}
	return nil, kverr.From(ctx.Err())
}

// StateAt returns the state right after the entry at index, once that is applied, or the
// current state if more is applied already; index 0 means the current state. It also returns
// the index that the state is of. The caller must release the snapshot.
func (c *Consensus) StateAt(ctx context.Context, index uint64) (*fsm.Snapshot, uint64, error) {
	snapshot, err := c.library.applier.wait(ctx, index, true)
	if err != nil {
		return nil, 0, err
	}
	applied, _ := snapshot.Applied()
	return snapshot, max(applied, index), nil
}
