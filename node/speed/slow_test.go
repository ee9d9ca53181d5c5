package speed

import (
	"testing"
	"testing/synctest"
	"time"
)

func TestDisk(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const fast, slow = time.Millisecond, 700 * time.Millisecond
		var d Disk
		for i, step := range []struct{ sync, thenWait, want time.Duration }{
			{fast, 0, 0},
			{slow, time.Hour, slow}, // also between writes
			{fast, 0, 0},
			{slow, 0, slow},
			{fast, time.Second, slow},
			{fast, syncMemory, 0},
		} {
			d.Note(step.sync)
			time.Sleep(step.thenWait)
			if got := d.Sync(); got != step.want {
				t.Errorf("step %d: the slow sync took %v, want %v", i, got, step.want)
			}
		}
	})
}

func TestLink(t *testing.T) {
	var l Link
	for i, step := range [][2]time.Duration{
		{time.Minute, 0},
		{2 * time.Second, 0},
		{time.Second, time.Second},
		{3 * time.Second, time.Second},
		{time.Millisecond, 0},
	} {
		l.Note(step[0])
		if got := l.RoundTrip(); got != step[1] {
			t.Errorf("step %d: the slow round trip took %v, want %v", i, got, step[1])
		}
	}
}
