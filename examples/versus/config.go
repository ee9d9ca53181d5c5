package main

import (
	"errors"
	"flag"
	"fmt"
	"os"
	"regexp"
	"slices"
	"strings"
	"time"
)

// config has the values of the flags.
type config struct {
	dir             string
	kvBinary        string
	oldBinary       string
	etcdctl         string
	rows            string
	scale           float64
	keyFormat       string
	only            string
	systems         string
	roundTrips      string
	points          string
	etcd            string
	workloads       string
	restarts        string
	restartKeys     int
	restartMB       int
	pairs           int
	duration        time.Duration
	warmup          time.Duration
	keys            int
	valueBytes      int
	failover        int
	frozen          int
	catchUps        int
	missed          int
	mbits           float64
	faultRoundTrips string
	settle          time.Duration
	restartAway     time.Duration  // how long the follower of the restart "away" is away; it has no flag
	slowFor         time.Duration  // how long the leader of slow-leader is slow; it has no flag
	slowElections   []slowElection // the cases of slow-election; it has no flag
}

func (c *config) define(f *flag.FlagSet) {
	c.slowFor, c.slowElections = 20*time.Second, slowElections
	c.restartAway = 10 * time.Second
	f.StringVar(&c.dir, "dir", os.TempDir(), "put the data into this `DIRECTORY`, whose disk is measured")
	f.StringVar(&c.kvBinary, "kv", "", "run this `PROGRAM` as kv (default: build it)")
	f.StringVar(&c.oldBinary, "old", "", "run this `PROGRAM`, another kv, as the systems old and control")
	f.StringVar(&c.only, "only", "all",
		"measure these `GROUPS`: all but width, or some of "+strings.Join(groupNames, ","))
	f.StringVar(&c.systems, "systems", "all", "measure these `SYSTEMS`: all that are there, or some of "+strings.Join(systemNames, ","))
	f.StringVar(&c.roundTrips, "rtt", "0,2ms,20ms", "measure the points with these round trip `TIMES` between members; 0 is loopback")
	f.StringVar(&c.points, "points", "put=1,put=16,put=256,get=1,get=16,get=256",
		"`OPERATION=CLIENTS,…` to measure; a get is linearizable, and a txn puts 100 keys")
	f.StringVar(&c.etcd, "etcd", "", "run this `PROGRAM` as etcd (default: build it)")
	f.StringVar(&c.workloads, "workloads", "all",
		"workloads: measure these `NAMES`: all, or some of "+strings.Join(workloadNames(), ","))
	f.StringVar(&c.etcdctl, "etcdctl", "", "width: run this `PROGRAM` as etcdctl (default: build it)")
	f.StringVar(&c.rows, "rows", "", "width: measure the rows whose names match this `REGEXP`")
	f.Float64Var(&c.scale, "scale", 1, "width: multiply the size of each row by `FACTOR`")
	f.StringVar(&c.keyFormat, "key-format", "%014d", "width: make a key of k/ and its number in this `FORMAT`")
	f.StringVar(&c.restarts, "restarts", "all",
		"restart: measure these `CASES`: all, or some of "+strings.Join(c.restartNames(), ","))
	f.IntVar(&c.restartKeys, "restart-keys", 1_000_000, "restart: put `N` keys into each system for the case keys")
	f.IntVar(&c.restartMB, "restart-mb", 500, "restart: put `N` MB into each system for the case bytes")
	f.IntVar(&c.pairs, "pairs", 3, "measure each point `N` times on each system, in turn")
	f.DurationVar(&c.duration, "duration", 2*time.Second, "measure a point for this `TIME`")
	f.DurationVar(&c.warmup, "warmup", 500*time.Millisecond, "run for this `TIME` before measuring a point")
	f.IntVar(&c.keys, "keys", 100_000, "put `N` keys of 16 bytes first")
	f.IntVar(&c.valueBytes, "value-bytes", 256, "use random values of `N` bytes")
	f.IntVar(&c.failover, "failover", 11, "failover: kill the leader of each system `N` times")
	f.IntVar(&c.frozen, "frozen", 15, "frozen: freeze the leader of each system `N` times; its own client takes part in the first 3")
	f.IntVar(&c.catchUps, "catch-ups", 1, "catch-up: let a follower of each system catch up `N` times")
	f.IntVar(&c.missed, "missed", 60, "catch-up: let the follower miss `N` values of 100 kB")
	f.Float64Var(&c.mbits, "mbits", 5, "catch-up: limit the links to `N` Mbit/s")
	f.StringVar(&c.faultRoundTrips, "fault-rtt", "20ms", "failover, frozen, catch-up: measure with these round trip `TIMES` between members")
	f.DurationVar(&c.settle, "settle", time.Second, "failover, frozen, catch-up: leave a system alone for this `TIME` before")
}

