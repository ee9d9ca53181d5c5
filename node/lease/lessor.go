// Package lease ends leases by the leader's clock, and serves what clients ask about them.
// The state machine knows leases and their time to live (TTL), but no time.
//
// A lease that is kept alive never ends early, whoever leads:
//
//   - A client counts the TTL from when it sent the keep-alive that was answered last.
//   - The leader that answered had moved the deadline to one TTL after the request arrived,
//     which is later. It does not propose the end before.
//   - It answered after a majority had confirmed its term. So every other leader that could
//     end the lease was elected after the request arrived. That one gives each lease its
//     whole TTL from when it is ready, which is later still, unless the lease has a checkpoint.
//     checkpoint.go has the argument for those.
//   - An end that an earlier leader has proposed is in the new leader's log, or never will
//     be in any. It is applied before the new leader is ready, and before that no lease is
//     kept alive.
//   - A deposed leader that does not know it, such as a process that was paused, may find
//     that all leases have expired. It proposes their end in its old term, which no majority
//     accepts.
//
// Clocks must run equally fast. They need not agree.
package lease

import (
	"context"
	"errors"
	"log/slog"
	"sync"
	"sync/atomic"
	"time"

	"golang.org/x/sync/semaphore"

	"kv/internal/wait"
	"kv/node/fsm"
	kvv1 "kv/proto/kv/v1"
	"kv/proto/kverr"
)

const (
	// minPause is the shortest time between two checks, so that a lease may end so late.
	minPause = 10 * time.Millisecond
	// maxPause is the longest while there are leases: Config.Now may run faster than timers.
	maxPause = 250 * time.Millisecond
	// If two checks are more than stall apart, the leader could not renew leases either: it was paused, or was applying
	// the deletion of millions of keys.
	stall = maxPause + time.Second
	// Leases that are read, or revoked, at a time.
	readAtOnce, revokeAtOnce = 1000, 512
)

// Config connects a Lessor to its member. All fields are required.
type Config struct {
	Machine *fsm.Machine
	// WriteOwn replicates a command of the leader, which is not refused for overload. Its
	// errors are those of package kverr.
	WriteOwn func(context.Context, *kvv1.Command) error
	// Confirm returns nil after a majority has confirmed that this member leads, once all
	// that was committed before is applied. It does not ask another leader.
	Confirm func(context.Context) error
	// Header returns the header of a response from the state at a revision.
	Header func(revision uint64) *kvv1.Header
	// Now is the clock by which leases expire.
	Now    func() time.Time
	Logger *slog.Logger
}

// Lessor ends the leases of a cluster while its member leads, keeps them alive, and lists them. Its
// methods are safe for concurrent use.
type Lessor struct {
	cfg     Config
	granted chan struct{} // buffered by one: there are new leases

	arrivals arrivals
	// checkpointing is held exclusively while checkpoints are taken and written, and shared while some are removed.
	// It is no sync.RWMutex, because a wait for that would stop the virtual time of tests.
	checkpointing *semaphore.Weighted

	seen      atomic.Uint64 // the newest grant that has a deadline
	mu        sync.Mutex
	deadlines *deadlines // guarded by mu; nil unless Run runs
}

// New returns a Lessor. Before Run its service answers ErrNoLeader.
func New(cfg Config) *Lessor {
	return &Lessor{cfg: cfg, granted: make(chan struct{}, 1), checkpointing: semaphore.NewWeighted(exclusive)}
}

// Notify notifies the Lessor of a changed state. It does not block.
func (l *Lessor) Notify() {
	index, term := l.cfg.Machine.Applied()
	l.arrivals.note(index, term, l.cfg.Now())
	if l.cfg.Machine.Stats().LastGrant > l.seen.Load() {
		wait.Nudge(l.granted)
	}
}

