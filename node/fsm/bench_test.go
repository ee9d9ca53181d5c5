package fsm

import (
	"bytes"
	"encoding/binary"
	"fmt"
	"io"
	"math/rand/v2"
	"runtime"
	"testing"
	"time"

	"github.com/hashicorp/raft"

	kvv1 "kv/proto/kv/v1"
)

const million = 1_000_000

// benchKey returns the i-th of a series of 16-byte keys in random order.
func benchKey(i int) []byte {
	b := make([]byte, 16)
	binary.BigEndian.PutUint64(b, uint64(i)*0x9e3779b97f4a7c15)
	binary.BigEndian.PutUint64(b[8:], uint64(i))
	return b
}

// filled is a machine of n keys with values of size bytes.
func filled(n, size int, key func(int) []byte) *Machine {
	m := New(Options{})
	value := bytes.Repeat([]byte{'v'}, size)
	var data []byte
	index := uint64(0)
	for i := range n {
		data = appendPut(data, &kvv1.PutRequest{Key: key(i), Value: value}, nil)
		if len(data) > 1<<20 || i == n-1 {
			index++
			m.Apply(entry(index, data))
			data = data[:0]
		}
	}
	return m
}

// reportCPU reports the CPU time since then of each of n operations.
func reportCPU(b *testing.B, since time.Duration, n int) {
	b.Helper()
	b.ReportMetric(float64((cpu(b)-since).Nanoseconds())/float64(n), "cpu-ns/op")
}

func heapBytes() uint64 {
	var s runtime.MemStats
	runtime.GC()
	runtime.GC()
	runtime.ReadMemStats(&s)
	return s.HeapAlloc
}

func BenchmarkApply(b *testing.B) {
	for _, n := range []int{1, 256} {
		b.Run(fmt.Sprintf("puts=%d", n), func(b *testing.B) {
			m := filled(100_000, 256, benchKey)
			value := bytes.Repeat([]byte{'w'}, 256)
			r := rand.New(rand.NewPCG(1, 2))
			logs := make([][]byte, 64)
			for i := range logs {
				for range n {
					logs[i] = appendPut(logs[i], &kvv1.PutRequest{Key: benchKey(r.IntN(100_000)), Value: value}, nil)
				}
			}
			index, _ := m.Applied()
			b.ReportAllocs()
			for b.Loop() {
				index++
				m.ApplyBatch([]*raft.Log{entry(index, logs[index%64])})
			}
			b.ReportMetric(float64(b.Elapsed().Nanoseconds())/float64(b.N*n), "ns/put")
		})
	}
}

func BenchmarkGet(b *testing.B) {
	m := filled(100_000, 256, benchKey)
	probe := benchKey(777)
	b.ReportAllocs()
	for b.Loop() {
		if it, _, _ := m.Get(probe); it == nil {
			b.Fatal("the key is missing")
		}
	}
}

func BenchmarkScan(b *testing.B) {
	v := filled(100_000, 256, benchKey).View()
	n, size := 0, uint64(0)
	b.ReportAllocs()
	for b.Loop() {
		scan(v, Range{}, func(it *Item) bool { n++; size += it.Size(); return true })
	}
	b.ReportMetric(float64(b.Elapsed().Nanoseconds())/float64(n), "ns/item")
}

func ordered(i int) []byte { return fmt.Appendf(nil, "key-%012d", i) }

