package server

import (
	"sync/atomic"

	"kv/node/speed"
	kvv1 "kv/proto/kv/v1"
	"kv/proto/kverr"
)

// counter is one of the numbers of requests in Counts.
type counter uint8

const (
	uncounted counter = iota
	gets
	lists
	puts
	deletes
	txns
	counters
)

// Counts has the numbers of requests that clients sent to a member, and of those that failed, and how long writes
// took. It is safe for concurrent use; a nil one counts nothing.
type Counts struct {
	requests [counters]atomic.Uint64
	failures map[string]*atomic.Uint64 // see Failures; the map is not modified
	writes   speed.Histogram
}

// NewCounts returns Counts of nothing.
func NewCounts() *Counts {
	c := &Counts{failures: make(map[string]*atomic.Uint64)}
	for _, e := range kverr.Entries() {
		if e != kverr.ErrCanceled { // the client ends each watch and each connection like that
			c.failures[e.Reason] = new(atomic.Uint64)
		}
	}
	return c
}

// Failures returns the numbers of requests that failed, by kverr.Error.Reason. It has all reasons but
// that of ErrCanceled.
func (c *Counts) Failures() map[string]uint64 {
	failures := make(map[string]uint64, len(c.failures))
	for reason, n := range c.failures {
		failures[reason] = n.Load()
	}
	return failures
}

// Writes returns how long the writes took that this member completed as the leader.
func (c *Counts) Writes() *speed.Histogram { return &c.writes }

// Message returns the numbers; nil for a nil one.
func (c *Counts) Message() *kvv1.RequestCounts {
	if c == nil {
		return nil
	}
	n := func(which counter) uint64 { return c.requests[which].Load() }
	return &kvv1.RequestCounts{Gets: n(gets), Lists: n(lists), Puts: n(puts), Deletes: n(deletes), Txns: n(txns), WriteTimes: c.writes.Counts()}
}

// add counts a request.
func (c *Counts) add(which counter) {
	if c != nil && which != uncounted {
		c.requests[which].Add(1)
	}
}

// fail counts a request that failed with err; nil is none.
func (c *Counts) fail(err error) {
	if c == nil || err == nil {
		return
	}
	if n := c.failures[kverr.FromStatus(err).Reason]; n != nil {
		n.Add(1)
	}
}
