package fsm

import (
	"bytes"
	"fmt"
	"io"
	"math/rand/v2"
	"runtime"
	"testing"
	"time"

	"github.com/hashicorp/raft"

	kvv1 "kv/proto/kv/v1"
)

// begun is a machine whose history begins now.
func begun(b *testing.B, m *Machine) *Machine {
	b.Helper()
	do(b, m, encoded(b, setQuota(0)))
	return m
}

// autoCompact applies a compaction to the newest 100,000 changes, once in 1000
// calls, as a leader would.
func autoCompact(b *testing.B, m *Machine, i int) {
	b.Helper()
	if revision := m.Revision(); i%1000 == 999 && revision > m.Stats().Oldest+100_000 {
		do(b, m, encoded(b, compactCommand(revision-100_000)))
	}
}

// BenchmarkPut is one put of 256 bytes in an entry of its own, with 100,000
// changes of history.
func BenchmarkPut(b *testing.B) {
	for _, keys := range []int{1, 100_000} {
		for _, sessions := range []bool{false, true} {
			b.Run(fmt.Sprintf("keys=%d/session=%t", keys, sessions), func(b *testing.B) {
				m := begun(b, filled(100_000, 256, benchKey))
				put := &kvv1.PutRequest{Value: bytes.Repeat([]byte{'w'}, 256)}
				r := rand.New(rand.NewPCG(1, 2))
				var data []byte
				b.ReportAllocs()
				for i := 0; b.Loop(); i++ {
					put.Key = benchKey(r.IntN(keys))
					var id *kvv1.RequestID
					if sessions {
						id = &kvv1.RequestID{Session: 1, Sequence: uint64(i) + 1, Acknowledged: uint64(max(i-8, 0))}
					}
					data = appendPut(data[:0], put, id)
					m.Apply(entry(m.index+1, data))
					autoCompact(b, m, i)
				}
			})
		}
	}
}

// BenchmarkOverwrite is a put of 256 bytes to one of 100,000 keys at random, by
// 4 sessions, in entries of 256, with 100,000 changes of history.
func BenchmarkOverwrite(b *testing.B) {
	const batch, sessions = 256, 4
	m := begun(b, filled(100_000, 256, benchKey))
	put := &kvv1.PutRequest{Value: bytes.Repeat([]byte{'w'}, 256)}
	r := rand.New(rand.NewPCG(1, 2))
	var data []byte
	n := 0
	entry256 := func() *raft.Log {
		data = data[:0]
		for range batch {
			put.Key = benchKey(r.IntN(100_000))
			sequence := uint64(n/sessions) + 1
			data = appendPut(data, put, &kvv1.RequestID{Session: 1 + uint64(n%sessions), Sequence: sequence, Acknowledged: sequence - min(sequence, 256)})
			n++
		}
		return entry(m.index+1, data)
	}
	for m.Revision() < 300_000 {
		m.Apply(entry256())
		autoCompact(b, m, 999)
	}
	b.ReportAllocs()
	var spent time.Duration
	for i := 0; b.Loop(); i++ {
		l := entry256()
		before := cpu(b)
		m.Apply(l)
		spent += cpu(b) - before
		if i%40 == 39 {
			autoCompact(b, m, 999)
		}
	}
	b.ReportMetric(float64(spent.Nanoseconds())/float64(b.N*batch), "cpu-ns/put")
	b.ReportMetric(float64(b.Elapsed().Nanoseconds())/float64(b.N*batch), "ns/put")
}

// BenchmarkCAS is a put under the condition of the key's revision.
func BenchmarkCAS(b *testing.B) {
	m := begun(b, filled(100_000, 256, benchKey))
	value := bytes.Repeat([]byte{'w'}, 256)
	r := rand.New(rand.NewPCG(1, 2))
	b.ReportAllocs()
	for i := 0; b.Loop(); i++ {
		key := benchKey(r.IntN(100_000))
		it, _, _ := m.Get(key)
		data := appendPut(nil, &kvv1.PutRequest{Key: key, Value: value, IfModRevision: &it.ModRevision}, nil)
		if r := m.Apply(entry(m.index+1, data)).([]Result); r[0].Err != nil {
			b.Fatal(r)
		}
		autoCompact(b, m, i)
	}
}

