package main

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"kv/repl/load"
)

func TestParsePoints(t *testing.T) {
	t.Parallel()
	got, err := parsePoints("put=1, get=64,txn=2", ownClient)
	if err != nil || fmt.Sprint(got) != "[put C=1 get C=64 txn C=2]" {
		t.Errorf("%v, %v", got, err)
	}
	for _, s := range []string{"", "put", "put=", "put=0", "put=x", "cas=1", "get=1,,"} {
		if got, err := parsePoints(s, ownClient); err == nil {
			t.Errorf("%q is %v", s, got)
		}
	}
}

// defaults returns the config without flags.
func defaults() config {
	var c config
	c.define(flag.NewFlagSet("versus", flag.ContinueOnError))
	return c
}

func TestCheck(t *testing.T) {
	t.Parallel()
	for name, change := range map[string]func(*config){
		"points":   func(c *config) { c.points = "" },
		"workload": func(c *config) { c.workloads = "no" }, "restart": func(c *config) { c.restartMB = 0 },
		"restart case": func(c *config) { c.restarts = "no" }, "restart keys": func(c *config) { c.restartKeys = 0 },
		"scale": func(c *config) { c.scale = 0 }, "key format": func(c *config) { c.keyFormat = "key" },
		"no row": func(c *config) { c.only, c.rows = widthGroup, "nothing" },
		"rows":   func(c *config) { c.only, c.rows = widthGroup, "(" },
		"pairs":  func(c *config) { c.pairs = -1 },
		"group":  func(c *config) { c.only = "stream,no" }, "system": func(c *config) { c.systems = "" },
		"old without a program": func(c *config) { c.systems = "kv,old" }, "rate": func(c *config) { c.mbits = 0 },
		"round trip without a unit": func(c *config) { c.roundTrips = "20" }, "negative round trip": func(c *config) { c.faultRoundTrips = "-1ms" },
	} {
		bad := defaults()
		change(&bad)
		if _, err := bad.check(); err == nil {
			t.Errorf("%s: no error", name)
		}
	}
	good := defaults()
	good.only, good.systems = "etcd-all,stream", "all"
	p, err := good.check()
	if err != nil || fmt.Sprint(p.groups) != "[stream etcd-all]" || fmt.Sprint(p.systems) != "[kv etcd]" ||
		len(p.points) != 12 || fmt.Sprint(p.roundTrips) != "[0s 2ms 20ms]" {
		t.Errorf("%v, %v", p, err)
	}
}

// Every group that has a name can be run.
func TestGroups(t *testing.T) {
	t.Parallel()
	names := []string{workloadsGroup, restartGroup}
	for _, g := range faults {
		names = append(names, g.name)
	}
	names = append(names, slowLeaderGroup, slowElectionGroup, widthGroup)
	want := slices.DeleteFunc(slices.Clone(groupNames), func(name string) bool { return accessTitles[access(name)] != "" })
	if !slices.Equal(names, want) {
		t.Errorf("%v, want %v", names, want)
	}
}

func TestSpread(t *testing.T) {
	t.Parallel()
	for want, numbers := range map[string][]float64{
		"-":               nil,
		"3.0":             {3},
		"2.5 (1.0–4.0)":   {4, 1, 3, 2},
		"3.0 (1.0–100.0)": {100, 1, 3},
	} {
		if got := spreadOf(numbers).text("%.1f"); got != want {
			t.Errorf("%v is %s, want %s", numbers, got, want)
		}
	}
}

// Ratios are taken within a pair, which was measured at about the same time.
func TestRatiosAreOfPairs(t *testing.T) {
	t.Parallel()
	got := spreadOf(ratios(map[int]float64{1: 10, 2: 100, 3: 7}, map[int]float64{1: 5, 2: 50, 4: 1}))
	if got.n != 2 || got.min != 2 || got.max != 2 {
		t.Errorf("%+v", got)
	}
}

func TestControlIsComparedWithOld(t *testing.T) {
	t.Parallel()
	if got := fmt.Sprint(comparisons([]string{"kv", "etcd", "old", "control"})); got != "[kv : etcd kv : old control : old]" {
		t.Error(got)
	}
}

func TestEachSystemGoesFirst(t *testing.T) {
	t.Parallel()
	for pair, want := range []string{"[a b c]", "[b c a]", "[c a b]", "[a b c]"} {
		if got := fmt.Sprint(inTurn([]string{"a", "b", "c"}, pair)); got != want {
			t.Errorf("pair %d: %s, want %s", pair, got, want)
		}
	}
}

