package faultnet

import (
	"math"
	"slices"
	"time"

	"google.golang.org/protobuf/proto"
)

// A message on a throttled link has to be transmitted before its delay begins. The queue of a link has the transmitted
// messages first, then the others in the order in which they were sent.

// headerBytes is about what IP, TCP and gRPC add to a message.
const headerBytes = 80

// sizeOf returns the bytes that a request or a response takes on a link.
func sizeOf(body any) int {
	if encoded, ok := body.(interface{ Len() int }); ok { // forwarded calls
		return headerBytes + encoded.Len()
	}
	m, _ := body.(proto.Message)
	return headerBytes + proto.Size(m)
}

// The connections between two nodes. They share the bandwidth equally, and each transmits one message after another.
const (
	bulkConnection = iota
	heartbeatConnection
	controlConnection
	connections
)

// connection returns the connection that a message takes, as in package transport.
func (m Message) connection() int {
	switch {
	case m.Kind == Snapshot || m.Entries > 0:
		return bulkConnection
	case m.Kind == Heartbeat || m.Kind == Append || m.Kind == Confirm || m.Kind == TimeoutNow:
		return heartbeatConnection
	case m.RPC == "Identify": // it mostly has a connection of its own, so it waits behind no large request
		return heartbeatConnection
	default:
		return controlConnection
	}
}

// transmitting returns the first message of each connection that is not yet transmitted, and how long it takes until
// one of them is.
func (l *link) transmitting() (heads []*pending, next time.Duration) {
	var busy [connections]bool
	least := math.Inf(1)
	for _, p := range l.queue {
		if c := p.connection(); p.unsent > 0 && !busy[c] {
			busy[c], heads, least = true, append(heads, p), min(least, p.unsent)
		}
	}
	if len(heads) == 0 || l.rate == 0 {
		return heads, 0
	}
	return heads, time.Duration(math.Ceil(least * float64(len(heads)) / float64(l.rate) * float64(time.Second)))
}

// transmit accounts for what the link has transmitted since the last call. It must be called before the queue or the
// faults change.
func (l *link) transmit() {
	at, now := l.transmitted, time.Now()
	l.transmitted = now
	if l.cut && l.rate > 0 || len(l.queue) == 0 || l.queue[len(l.queue)-1].unsent == 0 {
		return
	}
	for {
		heads, next := l.transmitting()
		if len(heads) == 0 || next > 0 && !at.Before(now) {
			return
		}
		step := min(next, now.Sub(at))
		at = at.Add(step)
		for _, p := range heads {
			p.unsent -= step.Seconds() * float64(l.rate) / float64(len(heads))
			if p.unsent < 1 || l.rate == 0 {
				l.depart(p, at)
			}
		}
	}
}

// depart begins the delay of a message in the queue that was transmitted at a time. It is due after its own delay, but
// not before the messages that departed earlier.
func (l *link) depart(p *pending, at time.Time) {
	p.unsent, p.due = 0, at.Add(p.delay)
	if p.due.Before(l.lastDue) {
		p.due = l.lastDue
	}
	l.lastDue = p.due
	for i := slices.Index(l.queue, p); i > 0 && l.queue[i-1].unsent > 0; i-- {
		l.queue[i-1], l.queue[i] = p, l.queue[i-1]
	}
}
