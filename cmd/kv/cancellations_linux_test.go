package main

import (
	"context"
	"math/rand/v2"
	"slices"
	"sync"
	"syscall"
	"testing"
	"time"

	"kv/client"
)

// BenchmarkCancellations freezes the leader of three processes, which is a client's first address. Once the client has
// found the new leader, 16 writers put for 20 s, and cancel one call in 200 within its first millisecond. The aim is
// that no other put takes more than a second.
func BenchmarkCancellations(b *testing.B) {
	const writers, duration = 16, 20 * time.Second
	all := newTrio(b)
	leader := waitLeader(b, all...)
	addresses := []string{leader.address()}
	for _, m := range others(all, leader) {
		addresses = append(addresses, m.address())
	}
	c, err := client.Dial(addresses)
	must(b, err)
	defer c.Close()
	_, err = c.Put(b.Context(), "k", nil)
	must(b, err)
	leader.signal(b, syscall.SIGSTOP)
	defer leader.signal(b, syscall.SIGCONT)
	_, err = c.Put(b.Context(), "k", nil)
	must(b, err)

	var running sync.WaitGroup
	times := make([][]time.Duration, writers)
	end := time.Now().Add(duration)
	for i := range times {
		running.Go(func() { times[i] = putAndCancel(b, c, end) })
	}
	running.Wait()
	sorted := slices.Sorted(slices.Values(slices.Concat(times...)))
	quick, _ := slices.BinarySearch(sorted, time.Second)
	b.ReportMetric(0, "ns/op")
	b.ReportMetric(float64(len(sorted)), "puts")
	b.ReportMetric(float64(len(sorted)-quick), "above-1s")
	b.ReportMetric(sorted[len(sorted)-1].Seconds()*1000, "longest-ms")
}

// putAndCancel returns the times of the puts that it has not canceled.
func putAndCancel(b *testing.B, c *client.Client, end time.Time) (times []time.Duration) {
	for time.Now().Before(end) {
		if rand.N(200) == 0 {
			ctx, cancel := context.WithCancel(b.Context())
			time.AfterFunc(rand.N(time.Millisecond), cancel)
			c.Put(ctx, "k", nil) // it may or may not be in time
			continue
		}
		began := time.Now()
		if _, err := c.Put(b.Context(), "k", nil); err != nil {
			b.Error(err)
		}
		times = append(times, time.Since(began))
	}
	return times
}
