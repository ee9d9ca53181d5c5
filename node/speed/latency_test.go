package speed

import (
	"testing"
	"time"
)

func TestHistogram(t *testing.T) {
	t.Parallel()
	var h Histogram
	for took, bucket := range map[time.Duration]int{
		-time.Second: 0, 999 * time.Nanosecond: 0, time.Microsecond: 1, 3 * time.Microsecond: 2,
		4 * time.Microsecond: 3, time.Second: 20, 24 * time.Hour: 30,
	} {
		before, sum := h.Counts(), h.Sum()
		h.Add(took, 2)
		if h.Counts()[bucket] != before[bucket]+2 {
			t.Errorf("%s is not in bucket %d: %v", took, bucket, h.Counts())
		}
		if got := h.Sum() - sum; got != 2*max(took, 0) {
			t.Errorf("two operations of %s add %s to the sum", took, got)
		}
	}
	(*Histogram)(nil).Add(time.Second, 1)
}