func someResults() *results {
	cpu, put := 500.0, condition{2, ownClient, "put C=1"}
	more, rewatch := 750.0, condition{0, workloadsGroup, "rewatch"}
	gone := load.ErrorCount{Count: 3, Reason: "Unavailable", Outcome: "unknown", Example: "it is gone"}
	return &results{
		cfg: new(defaults()), Systems: []string{"kv", "etcd"}, Interrupted: true, MemoryDisk: true,
		Recoveries: []recovery{{"killed leader, s", map[string][]float64{"kv": {0.5, 0.7}, "etcd": {1.5}}}},
		Workloads: []measurement{
			{System: "kv", condition: rewatch, Pair: 1, CPU: cpu},
			{System: "etcd", condition: rewatch, Pair: 1, CPU: more},
		},
		Runs: []measurement{
			{System: "kv", condition: put, Pair: 1, outcome: outcome{Throughput: 900, P50: 1, P99: 2}, CPU: cpu},
			{System: "etcd", condition: put, Pair: 1, outcome: outcome{Throughput: 600, P50: 2, P99: 3}, CPU: cpu},
			{System: "kv", condition: put, Pair: 2, outcome: outcome{Throughput: 800, P50: 1, P99: 2}},
			{System: "etcd", condition: put, Pair: 2, outcome: outcome{Errors: 3, ErrorList: []load.ErrorCount{gone}}},
		},
	}
}

func TestWriteText(t *testing.T) {
	t.Parallel()
	var b strings.Builder
	if err := someResults().write(&b); err != nil {
		t.Fatal(err)
	}
	text := strings.Join(strings.Fields(strings.ReplaceAll(b.String(), "| ---", "")), " ")
	for _, want := range []string{
		"| operations a second | kv | etcd | kv : etcd | | " +
			"| 2 ms, kv's client, put C=1 | 850 (800–900) | 300 (0–600) | 1.50 |",
		"for an operation | kv | etcd | kv : etcd | | | 2 ms, kv's client, put C=1 | 500 | 500 | 1.00 |",
		"kv : etcd | put C=1 | | | 2 ms, kv's client | 1.50 | The lowest is 1.50: 2 ms, kv's client, put C=1.",
		"| p50 in round trips, kv | put C=1 | | | 2 ms, kv's client | 0.50 |",
		"| recovery | kv | etcd | kv : etcd | | | killed leader, s | 0.60 (0.50–0.70) | 1.50 | 0.33 |",
		"with TLS | kv | etcd | etcd : kv | | | rewatch | 500 | 750 | 1.50 |",
		"THE DATA IS IN MEMORY", "interrupted",
		"etcd, 2 ms, kv's client, put C=1: 3 errors Unavailable (unknown): it is gone",
	} {
		if !strings.Contains(text, want) {
			t.Errorf("%q is missing in\n%s", want, b.String())
		}
	}
}

// What was not measured has no table.
func TestWriteNothing(t *testing.T) {
	t.Parallel()
	for _, systems := range [][]string{{"kv"}, {"etcd"}, nil} {
		if all := (&results{Systems: systems}).tables(); len(all) > 0 {
			t.Errorf("%v: %v", systems, all)
		}
	}
}

// targetFunc makes a target of a function.
func targetFunc(f func(ctx context.Context) error) load.Target {
	return func(ctx context.Context, _ load.Op) (bool, error) { return false, f(ctx) }
}

// Puts that hang or fail do not delay the others: the first one that is confirmed counts.
func TestUntilConfirmed(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		killed := time.Now()
		d, err := untilConfirmed(t.Context(), targetFunc(func(ctx context.Context) error {
			switch since := time.Since(killed); {
			case since < 100*time.Millisecond:
				<-ctx.Done() // swallowed
				return ctx.Err()
			case since < 1500*time.Millisecond:
				return errors.New("no leader")
			}
			time.Sleep(5 * time.Millisecond)
			return nil
		}), killed, probeEvery)
		if err != nil || d < 1500*time.Millisecond || d > 1520*time.Millisecond {
			t.Errorf("%s, %v", d, err)
		}
		synctest.Wait()
		failing := targetFunc(func(context.Context) error { return errKind })
		_, err = untilConfirmed(t.Context(), failing, killed, probeEvery)
		if !errors.Is(err, errKind) || !errors.Is(err, context.DeadlineExceeded) {
			t.Errorf("without a leader: %v", err)
		}
	})
}

func TestProcess(t *testing.T) {
	t.Parallel()
	log := filepath.Join(t.TempDir(), "log")
	p := &process{name: "sleeper", log: log, command: func() *exec.Cmd { return exec.Command("sh", "-c", "echo hello; exec sleep 600") }}
	p.kill() // not started yet
	for range 2 {
		if err := p.start(); err != nil {
			t.Skipf("there is no sh: %v", err)
		}
		if p.pid() == 0 || p.dead() != nil {
			t.Error("it does not run")
		}
		p.kill()
		if p.pid() != 0 || p.dead() == nil {
			t.Error("it still runs")
		}
	}
	p.end()
	if err := p.start(); err == nil {
		t.Error("it was started after its end")
	}
	if _, err := os.Stat(log); err != nil {
		t.Error(err)
	}
}
