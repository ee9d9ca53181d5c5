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
	for _, sys := range replicatedOf(s.systems) {
		if err := fillAndOverwrite(ctx, sys.common(), cfg.restartMB*1e6/restartValueBytes); err != nil {
			return fmt.Errorf("%s: %w", sys.name(), err)
		}
	}
	what := fmt.Sprintf("restart with %d MB", cfg.restartMB)
	for pair := range cfg.pairs {
		for _, sys := range inTurn(replicatedOf(s.systems), pair) {
			took, used, err := restart(ctx, cfg, sys)
			if err != nil {
				return fmt.Errorf("%s: %w", sys.name(), err)
			}
			r.addRecovery(what+", s", sys.name(), took.Seconds())
			if used > 0 {
				r.addRecovery(what+", processor s", sys.name(), used.Seconds())
			}
		}
	}
	return nil
}

// fillAndOverwrite puts keys, overwrites three fifths of them, and compacts the history. That leaves a snapshot and a
// long log, as in a store that has been in use.
func fillAndOverwrite(ctx context.Context, to *cluster, keys int) error {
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
// linearizable get, and the follower's processor time, which is 0 if it is not known.
func restart(ctx context.Context, cfg *config, s replicated) (took, used time.Duration, err error) {
	targets, closeAll, err := s.connect(ctx, 1, etcdAtLeader)
	if err != nil {
		return 0, 0, err
	}
	defer closeAll()
	leader, err := settledLeader(ctx, cfg, s, targets[0])
	if err != nil {
		return 0, 0, err
	}
	i := (leader + 1) % len(s.processes())
	follower := s.processes()[i]
	follower.kill()
	conn, err := s.common().dial(s.endpoints()[i])
	if err != nil {
		return 0, 0, err
	}
	defer conn.Close()
	began := time.Now()
	if err := follower.start(); err != nil {
		return 0, 0, err
	}
	err = await(ctx, s.processes(), func(ctx context.Context) error {
		_, err := conn.Get(ctx, keyPrefix)
		return err
	})
	took = time.Since(began)
	used, _ = cpuOf(follower.pid())
	return took, used, err
}