// withHistory is m with n changes of random keys on top.
func withHistory(b *testing.B, m *Machine, n int) *Machine {
	b.Helper()
	begun(b, m)
	r := rand.New(rand.NewPCG(1, 2))
	keys, value := m.Stats().Keys, bytes.Repeat([]byte{'w'}, 64)
	var data []byte
	for i := range n {
		data = appendPut(data, &kvv1.PutRequest{Key: benchKey(r.IntN(keys)), Value: value}, nil)
		if len(data) > 1<<20 || i == n-1 {
			m.Apply(entry(m.index+1, data))
			data = data[:0]
		}
	}
	return m
}

// BenchmarkHistoryMemory is what a key of 16 bytes with a value of 64 costs, when a
// million more changes are kept.
func BenchmarkHistoryMemory(b *testing.B) {
	for b.Loop() {
		before := heapBytes()
		m := filled(million, 64, benchKey)
		keys := heapBytes() - before
		withHistory(b, m, million)
		b.ReportMetric(float64(keys)/million, "B/key")
		b.ReportMetric(float64(heapBytes()-before-keys)/million, "B/change")
		runtime.KeepAlive(m)
	}
}

// BenchmarkPast reads at a revision with 100,000 changes since.
func BenchmarkPast(b *testing.B) {
	m := withHistory(b, filled(100_000, 64, benchKey), 100_000)
	v := m.View()
	keys, err := v.Keys(v.Oldest() - 1)
	if err != nil {
		b.Fatal(err)
	}
	b.Run("get", func(b *testing.B) {
		b.ReportAllocs()
		for i := 0; b.Loop(); i++ {
			keys.Get(benchKey(i % 100_000))
		}
	})
	b.Run("scan", func(b *testing.B) {
		b.ReportAllocs()
		for b.Loop() {
			keys.Scan(Range{}, false, func(*Item) bool { return true })
		}
	})
	b.Run("history", func(b *testing.B) {
		b.ReportAllocs()
		for i := 0; b.Loop(); i++ {
			v.History(benchKey(i%100_000), func(Change) bool { return true })
		}
	})
	b.Run("changes", func(b *testing.B) {
		b.ReportAllocs()
		for b.Loop() {
			v.Changes(0, func(Change) bool { return true })
		}
	})
}

// BenchmarkHistorySnapshot writes and reads 1 million keys with 100,000 changes.
func BenchmarkHistorySnapshot(b *testing.B) {
	m := withHistory(b, filled(million, 64, benchKey), 100_000)
	file := persisted(b, m)
	v := m.TakeSnapshot()
	b.Run("persist", func(b *testing.B) {
		b.ReportAllocs()
		for b.Loop() {
			if err := v.Write(io.Discard); err != nil {
				b.Fatal(err)
			}
		}
	})
	b.Run("restore", func(b *testing.B) {
		b.SetBytes(int64(len(file)))
		b.ReportAllocs()
		for b.Loop() {
			restored(b, file)
		}
	})
}

// BenchmarkRevoke ends a lease with 1000 of 100,000 keys.
func BenchmarkRevoke(b *testing.B) {
	m := begun(b, filled(100_000, 64, benchKey))
	b.ReportAllocs()
	for b.Loop() {
		b.StopTimer()
		lease := do(b, m, encoded(b, grantCommand(1000))).Response.(*kvv1.GrantLeaseResponse).GetLease()
		var data []byte
		for i := range 1000 {
			data = appendPut(data, &kvv1.PutRequest{Key: benchKey(i), Lease: lease}, nil)
		}
		m.Apply(entry(m.index+1, data))
		data = encoded(b, revokeCommand(lease))
		b.StartTimer()
		m.ApplyBatch([]*raft.Log{entry(m.index+1, data)})
	}
}
