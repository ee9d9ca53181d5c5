package main

import (
	"io"
	"sync"
	"time"
)

const (
	// maxUnwritten is how many bytes may wait for an output that is not read.
	maxUnwritten = 4 << 20
	// flushTimeout is how long a node that ends waits for such an output.
	flushTimeout = time.Second
)

// output is a writer that never blocks and never fails. A node logs while it holds locks, so it would hang behind a
// full pipe or a terminal that Ctrl-S has stopped. It is safe for concurrent use.
type output struct {
	to io.Writer
	// report is called with the number of writes that were dropped, once there is room again. It may write.
	report func(writes int)

	mu      sync.Mutex // guards what follows
	waiting []byte
	dropped int
	idle    chan struct{} // closed when all is written; nil while nothing is being written
}

func newOutput(to io.Writer) *output { return &output{to: to, report: func(int) {}} }

// Write implements io.Writer.
func (o *output) Write(b []byte) (int, error) {
	o.mu.Lock()
	defer o.mu.Unlock()
	if len(o.waiting) >= maxUnwritten {
		o.dropped++
		return len(b), nil
	}
	o.waiting = append(o.waiting, b...)
	if o.idle == nil {
		o.idle = make(chan struct{})
		go o.drain()
	}
	return len(b), nil
}

// Unwrap is for journal.Prefix.
func (o *output) Unwrap() io.Writer { return o.to }

// drain writes until nothing waits.
func (o *output) drain() {
	for {
		o.mu.Lock()
		text, dropped := o.waiting, o.dropped
		o.waiting, o.dropped = nil, 0
		if len(text) == 0 {
			close(o.idle)
			o.idle = nil
			o.mu.Unlock()
			return
		}
		o.mu.Unlock()
		if dropped > 0 {
			o.report(dropped)
		}
		_, _ = o.to.Write(text) // there is no other place to say that it failed
	}
}

// flush waits until all is written, at most for flushTimeout.
func (o *output) flush() {
	o.mu.Lock()
	idle := o.idle
	o.mu.Unlock()
	if idle == nil {
		return
	}
	select {
	case <-idle:
	case <-time.After(flushTimeout):
	}
}
