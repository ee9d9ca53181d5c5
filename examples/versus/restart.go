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
	data := workload{clients: 64, atLeader: true, keys: cfg.restartMB * 1e6 / restartValueBytes}
	data.valueBytes = restartValueBytes
	for _, sys := range replicatedOf(s.systems) {
		if err := fill(ctx, sys.common(), data); err != nil {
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
