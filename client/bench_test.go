//go:build unix

package client_test

import (
	"context"
	"fmt"
	"log/slog"
	"net"
	"strconv"
	"sync"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	"github.com/hashicorp/raft"

	"kv/client"
	"kv/node/connlimit"
	"kv/node/consensus"
	"kv/node/fsm"
	"kv/node/server"
	kvv1 "kv/proto/kv/v1"
)

// BenchmarkCalls is a call of a call from a client to a member's backend and back,
// which answers all that waits each time that a short while has passed. Client and
// member are in this process; cpu-µs/op is of both.
func BenchmarkCalls(b *testing.B) {
	value := make([]byte, 256)
	ops := map[string]func(context.Context, *client.Client, string) error{
		"put": func(ctx context.Context, c *client.Client, key string) error {
			_, err := c.Put(ctx, key, value)
			return err
		},
		"get": func(ctx context.Context, c *client.Client, key string) error {
			_, err := c.Get(ctx, key)
			return err
		},
	}
	for name, do := range ops {
		for _, loops := range []int{1, 256, 1024} {
			b.Run(fmt.Sprintf("%s/stream/C=%d", name, loops), func(b *testing.B) { benchmark(b, loops, do) })
		}
		b.Run(name+"/unary/C=256", func(b *testing.B) { benchmark(b, 256, do, client.WithUnaryCalls()) })
	}
}

// benchmark runs b.N operations in closed loops.
func benchmark(b *testing.B, loops int, do func(context.Context, *client.Client, string) error, opts ...client.Option) {
	keys := make([]string, 1000)
	for i := range keys {
		keys[i] = "bench/" + strconv.Itoa(1_000_000_000+i)
	}
	address := serveBackend(b, keys)
	c, err := client.Dial([]string{address}, opts...)
	if err != nil {
		b.Fatal(err)
	}
	b.Cleanup(func() { c.Close() })
	b.ReportAllocs()
	b.ResetTimer()
	before := processorTime()
	var begun atomic.Int64
	var all sync.WaitGroup
	for range loops {
		all.Go(func() {
			for i := begun.Add(1); i <= int64(b.N); i = begun.Add(1) {
				if err := do(context.Background(), c, keys[i%1000]); err != nil {
					b.Error(err)
					return
				}
			}
		})
	}
	all.Wait()
	b.ReportMetric(float64((processorTime()-before).Nanoseconds())/1000/float64(b.N), "cpu-µs/op")
}

func processorTime() time.Duration {
	var u syscall.Rusage
	_ = syscall.Getrusage(syscall.RUSAGE_SELF, &u)
	return time.Duration(u.Utime.Nano() + u.Stime.Nano())
}

// backend is a member that has every key of the benchmark, and needs some time for a write or to confirm
// a read.
type backend struct {
	kvv1.UnimplementedClusterServer
	address string
	mu      sync.Mutex
	tasks   []func() // guarded by mu
}

func serveBackend(b *testing.B, keys []string) (address string) {
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		b.Fatal(err)
	}
	back := &backend{address: l.Addr().String()}
	i := &server.Gate{
		ClusterID: func() string { return benchCluster }, Leads: func() bool { return true }, WriteFailed: func(error) {},
		Limits: server.DefaultLimits, Admission: server.NewAdmission(server.Bounds{}, nil), Logger: slog.Default(),
	}
	kv := server.NewKV(server.KVConfig{
		Machine:        machineWith(b, keys),
		Propose:        back.propose,
		AwaitReadIndex: back.readIndex,
		Header:         back.header,
	}, i)
	s := server.New(i, []server.Service{
		{Desc: &kvv1.KV_ServiceDesc, Implementation: func() (any, error) { return kv, nil }},
		{Desc: &kvv1.Cluster_ServiceDesc, Implementation: func() (any, error) { return back, nil }},
	}, connlimit.Limits{})
	go s.Serve(l)
	b.Cleanup(func() {
		ctx, cancel := context.WithTimeout(context.Background(), time.Second)
		defer cancel()
		s.Shutdown(ctx)
	})
	return l.Addr().String()
}

// machineWith returns a state machine that has keys.
func machineWith(b *testing.B, keys []string) *fsm.Machine {
	m := fsm.New(fsm.Options{})
	var data []byte
	for _, key := range keys {
		var err error
		put := &kvv1.PutRequest{Key: []byte(key), Value: make([]byte, 256)}
		if data, err = fsm.AppendCommand(data, &kvv1.Command{Op: &kvv1.Command_Put{Put: put}}); err != nil {
			b.Fatal(err)
		}
	}
	m.Apply(&raft.Log{Index: 1, Term: 1, Type: raft.LogCommand, Data: data})
	return m
}

// later runs a task soon, together with others.
func (r *backend) later(task func()) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.tasks = append(r.tasks, task)
	if len(r.tasks) > 1 {
		return
	}
	time.AfterFunc(300*time.Microsecond, func() {
		r.mu.Lock()
		tasks := r.tasks
		r.tasks = nil
		r.mu.Unlock()
		for _, t := range tasks {
			t()
		}
	})
}

func (r *backend) propose(b *consensus.Batch) {
	r.later(func() {
		results := make([]fsm.Result, len(b.Ends))
		for i := range results {
			b.Claim(i)
			results[i] = fsm.Result{Revision: 1_000_000, Response: &kvv1.PutResponse{}}
		}
		b.Done(results, nil)
	})
}

func (r *backend) readIndex(context.Context) error {
	done := make(chan struct{})
	r.later(func() { close(done) })
	<-done
	return nil
}

const benchCluster = "0123456789abcdef"

func (r *backend) header(revision uint64) *kvv1.Header {
	return &kvv1.Header{ClusterId: benchCluster, Member: "n1", Term: 2, Revision: revision, AppliedIndex: 7,
		Leader: &kvv1.Leader{Name: "n1", Address: r.address, Term: 2}}
}

func (r *backend) Status(context.Context, *kvv1.StatusRequest) (*kvv1.StatusResponse, error) {
	return &kvv1.StatusResponse{Header: r.header(7), Self: &kvv1.Member{Name: "n1"}}, nil
}

func (r *backend) Members(context.Context, *kvv1.MembersRequest) (*kvv1.MembersResponse, error) {
	return &kvv1.MembersResponse{Header: r.header(7)}, nil
}
