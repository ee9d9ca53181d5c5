package main

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"sync/atomic"
	"syscall"
	"time"

	"kv/repl/load"
)

const (
	// probeEvery is the pause between two puts while there is no leader. They do not wait for
	// each other: a client that waits for an answer would measure its own timeout.
	probeEvery = 10 * time.Millisecond
	// failoverLimit is how long to wait for a new leader.
	failoverLimit = time.Minute

	killedLeader = "killed leader"
)

// killedLeaders kills the leader of each system again and again, as kill -9 does.
func killedLeaders(ctx context.Context, cfg *config, s *setup, r *results) error {
	kill := func(p *process) error { p.kill(); return nil }
	return failovers(ctx, cfg, s, r, cfg.failover, leaderFault{killedLeader, kill, (*process).start, cfg.failover})
}

// frozenLeaders stops the leader of each system again and again. Its connections stay open, as those of a machine that
// has lost power seem to. The member returns as a new process, too. If it were resumed, kv would take the election for
// a needless one, and wait longer in all further runs.
func frozenLeaders(ctx context.Context, cfg *config, s *setup, r *results) error {
	freeze := func(p *process) error { return p.signal(syscall.SIGSTOP) }
	reboot := func(p *process) error { p.kill(); return p.start() }
	return failovers(ctx, cfg, s, r, cfg.frozen, leaderFault{"frozen leader", freeze, reboot, 3})
}

// leaderFault is a way to lose the leader, and to get the member back.
type leaderFault struct {
	name       string
	begin, end func(*process) error
	// withOwnClient is the number of runs that also measure the system's own client, which can be slow to notice.
	withOwnClient int
}

// failovers lets each system lose its leader n times, in turn.
func failovers(ctx context.Context, cfg *config, s *setup, r *results, n int, f leaderFault) error {
	what := roundTripText(s.roundTrip) + ", " + f.name
	for i := range n {
		for _, sys := range inTurn(s.systems, i) {
			others, own, err := failover(ctx, cfg, sys, f, i < f.withOwnClient)
			if err != nil {
				return fmt.Errorf("%s of %s: %w", f.name, sys.name, err)
			}
			r.addRecovery(what+": next put at the other members, s", sys.name, others.Seconds())
			if i < f.withOwnClient {
				r.addRecovery(what+": next put of a client of all members, s", sys.name, own.Seconds())
			}
		}
	}
	return nil
}

// failover returns how long it takes from a fault of the leader until a put is confirmed that was sent after it. Etcd's
// client at the other members shows when the cluster has recovered, and the system's own client, which knows all
// members, when a program notices. Then failover brings the member back.
func failover(ctx context.Context, cfg *config, s *system, f leaderFault, withOwnClient bool) (
	others, own time.Duration, err error,
) {
	sc, err := newScene(ctx, cfg, s)
	defer sc.close()
	if err != nil {
		return 0, 0, err
	}
	leader, began := sc.leader, time.Now()
	if err := f.begin(leader); err != nil {
		return 0, 0, err
	}
	var both sync.WaitGroup
	var errs [2]error
	both.Go(func() { others, errs[0] = untilConfirmed(ctx, sc.atOthers.do, began, probeEvery) })
	if withOwnClient {
		both.Go(func() { own, errs[1] = untilConfirmed(ctx, sc.own, began, probeEvery) })
	}
	both.Wait()
	if err := errors.Join(errs[0], errs[1], f.end(leader)); err != nil {
		return 0, 0, err
	}
	return others, own, await(ctx, s.members, s.recovered)
}

func probe(i int) load.Op {
	return load.Op{Kind: load.Put, Key: fmt.Sprintf("%sprobe%05d", keyPrefix, i%100_000), Value: []byte("probe")}
}

// untilConfirmed sends puts at an interval until one is confirmed, and returns the time since killed.
func untilConfirmed(ctx context.Context, t load.Target, killed time.Time, every time.Duration) (time.Duration, error) {
	ctx, cancel := context.WithTimeout(ctx, failoverLimit)
	defer cancel()
	tick := time.NewTicker(every)
	defer tick.Stop()
	done := make(chan time.Duration, 1)
	var last atomic.Pointer[error]
	for i := 0; ; i++ {
		go func() {
			if _, err := t(ctx, probe(i)); err != nil {
				last.Store(&err)
				return
			}
			select {
			case done <- time.Since(killed):
			default: // another one was first
			}
		}()
		select {
		case d := <-done:
			return d, nil
		case <-tick.C:
		case <-ctx.Done():
			err := ctx.Err()
			if e := last.Load(); e != nil {
				err = errors.Join(err, *e)
			}
			return 0, err
		}
	}
}
