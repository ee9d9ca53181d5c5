package node_test

import (
	"errors"
	"math/rand/v2"
	"slices"
	"testing"
	"time"

	"kv/client"
	"kv/node/playground"
	"kv/proto/fault"
)

// BenchmarkFarLearners writes in turn to two clusters of three voters, one of which also has two learners behind links
// of 100 ms. The goal is a ratio of the median latencies of at most 1.1.
func BenchmarkFarLearners(b *testing.B) {
	clients := []*client.Client{withFarLearners(b), withFarLearners(b, "n4", "n5")}
	var latencies [2][]time.Duration
	for b.Loop() {
		for i, cl := range clients {
			// With a fixed pause, each put could meet the learners' work on an earlier one.
			time.Sleep(3*time.Millisecond + rand.N(5*time.Millisecond))
			began := time.Now()
			must(cl.Put(b.Context(), "k", make([]byte, 256)))
			latencies[i] = append(latencies[i], time.Since(began))
		}
	}
	median := func(times []time.Duration) float64 {
		return float64(slices.Sorted(slices.Values(times))[len(times)/2].Microseconds())
	}
	b.ReportMetric(median(latencies[0]), "µs-without")
	b.ReportMetric(median(latencies[1]), "µs-with")
	b.ReportMetric(median(latencies[1])/median(latencies[0]), "ratio")
}

// withFarLearners starts a cluster, and returns a client of its leader.
func withFarLearners(b *testing.B, learners ...string) *client.Client {
	c := must(playground.Open(b.Context(), playground.Config{Nodes: 3, FreePorts: true}))
	b.Cleanup(func() { c.Close() })
	for _, name := range learners {
		_, _, err := c.AddAs(b.Context(), name, true)
		far := fault.Fault{Kind: fault.Delay, From: c.Leader(), To: name, Delay: 100 * time.Millisecond}
		if err = errors.Join(err, c.Break(far)); err != nil {
			b.Fatal(err)
		}
	}
	cl := must(client.Dial([]string{c.Node(c.Leader()).KVAddress()}))
	b.Cleanup(func() { cl.Close() })
	return cl
}