// plan is what to measure.
type plan struct {
	groups                      []string
	systems                     []string
	workloads                   []string
	restarts                    []string
	points                      []point
	rows                        []row
	roundTrips, faultRoundTrips []time.Duration
}

// check returns the plan that the flags describe, or an error if they are wrong.
func (c *config) check() (*plan, error) {
	switch {
	case min(c.pairs, c.failover, c.frozen, c.catchUps) < 0:
		return nil, fmt.Errorf("-pairs is %d, -failover %d, -frozen %d and -catch-ups %d: give 0 or more", c.pairs, c.failover, c.frozen, c.catchUps)
	case min(c.restartKeys, c.restartMB) < 1:
		return nil, fmt.Errorf("-restart-keys is %d and -restart-mb %d: give 1 or more", c.restartKeys, c.restartMB)
	case !(c.scale > 0 && c.scale <= 100):
		return nil, fmt.Errorf("-scale is %g: give more than 0, and at most 100", c.scale)
	case strings.Contains(keyOf(c.keyFormat, 1), "%!") || strings.ContainsAny(c.keyFormat, `,"$\`):
		return nil, fmt.Errorf(`-key-format is %s: give a text with one %%d or %%x, and without , " $ \`, c.keyFormat)
	case c.duration <= 0:
		return nil, fmt.Errorf("-duration is %s: give more than 0", c.duration)
	case c.missed < 1 || !(c.mbits >= 0.1 && c.mbits <= 1e6):
		return nil, fmt.Errorf("-missed is %d and -mbits %g: give 1 value or more, and 0.1 to 1000000 Mbit/s", c.missed, c.mbits)
	}
	var p plan
	var err error
	if p.groups, err = choose("-only", c.only, groupNames); err != nil {
		return nil, err
	}
	if p.systems, err = choose("-systems", c.systems, systemNames); err != nil {
		return nil, err
	}
	if p.workloads, err = choose("-workloads", c.workloads, workloadNames()); err != nil {
		return nil, err
	}
	if p.restarts, err = choose("-restarts", c.restarts, c.restartNames()); err != nil {
		return nil, err
	}
	if c.only != "all" && slices.Contains(p.groups, widthGroup) {
		if p.rows, err = chooseRows(c.rows); err != nil {
			return nil, err
		}
	}
	if c.oldBinary == "" {
		all := len(p.systems)
		p.systems = slices.DeleteFunc(slices.Clone(p.systems), func(s string) bool { return s == "old" || s == "control" })
		if len(p.systems) < all && c.systems != "all" {
			return nil, errors.New("the systems old and control need a program: give -old PROGRAM")
		}
	}
	for _, via := range []access{ownClient, etcdAtLeader, etcdAtAll} {
		points, err := parsePoints(c.points, via)
		if err != nil {
			return nil, err
		}
		if slices.Contains(p.groups, string(via)) {
			p.points = append(p.points, points...)
		}
	}
	if p.roundTrips, err = parseRoundTrips("-rtt", c.roundTrips); err != nil {
		return nil, err
	}
	p.faultRoundTrips, err = parseRoundTrips("-fault-rtt", c.faultRoundTrips)
	return &p, err
}

// chooseRows returns the rows whose names match a regular expression.
func chooseRows(pattern string) ([]row, error) {
	wanted, err := regexp.Compile(pattern)
	if err != nil {
		return nil, fmt.Errorf("-rows: %w", err)
	}
	rows := slices.DeleteFunc(allRows(), func(w row) bool { return !wanted.MatchString(w.kv) })
	if len(rows) == 0 {
		return nil, fmt.Errorf("-rows is %q, which matches no row in rows.go and calls.go", pattern)
	}
	return rows, nil
}

// parseRoundTrips reads 0,2ms.
func parseRoundTrips(what, list string) (all []time.Duration, err error) {
	for part := range strings.SplitSeq(list, ",") {
		d, err := time.ParseDuration(strings.TrimSpace(part))
		if err != nil || d < 0 || d > time.Second {
			return nil, fmt.Errorf("%s has %q: give times from 0 to 1s, as in 0,2ms", what, part)
		}
		all = appendNew(all, d)
	}
	return all, nil
}

// choose reads a list of names, or "all", and returns them in the order of names.
func choose(what, list string, names []string) (chosen []string, err error) {
	if list == "all" {
		return names, nil
	}
	wanted := strings.Split(list, ",")
	for _, w := range wanted {
		if !slices.Contains(names, w) {
			return nil, fmt.Errorf("%s has %q: give some of %s", what, w, strings.Join(names, ","))
		}
	}
	for _, n := range names {
		if slices.Contains(wanted, n) {
			chosen = append(chosen, n)
		}
	}
	return chosen, nil
}
