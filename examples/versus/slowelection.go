package main

import (
	"context"
	"errors"
	"fmt"
	"time"

	"kv/repl/load"
)

const (
	slowElectionGroup = "slow-election"
	// slowProbeEvery is probeEvery for slow disks, at which more puts would only queue up.
	slowProbeEvery = 250 * time.Millisecond
	// slowProbeTimeout is how long each put may take. With syncs of 1.5 s, a put at a new leader needs about 6 s.
	slowProbeTimeout = 30 * time.Second
)

// slowElection is by how much syncs are delayed when the leader is killed, and at which members.
type slowElection struct {
	delay time.Duration
	atAll bool // otherwise at one follower
}

var slowElections = []slowElection{
	{700 * time.Millisecond, false}, {700 * time.Millisecond, true},
	{1500 * time.Millisecond, false}, {1500 * time.Millisecond, true},
}

// measure measures the election once.
func (e slowElection) measure(ctx context.Context, cfg *config, sys *system, pair int, r *results) error {
	where := "one follower"
	if e.atAll {
		where = "all members"
	}
	what := fmt.Sprintf("%s, syncs %s at %s", killedLeader, e.delay, where)
	took, err := e.run(ctx, cfg, sys, pair)
	if err != nil {
		return err
	}
	if took >= failoverLimit {
		note := fmt.Sprintf("%s: %s confirmed no put in a run, which counts as %s", what, sys.name, failoverLimit)
		r.Notes = append(r.Notes, note)
	}
	r.addRecovery(what+": next put, s", sys.name, took.Seconds())
	return nil
}

// run returns the time from the kill until etcd's client at the other members has a put confirmed, or failoverLimit if
// it has none. The followers take turns at being the slow one, because kv chooses its candidate by name.
func (e slowElection) run(ctx context.Context, cfg *config, s *system, pair int) (time.Duration, error) {
	sc, err := newScene(ctx, cfg, s)
	defer sc.close()
	if err != nil {
		return 0, err
	}
	slow := s.members
	if !e.atAll {
		slow = inTurn(sc.followers, pair)[:1]
	}
	for _, p := range slow {
		stop, err := delaySyncs(ctx, p, e.delay)
		if err != nil {
			return 0, err
		}
		defer stop()
	}
	killed := time.Now()
	sc.leader.kill()
	attempt := func(ctx context.Context, op load.Op) (bool, error) {
		return sc.atOthers.doWithin(ctx, op, slowProbeTimeout)
	}
	took, err := untilConfirmed(ctx, attempt, killed, slowProbeEvery)
	if errors.Is(err, context.DeadlineExceeded) {
		return failoverLimit, ctx.Err()
	}
	return took, err
}
