package client

import (
	"time"

	kvv1 "kv/proto/kv/v1"
)

// maxDelay is how long a message of a watch may wait on its way before it counts as backlog.
const maxDelay = 2 * time.Second

// transit finds out how long the messages of a watch's stream wait on their way. A message is delayed by as much as the
// one before it, plus the time between their arrivals, minus the time between their departures. So the clocks of the
// member and the client need not agree.
type transit struct {
	delay   time.Duration // of the last message, compared with the quickest one
	sent    time.Duration // the last message's elapsed_ms
	arrived time.Time
}

func (t *transit) note(m *kvv1.WatchResponse, arrived time.Time) {
	sent := time.Duration(m.GetElapsedMs()) * time.Millisecond
	if t.sent > 0 { // 0 before the first message, and if the member does not say
		between := sent - t.sent
		drift := between / 100 // otherwise a member's clock that is a little slow would add up to a delay
		t.delay = max(0, t.delay+arrived.Sub(t.arrived)-between-drift)
	}
	t.sent, t.arrived = sent, arrived
}
