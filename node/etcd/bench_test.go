package etcd_test

import (
	"fmt"
	"runtime"
	"sync/atomic"
	"testing"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"

	"kv/node/playground"
)

// BenchmarkAtAllMembers has 256 callers at three members. Its figures and profiles include the callers.
func BenchmarkAtAllMembers(b *testing.B) {
	cluster := must(playground.Open(b.Context(), playground.Config{Nodes: 3, Dir: b.TempDir(), FreePorts: true}))
	defer cluster.Close()
	var clients []etcdClient
	for _, name := range cluster.Names() {
		clients = append(clients, connect(b, cluster.Node(name), nil))
	}
	value := make([]byte, 256)
	run := func(name string, call func(c etcdClient, key []byte) error) {
		b.Run(name, func(b *testing.B) {
			var calls atomic.Int64
			b.ReportAllocs()
			b.SetParallelism(256 / runtime.GOMAXPROCS(0))
			b.RunParallel(func(p *testing.PB) {
				for p.Next() {
					n := int(calls.Add(1))
					must(0, call(clients[n%len(clients)], fmt.Append(nil, "key", n%10_000)))
				}
			})
		})
	}
	run("put", func(c etcdClient, key []byte) error {
		return errOf(c.Put(b.Context(), &pb.PutRequest{Key: key, Value: value}))
	})
	run("get", func(c etcdClient, key []byte) error { return errOf(c.Range(b.Context(), &pb.RangeRequest{Key: key})) })
}
