package main

import (
	"context"
	crand "crypto/rand"
	"fmt"
	"math/rand/v2"
	"slices"
	"time"

	clientv3 "go.etcd.io/etcd/client/v3"
	"golang.org/x/sync/errgroup"

	"kv/internal/wait"
)

const (
	// The sizes of the values in the store of a member that restarts.
	smallValueBytes, largeValueBytes = 64, 10_000
	// fewKeys is the number of keys in the case "away".
	fewKeys = 100
)

// restartCase is a store, and how long its follower stays away.
type restartCase struct {
	name, title string
	fill        func(context.Context, *system) error
	away        time.Duration
}

// restartCases returns the rows of the group restart.
func (c *config) restartCases() []restartCase {
	return []restartCase{
		{
			name:  "away",
			title: fmt.Sprintf("restart with %d keys, after %s away", fewKeys, c.restartAway),
			fill:  func(ctx context.Context, s *system) error { return importKeys(ctx, s, fewKeys) },
			away:  c.restartAway,
		},
		{
			name:  "keys",
			title: fmt.Sprintf("restart with %d keys of %d bytes", c.restartKeys, keyBytes+smallValueBytes),
			fill:  func(ctx context.Context, s *system) error { return importKeys(ctx, s, c.restartKeys) },
		},
		{
			name:  "bytes",
			title: fmt.Sprintf("restart with %d MB", c.restartMB),
			fill: func(ctx context.Context, s *system) error {
				return fillAndOverwrite(ctx, s, c.restartMB*1e6/largeValueBytes)
			},
		},
	}
}

func (c *config) restartNames() (names []string) {
	for _, row := range c.restartCases() {
		names = append(names, row.name)
	}
	return names
}

// restarts fills the systems, and restarts a follower of each, in turn.
func restarts(ctx context.Context, cfg *config, s *setup, c restartCase, r *results) error {
	for _, sys := range s.systems {
		if err := c.fill(ctx, sys); err != nil {
			return fmt.Errorf("%s: %w", sys.name, err)
		}
		if err := await(ctx, sys.members, sys.recovered); err != nil {
			return fmt.Errorf("%s: %w", sys.name, err)
		}
	}
	together := 1
	if c.away > 0 { // the followers of all systems wait at the same time, which keeps the run short
		together = len(s.systems)
	}
	for pair := range cfg.pairs {
		for systems := range slices.Chunk(inTurn(s.systems, pair), together) {
			if err := restartFollowers(ctx, cfg, systems, c, r); err != nil {
				return err
			}
		}
	}
	return nil
}

// restartFollowers kills a follower of each system, and then starts one after the other, each when its time has come.
func restartFollowers(ctx context.Context, cfg *config, systems []*system, c restartCase, r *results) error {
	var killed []killedFollower
	for _, sys := range systems {
		f, err := killFollower(ctx, cfg, sys)
		if err != nil {
			return fmt.Errorf("%s: %w", sys.name, err)
		}
		killed = append(killed, f)
	}
	for _, f := range killed {
		wait.Sleep(ctx, c.away-time.Since(f.at))
		took, err := f.restart(ctx)
		if err != nil {
			return fmt.Errorf("%s: %w", f.system.name, err)
		}
		r.addRecovery(c.title+", s", f.system.name, took.Seconds())
	}
	return nil
}

// killedFollower is a follower that does not run.
type killedFollower struct {
	system  *system
	process *process
	address string // for clients
	at      time.Time
}

func killFollower(ctx context.Context, cfg *config, s *system) (killedFollower, error) {
	sc, err := newScene(ctx, cfg, s)
	defer sc.close()
	if err != nil {
		return killedFollower{}, err
	}
	sc.followers[0].kill()
	return killedFollower{s, sc.followers[0], sc.others[0], time.Now()}, nil
}

// restart returns the time from the start of the follower's process until it has answered a linearizable get.
func (f killedFollower) restart(ctx context.Context) (time.Duration, error) {
	atFollower, err := f.system.dial(f.address)
	if err != nil {
		return 0, err
	}
	defer atFollower.Close()
	began := time.Now()
	if err := f.process.start(); err != nil {
		return 0, err
	}
	err = await(ctx, f.system.members, func(ctx context.Context) error {
		_, err := atFollower.Get(ctx, keyPrefix)
		return err
	})
	return time.Since(began), err
}

// importKeys puts small keys in random order. It uses transactions, because etcd would need minutes for a million puts.
func importKeys(ctx context.Context, to *system, keys int) error {
	const clients, putsInTxn = 8, 100
	say("import %d keys into %s", keys, to.name)
	conn, err := to.dial(to.addresses...)
	if err != nil {
		return err
	}
	defer conn.Close()
	group, running := errgroup.WithContext(ctx)
	group.SetLimit(clients)
	for numbers := range slices.Chunk(rand.Perm(keys), putsInTxn) {
		group.Go(func() error {
			var puts []clientv3.Op
			value := make([]byte, smallValueBytes)
			for _, n := range numbers {
				crand.Read(value)
				key := fmt.Sprintf("%s%0*d", keyPrefix, keyBytes-len(keyPrefix), n)
				puts = append(puts, clientv3.OpPut(key, string(value)))
			}
			_, err := conn.Txn(running).Then(puts...).Commit()
			return err
		})
	}
	return group.Wait()
}

// fillAndOverwrite puts keys, overwrites three fifths of them, and compacts the history. That leaves a snapshot and a
// long log, as in a store that has been in use.
func fillAndOverwrite(ctx context.Context, to *system, keys int) error {
	for _, n := range []int{keys, keys * 3 / 5} {
		data := workload{clients: 64, atLeader: true, keys: n, valueBytes: largeValueBytes}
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
