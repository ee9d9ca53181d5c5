package main

import (
	"context"
	"fmt"
	"os"
	"slices"
	"time"

	"kv/internal/pki"
)

// faults are the groups that measure a recovery, in this order.
var faults = []struct {
	name string
	run  func(ctx context.Context, cfg *config, s *setup, r *results) error
}{
	{"failover", killedLeaders},
	{"frozen", frozenLeaders},
	{"catch-up", catchUps},
}

// These groups have secured clusters on loopback.
const workloadsGroup, restartGroup = "workloads", "restart"

var (
	groupNames = []string{
		string(ownClient), string(unaryCalls), string(etcdAtLeader), string(etcdAtAll), workloadsGroup, restartGroup,
		"failover", "frozen", "catch-up", slowLeaderGroup, slowElectionGroup,
	}
	systemNames = []string{"kv", "etcd", "redis", "old", "control"}
)

// measureGroups measures the plan into r. Each round trip gets new clusters, with their data below dir.
func measureGroups(ctx context.Context, cfg *config, p *plan, dir string, r *results) error {
	if len(p.points) > 0 && cfg.pairs > 0 {
		for _, roundTrip := range p.roundTrips {
			s := &setup{roundTrip: roundTrip, proxied: roundTrip > 0}
			if err := s.run(ctx, cfg, p.systems, dir, r, func() error { return measureAll(ctx, cfg, s, p.points, r) }); err != nil {
				return err
			}
		}
	}
	if err := measureSecured(ctx, cfg, p, dir, r); err != nil {
		return err
	}
	for _, roundTrip := range p.faultRoundTrips {
		for _, f := range faults {
			if !slices.Contains(p.groups, f.name) {
				continue
			}
			s := &setup{roundTrip: roundTrip, proxied: true}
			if err := s.run(ctx, cfg, p.systems, dir, r, func() error { return f.run(ctx, cfg, s, r) }); err != nil {
				return fmt.Errorf("%s: %w", f.name, err)
			}
		}
	}
	if slices.Contains(p.groups, slowLeaderGroup) {
		if err := measureSlowLeaders(ctx, cfg, p, dir, r); err != nil {
			return err
		}
	}
	if slices.Contains(p.groups, slowElectionGroup) {
		return measureSlowElections(ctx, cfg, p, dir, r)
	}
	return nil
}

// measureSecured measures the workloads and the restart, each with new clusters.
func measureSecured(ctx context.Context, cfg *config, p *plan, dir string, r *results) error {
	s, systems := &setup{secured: true}, withoutRedis(p.systems)
	for _, w := range workloads {
		if cfg.pairs == 0 || !slices.Contains(p.groups, workloadsGroup) || !slices.Contains(p.workloads, w.name) {
			continue
		}
		measure := func() error { return measureWorkload(ctx, cfg, s, w, r) }
		if err := s.run(ctx, cfg, systems, dir, r, measure); err != nil {
			return fmt.Errorf("%s: %w", w.name, err)
		}
	}
	if cfg.pairs == 0 || !slices.Contains(p.groups, restartGroup) {
		return nil
	}
	if err := s.run(ctx, cfg, systems, dir, r, func() error { return restarts(ctx, cfg, s, r) }); err != nil {
		return fmt.Errorf("%s: %w", restartGroup, err)
	}
	return nil
}

// setup is the systems on one network.
type setup struct {
	roundTrip time.Duration
	proxied   bool // false for plain loopback
	secured   bool
	network   *network
	systems   []system
}

// run starts the network and the systems, calls measure, and stops them.
func (s *setup) run(ctx context.Context, cfg *config, names []string, dir string, r *results, measure func() error) (err error) {
	if s.proxied {
		if s.network, err = startNetwork(s.roundTrip); err != nil {
			return err
		}
		defer s.network.stop()
		measured, err := s.network.ping()
		if err != nil {
			return err
		}
		r.RoundTrips[roundTripText(s.roundTrip)] = milliseconds(measured)
		names = withoutRedis(names)
	}
	stop, err := s.startAll(ctx, cfg, names, dir)
	defer stop()
	if err != nil {
		return err
	}
	return measure()
}

// startAll starts the systems one after the other; stop ends all that were started, also after
// an error.
func (s *setup) startAll(ctx context.Context, cfg *config, names []string, dir string) (stop func(), err error) {
	s.systems = nil
	stop = func() {
		for _, sys := range s.systems {
			sys.stop()
		}
		os.RemoveAll(dir)
	}
	if err := os.MkdirAll(dir, 0o700); err != nil {
		return stop, err
	}
	c := cluster{network: s.network, etcdPerConnection: cfg.etcdPerConnection}
	if s.secured {
		if c.ca, err = newAuthority(dir); err != nil {
			return stop, err
		}
		if c.tls, err = c.ca.issue(pki.User, appUser); err != nil {
			return stop, err
		}
	}
	for _, c.title = range names {
		sys := newSystem(cfg, c)
		say("start %s", sys.name())
		s.systems = append(s.systems, sys)
		if err := sys.start(ctx, dir); err != nil {
			return stop, fmt.Errorf("start %s: %w", sys.name(), err)
		}
	}
	return stop, nil
}

func newSystem(cfg *config, c cluster) system {
	switch c.title {
	case "kv":
		return &kvSystem{cluster: c, binary: cfg.kvBinary, perConnection: cfg.perConnection}
	case "old", "control":
		return &kvSystem{cluster: c, binary: cfg.oldBinary, perConnection: cfg.perConnection}
	case "etcd":
		return &etcdSystem{c}
	default:
		return &redisSystem{}
	}
}

// inTurn returns the order of a pair. It rotates, so that no system is always the first.
func inTurn[S any](all []S, pair int) []S {
	first := pair % max(len(all), 1)
	return slices.Concat(all[first:], all[:first])
}

// replicatedOf returns the systems that survive the loss of their leader.
func replicatedOf(systems []system) (all []replicated) {
	for _, s := range systems {
		if rs, ok := s.(replicated); ok {
			all = append(all, rs)
		}
	}
	return all
}

// withoutRedis returns the names of the replicated systems.
func withoutRedis(names []string) []string {
	return slices.DeleteFunc(slices.Clone(names), func(s string) bool { return s == "redis" })
}
