package main

import (
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"
)

// TestMain lets the test be the network or a client, as the program is.
func TestMain(m *testing.M) {
	runAsChild()
	os.Exit(m.Run())
}

// All groups come to an end with real members.
func TestAllGroups(t *testing.T) {
	t.Parallel()
	if testing.Short() {
		t.Skip("it starts a dozen processes")
	}
	cfg := defaults()
	cfg.dir, cfg.only, cfg.systems, cfg.points = t.TempDir(), "all", "kv,etcd", "put=4"
	cfg.pairs, cfg.failover, cfg.keys, cfg.valueBytes = 1, 1, 100, 16
	cfg.roundTrips, cfg.frozen, cfg.missed, cfg.restartMB = "0,2ms", 1, 3, 1
	cfg.duration, cfg.warmup, cfg.settle = 200*time.Millisecond, 50*time.Millisecond, 200*time.Millisecond
	cfg.slowFor, cfg.restartAway, cfg.restartKeys = time.Second, 100*time.Millisecond, 250
	cfg.slowElections = []slowElection{{10 * time.Millisecond, false}, {10 * time.Millisecond, true}}
	p, err := cfg.check()
	if err != nil {
		t.Fatal(err)
	}
	if err := buildPrograms(t.Context(), &cfg, p, t.TempDir()); err != nil {
		t.Fatal(err)
	}
	r := newResults(&cfg, p.systems, false)
	if err := measureGroups(t.Context(), &cfg, p, filepath.Join(cfg.dir, "data"), r); err != nil {
		t.Fatal(err)
	}
	var b strings.Builder
	if err := r.write(&b); err != nil {
		t.Fatal(err)
	}
	t.Log(b.String())
	recoveries := 5 + len(cfg.restartCases())
	if hasStrace() {
		recoveries += 3*len(slowCases) + len(cfg.slowElections)
	}
	if len(r.Runs) != 2*3*2 || len(r.Workloads) != 2*len(workloads) ||
		len(r.Recoveries) != recoveries {
		t.Errorf("results are missing: %+v", r)
	}
	if left, err := os.ReadDir(cfg.dir); err != nil || len(left) > 0 {
		t.Errorf("it left %v, %v", left, err)
	}
}
