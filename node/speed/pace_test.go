package speed

import (
	"testing"
	"testing/synctest"
	"time"
)

func TestGauge(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var g Gauge
		for _, step := range []struct {
			name      string
			heartbeat int // how many, ten a second
			roundTrip time.Duration
			want      time.Duration
		}{
			{"a handshake", 1, 50 * time.Millisecond, 0},
			{"loopback", 3, 100 * time.Microsecond, 0},
			{"a busy moment", 8, 30 * time.Millisecond, 0},
			{"the link has become slow", 16, 32 * time.Millisecond, 2 * time.Millisecond},
			{"another zone", 1, 2 * time.Millisecond, time.Millisecond},
			{"the link has healed", 1, 100 * time.Microsecond, 0},
		} {
			for range step.heartbeat {
				start := time.Now()
				time.Sleep(step.roundTrip)
				g.Note(start)
				time.Sleep(100 * time.Millisecond)
			}
			if got := g.Interval(); got != step.want {
				t.Errorf("%s: the interval is %v, not %v", step.name, got, step.want)
			}
		}
	})
}
