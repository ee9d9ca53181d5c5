package main

import (
	"context"
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	clientv3 "go.etcd.io/etcd/client/v3"
)

// worker returns the operation that one client repeats.
type worker func(ctx context.Context, c *clientv3.Client, key string) func() error

var benchValue = strings.Repeat("v", 256)

func putWorker(ctx context.Context, c *clientv3.Client, _ string) func() error {
	return func() error {
		_, err := c.Put(ctx, fmt.Sprint("key/", rand.N(10_000)), benchValue)
		return err
	}
}

// txnWorker makes the update of Kubernetes.
func txnWorker(ctx context.Context, c *clientv3.Client, key string) func() error {
	var revision int64
	return func() error {
		unchanged := clientv3.Compare(clientv3.ModRevision(key), "=", revision)
		resp, err := c.Txn(ctx).If(unchanged).Then(clientv3.OpPut(key, benchValue)).Else(clientv3.OpGet(key)).Commit()
		if err != nil || !resp.Succeeded {
			return fmt.Errorf("the update failed: %v", err)
		}
		revision = resp.Header.Revision
		return nil
	}
}

func rangeWorker(ctx context.Context, c *clientv3.Client, key string) func() error {
	must(c.Put(ctx, key, benchValue))
	return func() error {
		_, err := c.Get(ctx, key)
		return err
	}
}

// watchWorker puts a key and waits for the event.
func watchWorker(ctx context.Context, c *clientv3.Client, key string) func() error {
	events := c.Watch(ctx, key, clientv3.WithCreatedNotify())
	<-events
	return func() error {
		_, err := c.Put(ctx, key, benchValue)
		if err == nil {
			<-events
		}
		return err
	}
}

// BenchmarkEtcdClient measures three members of each system with etcd's client, connected to the leader or to all
// members. One iteration is a pair of runs; it reports medians. Run it with -benchtime 5x.
func BenchmarkEtcdClient(b *testing.B) {
	ctx, cfg := b.Context(), defaults()
	must(0, buildKV(ctx, &cfg, b.TempDir()))
	systems, stop, err := startAll(ctx, &cfg, []string{"kv", "etcd"}, nil, b.TempDir())
	defer stop()
	must(0, err)
	for _, to := range []string{"leader", "all"} {
		for _, p := range []struct {
			name    string
			worker  worker
			clients int
		}{
			{"put", putWorker, 1}, {"put", putWorker, 64}, {"put", putWorker, 256}, {"txn-put", txnWorker, 64}, {"txn-put", txnWorker, 256},
			{"range", rangeWorker, 64}, {"range", rangeWorker, 256}, {"watch", watchWorker, 1},
		} {
			b.Run(fmt.Sprintf("%s/%s=%d", to, p.name, p.clients), func(b *testing.B) {
				var rates [3][]float64
				for pair := 0; b.Loop(); pair++ {
					for i, s := range replicatedOf(systems) {
						members := s.endpoints()
						if to == "leader" {
							members = members[must(s.leader(ctx)):][:1]
						}
						rates[i] = append(rates[i], rateOf(b, members, p.worker, p.clients))
					}
					rates[2] = append(rates[2], rates[0][pair]/rates[1][pair])
				}
				b.ReportMetric(0, "ns/op")
				for i, unit := range []string{"kv/s", "etcd/s", "ratio"} {
					slices.Sort(rates[i])
					b.ReportMetric(rates[i][len(rates[i])/2], unit)
				}
			})
		}
	}
}

// rateOf returns the operations per second of clients, of which 64 share a connection.
func rateOf(b *testing.B, endpoints []string, w worker, clients int) float64 {
	var c *clientv3.Client
	var operations []func() error
	for i := range clients {
		if i%64 == 0 {
			c = must(dialEtcd(endpoints...))
			defer c.Close()
		}
		operations = append(operations, w(b.Context(), c, fmt.Sprint("client/", rand.Uint64())))
	}
	var done atomic.Int64
	var running sync.WaitGroup
	began := time.Now()
	for _, do := range operations {
		running.Go(func() {
			for ; time.Since(began) < 1500*time.Millisecond; done.Add(1) {
				if err := do(); err != nil {
					b.Error(err)
					return
				}
			}
		})
	}
	running.Wait()
	return float64(done.Load()) / time.Since(began).Seconds()
}
