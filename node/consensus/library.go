package consensus

import (
	"context"
	"fmt"
	"math"
	"sync/atomic"
	"time"

	"github.com/hashicorp/raft"

	"kv/internal/wait"
	"kv/node/replication"
	"kv/node/speed"
	"kv/node/transport"
)

// library runs hashicorp/raft on the stores, the state machine and the transport of a member. If a
// bug of the library has stopped an instance for good, a new one replaces it.
type library struct {
	cfg        *Config
	tasks      *tasks
	applier    *applier                  // the state machine; see apply.go
	replicator *replication.Replicator   // its raft.Transport; see replicator.go
	transport  *transport.Transport      // nil until openTransport
	lineage    *lineageKeeper            // see lineage.go
	forks      *forkGuard                // see fork.go
	slowVotes  *slowVotes                // see slowvotes.go
	lead       func(ctx context.Context) // called on a goroutine of its own

	instance  atomic.Pointer[instance] // nil until start
	replacing atomic.Bool              // instance has ended or is about to, and there is no new one yet
	replaceMu wait.Mutex               // held while instance is replaced
	stuck     chan struct{}            // an instance was reported as stuck; buffered by one

	leaving atomic.Pointer[string]     // the ID of the member that this leader is removing or demoting; nil for none
	vote    atomic.Pointer[storedVote] // nil until start; see copyVote
	contact leaderContact
	epoch   epoch
	changed signal // see info.Changes

	successor   atomic.Pointer[succession] // see succeeded
	polled      atomic.Uint64              // the last term whose leader has prepared a handover to this member
	handingOver atomic.Bool                // this leader takes no new entries; see acceptOffer
	doubts      doubts                     // see doubt.go
}

// instance is one raft.Raft, with what this package keeps for it.
type instance struct {
	raft *raft.Raft
	// leadership receives every gain and loss of leadership. The library blocks on it.
	leadership chan bool
	failure    atomic.Pointer[error]  // of a store; see exitGoroutine
	stuck      atomic.Pointer[string] // why it must be replaced; nil while it need not
	scanning   atomic.Bool            // see scanningTransport
	closing    wait.Once
	failed     chan struct{} // closed when failure is set
	shut       chan struct{} // closed when the library's goroutines have ended
	ended      chan struct{} // closed when the leader's work has ended, too
}

func newLibrary(cfg *Config, t *tasks) *library {
	l := &library{cfg: cfg, tasks: t, stuck: make(chan struct{}, 1)}
	l.applier = newApplier(cfg, func(index uint64) bool { return cfg.Stores.Log.WaitDurable(index, t.ctx.Done()) }, l.stateChanged)
	l.lineage = loadLineage(cfg.Stores, cfg.Transport.ClusterID, cfg.Logger)
	l.applier.lineage, l.forks = l.lineage, &forkGuard{cfg: cfg, library: l}
	l.doubts = newDoubts(cfg.ElectionTimeout / 10)
	l.epoch.next("")
	return l
}

// stateChanged is called after entries were applied or a snapshot was installed.
func (l *library) stateChanged(configured bool) {
	l.replicator.Committed(l.applier.applied())
	if configured {
		l.changed.notify()
	}
	l.cfg.Applied()
}

// start starts an instance.
func (l *library) start() error {
	if l.cfg.Create {
		if err := l.create(); err != nil {
			return fmt.Errorf("create cluster: %w", err)
		}
	}
	if err := l.loadSnapshot(); err != nil {
		return err
	}
	l.applier.installed.Store(false)
	l.copyVote()
	i := &instance{
		leadership: make(chan bool, 8),
		failed:     make(chan struct{}), shut: make(chan struct{}), ended: make(chan struct{}),
	}
	if err := l.newRaft(i); err != nil {
		return fmt.Errorf("start raft: %w", err)
	}
	l.observe(i.raft)
	l.instance.Store(i)
	go l.watchLeadership(i)
	return nil
}

