package main

import (
	"encoding/json"
	"io"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"kv/client"
	"kv/node/nodetest/testsched"
	"kv/node/playground"
	"kv/repl"
	"kv/repl/load"
)

// readReport reads what `kv bench -o json` prints, and checks that the counts add up.
func readReport(t *testing.T, out string) (r load.Report) {
	t.Helper()
	if err := json.Unmarshal([]byte(out), &r); err != nil {
		t.Fatalf("%v in\n%s", err, out)
	}
	var sum, failed uint64
	for name, s := range r.Kinds {
		if sum += s.Ops; s.Ops != s.OK+s.Errors || s.Missed > s.OK || s.Unknown > s.Errors {
			t.Errorf("%s: %+v", name, s)
		}
	}
	for _, e := range r.Errors {
		failed += e.Count
	}
	if r.All.Ops != sum || r.All.Errors != failed {
		t.Errorf("%+v is not the sum of %+v and %+v", r.All, r.Kinds, r.Errors)
	}
	return r
}

// complete reports whether there were operations of each kind.
func complete(r load.Report) bool {
	for _, s := range r.Kinds {
		if s.Ops == 0 {
			return false
		}
	}
	return len(r.Kinds) > 0
}

func TestBench(t *testing.T) {
	testsched.Slow(t)
	t.Parallel()
	addr := sharedCluster(t)
	args := []string{"bench", addr, "-keys", "200", "-clients", "8", "-connections", "2", "-warmup", "0", "-o", "json", "-duration"}
	for name, more := range map[string][]string{
		"closed loop": {"-mix", "put=5,get=5,txn=5,delete=5,list=1", "-preload"},
		"skew":        {"-mix", "put=5,get=5", "-skew", "1.1", "-stale", "-unary"},
		"open loop":   {"-mix", "put=5,get=5,txn=5", "-rate", "500", "-backlog", "10"},
	} {
		t.Run(name, func(t *testing.T) {
			var got load.Report
			duration := 150 * time.Millisecond
			for done := false; !done; done = complete(got) { // a busy machine needs more time for an operation of each kind
				duration *= 2
				r := call(t, "", slices.Concat(args, []string{duration.String()}, more)...)
				r.expect(t, 0)
				got = readReport(t, r.out)
			}
			if got.Load.Connections != 2 || got.All.OK == 0 {
				t.Errorf("it measured %+v", got)
			}
			if o := got.OpenLoop; name == "open loop" && (o == nil || o.Offered != int(duration/(2*time.Millisecond)) || o.Offered != int(got.All.Ops)+o.Dropped+o.Left) {
				t.Errorf("operations are missing: %+v, %+v", o, got.All)
			}
		})
	}
	call(t, "", "bench", "-playground", "-keys", "100", "-preload", "-clients", "4", "-warmup", "0", "-duration", "200ms", "-o", "table").
		expect(t, 0, "put=60,get=30,txn=10", "shared this process")
}

func TestBenchMistakes(t *testing.T) {
	testsched.Slow(t)
	t.Parallel()
	for args, want := range map[string]struct {
		code int
		text string
	}{
		"-mix pit":                {2, "pit"},
		"-skew 0.5":               {2, "skew"},
		"-o xml":                  {2, "xml"},
		"-timeout x":              {2, "-timeout"},
		"-key-bytes 6":            {2, "bytes"},
		"-unknown":                {2, "-unknown"},
		"localhost:1 -playground": {2, "localhost:1"},
		"no:such:address":         {2, "HOST:PORT"},
		"localhost:1":             {1, "localhost:1"},
		"localhost:1 -preload":    {1, "localhost:1"},
	} {
		t.Run(args, func(t *testing.T) {
			t.Parallel()
			call(t, "", append([]string{"bench"}, strings.Fields(args)...)...).expect(t, want.code, want.text)
		})
	}
}

// TestBenchInterrupted: Ctrl-C ends a bench with the results so far.
func TestBenchInterrupted(t *testing.T) {
	t.Parallel()
	addr := sharedCluster(t)
	const keys = "bench/00000000000000" // no other test has keys of 32 bytes
	call(t, "", "delete", keys, "-prefix", "-y", "-addr", addr).expect(t, 0)
	cmd := kvCommand(t, nil, "bench", addr, "-mix", "put", "-keys", "10", "-key-bytes", "32", "-warmup", "0", "-duration", "1h", "-o", "json")
	wait := launch(t, cmd)
	c, err := client.Dial(strings.Split(addr, ","))
	must(t, err)
	defer c.Close()
	waitFor(t, "the first keys", func() (bool, any) {
		l, err := c.List(t.Context(), keys, client.CountOnly())
		return err == nil && l.Count > 0, err
	})
	sendSignal(t, cmd, syscall.SIGINT)
	r := wait()
	r.expect(t, 0)
	if got := readReport(t, r.out); !got.Interrupted || got.All.OK == 0 {
		t.Errorf("the results so far are %+v", got)
	}
}

// BenchmarkStart is a whole `kv get k`: the start of the process, its connection, the answer and its end.
// The aim is 30 ms.
func BenchmarkStart(b *testing.B) {
	c, err := playground.Open(b.Context(), playground.Config{Nodes: 1, FreePorts: true})
	must(b, err)
	defer c.Close()
	binary := filepath.Join(b.TempDir(), "kv")
	finish(b, exec.Command("go", "build", "-o", binary, "kv/cmd/kv")).expect(b, 0)
	finish(b, exec.Command(binary, "put", "k", "v", "-addr", c.Addresses()[0])).expect(b, 0)
	for b.Loop() {
		must(b, exec.Command(binary, "get", "k", "-addr", c.Addresses()[0]).Run())
	}
}

// BenchmarkTab is how long the Tab key takes on a million keys. It must stay far below 250 ms, after which
// Tab offers fewer of them.
func BenchmarkTab(b *testing.B) {
	cluster, err := playground.Open(b.Context(), playground.Config{Nodes: 1, FreePorts: true})
	must(b, err)
	defer cluster.Close()
	c, err := client.Dial(cluster.Addresses())
	must(b, err)
	defer c.Close()
	_, err = load.Run(b.Context(), load.Config{KV: []*client.Client{c}, Clients: 1, Mix: load.Only(load.Get), Keys: 1_000_000, Prefix: "user/", Preload: true, Duration: 1})
	must(b, err)
	s := repl.New(repl.Config{Client: c, Out: io.Discard, Err: io.Discard})
	defer s.Close()
	for part, found := range map[string]int{"user/": 100, "user/00123": 10, "x": 0} {
		b.Run(part, func(b *testing.B) {
			late := 0
			for b.Loop() {
				if words := s.Complete(b.Context(), []string{"get"}, part); len(words) != found {
					late++
				}
			}
			b.ReportMetric(float64(late)/float64(b.N), "late/op")
		})
	}
}
