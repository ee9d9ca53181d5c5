package transport

import (
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/hashicorp/raft"

	kvv1 "kv/proto/kv/v1"
)

// leaderWithoutPort is the transport of a leader of term 2, whose follower n2 answers heartbeats during the times given
// as pairs of start and end. It is deposed at a time.
func leaderWithoutPort(t *testing.T, deposed time.Duration, answers ...time.Duration) *Transport {
	began := time.Now()
	tr := &Transport{cfg: Config{LocalID: "n1", HeartbeatTimeout: time.Second}}
	tr.cfg.Address = func(raft.ServerID) raft.ServerAddress { return "a:1" }
	tr.cfg.Leader = func() (uint64, raft.ServerID) {
		if time.Since(began) >= deposed {
			return 3, "n3"
		}
		return 2, "n1"
	}
	tr.calls.renew()
	t.Cleanup(tr.calls.close)
	for ; len(answers) > 0; answers = answers[2:] {
		for at := answers[0]; at < answers[1]; at += 500 * time.Millisecond {
			time.AfterFunc(at, func() { tr.followers.answered("n2", &kvv1.AppendEntriesRequest{Term: 2}, nil) })
		}
	}
	return tr
}

func TestWatchdog(t *testing.T) {
	t.Parallel()
	const s = time.Second
	for name, tc := range map[string]struct{ patience, answersFor, deposed, want time.Duration }{
		"small message":             {0, 200 * s, forever, 5 * s},
		"a megabyte":                {timeToSend(1 << 20), 200 * s, forever, 69 * s},
		"the follower falls silent": {forever, 101 * s, forever, 105 * s},
		"the leader is deposed":     {forever, 200 * s, 12 * s, 15 * s},
	} {
		synctest.Test(t, func(t *testing.T) {
			var gaveUp atomic.Int64
			began := time.Now()
			w := leaderWithoutPort(t, tc.deposed, 0, tc.answersFor).newWatchdog(new(peer), "n2", 2, func() { gaveUp.Store(int64(time.Since(began))) })
			w.expect(5*s, tc.patience)
			time.Sleep(time.Hour)
			if got := time.Duration(gaveUp.Load()); got != tc.want {
				t.Errorf("%s: given up after %v, not %v", name, got, tc.want)
			}
		})
	}
}

// A message that keeps heartbeats from arriving in time gets through after some attempts.
func TestPatienceGrowsWithSetbacks(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		gaveUp := make(chan time.Time, 1)
		w := leaderWithoutPort(t, forever).newWatchdog(new(peer), "n2", 2, func() { gaveUp <- time.Now() })
		for _, want := range []time.Duration{5, 10, 20, 40, 69} {
			began := time.Now()
			w.expect(5*time.Second, timeToSend(1<<20))
			if got := (<-gaveUp).Sub(began); got != want*time.Second {
				t.Errorf("given up after %v, not %d s", got, want)
			}
		}
	})
}

// Raft gets one failure for an outage of any length, and gets it when it is worth trying again.
func TestFailureIsHeldBack(t *testing.T) {
	t.Parallel()
	const s = time.Second
	for name, tc := range map[string]struct{ deposed, want time.Duration }{
		"the follower returns":  {forever, 90 * s},
		"the leader is deposed": {20 * s, 20 * s},
	} {
		synctest.Test(t, func(t *testing.T) {
			began := time.Now()
			tr, resent := leaderWithoutPort(t, tc.deposed, 90*s, 92*s), time.Duration(0)
			tr.limits.append = 5 * s
			tr.awaitReturn(t.Context(), "n2", 2, func() { resent++ })
			if resent != tc.want/(5*s) {
				t.Errorf("%s: the entries were sent %d times meanwhile", name, resent)
			}
			if late := time.Since(began) - tc.want; late < 0 || late > s/10 {
				t.Errorf("%s: held back for %v", name, time.Since(began))
			}
		})
	}
}
