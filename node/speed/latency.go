package speed

import (
	"math/bits"
	"sync/atomic"
	"time"
)

// This file counts how long operations take.

// Histogram counts operations by the time that they took. It is safe for concurrent use; a nil one counts nothing.
type Histogram struct {
	// Element i counts those that took less than 2^i µs, and not less than half of that. The last one is for all
	// from 2^29 µs, 9 minutes.
	counts [31]atomic.Uint64
	sum    atomic.Int64 // ns
}

// Add counts n operations that took so long each.
func (h *Histogram) Add(took time.Duration, n int) {
	if h == nil {
		return
	}
	took = max(took, 0)
	h.counts[min(bits.Len64(uint64(took.Microseconds())), len(h.counts)-1)].Add(uint64(n))
	h.sum.Add(int64(took) * int64(n))
}

// Counts returns the numbers of operations: element i has those that took less than 2^i µs, and not less than half
// of that. The last element has all that took longer, too.
func (h *Histogram) Counts() []uint64 {
	counts := make([]uint64, len(h.counts))
	for i := range counts {
		counts[i] = h.counts[i].Load()
	}
	return counts
}

// Sum returns the time of all operations together.
func (h *Histogram) Sum() time.Duration { return time.Duration(h.sum.Load()) }
