package main

import (
	"bytes"
	"fmt"
	"os"
	"regexp"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"

	kvv1 "kv/proto/kv/v1"
)

// The benchmarks of this file measure the process of a node. KV_BENCH_BINARY names another program than this one, such
// as a release.

const watchConns, watchesPerConn = 10, 1000

// watchers is many watches of the key k.
type watchers struct {
	events, errors atomic.Int64
	running        sync.WaitGroup
}

// follow counts what next returns, until it fails.
func (w *watchers) follow(next func() (events int, _ error)) {
	w.running.Go(func() {
		for {
			n, err := next()
			if err != nil {
				w.errors.Add(1)
				return
			}
			w.events.Add(int64(n))
		}
	})
}

// watchAPIs open the watches of one connection.
var watchAPIs = []struct {
	name string
	open func(testing.TB, *member, *watchers)
}{
	{"client", func(b testing.TB, m *member, all *watchers) {
		c := connect(b, m)
		for range watchesPerConn {
			w, err := c.WatchKey(b.Context(), "k")
			must(b, err)
			all.running.Go(func() {
				defer all.errors.Add(1)
				for changes := range w.All() {
					all.events.Add(int64(len(changes.Changes)))
				}
			})
		}
	}},
	{"progress_ms=1000", func(b testing.TB, m *member, all *watchers) { // as the client of earlier releases asks
		c := kvv1.NewKVClient(dialGRPC(b, m))
		for range watchesPerConn {
			w, err := c.Watch(b.Context(), &kvv1.WatchRequest{Key: []byte("k"), ProgressMs: 1000})
			must(b, err)
			all.follow(func() (int, error) {
				resp, err := w.Recv()
				return len(resp.GetChanges()), err
			})
		}
	}},
	{"etcd", func(b testing.TB, m *member, all *watchers) {
		w, err := pb.NewWatchClient(dialGRPC(b, m)).Watch(b.Context())
		must(b, err)
		create := &pb.WatchCreateRequest{Key: []byte("k"), ProgressNotify: true}
		for range watchesPerConn {
			must(b, w.Send(&pb.WatchRequest{RequestUnion: &pb.WatchRequest_CreateRequest{CreateRequest: create}}))
		}
		all.follow(func() (int, error) {
			resp, err := w.Recv()
			return len(resp.GetEvents()), err
		})
	}},
}

// withWatchers runs a benchmark for each API, on a node with 10,000 watches.
func withWatchers(b *testing.B, run func(*testing.B, *member, *watchers)) {
	for _, api := range watchAPIs {
		b.Run(api.name, func(b *testing.B) {
			m, all := newMember(b, "n1"), new(watchers)
			startMeasured(b, m, "-bootstrap")
			m.ready(b)
			waitVoters(b, connect(b, m), 1)
			b.Cleanup(all.running.Wait)
			for range watchConns {
				api.open(b, m, all)
			}
			c := connect(b, m)
			for open := uint64(0); open < watchConns*watchesPerConn; time.Sleep(100 * time.Millisecond) {
				status, err := c.Status(b.Context(), "n1")
				must(b, err)
				if open = status.Watches; all.errors.Load() > 0 {
					b.Fatal("a watch has failed")
				}
			}
			run(b, m, all)
		})
	}
}

// cpuTime returns the processor time that a process has used.
func (p *process) cpuTime(t testing.TB) time.Duration {
	stat, err := os.ReadFile(fmt.Sprintf("/proc/%d/stat", p.cmd.Process.Pid))
	must(t, err)
	var user, system time.Duration // in hundredths of a second
	_, err = fmt.Sscan(strings.Join(strings.Fields(string(stat[bytes.LastIndexByte(stat, ')'):]))[12:14], " "), &user, &system)
	must(t, err)
	return (user + system) * 10 * time.Millisecond
}

// startMeasured starts a node of this program, or of the one that KV_BENCH_BINARY names.
func startMeasured(b *testing.B, m *member, args ...string) {
	cmd := kvCommand(b, m.environment(), append([]string{"node"}, args...)...)
	if binary := os.Getenv("KV_BENCH_BINARY"); binary != "" {
		cmd.Path = binary
	}
	m.process = startCommand(b, cmd)
}

// peakMiB returns the most memory that a process has had.
func (p *process) peakMiB(t testing.TB) float64 {
	status, err := os.ReadFile(fmt.Sprintf("/proc/%d/status", p.cmd.Process.Pid))
	must(t, err)
	kib, err := strconv.ParseFloat(string(regexp.MustCompile(`VmHWM:\s*(\d+)`).FindSubmatch(status)[1]), 64)
	must(t, err)
	return kib / 1024
}

// BenchmarkPutToWatchers sends a put of 100 KB to 10,000 watchers. It ends early if a watch fails.
func BenchmarkPutToWatchers(b *testing.B) {
	withWatchers(b, func(b *testing.B, m *member, all *watchers) {
		c, before, puts := connect(b, m), m.cpuTime(b), int64(0)
		for b.Loop() {
			_, err := c.Put(b.Context(), "k", make([]byte, 100_000))
			must(b, err)
			puts++
			for all.events.Load() < puts*watchConns*watchesPerConn && all.errors.Load() == 0 {
				time.Sleep(time.Millisecond)
			}
		}
		b.ReportMetric(float64((m.cpuTime(b)-before).Milliseconds())/float64(puts), "node-cpu-ms/op")
		b.ReportMetric(m.peakMiB(b), "node-peak-MiB")
		b.ReportMetric(float64(all.errors.Load()), "failed-streams")
	})
}

// BenchmarkIdleWatchers measures a node whose 10,000 watchers get no changes, in steps of ten seconds.
func BenchmarkIdleWatchers(b *testing.B) {
	withWatchers(b, func(b *testing.B, m *member, _ *watchers) {
		time.Sleep(2 * time.Second) // for the first progress of each watch
		before := m.cpuTime(b)
		for b.Loop() {
			time.Sleep(10 * time.Second)
		}
		b.ReportMetric(100*float64(m.cpuTime(b)-before)/float64(b.Elapsed()), "node-cpu-%")
		b.ReportMetric(m.peakMiB(b), "node-peak-MiB")
	})
}
