package consensus

import (
	"context"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/hashicorp/raft"

	"kv/node/clock"
	"kv/node/fsm"
	"kv/node/nodetest/testsched"
	kvv1 "kv/proto/kv/v1"
)

const (
	roundTrip = 32 * time.Millisecond
	interval  = 2 * time.Millisecond
)

// underLoad starts a request every 170 µs for a while, and returns how long the slowest took.
func underLoad(request func()) (slowest time.Duration) {
	var requests sync.WaitGroup
	var mu sync.Mutex
	for range 1000 {
		time.Sleep(170 * time.Microsecond)
		requests.Go(func() {
			start := time.Now()
			request()
			mu.Lock()
			defer mu.Unlock()
			slowest = max(slowest, time.Since(start))
		})
	}
	requests.Wait()
	return slowest
}

// A read gets the index of a fetch that started after it, and does not wait for the fetch before.
func TestFetchesOverlap(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		b := newReadBatcher(func(context.Context) (uint64, error) {
			defer time.Sleep(roundTrip)
			return uint64(time.Now().UnixNano()), nil
		})
		go b.run(t.Context())
		read := func() {
			began := time.Now()
			if fetched, err := b.index(t.Context()); err != nil || fetched < uint64(began.UnixNano()) {
				t.Errorf("a read at %d got the fetch at %d: %v", began.UnixNano(), fetched, err)
			}
		}
		underLoad(read) // the batcher learns the round trip
		if slowest := underLoad(read); slowest > roundTrip+interval {
			t.Errorf("a read took %v", slowest)
		}
	})
}

// A write does not wait for the round trip of an earlier one, and without a majority the entries are still bounded.
func TestEntriesOverlap(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		b := newBatcher(func(data []byte) raft.ApplyFuture {
			committed := make(chan struct{})
			time.AfterFunc(roundTrip, func() { close(committed) })
			return future{until: committed, command: data}
		}, same, none, new(steps))
		b.pace = func() time.Duration { return interval }
		go b.run(t.Context())
		if slowest := underLoad(func() { _, _ = b.ProposeOwn(t.Context(), []byte{1}) }); slowest > roundTrip+interval {
			t.Errorf("a write took %v", slowest)
		}
	})
	for pace, want := range map[time.Duration]int{0: MaxInFlight, interval: MaxInFlightFar} {
		synctest.Test(t, func(t *testing.T) {
			e := newEntries()
			defer close(e.release)
			b := newBatcher(e.propose, same, none, new(steps))
			b.pace = func() time.Duration { return pace }
			go b.run(t.Context())
			underLoad(func() { b.ProposeBatch(&Batch{Data: []byte{1}, Ends: []int{1}, Done: func([]fsm.Result, error) {}}) })
			if len(e.proposed) != want {
				t.Errorf("%d entries wait for a majority, not %d", len(e.proposed), want)
			}
		})
	}
}

func TestProgressOfALearner(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		var l learners
		for _, step := range []struct {
			name  string
			after time.Duration
			match uint64
			want  int64
		}{
			{"what it had before", 0, 60, 0},
			{"a fast link", 250 * time.Millisecond, 70, 10_000},
			{"asked again", 0, 70, 10_000},
			{"no progress", 2 * time.Second, 70, 0},
			{"a slow link", 2 * time.Second, 71, 250},
		} {
			time.Sleep(step.after)
			if got := l.received("n2", step.match, time.Second, func(after, upTo uint64) int64 { return int64(upTo-after) * 1000 }); got != step.want {
				t.Errorf("%s: %d bytes, not %d", step.name, got, step.want)
			}
		}
	})
}

