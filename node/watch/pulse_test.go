package watch

import (
	"context"
	"slices"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	kvv1 "kv/proto/kv/v1"
)

// serve starts a watch, and returns the revisions of the messages that it has sent since the last call.
func serve(ctx context.Context, h *Hub, req *kvv1.WatchRequest) (sent func() []uint64) {
	messages := make(chan uint64, 1000)
	go h.Serve(ctx, req, func(resp *kvv1.WatchResponse) error {
		messages <- resp.GetHeader().GetRevision()
		return nil
	})
	return func() (revisions []uint64) {
		synctest.Wait()
		for len(messages) > 0 {
			revisions = append(revisions, <-messages)
		}
		return revisions
	}
}

func TestProgress(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s, ctx := newStore(t), t.Context()
		var stale atomic.Bool
		s.hub.pulse.cfg.Fresh = func() bool { return !stale.Load() }
		go s.hub.Run(ctx)
		key := []byte("quiet")
		none, often, rare := serve(ctx, s.hub, &kvv1.WatchRequest{Key: key}),
			serve(ctx, s.hub, &kvv1.WatchRequest{Key: key, ProgressMs: 200}),
			serve(ctx, s.hub, &kvv1.WatchRequest{Key: key, ProgressMs: 60_000})
		expect := func(when string, wait time.Duration, want ...int) {
			t.Helper()
			time.Sleep(wait)
			if got := []int{len(none()), len(often()), len(rare())}; !slices.Equal(got, want) {
				t.Errorf("%s: %v messages, want %v", when, got, want)
			}
		}
		expect("at the start", 0, 1, 1, 1)
		expect("in an idle store", time.Minute, 0, 300, 1)

		stale.Store(true)
		expect("without a leader", 2*time.Minute, 0, 0, 0)
		stale.Store(false)
		expect("with a leader again", 100*time.Millisecond, 0, 1, 1)

		for range 10 {
			s.put(1, "other")
			s.hub.Publish()
		}
		time.Sleep(2 * time.Second)
		if got := rare(); !slices.Equal(got, []uint64{s.Revision()}) {
			t.Errorf("a watch whose revision is in the older half of the history has sent %v", got)
		}
	})
}
