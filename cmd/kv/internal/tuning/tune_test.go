package tuning

import (
	"runtime"
	"testing"
	"time"
)

func TestGCPercent(t *testing.T) {
	t.Parallel()
	for live, want := range map[uint64]int{0: 400, 32 << 20: 400, 64 << 20: 200, 128 << 20: 100, 1 << 30: 100} {
		if got := gcPercent(live, nodeGarbage); got != want {
			t.Errorf("%d live bytes: %d, want %d", live, got, want)
		}
	}
}

// TestAfterCollection: the function is called after each collection until it returns false.
func TestAfterCollection(t *testing.T) {
	t.Parallel()
	calls := make(chan int, 10)
	n := 0
	afterCollection(func() bool {
		n++
		calls <- n
		return n < 3
	})
	for end := time.Now().Add(time.Minute); len(calls) < 3 && time.Now().Before(end); {
		runtime.GC()
	}
	for range 3 {
		runtime.GC()
		time.Sleep(time.Millisecond)
	}
	if len(calls) != 3 {
		t.Errorf("%d calls, want 3", len(calls))
	}
}

func TestIdle(t *testing.T) {
	t.Parallel()
	const mib = 1 << 20
	for name, c := range map[string]struct {
		before, now account
		want        bool
	}{
		"busy":                {account{}, account{allocated: 100 * mib, live: 100 * mib, resident: 300 * mib}, false},
		"much spare memory":   {account{allocated: 100 * mib}, account{allocated: 101 * mib, live: 100 * mib, resident: 300 * mib}, true},
		"little spare":        {account{allocated: 100 * mib}, account{allocated: 101 * mib, live: 10 * mib, resident: 40 * mib}, false},
		"a fifth of the heap": {account{allocated: 100 * mib}, account{allocated: 101 * mib, live: 1000 * mib, resident: 1200 * mib}, false},
	} {
		if got := c.now.idleSince(c.before); got != c.want {
			t.Errorf("%s: %t, want %t", name, got, c.want)
		}
	}
	kept := make([]byte, mib) // a wrong name of a metric would panic only in use
	if m := readAccount(); m.allocated < uint64(len(kept)) || m.resident < m.live {
		t.Errorf("%+v", m)
	}
}
