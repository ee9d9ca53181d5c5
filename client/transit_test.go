package client

import (
	"testing"
	"time"

	kvv1 "kv/proto/kv/v1"
)

func TestTransitTellsAQueueFromDrift(t *testing.T) {
	const ms = time.Millisecond
	for _, c := range []struct {
		name      string
		messages  int
		sentEvery uint64 // in ms, on the member's clock
		cameEvery time.Duration
		isLate    bool
	}{
		{name: "a slow link", messages: 10, sentEvery: 100, cameEvery: 400 * ms, isLate: true},
		{name: "a slow clock for a week", messages: 600_000, sentEvery: 999, cameEvery: 1000 * ms},
		{name: "a member that tells no time", messages: 10, cameEvery: 1000 * ms},
	} {
		var got transit
		began, m := time.Now(), &kvv1.WatchResponse{ElapsedMs: c.sentEvery}
		got.note(m, began)
		for i := 1; i <= c.messages; i++ {
			m.ElapsedMs += c.sentEvery
			got.note(m, began.Add(time.Duration(i)*c.cameEvery))
		}
		if (got.delay > maxDelay) != c.isLate {
			t.Errorf("%s: the delay is %v", c.name, got.delay)
		}
	}
}
