package main

import (
	"context"
	"fmt"
	"time"
)

// restartValueBytes is the size of the values in the store of a member that restarts.
const restartValueBytes = 10_000

// restarts fills the systems, and restarts a follower of each, in turn.
func restarts(ctx context.Context, cfg *config, s *setup, r *results) error {
	for _, sys := range s.systems {
		if err := fillAndOverwrite(ctx, sys, cfg.restartMB*1e6/restartValueBytes); err != nil {
			return fmt.Errorf("%s: %w", sys.name, err)
		}
	}
	what := fmt.Sprintf("restart with %d MB", cfg.restartMB)
	for pair := range cfg.pairs {
		for _, sys := range inTurn(s.systems, pair) {
			took, err := restart(ctx, cfg, sys)
			if err != nil {
				return fmt.Errorf("%s: %w", sys.name, err)
			}
			r.addRecovery(what+", s", sys.name, took.Seconds())
		}
	}
	return nil
}

// fillAndOverwrite puts keys, overwrites three fifths of them, and compacts the history. That leaves a snapshot and a
// long log, as in a store that has been in use.
func fillAndOverwrite(ctx context.Context, to *system, keys int) error {
	for _, n := range []int{keys, keys * 3 / 5} {
		data := workload{clients: 64, atLeader: true, keys: n, valueBytes: restartValueBytes}
		if err := fill(ctx, to, data); err != nil {
			return err
		}
	}
	conn, err := to.dial(to.addresses...)
	if err != nil {
		return err
	}
	defer conn.Close()
	now, err := conn.Get(ctx, keyPrefix)
	if err != nil {
		return err
	}
	_, err = conn.Compact(ctx, now.Header.Revision)
	return err
}

// restart kills a follower and starts it again. It returns the time from then until the follower has answered a
// linearizable get.
func restart(ctx context.Context, cfg *config, s *system) (time.Duration, error) {
	sc, err := newScene(ctx, cfg, s)
	defer sc.close()
	if err != nil {
		return 0, err
	}
	follower := sc.followers[0]
	follower.kill()
	atFollower, err := s.dial(sc.others[0])
	if err != nil {
		return 0, err
	}
	defer atFollower.Close()
	began := time.Now()
	if err := follower.start(); err != nil {
		return 0, err
	}
	err = await(ctx, s.members, func(ctx context.Context) error {
		_, err := atFollower.Get(ctx, keyPrefix)
		return err
	})
	return time.Since(began), err
}
