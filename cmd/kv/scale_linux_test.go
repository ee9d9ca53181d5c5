package main

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"golang.org/x/sync/errgroup"

	"kv/client"
)

// BenchmarkScale reports the processor time of a node for work on all its keys, and how many times as much ten times
// the keys take. The aim is 13. KV_BENCH_BINARY names another program than this one.
func BenchmarkScale(b *testing.B) {
	for _, order := range []struct {
		name string
		step int // a prime
	}{{"sorted", 1}, {"scattered", 7919}} {
		b.Run(order.name, func(b *testing.B) {
			small, large := workOnAllKeys(b, 200_000, order.step), workOnAllKeys(b, 2_000_000, order.step)
			b.ReportMetric(0, "ns/op")
			for work, took := range large {
				b.ReportMetric(took.Seconds(), work+"-cpu-s")
				b.ReportMetric(float64(took)/float64(small[work]), work+"-times")
			}
		})
	}
}

// workOnAllKeys returns the processor time of each kind of work.
func workOnAllKeys(b *testing.B, keys, step int) map[string]time.Duration {
	const perTxn, timeout = 100, 10 * time.Minute
	n1, n2 := newMember(b, "n1"), newMember(b, "n2")
	startMeasured(b, n1, "-bootstrap")
	n1.ready(b)
	c, err := client.Dial([]string{n1.address()}, client.WithTimeout(timeout), client.WithConnectTimeout(timeout))
	must(b, err)
	defer c.Close()
	took := make(map[string]time.Duration)
	measure := func(work string, do func()) {
		before := n1.cpuTime(b)
		do()
		took[work] += n1.cpuTime(b) - before
	}
	awaitKeys := func() {
		l, err := c.List(b.Context(), "", client.CountOnly())
		must(b, err)
		if l.Count != uint64(keys) {
			b.Fatalf("%d keys, want %d", l.Count, keys)
		}
	}

	measure("load", func() {
		var g errgroup.Group
		g.SetLimit(16)
		for first := 0; first < keys; first += perTxn {
			g.Go(func() error {
				var t client.Txn
				for i := range perTxn {
					t.Then = append(t.Then, client.OpPut(fmt.Sprintf("key/%012d", (first+i)*step%keys), make([]byte, 64)))
				}
				_, err := c.Txn(b.Context(), t)
				return err
			})
		}
		must(b, g.Wait())
	})
	for range 3 { // a collection of garbage may fall into one
		measure("list", func() {
			l, err := c.List(b.Context(), "")
			must(b, err)
			for _, err := range l.All() {
				must(b, err)
			}
		})
	}
	took["list"] /= 3

	_, err = c.Snapshot(b.Context(), "n1", 1) // so that both sizes start and join from one
	must(b, err)
	n1.kill(b)
	startMeasured(b, n1)
	awaitKeys()
	took["restart"] = n1.cpuTime(b)

	measure("join", func() {
		startMeasured(b, n2, "-join", n1.address())
		for !strings.Contains(n2.text(), "n2 is a member of cluster") {
			select {
			case <-n2.exited:
				b.Fatal("n2 has not joined")
			case <-time.After(20 * time.Millisecond):
			}
		}
	})
	took["join"] += n2.cpuTime(b)

	measure("delete", func() {
		_, err := c.DeleteRange(b.Context(), client.Prefix("key/"))
		must(b, err)
	})
	n1.kill(b)
	n2.kill(b)
	return took
}
