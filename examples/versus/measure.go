package main

import (
	"cmp"
	"context"
	"fmt"
	"runtime/debug"
	"slices"
	"strconv"
	"strings"
	"time"

	"kv/repl/load"
)

const (
	// keyPrefix is what all keys begin with.
	keyPrefix = "bench/"
	// keyBytes is the length of all keys.
	keyBytes = 16
	// preloaders is how many clients put the keys once before.
	preloaders = 1024
)

// txnKeys returns the 100 keys that a transaction puts: those that differ from a key only in its last two digits.
func txnKeys(key string) []string {
	keys := make([]string, 100)
	for i := range keys {
		keys[i] = fmt.Sprintf("%s%02d", key[:len(key)-2], i)
	}
	return keys
}

// point is what to measure: a kind of operation, the number of clients, and their access.
type point struct {
	kind    load.Kind
	clients int
	via     access
}

func (p point) String() string { return fmt.Sprintf("%s C=%d", p.kind, p.clients) }

// parsePoints reads put=1,get=64.
func parsePoints(s string, via access) ([]point, error) {
	var all []point
	for part := range strings.SplitSeq(s, ",") {
		name, number, _ := strings.Cut(strings.TrimSpace(part), "=")
		clients, err := strconv.Atoi(number)
		p := point{load.Put, clients, via}
		switch name {
		case load.Get.String():
			p.kind = load.Get
		case load.Txn.String():
			p.kind = load.Txn
		}
		if err != nil || clients < 1 || name != p.kind.String() {
			return nil, fmt.Errorf("%q is wrong; give put, get or txn and a number of clients, as in put=64", part)
		}
		all = append(all, p)
	}
	return all, nil
}

// preload puts all keys of a load into a system.
func preload(ctx context.Context, s *system, c load.Config) error {
	say("preload %d keys into %s", c.Keys, s.name)
	c.Mix, c.Preload, c.Warmup, c.Duration = load.Only(load.Get), true, 0, 100*time.Millisecond
	if _, err := runOn(ctx, s, ownClient, c); err != nil {
		return fmt.Errorf("preload %s: %w", s.name, err)
	}
	return ctx.Err()
}

// measureAll preloads the systems, and measures them at each point, in turn.
func measureAll(ctx context.Context, cfg *config, s *setup, points []point, r *results) error {
	for _, sys := range s.systems {
		if err := preload(ctx, sys, loadOf(cfg, point{clients: preloaders})); err != nil {
			return err
		}
	}
	// The points that differ only in their access are measured together: they share runs of etcd.
	for len(points) > 0 {
		first := points[0]
		same := func(p point) bool { return p.kind == first.kind && p.clients == first.clients }
		together := slices.DeleteFunc(slices.Clone(points), func(p point) bool { return !same(p) })
		for pair := range cfg.pairs {
			if err := measurePair(ctx, cfg, s, together, pair, r); err != nil {
				return err
			}
		}
		points = slices.DeleteFunc(slices.Clone(points), same)
	}
	return nil
}

// measurePair measures each system once at each of some points that differ only in their access.
func measurePair(ctx context.Context, cfg *config, s *setup, points []point, pair int, r *results) error {
	type run struct {
		*system
		via access
	}
	done := map[run]measurement{}
	for _, p := range points {
		c := condition{RoundTrip: milliseconds(s.roundTrip), Access: p.via, Point: p.String()}
		for _, sys := range inTurn(s.systems, pair) {
			via := sys.counterpart(p.via)
			m, ok := done[run{sys, via}]
			if !ok {
				var err error
				if m, err = measure(ctx, cfg, sys, point{p.kind, p.clients, via}); err != nil || ctx.Err() != nil {
					return fmt.Errorf("%s, %s: %w", sys.name, c, cmp.Or(err, ctx.Err()))
				}
				say("%-50s %d/%d %-7s %s", c, pair+1, cfg.pairs, sys.name, m.outcome)
				done[run{sys, via}] = m
			}
			m.condition, m.Pair = c, pair+1
			r.Runs = append(r.Runs, m)
		}
	}
	return nil
}

// loadOf returns the load of a point.
func loadOf(cfg *config, p point) load.Config {
	return load.Config{
		Clients: p.clients, Mix: load.Only(p.kind), Prefix: keyPrefix, Keys: cfg.keys, KeyBytes: keyBytes, ValueBytes: cfg.valueBytes,
		Warmup: cfg.warmup, Duration: cfg.duration, Seed: uint64(time.Now().UnixNano()),
	}
}

// runOn runs a load on a system.
func runOn(ctx context.Context, s *system, via access, c load.Config) (load.Report, error) {
	target, conn, err := s.connect(ctx, via)
	if err != nil {
		return load.Report{}, err
	}
	defer conn.Close()
	c.Targets = []load.Target{target}
	debug.FreeOSMemory() // collect the garbage of the last run before this one
	return load.Run(ctx, c)
}

// measure measures one system at one point once.
func measure(ctx context.Context, cfg *config, s *system, p point) (measurement, error) {
	return timed(s, loadOf(cfg, p), func(c load.Config) (load.Report, error) { return runOn(ctx, s, p.via, c) })
}

// timed runs a load, and measures the processor time of a system meanwhile.
func timed(s *system, c load.Config, run func(load.Config) (load.Report, error)) (measurement, error) {
	var before, after time.Duration
	c.AtStart, c.AtEnd = func() { before = s.cpu() }, func() { after = s.cpu() }
	report, err := run(c)
	m := measurement{System: s.name, outcome: outcomeOf(report)}
	if report.All.OK > 0 {
		m.CPU = (after - before).Seconds() * 1e6 / float64(report.All.OK)
	}
	return m, err
}
