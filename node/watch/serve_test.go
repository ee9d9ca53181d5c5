package watch

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"testing"
	"testing/synctest"

	"kv/node/bounds"
	kvv1 "kv/proto/kv/v1"
	"kv/proto/kverr"
)

// A watch that needs the history gets each change once, and does not wait for a later change. Its messages say whether
// their revision continues.
func TestServeSendsTheHistoryAtOnce(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		s := newStore(t)
		go s.hub.Run(t.Context())
		s.put(messageBytes/2, "a", "b")
		s.put(messageBytes/2, "c")
		messages := make(chan string, 100)
		go s.hub.Serve(t.Context(), &kvv1.WatchRequest{StartRevision: 2}, func(resp *kvv1.WatchResponse) error {
			keys := ""
			for _, c := range resp.GetChanges() {
				keys += string(c.GetKv().GetKey())
			}
			messages <- fmt.Sprintf("%s@%d more %t", keys, resp.GetHeader().GetRevision(), resp.GetMore())
			return nil
		})
		expect := func(what string, want ...string) {
			t.Helper()
			var got []string
			for synctest.Wait(); len(messages) > 0; {
				got = append(got, <-messages)
			}
			if !slices.Equal(got, want) {
				t.Errorf("%s: got %q, want %q", what, got, want)
			}
		}
		expect("a start in the past", "@1 more false", "a@2 more true", "b@2 more false", "c@3 more false")

		s.put(bounds.WatchBuffer/2, "d", "e")
		s.hub.Publish()
		expect("a revision that does not fit into the buffer", "de@4 more false")

		s.put(messageBytes/2, "f")
		s.put(messageBytes/2, "g")
		s.hub.Publish()
		expect("two revisions that do not fit into a message", "f@5 more false", "g@6 more false")
	})
}

// A watch ends with its call or with the hub, and leaves nothing behind.
func TestServeEnds(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		h := newStore(t).hub
		running, stop := context.WithCancel(t.Context())
		go h.Run(running)
		call, cancel := context.WithCancel(t.Context())
		ended := make(chan error, 2)
		discard := func(*kvv1.WatchResponse) error { return nil }
		for _, ctx := range []context.Context{call, t.Context()} {
			go func() { ended <- h.Serve(ctx, &kvv1.WatchRequest{ProgressMs: 1000}, discard) }()
		}
		expect := func(want error, open int) {
			t.Helper()
			if synctest.Wait(); len(ended) == 0 {
				t.Fatalf("no watch has ended with %v", want)
			}
			if err := <-ended; !errors.Is(err, want) {
				t.Errorf("a watch has ended with %v, want %v", err, want)
			}
			if h.Watches() != open || len(h.pulse.watches) != open {
				t.Errorf("%d watches are open and %d get progress, want %d", h.Watches(), len(h.pulse.watches), open)
			}
		}
		synctest.Wait()
		cancel()
		expect(context.Canceled, 1)
		stop()
		expect(kverr.ErrStopping, 0)
	})
}
