package consensus

import (
	"sync/atomic"
	"time"

	"kv/internal/wait"
)

// doubts notice that calls to the leader get no answer; see blockedleader.go. Reads and forwarded calls travel on
// different connections, so an answer to one kind says nothing about the other kind.
type doubts struct {
	reads, forwards *doubt
	lasting         chan struct{} // a doubt has lasted; buffered by one
}

// newDoubts returns doubts that count once they have lasted for a time.
func newDoubts(after time.Duration) doubts {
	lasting := make(chan struct{}, 1)
	return doubts{newDoubt(after, lasting), newDoubt(after, lasting), lasting}
}

// doubt is shared by all calls of one kind: any call raises it, and any answer dispels it. It is safe for concurrent
// use.
type doubt struct {
	after  time.Duration
	raised atomic.Bool
	timer  *time.Timer
}

func newDoubt(after time.Duration, lasting chan<- struct{}) *doubt {
	d := &doubt{after: after}
	d.timer = time.AfterFunc(after, func() {
		if d.raised.Swap(false) {
			wait.Nudge(lasting)
		}
	})
	d.timer.Stop()
	return d
}

func (d *doubt) raise() {
	if d.raised.CompareAndSwap(false, true) {
		d.timer.Reset(d.after)
	}
}

func (d *doubt) dispel() { d.raised.Store(false) }
