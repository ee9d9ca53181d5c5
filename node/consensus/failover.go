package consensus

import (
	"context"
	"net/netip"
	"slices"
	"sync"
	"time"

	"github.com/hashicorp/raft"

	"kv/internal/dial"
	"kv/internal/quorum"
	"kv/internal/wait"
	"kv/node/clock"
	kvv1 "kv/proto/kv/v1"
)

const (
	// MaxSilence is after how long without a message a follower checks whether its leader is
	// still there; a quarter of the heartbeat timeout if that is less. Heartbeats come every
	// tenth to fifth of the heartbeat timeout.
	MaxSilence = 250 * time.Millisecond
	// checkEvery is the pause between two checks.
	checkEvery = 25 * time.Millisecond
	// lastAnswers is how long a check waits for the other voters once a majority has answered.
	lastAnswers = 50 * time.Millisecond
	// tieBreakDelay is how long a follower leaves the election to another one with the same
	// log and an earlier name. Two candidates would split the votes and lose an election
	// timeout.
	tieBreakDelay = time.Second
)

// failover starts an election as soon as the leader's process has exited, or the leader has been silent for too
// long (see timeout). The library looks at the time only every one or two heartbeat timeouts, and then needs the
// pre-vote of a member that has looked, too.
//
// Such an election has no pre-vote, and members vote even if they have a leader. It is safe at any time, but it could
// replace a healthy leader: the silence may be this member's own broken link, and a firewall refuses connections like a
// port without a process. So it starts only if a majority has lost the leader in the same way.
type failover struct {
	cfg     *Config
	library *library
	info    *info
}

func (f *failover) run(ctx context.Context, alarms *falseAlarms) {
	if f.cfg.PlainElections {
		return
	}
	if f.onlyVoter() && !f.awaitsFirstElection() { // there is no leader to wait for
		f.campaign(ctx, kvv1.Event_CAUSE_ONLY_VOTER, "")
	}
	var lostSince time.Time
	for wait.Sleep(ctx, f.untilCheck()) {
		alarms.look()
		leader, cause := f.lostLeader(ctx)
		if cause == kvv1.Event_CAUSE_UNSPECIFIED {
			lostSince = time.Time{}
			continue
		}
		if lostSince.IsZero() {
			lostSince = time.Now()
		}
		// The other follower syncs twice before it asks for votes, and its disk may be as slow as this member's.
		late := time.Since(lostSince) > tieBreakDelay+2*f.cfg.Stores.SlowSync()
		if !f.shouldCampaign(ctx, leader, cause, late) {
			continue
		}
		if now, silent := f.info.silentLeader(); !silent || now.ID != leader.ID {
			continue // it is back, or another was elected meanwhile
		}
		if cause != kvv1.Event_CAUSE_LEADER_EXITED && f.info.silence() < f.timeout() {
			continue
		}
		f.campaign(ctx, cause, leader.Name())
		lostSince = time.Time{}
	}
}

// timeout is the silence after which this member starts an election: the heartbeat timeout, or half of the default one
// on a calm network. A pause of the leader adds to the 200 ms between two heartbeats, so half a second outlasts a pause
// of 300 ms. A member that has heard nothing for the whole timeout no longer knows whether the network is calm.
func (f *failover) timeout() time.Duration {
	whole := f.cfg.HeartbeatTimeout
	disturbed := latest(f.library.replicator.LastLateHeartbeat(), f.info.awake.lastDelay())
	calm := f.info.calmness.isCalm(disturbed) && time.Since(f.info.lastHeard()) < whole
	if f.cfg.adaptive && calm {
		return whole / 2
	}
	return whole
}

// longSilence is the silence from which a voter has lost its leader. Followers get their heartbeats up to a fifth of
// the heartbeat timeout apart, so all have reached three quarters of it when the first has reached the whole. Half of
// it leaves no such margin: each voter of the majority must have reached that.
func (f *failover) longSilence() time.Duration { return min(f.timeout(), f.cfg.HeartbeatTimeout*3/4) }

// lostLeader returns the leader and how this member has lost it: CAUSE_LEADER_EXITED, CAUSE_ELECTION_TIMEOUT if the
// timeout is near or over, or no cause.
func (f *failover) lostLeader(ctx context.Context) (Server, kvv1.Event_Cause) {
	leader, silent := f.info.silentLeader()
	if !silent || f.cfg.Clock.Paused() {
		return leader, kvv1.Event_CAUSE_UNSPECIFIED
	}
	left := f.longSilence() - f.info.silence()
	ctx, cancel := context.WithTimeout(ctx, max(left, checkEvery))
	defer cancel()
	switch {
	case refuses(ctx, f.cfg.Transport.TCP, leader.Address):
		return leader, kvv1.Event_CAUSE_LEADER_EXITED
	case f.info.silence() >= f.longSilence(): // the dial may have used up the time that was left
		return leader, kvv1.Event_CAUSE_ELECTION_TIMEOUT
	default:
		return leader, kvv1.Event_CAUSE_UNSPECIFIED
	}
}

// campaign starts an election at once.
func (f *failover) campaign(ctx context.Context, cause kvv1.Event_Cause, leader string) {
	f.cfg.Observer.Observe(ElectionForced{Cause: cause, Peer: leader, LastContact: f.info.lastHeard()})
	if err := f.library.replicator.Campaign(ctx); err != nil {
		f.cfg.Observer.Observe(ElectionNotStarted{})
		f.cfg.Logger.Debug("cannot start an election", "error", err)
	}
}

