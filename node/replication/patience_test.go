package replication

import (
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/hashicorp/raft"

	kvv1 "kv/proto/kv/v1"
)

// lonelyLeader returns a leader of term 2 and its follower, which answers heartbeats during the times given as pairs of
// start and end. The leader is deposed at a time.
func lonelyLeader(deposed time.Duration, answers ...time.Duration) (*Replicator, *follower) {
	began := time.Now()
	r := New(Config{ID: "n1", HeartbeatTimeout: time.Second, Member: fakeMember{leader: func() (uint64, raft.ServerID) {
		if time.Since(began) >= deposed {
			return 3, "n3"
		}
		return 2, "n1"
	}}})
	f := r.followers.in(2, "n2")
	for ; len(answers) > 0; answers = answers[2:] {
		for at := answers[0]; at < answers[1]; at += 500 * time.Millisecond {
			time.AfterFunc(at, func() { f.answered(&kvv1.AppendEntriesRequest{Term: 2}, nil) })
		}
	}
	return r, f
}

func TestWatchdog(t *testing.T) {
	t.Parallel()
	const s = time.Second
	for name, tc := range map[string]struct{ patience, answersFor, deposed, want time.Duration }{
		"small message":             {0, 200 * s, forever, 5 * s},
		"a megabyte":                {TimeToSend(1 << 20), 200 * s, forever, 69 * s},
		"the follower falls silent": {forever, 101 * s, forever, 105 * s},
		"the leader is deposed":     {forever, 200 * s, 12 * s, 15 * s},
	} {
		synctest.Test(t, func(t *testing.T) {
			var gaveUp atomic.Int64
			began := time.Now()
			r, f := lonelyLeader(tc.deposed, 0, tc.answersFor)
			w := r.newWatchdog(f, func() { gaveUp.Store(int64(time.Since(began))) })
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
		r, f := lonelyLeader(forever)
		w := r.newWatchdog(f, func() { gaveUp <- time.Now() })
		for _, want := range []time.Duration{5, 10, 20, 40, 69} {
			began := time.Now()
			w.expect(5*time.Second, TimeToSend(1<<20))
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
			r, f := lonelyLeader(tc.deposed, 90*s, 92*s)
			resent := time.Duration(0)
			r.awaitReturn(t.Context(), f, func() { resent++ })
			if resent != tc.want/(5*s) {
				t.Errorf("%s: the entries were sent %d times meanwhile", name, resent)
			}
			if late := time.Since(began) - tc.want; late < 0 || late > s/10 {
				t.Errorf("%s: held back for %v", name, time.Since(began))
			}
		})
	}
}