// loadSnapshot gives the state machine the newest snapshot, unless it has got that far. The library would say no more
// of a damaged snapshot than that it cannot be loaded.
func (l *library) loadSnapshot() error {
	newest, _ := l.cfg.Stores.Snapshots.Newest()
	if newest.Index <= l.applier.applied() {
		return nil
	}
	l.lineage.installed(newest) // the last instance may have ended in the middle of the installation
	if loaded := l.cfg.Preload.take(newest.ID); loaded != nil {
		l.applier.install(newest, loaded)
		return nil
	}
	return l.cfg.Stores.Snapshots.Restore(l.applier.restore)
}

// newRaft starts the library, on a goroutine that a failed store may end.
func (l *library) newRaft(i *instance) error {
	started := make(chan error, 1)
	go func() {
		var err error
		defer func() {
			if p := recover(); p != nil { // as when the log lacks entries
				err = fmt.Errorf("%v", p)
			}
			if failure := i.failure.Load(); failure != nil {
				err = *failure
			}
			started <- err
		}()
		log, vote := logStore{l.cfg.Stores.Log, l, i}, voteStore{l.cfg.Stores.Vote, l, i}
		snapshots := &snapshotStore{SnapshotStore: l.cfg.Stores.Snapshots, logger: l.cfg.Logger}
		i.scanning.Store(l.instance.Load() == nil) // later, the log may have been damaged since it was opened
		transport := patientTransport{scanningTransport{l.replicator, i}, l.slowVotes}
		i.raft, err = raft.NewRaft(l.raftConfig(i.leadership), l.applier, log, vote, snapshots, transport)
	}()
	return <-started
}

// raftConfig sets what differs from the library's defaults.
func (l *library) raftConfig(leadership chan<- bool) *raft.Config {
	conf := raft.DefaultConfig()
	conf.LocalID = raft.ServerID(l.cfg.ID)
	conf.HeartbeatTimeout, conf.ElectionTimeout = l.cfg.HeartbeatTimeout, l.cfg.ElectionTimeout
	if l.instance.Load() == nil && l.cfg.Clock.Paused() {
		// A longer timeout cannot stop the first timer of a member that has never had a leader. timers.run takes over.
		conf.HeartbeatTimeout, conf.ElectionTimeout = never, never
	}
	// The library's default is half as long. But without its unsafe heartbeat handler
	// (Replicator.SetHeartbeatHandler) a follower that syncs its disk answers late.
	conf.LeaderLeaseTimeout = l.cfg.HeartbeatTimeout
	// The library repeats the commit index that often. That matters only if the message of Replicator.Committed or
	// Replicator.Restarted is lost.
	conf.CommitTimeout = l.cfg.HeartbeatTimeout / 4
	// Entries are batches already, and the library reads as many from the disk for an append, whatever their size. A
	// follower that lacks more gets them from the replicator's pipeline.
	conf.MaxAppendEntries = speed.MaxOverlap
	conf.ShutdownOnRemove = false
	conf.PreVoteDisabled = l.cfg.PlainElections
	conf.SnapshotThreshold, conf.SnapshotInterval = math.MaxUint64, time.Hour // see snapshots
	conf.TrailingLogs = math.MaxUint64                                        // the library removes no entries after a snapshot
	conf.NotifyCh = leadership
	conf.NoLegacyTelemetry = true
	// The state outlives an instance. The library would take it back to the newest snapshot, behind
	// what readers and watchers have seen. Entries that are applied already have no effect
	// (fsm.ErrAlreadyApplied).
	conf.NoSnapshotRestoreOnStart = true
	conf.Logger = newLogger(l.cfg.Logger)
	return conf
}

// watchLeadership calls lead for as long as this member leads. It takes from i.leadership at
// once, since the library waits for it.
func (l *library) watchLeadership(i *instance) {
	defer close(i.ended)
	stop, done := func() {}, make(chan struct{})
	close(done)
	for {
		select {
		case leads := <-i.leadership:
			stop()
			if !leads {
				continue
			}
			ctx, cancel := context.WithCancel(l.tasks.ctx)
			previous, ended := done, make(chan struct{})
			stop, done = cancel, ended
			go func() {
				defer close(ended)
				<-previous
				l.lead(ctx)
			}()
		case <-i.shut:
			stop()
			<-done
			return
		}
	}
}

