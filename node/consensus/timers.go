package consensus

import (
	"context"
	"math/rand/v2"
	"time"

	"github.com/hashicorp/raft"

	"kv/internal/wait"
	kvv1 "kv/proto/kv/v1"
	"kv/proto/kverr"
)

const (
	// never is what Raft's timeouts are while Config.Clock is paused.
	never = 24 * time.Hour
	// rolePoll is how often a member with paused timers checks its role. It must be well
	// below the shortest timeout of a leader.
	rolePoll = 20 * time.Millisecond
)

// timers stops Raft's timers while Config.Clock is paused, so that a user can deliver
// messages by hand.
//
// A leader keeps its timeouts. One is the pace of its heartbeats, and whether it keeps its
// leadership depends on their answers, which the library cannot change: whoever pauses the clock
// must make sure that heartbeats are answered. The other bounds a leadership transfer, during
// which all writes are rejected.
type timers struct {
	cfg     *Config
	library *library
	info    *info

	mu       wait.Mutex // held while the timeouts are set
	restarts int        // guarded by mu; see restartElectionTimer
}

func (t *timers) run(ctx context.Context) {
	if t.library.raft().ReloadableConfig().HeartbeatTimeout == never { // the pause may have ended since the start
		t.pause(ctx)
	}
	for ctx.Err() == nil {
		paused, changed := t.cfg.Clock.State()
		if paused {
			t.pause(ctx)
			continue
		}
		select {
		case <-changed:
		case <-ctx.Done():
		}
	}
}

// pause returns when the clock runs again and the timers are set.
func (t *timers) pause(ctx context.Context) {
	var resumed time.Time
	// The pause ends for all members at once. With equal timeouts they would all become candidates and split the vote.
	timeout := t.cfg.HeartbeatTimeout + rand.N(t.cfg.HeartbeatTimeout)
	for {
		paused := t.cfg.Clock.Paused()
		switch {
		case paused:
			resumed = time.Time{}
		case resumed.IsZero():
			resumed = time.Now()
		}
		next := rolePoll
		if !paused {
			next = min(next, timeout-time.Since(resumed))
		}
		if t.adjust(paused, resumed, timeout) || !wait.Sleep(ctx, next) {
			return
		}
	}
}

// adjust sets the timeouts that the member's role needs, and reports whether they are the
// usual ones. After a pause a follower first waits up to timeout for a heartbeat: its own timer
// would expire at once.
func (t *timers) adjust(paused bool, resumed time.Time, timeout time.Duration) (usual bool) {
	t.mu.Lock()
	defer t.mu.Unlock()
	r := t.library.raft()
	heard := r.LastContact().After(resumed) || time.Since(resumed) >= timeout
	switch state := r.State(); {
	case !paused && (state != raft.Follower || heard):
		t.set(t.cfg.HeartbeatTimeout, t.cfg.ElectionTimeout)
		return true
	case state == raft.Leader:
		t.set(t.cfg.HeartbeatTimeout, t.cfg.ElectionTimeout)
	default:
		t.set(never, never)
	}
	return false
}

func (t *timers) set(heartbeat, election time.Duration) {
	r := t.library.raft()
	conf := r.ReloadableConfig() // the library can only replace it as a whole
	if conf.HeartbeatTimeout == heartbeat && conf.ElectionTimeout == election {
		return
	}
	conf.HeartbeatTimeout, conf.ElectionTimeout = heartbeat, election
	if err := r.ReloadConfig(conf); err != nil {
		t.cfg.Logger.Warn("cannot set the election timer", "error", err)
	}
}

// restartElectionTimer gives a candidate one to two timeouts from now on. It does not block, and does nothing while the
// timers are stopped: the end of the pause sets the usual timeouts.
//
// The library restarts the timer only if the heartbeat timeout has fallen, and the election timeout differs from the
// one that it has last seen. So both are changed by some nanoseconds.
func (t *timers) restartElectionTimer(timeout time.Duration) {
	if !t.mu.TryLock() {
		return
	}
	defer t.mu.Unlock()
	if t.library.raft().ReloadableConfig().ElectionTimeout == never {
		return
	}
	t.restarts++
	timeout += time.Duration(1 + t.restarts%1000)
	t.set(t.cfg.HeartbeatTimeout+1, timeout)
	t.set(t.cfg.HeartbeatTimeout, timeout)
}

// ExpireElectionTimer lets the election timer expire once while Config.Clock is paused: a
// follower without heartbeats starts an election, a candidate starts another. It returns when
// that has begun, up to three heartbeat timeouts later, or with the error of ctx, as for a
// follower that receives heartbeats.
func (t *timers) ExpireElectionTimer(ctx context.Context) error {
	t.mu.Lock()
	defer t.mu.Unlock()
	name := Name(t.cfg.ID)
	switch state := t.library.raft().State(); {
	case state == raft.Leader:
		return kverr.ErrInvalid.Withf("%q is the leader, which has no election timer", name)
	case !t.info.server(t.cfg.ID).Voter:
		return kverr.ErrNotVoter.Withf("%q is a learner, which never starts an election", name)
	case !t.cfg.Clock.Paused():
		return kverr.ErrInvalid.Withf("the election timer of %q is running: hold all messages to control it", name)
	case state == raft.Candidate:
		return t.expireCandidate(ctx)
	}
	defer t.set(never, never)
	t.set(t.cfg.HeartbeatTimeout, never)
	_, resumed := t.cfg.Clock.State()
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	go func() {
		select {
		case <-resumed:
			t.library.changed.notify()
		case <-ctx.Done():
		}
	}()
	return t.info.Await(ctx, func() bool { return !t.cfg.Clock.Paused() || t.library.raft().State() != raft.Follower })
}

// Campaign starts the election that failover would start if Config.Clock were running: it has no pre-vote, and members
// vote even if they still follow the old leader. The caller must know that a majority has lost that leader. A member
// that is no follower gets ExpireElectionTimer, and so does one with Config.PlainElections.
func (t *timers) Campaign(ctx context.Context) error {
	if !t.cfg.Clock.Paused() || t.cfg.PlainElections || t.library.raft().State() != raft.Follower {
		return t.ExpireElectionTimer(ctx)
	}
	t.mu.Lock()
	defer t.mu.Unlock()
	t.set(never, never) // the pause may have only just begun
	cause, leader := kvv1.Event_CAUSE_ELECTION_TIMEOUT, t.info.Leader()
	if leader.ID == "" {
		cause = kvv1.Event_CAUSE_NO_LEADER
	}
	(&failover{cfg: t.cfg, library: t.library, info: t.info}).campaign(ctx, cause, leader.Name())
	return nil
}

// expireCandidate ends a candidate's wait. The library adopts a shorter timeout at once and
// chooses a time of one to two timeouts. Before that is over, the next election must find the
// long timeout, or another would follow.
func (t *timers) expireCandidate(ctx context.Context) error {
	short := t.cfg.ElectionTimeout
	t.set(t.cfg.HeartbeatTimeout, short)
	defer t.set(never, never)
	if !wait.Sleep(ctx, short/2) {
		return ctx.Err()
	}
	t.set(never, never)
	if !wait.Sleep(ctx, 2*short-short/2) {
		return ctx.Err()
	}
	return nil
}
