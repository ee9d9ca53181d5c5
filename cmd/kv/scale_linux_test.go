package main

import (
	"fmt"
	"math"
	"math/rand/v2"
	"strings"
	"testing"
	"time"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"golang.org/x/sync/errgroup"
	"google.golang.org/grpc"
	"google.golang.org/grpc/credentials/insecure"

	"kv/client"
)

// BenchmarkScale reports the processor time of a node for work on all its keys: for 200,000 keys (the mean of three
// runs), for 2 million, and their ratio, whose aim is 13 or less. "wait" is the processor time that passes during a list
// of one key, right after the deletion of all keys is compacted. KV_BENCH_BINARY names another program than this one.
func BenchmarkScale(b *testing.B) {
	const few, many, runs = 200_000, 2_000_000, 3
	for _, order := range []string{"sorted", "scattered"} {
		b.Run(order, func(b *testing.B) {
			small := make(map[string]time.Duration)
			for range runs {
				for work, took := range workOnAllKeys(b, few, order == "sorted") {
					small[work] += took / runs
				}
			}
			b.ReportMetric(0, "ns/op")
			for work, took := range workOnAllKeys(b, many, order == "sorted") {
				b.ReportMetric(small[work].Seconds(), work+"-200k-cpu-s")
				b.ReportMetric(took.Seconds(), work+"-2M-cpu-s")
				if work != "wait" { // it can be below the resolution of 10 ms
					b.ReportMetric(float64(took)/float64(small[work]), work+"-ratio")
				}
			}
		})
	}
}

// scaleRun is one node with many keys of 16 bytes and values of 64.
type scaleRun struct {
	b      *testing.B
	node   *member
	client *client.Client
	keys   int
}

// workOnAllKeys returns the processor time of each kind of work.
func workOnAllKeys(b *testing.B, keys int, sorted bool) map[string]time.Duration {
	const timeout = 10 * time.Minute
	n1 := newMember(b, "n1")
	startMeasured(b, n1, "-bootstrap")
	n1.ready(b)
	c, err := client.Dial([]string{n1.address()}, client.WithTimeout(timeout), client.WithConnectTimeout(timeout))
	must(b, err)
	defer c.Close()
	r := &scaleRun{b: b, node: n1, client: c, keys: keys}

	took := make(map[string]time.Duration)
	took["load"] = r.measure(1, func() { r.load(sorted) })
	took["list"] = r.measure(3, r.list) // a collection of garbage may fall into one
	took["range"] = r.measure(3, r.etcdRange)
	_, err = c.Snapshot(b.Context(), "n1", 1) // so that both sizes join and restart from one
	must(b, err)
	took["join"] = r.join()
	took["restart"] = r.restart()
	took["delete"] = r.measure(1, r.deleteAll)
	took["wait"] = r.waitAfterCompaction()
	n1.kill(b)
	return took
}

// measure returns the node's mean processor time for some runs.
func (r *scaleRun) measure(runs int, do func()) time.Duration {
	before := r.node.cpuTime(r.b)
	for range runs {
		do()
	}
	return (r.node.cpuTime(r.b) - before) / time.Duration(runs)
}

func (r *scaleRun) check(keys, want int) {
	if keys != want {
		r.b.Fatalf("%d keys, want %d", keys, want)
	}
}

func (r *scaleRun) load(sorted bool) {
	const perTxn = 100
	shuffled := rand.New(rand.NewPCG(1, 2)).Perm(r.keys)
	var g errgroup.Group
	g.SetLimit(16)
	for first := 0; first < r.keys; first += perTxn {
		g.Go(func() error {
			var t client.Txn
			for i := first; i < first+perTxn; i++ {
				n := shuffled[i]
				if sorted {
					n = i
				}
				t.Then = append(t.Then, client.OpPut(fmt.Sprintf("key/%012d", n), make([]byte, 64)))
			}
			_, err := r.client.Txn(r.b.Context(), t)
			return err
		})
	}
	must(r.b, g.Wait())
}

// list reads all keys in pages.
func (r *scaleRun) list() { r.check(r.listed(), r.keys) }

func (r *scaleRun) listed() (keys int) {
	l, err := r.client.List(r.b.Context(), "")
	must(r.b, err)
	for _, err := range l.All() {
		must(r.b, err)
		keys++
	}
	return keys
}

// etcdRange reads all keys in one response of etcd's API.
func (r *scaleRun) etcdRange() {
	conn, err := grpc.NewClient(r.node.address(), grpc.WithTransportCredentials(insecure.NewCredentials()))
	must(r.b, err)
	defer conn.Close()
	all := &pb.RangeRequest{Key: []byte("key/"), RangeEnd: []byte("key0")}
	resp, err := pb.NewKVClient(conn).Range(r.b.Context(), all, grpc.MaxCallRecvMsgSize(math.MaxInt32))
	must(r.b, err)
	r.check(len(resp.GetKvs()), r.keys)
}

// join adds a member and removes it again. It returns the processor time of both nodes for the addition.
func (r *scaleRun) join() time.Duration {
	n2 := newMember(r.b, "n2")
	took := r.measure(1, func() {
		startMeasured(r.b, n2, "-join", r.node.address())
		for !strings.Contains(n2.text(), "n2 is a member of cluster") {
			select {
			case <-n2.exited:
				r.b.Fatal("n2 has not joined")
			case <-time.After(20 * time.Millisecond):
			}
		}
	})
	took += n2.cpuTime(r.b)
	_, err := r.client.RemoveMember(r.b.Context(), "n2")
	must(r.b, err)
	n2.wait(r.b)
	return took
}

func (r *scaleRun) restart() time.Duration {
	r.node.kill(r.b)
	startMeasured(r.b, r.node)
	l, err := r.client.List(r.b.Context(), "", client.CountOnly())
	must(r.b, err)
	r.check(int(l.Count), r.keys)
	return r.node.cpuTime(r.b)
}

func (r *scaleRun) deleteAll() {
	_, err := r.client.DeleteRange(r.b.Context(), client.Prefix("key/"))
	must(r.b, err)
}

func (r *scaleRun) waitAfterCompaction() time.Duration {
	put, err := r.client.Put(r.b.Context(), "last", nil) // the newest revision cannot be compacted
	must(r.b, err)
	_, err = r.client.Compact(r.b.Context(), put.Revision)
	must(r.b, err)
	return r.measure(1, func() { r.check(r.listed(), 1) })
}