// BenchmarkMemory reports what a key of 16 bytes with a value of 64 takes
// in a store of 1 million keys: put in random and in ascending order, overwritten, restored.
func BenchmarkMemory(b *testing.B) {
	for _, c := range []struct {
		name string
		make func() *Machine
	}{
		{"random", func() *Machine { return filled(million, 64, benchKey) }},
		{"ascending", func() *Machine { return filled(million, 64, ordered) }},
		{"overwritten", func() *Machine { return overwritten(filled(million, 64, benchKey), benchKey) }},
		{"ascending-overwritten", func() *Machine { return overwritten(filled(million, 64, ordered), ordered) }},
		{"restored", func() *Machine {
			return restored(b, persisted(b, filled(million, 64, benchKey)))
		}},
		{"restored-overwritten", func() *Machine {
			return overwritten(restored(b, persisted(b, filled(million, 64, benchKey))), benchKey)
		}},
	} {
		b.Run(c.name, func(b *testing.B) {
			for b.Loop() {
				before := heapBytes()
				m := c.make()
				b.ReportMetric(float64(heapBytes()-before)/million, "B/key")
				runtime.KeepAlive(m)
			}
		})
	}
}

// overwritten overwrites each of the million keys of m.
func overwritten(m *Machine, key func(int) []byte) *Machine {
	index, _ := m.Applied()
	value := bytes.Repeat([]byte{'w'}, 64)
	for i := range million {
		m.Apply(entry(index+uint64(i)+1, appendPut(nil, &kvv1.PutRequest{Key: key(i), Value: value}, nil)))
	}
	return m
}

func BenchmarkPersist(b *testing.B) {
	v := filled(million, 64, benchKey).TakeSnapshot()
	b.ReportAllocs()
	since := cpu(b)
	for b.Loop() {
		if err := v.Write(io.Discard); err != nil {
			b.Fatal(err)
		}
	}
	reportCPU(b, since, b.N)
}

func BenchmarkRestore(b *testing.B) {
	file := persisted(b, filled(million, 64, benchKey))
	b.SetBytes(int64(len(file)))
	b.ReportAllocs()
	since := cpu(b)
	for b.Loop() {
		restored(b, file)
	}
	reportCPU(b, since, b.N)
}

func BenchmarkHash(b *testing.B) {
	v := filled(million, 64, benchKey).TakeSnapshot()
	b.ReportAllocs()
	since := cpu(b)
	for b.Loop() {
		v.Hash()
	}
	reportCPU(b, since, b.N)
}

// BenchmarkGetMany reads random keys, as many at a time as a message of a busy client has.
func BenchmarkGetMany(b *testing.B) {
	const n, atOnce = 1_000_000, 128
	m := filled(n, 64, benchKey)
	random := rand.New(rand.NewPCG(1, 2))
	keys := make([][]byte, atOnce)
	draw := func() {
		for i := range keys {
			keys[i] = benchKey(random.IntN(n))
		}
	}
	b.Run("one by one", func(b *testing.B) {
		for b.Loop() {
			draw()
			for _, key := range keys {
				m.Get(key)
			}
		}
		b.ReportMetric(float64(b.Elapsed().Nanoseconds())/float64(b.N*atOnce), "ns/key")
	})
	b.Run("together", func(b *testing.B) {
		for b.Loop() {
			draw()
			m.GetMany(keys)
		}
		b.ReportMetric(float64(b.Elapsed().Nanoseconds())/float64(b.N*atOnce), "ns/key")
	})
}

// appendPut appends the command of a put with a request ID, which may be nil.
func appendPut(data []byte, p *kvv1.PutRequest, id *kvv1.RequestID) []byte {
	p.RequestId = id
	data, err := AppendCommand(data, &kvv1.Command{Op: &kvv1.Command_Put{Put: p}})
	if err != nil {
		panic(err)
	}
	return data
}

// BenchmarkAppendPut encodes a put into a log entry without an allocation.
func BenchmarkAppendPut(b *testing.B) {
	put := &kvv1.PutRequest{Key: benchKey(1), Value: bytes.Repeat([]byte{'v'}, 256)}
	id := &kvv1.RequestID{Session: 1 << 60, Sequence: 1 << 20, Acknowledged: 1 << 19, Opened: 1 << 30}
	data := appendPut(nil, put, id)
	b.SetBytes(int64(len(data)))
	b.ReportAllocs()
	for b.Loop() {
		data = appendPut(data[:0], put, id)
	}
}
