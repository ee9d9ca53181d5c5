package main

import (
	"cmp"
	"context"
	"fmt"
	"os"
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
		if name == load.Get.String() {
			p.kind = load.Get
		}
		if err != nil || clients < 1 || name != p.kind.String() {
			return nil, fmt.Errorf("%q is wrong; give put or get and a number of clients, as in put=64", part)
		}
		all = append(all, p)
	}
	return all, nil
}

// preload puts all keys of a load into a system.
func preload(ctx context.Context, s system, c load.Config) error {
	say("preload %d keys into %s", c.Keys, s.name())
	c.Mix, c.Preload, c.Warmup, c.Duration = load.Only(load.Get), true, 0, 100*time.Millisecond
	if _, err := runOn(ctx, s, ownClient, c); err != nil {
		return fmt.Errorf("preload %s: %w", s.name(), err)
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
		system
		via access
	}
	done := map[run]measurement{}
	for _, p := range points {
		c := condition{RoundTrip: milliseconds(s.roundTrip), Access: p.via, Point: p.String()}
		for _, sys := range inTurn(s.systems, pair) {
			via, ok := sys.counterpart(p.via)
			if !ok {
				continue
			}
			m, ok := done[run{sys, via}]
			if !ok {
				var err error
				if m, err = measure(ctx, cfg, sys, point{p.kind, p.clients, via}); err != nil || ctx.Err() != nil {
					return fmt.Errorf("%s, %s: %w", sys.name(), c, cmp.Or(err, ctx.Err()))
				}
				say("%-50s %d/%d %-7s %s", c, pair+1, cfg.pairs, sys.name(), m.outcome)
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
func runOn(ctx context.Context, s system, via access, c load.Config) (load.Report, error) {
	targets, closeAll, err := s.connect(ctx, c.Clients, via)
	if err != nil {
		return load.Report{}, err
	}
	defer closeAll()
	c.Targets = targets
	debug.FreeOSMemory() // collect the garbage of the last run before this one
	return load.Run(ctx, c)
}

// connections returns the number of connections if perConnection clients share one; 0 is all.
func connections(clients, perConnection int) int {
	if perConnection < 1 {
		return 1
	}
	return (clients + perConnection - 1) / perConnection
}

// measure measures one system at one point once.
func measure(ctx context.Context, cfg *config, s system, p point) (measurement, error) {
	return timed(s, loadOf(cfg, p), func(c load.Config) (load.Report, error) { return runOn(ctx, s, p.via, c) })
}

// timed runs a load, and measures the processor time of a system and of this program meanwhile.
func timed(s system, c load.Config, run func(load.Config) (load.Report, error)) (measurement, error) {
	servers := stopwatch{read: func() (time.Duration, bool) { return cpu(s.processes()) }}
	client := stopwatch{read: func() (time.Duration, bool) { return cpuOf(os.Getpid()) }}
	c.AtStart = func() { servers.start(); client.start() }
	c.AtEnd = func() { servers.end(); client.end() }
	report, err := run(c)
	if err != nil {
		return measurement{}, err
	}
	ok := report.All.OK
	return measurement{
		System: s.name(), outcome: outcomeOf(report),
		CPU: servers.perThousand(ok), ClientCPU: client.perThousand(ok),
	}, nil
}

// stopwatch measures processor time.
type stopwatch struct {
	read     func() (time.Duration, bool) // false if it is not known
	from, to time.Duration
	known    bool
}

func (w *stopwatch) start() { w.from, w.known = w.read() }

func (w *stopwatch) end() {
	to, ok := w.read()
	w.to, w.known = to, w.known && ok
}

// perThousand returns the seconds for 1000 operations; nil if that is not known.
func (w *stopwatch) perThousand(operations uint64) *float64 {
	if !w.known || operations == 0 {
		return nil
	}
	seconds := (w.to - w.from).Seconds() * 1000 / float64(operations)
	return &seconds
}