// Run revokes leases when they expire, until ctx ends. It is called when the leader has
// applied all entries of earlier terms.
func (l *Lessor) Run(ctx context.Context) {
	l.setDeadlines(l.newTerm())
	defer l.setDeadlines(nil)
	for {
		pause := l.revokeExpired(ctx)
		if l.writeCheckpoints(ctx) {
			pause = minPause
		}
		if !wait.Sleep(ctx, minPause) {
			return
		}
		select {
		case <-l.granted:
		case <-time.After(pause - minPause):
		case <-ctx.Done():
			return
		}
	}
}

// newTerm returns the deadlines of a leader that has just become ready.
func (l *Lessor) newTerm() *deadlines {
	d := newDeadlines()
	_, d.term = l.cfg.Machine.Applied()
	d.checked = time.Now()
	d.arrivals, d.termsBegan = &l.arrivals, append(l.arrivals.termsBegan(), l.cfg.Now())
	return d
}

func (l *Lessor) setDeadlines(d *deadlines) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.deadlines = d
	l.seen.Store(0)
}

var errNotReady = kverr.ErrNoLeader.Withf("the leader was just elected and is not ready yet")

// withDeadlines calls fn with mu held. Errors: ErrNoLeader.
func (l *Lessor) withDeadlines(fn func(*deadlines)) error {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.deadlines == nil {
		return errNotReady
	}
	fn(l.deadlines)
	return nil
}

// revokeExpired returns the time until the next lease expires.
func (l *Lessor) revokeExpired(ctx context.Context) (pause time.Duration) {
	var expired []uint64
	l.withDeadlines(func(d *deadlines) { // never fails while Run runs
		idle := len(d.byGrant) == 0 // so Run may have slept for any time
		l.addNew(d)
		if !idle && time.Since(d.checked) > stall {
			d.spare(l.cfg.Now())
		}
		d.checked = time.Now()
		expired = d.expire(l.cfg.Now(), revokeAtOnce)
	})
	var revoking sync.WaitGroup
	for _, grant := range expired {
		revoking.Go(func() { l.revoke(ctx, grant) })
	}
	revoking.Wait()
	l.withDeadlines(func(d *deadlines) { pause = d.untilNext(l.cfg.Now()) })
	return pause
}

// revoke ends an expired lease. If that fails, the next check tries again.
func (l *Lessor) revoke(ctx context.Context, grant uint64) {
	if lease, ok := l.byGrant(grant); ok {
		revoke := &kvv1.Command_RevokeLease{RevokeLease: &kvv1.RevokeLeaseRequest{Lease: lease.ID}}
		err := l.cfg.WriteOwn(ctx, &kvv1.Command{Op: revoke, ExpiredGrant: grant})
		if err != nil && !errors.Is(err, kverr.ErrLeaseNotFound) {
			l.cfg.Logger.Debug("cannot revoke an expired lease", "lease", lease.ID, "error", err)
			return
		}
	}
	l.withDeadlines(func(d *deadlines) { d.remove(grant) })
}

// addNew gives the leases that were granted since the last call their deadlines.
func (l *Lessor) addNew(d *deadlines) {
	for more := true; more; {
		leases := l.cfg.Machine.LeasesByGrant(l.seen.Load(), readAtOnce)
		for _, lease := range leases {
			d.add(lease, l.cfg.Now())
			l.seen.Store(lease.Grant)
		}
		more = len(leases) == readAtOnce
	}
	// Leases that were revoked, or ended with their key, are still here.
	if len(d.byGrant) > 2*l.cfg.Machine.Stats().Leases+readAtOnce {
		for grant := range d.byGrant {
			if !l.exists(grant) {
				d.remove(grant)
			}
		}
	}
}

func (l *Lessor) exists(grant uint64) bool {
	_, ok := l.byGrant(grant)
	return ok
}

// byGrant returns the lease of a grant, unless it has ended.
func (l *Lessor) byGrant(grant uint64) (fsm.Lease, bool) {
	if next := l.cfg.Machine.LeasesByGrant(grant-1, 1); len(next) == 1 && next[0].Grant == grant {
		return next[0], true
	}
	return fsm.Lease{}, false
}