// The time before a pause does not count, not even in the moment after it.
func TestWakefulness(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		w := &wakefulness{cfg: &Config{HeartbeatTimeout: time.Second, Clock: new(clock.Clock)}}
		runFor := func(d time.Duration) {
			ctx, cancel := context.WithTimeout(t.Context(), d)
			defer cancel()
			w.run(ctx)
		}
		expect := func(when string, want time.Duration) {
			if got := time.Since(w.look(false)); got != want {
				t.Errorf("%s: awake for %v, not %v", when, got, want)
			}
		}
		runFor(3 * time.Second)
		expect("while running", 3*time.Second)
		time.Sleep(2 * time.Second)
		expect("right after a freeze", 0)
		runFor(time.Second)
		expect("a second later", time.Second)
		w.cfg.Clock.Pause()
		runFor(1100 * time.Millisecond)
		w.cfg.Clock.Resume()
		expect("after a pause of the clock", 100*time.Millisecond)
	})
}

// After a short pause of the member or of its machine, the timeout is whole for a minute. A long pause is not counted
// as silence, so it need not change the timeout.
func TestTimeoutAfterAPause(t *testing.T) {
	t.Parallel()
	const half = 500 * time.Millisecond
	for gap, want := range map[time.Duration]time.Duration{
		290 * time.Millisecond: half, 310 * time.Millisecond: time.Second, 2 * time.Second: half,
	} {
		testsched.Virtual(t, func(t *testing.T) {
			m := newMember(t, "n1")
			m.cfg.HeartbeatTimeout, m.cfg.ElectionTimeout, m.cfg.adaptive = time.Second, time.Second, true
			m.start(t)
			f := &failover{m.Consensus.cfg, m.library, m.info}
			timeoutAfter := func(d time.Duration) time.Duration {
				time.Sleep(d)
				heartbeat := &kvv1.AppendEntriesRequest{Term: 1 + m.info.Term(), Caller: &kvv1.Caller{
					ProtocolVersion: 3, Id: []byte("n2"), Addr: []byte("n2"),
				}}
				if _, err := m.library.replicator.HandleAppend(t.Context(), heartbeat); err != nil {
					t.Fatal(err)
				}
				return f.timeout()
			}
			time.Sleep(time.Second)
			m.awake.mu.Lock()
			m.awake.tick = time.Now().Add(-gap)
			m.awake.mu.Unlock()
			m.awake.look(true)
			if got := timeoutAfter(calmAfter - time.Second); got != want {
				t.Errorf("after a gap of %v, the timeout is %v, want %v", gap, got, want)
			}
			if got := timeoutAfter(2 * time.Second); got != half {
				t.Errorf("a minute after a gap of %v, the timeout is %v", gap, got)
			}
		})
	}
}

// A candidate that was not paused keeps its half timeout. So a voter must not report its own short pause as silence.
func TestShortPauseIsNoSilence(t *testing.T) {
	t.Parallel()
	testsched.Virtual(t, func(t *testing.T) {
		m := newMember(t, "n1")
		m.cfg.HeartbeatTimeout, m.cfg.ElectionTimeout, m.cfg.adaptive = time.Second, time.Second, true
		m.start(t)
		time.Sleep(time.Second)
		heartbeat := &kvv1.AppendEntriesRequest{Term: 1 + m.info.Term(), Caller: &kvv1.Caller{
			ProtocolVersion: 3, Id: []byte("n2"), Addr: []byte("n2"),
		}}
		if _, err := m.library.replicator.HandleAppend(t.Context(), heartbeat); err != nil {
			t.Fatal(err)
		}
		time.Sleep(550 * time.Millisecond) // a pause of 400 ms begins 150 ms after the heartbeat
		m.awake.mu.Lock()
		m.awake.tick = time.Now().Add(-400 * time.Millisecond)
		m.awake.mu.Unlock()
		if got := m.info.silence(); got >= 500*time.Millisecond {
			t.Errorf("right after the pause, the silence is %v", got)
		}
		m.awake.look(true)
		time.Sleep(250 * time.Millisecond)
		if got := m.info.silence(); got != 800*time.Millisecond {
			t.Errorf("800 ms after the heartbeat, the silence is %v", got)
		}
	})
}
