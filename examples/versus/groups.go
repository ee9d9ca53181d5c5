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
		string(ownClient), string(etcdAtLeader), string(etcdAtAll), workloadsGroup, restartGroup,
		"failover", "frozen", "catch-up", slowLeaderGroup, slowElectionGroup, widthGroup,
	}
	systemNames = []string{"kv", "etcd", "old", "control"}
)

// measureGroups measures the plan into r. Each round trip gets new clusters, with their data below dir.
func measureGroups(ctx context.Context, cfg *config, p *plan, dir string, r *results) error {
	if len(p.points) > 0 && cfg.pairs > 0 {
		for _, roundTrip := range p.roundTrips {
			s := &setup{roundTrip: roundTrip, proxied: roundTrip > 0}
			measure := func() error { return measureAll(ctx, cfg, s, p.points, r) }
			if err := s.run(ctx, cfg, p.systems, dir, measure); err != nil {
				return err
			}
		}
	}
	if err := measureWidth(ctx, cfg, p, dir, r); err != nil {
		return err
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
			if err := s.run(ctx, cfg, p.systems, dir, func() error { return f.run(ctx, cfg, s, r) }); err != nil {
				return fmt.Errorf("%s: %w", f.name, err)
			}
		}
	}
	return measureSlowSyncs(ctx, cfg, p, dir, r)
}

// measureSecured measures the workloads and the restarts, each with new clusters.
func measureSecured(ctx context.Context, cfg *config, p *plan, dir string, r *results) error {
	s := &setup{secured: true}
	for _, w := range workloads {
		if cfg.pairs == 0 || !slices.Contains(p.groups, workloadsGroup) || !slices.Contains(p.workloads, w.name) {
			continue
		}
		measure := func() error { return measureWorkload(ctx, cfg, s, w, r) }
		if err := s.run(ctx, cfg, p.systems, dir, measure); err != nil {
			return fmt.Errorf("%s: %w", w.name, err)
		}
	}
	for _, c := range cfg.restartCases() {
		if cfg.pairs == 0 || !slices.Contains(p.groups, restartGroup) || !slices.Contains(p.restarts, c.name) {
			continue
		}
		if err := s.run(ctx, cfg, p.systems, dir, func() error { return restarts(ctx, cfg, s, c, r) }); err != nil {
			return fmt.Errorf("%s: %w", c.title, err)
		}
	}
	return nil
}

// setup is the systems on one network.
type setup struct {
	roundTrip time.Duration
	proxied   bool // false for plain loopback
	secured   bool
	network   *network
	systems   []*system
}

// run starts the network and the systems, calls measure, and stops them.
func (s *setup) run(ctx context.Context, cfg *config, names []string, dir string, measure func() error) (err error) {
	if s.proxied {
		if s.network, err = startNetwork(s.roundTrip); err != nil {
			return err
		}
		defer s.network.stop()
	}
	defer os.RemoveAll(dir)
	defer s.stopAll()
	if err := s.startAll(ctx, cfg, names, dir); err != nil {
		return err
	}
	return measure()
}

func (s *setup) stopAll() {
	for _, sys := range s.systems {
		sys.stop()
	}
	s.systems = nil
}

// startAll starts the systems one after the other. The caller must stop them, also after an error.
func (s *setup) startAll(ctx context.Context, cfg *config, names []string, dir string) (err error) {
	if err := os.MkdirAll(dir, 0o700); err != nil {
		return err
	}
	c := system{network: s.network}
	if s.secured {
		if c.ca, err = newAuthority(dir); err != nil {
			return err
		}
		if c.tls, err = c.ca.issue(pki.User, appUser); err != nil {
			return err
		}
	}
	programs := map[string]string{"kv": cfg.kvBinary, "etcd": cfg.etcd, "old": cfg.oldBinary, "control": cfg.oldBinary}
	for _, name := range names {
		say("start %s", name)
		sys := c
		sys.name, sys.program = name, programs[name]
		s.systems = append(s.systems, &sys)
		if err := sys.start(ctx, dir); err != nil {
			return fmt.Errorf("start %s: %w", name, err)
		}
	}
	return nil
}

// inTurn returns the order of a pair. It rotates, so that no system is always the first.
func inTurn[S any](all []S, pair int) []S {
	first := pair % max(len(all), 1)
	return slices.Concat(all[first:], all[:first])
}