func (f *failover) onlyVoter() bool {
	return isOnlyVoter(f.info.Servers(), f.cfg.ID) && f.library.raft().State() == raft.Follower
}

// awaitsFirstElection reports whether a playground has started this member on a given log, and leaves its first
// election to the user. An only voter that has led before has voted for itself.
func (f *failover) awaitsFirstElection() bool {
	return f.cfg.Clock.Paused() && f.info.votedFor(f.info.Term()) == ""
}

// untilCheck returns how long to sleep: until the leader can have been silent for too long, or the timeout is over.
func (f *failover) untilCheck() time.Duration {
	leader, silent := f.info.silentLeader()
	switch left := f.timeout() - f.info.silence(); {
	case silent && left > 0:
		return min(checkEvery, left)
	case silent:
		return checkEvery
	case leader.ID == "":
		return clock.UntilBeat(f.info.maxSilence())
	default:
		return max(f.info.maxSilence()-time.Since(f.info.lastHeard()), checkEvery)
	}
}

// keepInTouch calls the members that have names, until ctx ends. Followers need each other only when their leader is
// gone, and DNS may be down then. The calls keep a connection open, and the last answer of DNS up to date.
func (f *failover) keepInTouch(ctx context.Context) {
	for ctx.Err() == nil {
		_, changed := f.info.Changes()
		servers := f.info.Servers()
		if !slices.ContainsFunc(servers, func(s Server) bool { return s.ID == f.cfg.ID }) {
			servers = nil // a new member reads the log from its beginning, which names members that were removed since
		}
		for _, s := range servers {
			if _, notIP := netip.ParseAddrPort(s.Address); notIP != nil && s.ID != f.cfg.ID && !f.info.IsLeader() {
				f.library.tasks.spawn(func(ctx context.Context) {
					_, _ = f.library.transport.Confirm(ctx, raft.ServerID(s.ID), raft.ServerAddress(s.Address), f.info.Term())
				})
			}
		}
		select {
		case <-changed:
		case <-time.After(clock.UntilBeat(f.cfg.ElectionTimeout)):
		case <-ctx.Done():
		}
	}
}

// refuses reports whether an address refuses connections: the machine answers, and no process
// listens.
func refuses(ctx context.Context, tcp *dial.TCP, address string) bool {
	conn, err := tcp.Dial(ctx, address, 0)
	if err == nil {
		_ = conn.Close()
	}
	return dial.IsRefused(err)
}

// shouldCampaign reports whether this member should replace the leader: a majority has lost it,
// and this member is the best candidate of those that answer.
func (f *failover) shouldCampaign(ctx context.Context, leader Server, cause kvv1.Event_Cause, late bool) bool {
	self := candidate{id: f.cfg.ID, last: f.library.raft().LastIndex()}
	voters, lost, votes := 0, 1, false
	var others []Server
	for _, s := range f.info.Servers() {
		if !s.Voter {
			continue
		}
		voters++
		switch s.ID {
		case self.id:
			votes = true
		case leader.ID:
		default:
			others = append(others, s)
		}
	}
	var rivals []candidate
	for _, answer := range f.askVoters(ctx, others, voters/2) {
		rivals = append(rivals, answer.candidate)
		if late && answer.silence == 0 { // its own election has begun; see reportedSilence
			continue
		}
		if answer.silence >= f.longSilence() || cause == kvv1.Event_CAUSE_LEADER_EXITED && !answer.hasLeader {
			lost++
		}
	}
	return votes && lost >= quorum.Majority(voters) && self.best(rivals, late)
}

type candidate struct {
	id   string
	last uint64 // end of its log
}

// best reports whether no rival has a longer log or, unless late, an equal one and an earlier name.
// It only decides who tries first: a voter still compares the terms of the last entries, too, and
// rejects a candidate whose log is older than its own.
func (c candidate) best(rivals []candidate, late bool) bool {
	for _, r := range rivals {
		if r.last > c.last || r.last == c.last && r.id < c.id && !late {
			return false
		}
	}
	return true
}

type voterAnswer struct {
	candidate
	hasLeader bool
	silence   time.Duration
}

// askVoters returns the answers of those voters that give one in time. Once it has as many as needed, it hardly waits for
// more.
func (f *failover) askVoters(ctx context.Context, voters []Server, needed int) []voterAnswer {
	ctx, cancel := context.WithCancel(ctx) // each call ends after an election timeout
	defer cancel()
	var (
		mu      sync.Mutex
		asking  sync.WaitGroup
		answers []voterAnswer
	)
	term := f.info.Term()
	for _, s := range voters {
		asking.Go(func() {
			resp, err := f.library.transport.Confirm(ctx, raft.ServerID(s.ID), raft.ServerAddress(s.Address), term)
			if err != nil {
				return
			}
			mu.Lock()
			defer mu.Unlock()
			answers = append(answers, voterAnswer{candidate{s.ID, resp.GetLastLogIndex()}, resp.GetHasLeader(), time.Duration(resp.GetSilenceNs())})
			if len(answers) == needed {
				time.AfterFunc(lastAnswers, cancel)
			}
		})
	}
	asking.Wait()
	return answers
}
