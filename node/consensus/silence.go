package consensus

import (
	"context"
	"sync"
	"time"

	"github.com/hashicorp/raft"

	"kv/internal/wait"
	"kv/node/clock"
)

// wakefulness knows since when this member has been running without a pause. A member that was paused, by a signal, by
// its virtual machine or by Config.Clock, has heard nothing from its leader, but that says nothing about the leader.
type wakefulness struct {
	cfg *Config

	mu          sync.Mutex
	since, tick time.Time // guarded by mu; the end of the last pause, and when run last looked
	delayed     time.Time // guarded by mu; the end of the last delay, see lastDelay
}

func (w *wakefulness) run(ctx context.Context) {
	for w.look(true); wait.Sleep(ctx, clock.UntilBeat(w.cfg.HeartbeatTimeout/4)); {
		w.look(true)
	}
}

// look returns the end of the last pause. If run is late, there has just been one.
func (w *wakefulness) look(tick bool) time.Time {
	w.mu.Lock()
	defer w.mu.Unlock()
	now := time.Now()
	switch gap := now.Sub(w.tick); {
	case gap > w.cfg.HeartbeatTimeout/2 || w.cfg.Clock.Paused():
		w.since = now
	case gap > w.cfg.HeartbeatTimeout*3/10:
		w.delayed = now
	}
	if tick {
		w.tick = now
	}
	return w.since
}

// lastDelay returns when run was last late by a twentieth of the heartbeat timeout, but not so late that look took it
// for a pause. That is the sign of a busy machine. Each pause of more than three tenths of the timeout is noticed as
// one or the other.
func (w *wakefulness) lastDelay() time.Time {
	w.mu.Lock()
	defer w.mu.Unlock()
	return w.delayed
}

// lastHeard returns when the last message of a leader arrived, zero for never.
func (i *info) lastHeard() time.Time {
	return latest(i.library.raft().LastContact(), i.library.replicator.LastHeartbeat())
}

// silence returns how long this member has been running without a message from a leader, zero if it leads.
//
// A pause that is too short for look adds less than half a heartbeat timeout to the fifth between two heartbeats. A
// candidate that was not paused could take that for the timeout of a calm network, so a silence that it can explain
// counts from the last delay. A longer silence counts in full, or a busy member would never lose its leader.
func (i *info) silence() time.Duration {
	if i.IsLeader() {
		return 0
	}
	since := latest(i.lastHeard(), i.awake.look(false))
	if i.cfg.adaptive && time.Since(since) < i.cfg.HeartbeatTimeout*3/4 {
		since = latest(since, i.awake.lastDelay())
	}
	return time.Since(since)
}

// reportedSilence is the silence that this member reports to a follower that considers an early election. A candidate
// that is storing its term or its own vote reports none: that follower cannot get its vote, and must not count on it.
func (i *info) reportedSilence() time.Duration {
	if i.library.raft().State() == raft.Candidate && i.cfg.Stores.Stalled() > 0 {
		return 0
	}
	return i.silence()
}

func (i *info) maxSilence() time.Duration { return min(i.cfg.HeartbeatTimeout/4, MaxSilence) }

// silentLeader returns the leader that this member follows, and whether it has been silent for
// too long.
func (i *info) silentLeader() (Server, bool) {
	r := i.library.running()
	if r == nil || r.State() != raft.Follower || i.library.succeeded() != nil { // a successor was not heard yet
		return Server{}, false
	}
	leader := i.Leader()
	return leader, leader.ID != "" && leader.ID != i.cfg.ID && time.Since(i.lastHeard()) > i.maxSilence()
}

func latest(a, b time.Time) time.Time {
	if a.After(b) {
		return a
	}
	return b
}