// close ends the instance.
func (l *library) close() {
	l.replaceMu.Lock()
	defer l.replaceMu.Unlock()
	if i := l.instance.Load(); i != nil {
		i.close()
	}
}

func (i *instance) close() {
	i.closing.Do(func() {
		_ = i.raft.Shutdown().Error() // always nil; it waits for the library's goroutines
		close(i.shut)
	})
	<-i.ended
}

// replaceStuck replaces instances that are stuck.
func (l *library) replaceStuck(ctx context.Context) {
	for {
		select {
		case <-l.stuck:
			why := l.instance.Load().stuck.Load()
			if why == nil { // the report was about an instance that is replaced already
				continue
			}
			l.cfg.Logger.Warn("restarting raft", "reason", *why)
			if err := l.replace(); err != nil {
				l.cfg.Fatal(fmt.Errorf("restart raft: %w", err))
				return
			}
		case <-ctx.Done():
			return
		}
	}
}

// replace ends the instance and starts another.
func (l *library) replace() error {
	l.replaceMu.Lock()
	defer l.replaceMu.Unlock()
	if l.tasks.ctx.Err() != nil {
		return nil
	}
	l.replacing.Store(true)
	l.transport.CancelCalls()
	l.instance.Load().close()
	if err := l.cfg.Stores.Reconcile(); err != nil { // it may have ended while it installed a snapshot
		return err
	}
	if err := l.start(); err != nil {
		return err
	}
	l.replacing.Store(false)
	return nil
}

// reportStuck has an instance replaced, unless that was done. It does not wait, since the instance
// may be waiting for the caller.
func (l *library) reportStuck(i *instance, why string) {
	i.stuck.Store(&why)
	wait.Nudge(l.stuck)
}

// raft returns the library's node, which may have ended. It is nil before start.
func (l *library) raft() *raft.Raft {
	if i := l.instance.Load(); i != nil {
		return i.raft
	}
	return nil
}

// running returns the library's node, or nil while there is none. Only the term of a running node
// is current: during a replacement the old one's term does not change, but the new one may already
// have voted in a later term.
func (l *library) running() *raft.Raft {
	if l.replacing.Load() { // before looking at the instance: a later replacement raises the term later
		return nil
	}
	return l.raft()
}

// propose proposes a log entry.
func (l *library) propose(entry []byte) raft.ApplyFuture {
	if l.succeeded() != nil {
		return refusedEntry{raft.ErrNotLeader}
	}
	if l.handingOver.Load() {
		return refusedEntry{raft.ErrLeadershipTransferInProgress}
	}
	i := l.instance.Load()
	return answered(i.raft.Apply(entry, 0), i.shut)
}

// ask makes a request of the library and waits for the answer. Errors are the library's.
func (l *library) ask(request func(*raft.Raft) raft.Future) error {
	i := l.instance.Load()
	return answered(request(i.raft), i.shut).Error()
}

// diskError returns an error while the disk fails or hangs. Then this member must not lead.
func (l *library) diskError() error {
	if err := l.cfg.Stores.Log.Err(); err != nil {
		return err
	}
	if stalled := l.cfg.Stores.Stalled(); stalled > l.cfg.StallTimeout {
		return fmt.Errorf("an fsync has taken %s so far", stalled.Round(time.Millisecond))
	}
	return nil
}

// termAndLeader returns the current term and the leader that this member follows. Both are
// zero while nothing is known.
func (l *library) termAndLeader() (uint64, raft.ServerID) {
	r := l.running()
	if r == nil {
		return 0, ""
	}
	_, leader := r.LeaderWithID()
	return r.CurrentTerm(), leader
}
