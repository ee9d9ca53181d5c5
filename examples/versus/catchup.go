package main

import (
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"time"

	clientv3 "go.etcd.io/etcd/client/v3"

	"kv/repl/load"
)

const (
	// missedValueBytes is the size of the values that a follower misses.
	missedValueBytes = 100_000
	// catchUpLimit is how long to wait for a follower, as a multiple of the time that the bytes need.
	catchUpLimit = 5
)

// catchUps lets a follower of each system catch up over a slow link, in turn.
func catchUps(ctx context.Context, cfg *config, s *setup, r *results) error {
	rate := int64(cfg.mbits * 1e6 / 8)
	need := time.Duration(float64(cfg.missed*missedValueBytes) / float64(rate) * float64(time.Second))
	limit := max(catchUpLimit*need, 30*time.Second)
	what := fmt.Sprintf("%s, catching up on %g MB at %g Mbit/s", roundTripText(s.roundTrip), float64(cfg.missed*missedValueBytes)/1e6, cfg.mbits)
	for i := range cfg.catchUps {
		for _, sys := range inTurn(s.systems, i) {
			d, err := catchUp(ctx, cfg, sys, rate, limit)
			if err != nil {
				return fmt.Errorf("%s: %w", sys.name, err)
			}
			if d >= limit {
				r.Notes = append(r.Notes, fmt.Sprintf("%s, %s: not done after %s, which counts", sys.name, what, limit))
			}
			r.addRecovery(what+", s", sys.name, d.Seconds())
		}
	}
	return nil
}

// catchUp kills a follower, writes, throttles the network, and starts the follower again. It returns the time from
// then until the follower has the last value, or limit.
func catchUp(ctx context.Context, cfg *config, s *system, rate int64, limit time.Duration) (time.Duration, error) {
	target, conn, err := s.connect(ctx, ownClient)
	if err != nil {
		return 0, err
	}
	defer conn.Close()
	sc, err := newScene(ctx, cfg, s)
	defer sc.close()
	if err != nil {
		return 0, err
	}
	follower := sc.followers[0]
	follower.kill()
	op := load.Op{Kind: load.Put, Value: make([]byte, missedValueBytes)}
	for range cfg.missed {
		op.Key = keyPrefix + rand.Text()
		rand.Read(op.Value)
		if _, err := target(ctx, op); err != nil {
			return 0, err
		}
	}
	if err := s.network.throttle(rate); err != nil {
		return 0, err
	}
	began := time.Now()
	if err := follower.start(); err != nil {
		return 0, err
	}
	limited, cancel := context.WithTimeout(ctx, limit)
	defer cancel()
	err = await(limited, s.members, func(ctx context.Context) error { return has(ctx, sc.others[0], op.Key) })
	took := min(time.Since(began), limit)
	if err != nil && took < limit {
		return 0, err
	}
	if err := s.network.throttle(0); err != nil {
		return 0, err
	}
	return took, await(ctx, s.members, s.recovered)
}

// has returns nil if a member's own copy of the data has a key.
func has(ctx context.Context, endpoint, key string) error {
	c, err := dialEtcd(endpoint)
	if err != nil {
		return err
	}
	defer c.Close()
	ctx, cancel := context.WithTimeout(ctx, 200*time.Millisecond) // the next connection need not wait for gRPC's backoff
	defer cancel()
	got, err := c.Get(ctx, key, clientv3.WithSerializable(), clientv3.WithCountOnly())
	if err == nil && got.Count == 0 {
		return errors.New("the member lacks the key")
	}
	return err
}
