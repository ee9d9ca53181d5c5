package server

import (
	"cmp"
	"context"
	"net"
	"slices"
	"sync"

	"google.golang.org/grpc/peer"

	"kv/node/bounds"
	"kv/proto/kverr"
)

// Bounds limits the requests in flight. A zero field means the default.
type Bounds struct {
	// Requests and ConnRequests are the numbers of requests in the node and on one connection, and
	// likewise of watches. Default: 16,384 and 4096.
	Requests, ConnRequests int
	// Bytes and ConnBytes are their sizes as encoded, with 200 bytes for each condition and operation of a
	// transaction. Default: 256 MiB and 64 MiB.
	Bytes, ConnBytes int
}

// WithDefaults returns b with its zero fields filled in.
func (b Bounds) WithDefaults() Bounds {
	return Bounds{
		Requests:     cmp.Or(b.Requests, 16_384),
		ConnRequests: cmp.Or(b.ConnRequests, 4096),
		Bytes:        cmp.Or(b.Bytes, bounds.Requests),
		ConnBytes:    cmp.Or(b.ConnBytes, bounds.ConnRequests),
	}
}

// class is the priority class of a request.
type class uint8

const (
	// exempt requests are not counted, so that an overloaded member can be inspected.
	exempt class = iota
	// normal requests end by themselves.
	normal
	// priority requests may exceed the bounds by an eighth: an overload must not end the leases of
	// clients that keep them alive.
	priority
	// longLived calls stay until they are canceled. They are counted apart and leave room for requests.
	longLived
	classes
)

// load is what is in flight.
type load struct{ requests, bytes [classes]int }

func (l *load) add(c class, requests, bytes int) {
	l.requests[c] += requests
	l.bytes[c] += bytes
}

// fits reports whether one more request stays within the bounds. One that exceeds the bound in bytes by
// itself fits while there is no other.
func (l *load) fits(c class, bytes, maxRequests, maxBytes int) bool {
	requests, size := l.requests[normal]+l.requests[priority], l.bytes[normal]+l.bytes[priority]
	switch c {
	case longLived:
		requests, size = l.requests[longLived], l.bytes[longLived]
	case priority:
		maxRequests += maxRequests/bounds.PriorityShare + 1
		maxBytes += maxBytes / bounds.PriorityShare
	}
	return requests < maxRequests && (size == 0 || size+bytes <= maxBytes)
}

// Admission refuses requests beyond its bounds with ErrOverloaded, at once and before anything is done.
// Both ports of a node share one. It is safe for concurrent use.
type Admission struct {
	bounds  Bounds
	refused func(error)

	mu    sync.Mutex // guards all below
	node  load
	conns map[net.Addr]*load
}

// NewAdmission returns the admission control of a node. refused is called with the error of each request
// that is refused; it must not block, and may be nil.
func NewAdmission(b Bounds, refused func(error)) *Admission {
	if refused == nil {
		refused = func(error) {}
	}
	return &Admission{bounds: b.WithDefaults(), refused: refused, conns: make(map[net.Addr]*load)}
}

// admit counts the calls of a connection that have no error, until release. It sets the error of those that do not fit.
func (a *Admission) admit(conn net.Addr, calls []*call) {
	a.mu.Lock()
	defer a.mu.Unlock()
	for _, c := range calls {
		if c.err == nil && c.rule.class != exempt {
			c.err = a.count(conn, c.rule.class, c.memory)
			c.admitted = c.err == nil
		}
	}
}

// count counts a request, or refuses it. a.mu is held.
func (a *Admission) count(conn net.Addr, c class, bytes int) error {
	own := a.conns[conn]
	if own == nil {
		own = new(load)
	}
	where := ""
	switch {
	case !own.fits(c, bytes, a.bounds.ConnRequests, a.bounds.ConnBytes):
		where = "connection"
	case !a.node.fits(c, bytes, a.bounds.Requests, a.bounds.Bytes):
		where = "member"
	default:
		a.conns[conn] = own
		own.add(c, 1, bytes)
		a.node.add(c, 1, bytes)
		return nil
	}
	err := kverr.Overloaded("too many requests are in flight on this " + where)
	if c == longLived {
		err = err.Withf("too many watches are open on this %s", where).
			WithAdvice("End other watches, or raise the member's -max-requests or -max-conn-requests.")
	}
	a.refused(err)
	return err
}

// release ends those calls of a connection that were admitted.
func (a *Admission) release(conn net.Addr, calls []*call) {
	if !slices.ContainsFunc(calls, func(c *call) bool { return c.admitted }) {
		return
	}
	a.mu.Lock()
	defer a.mu.Unlock()
	own := a.conns[conn]
	for _, c := range calls {
		if c.admitted {
			own.add(c.rule.class, -1, -c.memory)
			a.node.add(c.rule.class, -1, -c.memory)
		}
	}
	if *own == (load{}) {
		delete(a.conns, conn)
	}
}

// connection identifies the connection of a call: gRPC returns the same address value for all its calls.
func connection(ctx context.Context) net.Addr {
	if p, ok := peer.FromContext(ctx); ok {
		return p.Addr
	}
	return nil
}
