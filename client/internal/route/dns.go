package route

import (
	"context"
	"errors"
	"net"
	"net/netip"
	"sync"

	"google.golang.org/grpc/connectivity"

	"kv/proto/kverr"
)

// Resolve waits until DNS has answered for all known addresses, or ctx ends. Each name has Config.Timeout from its
// first use, so one without an answer does not delay every call.
func (r *Router) Resolve(ctx context.Context) {
	var lookups sync.WaitGroup
	defer lookups.Wait()
	for _, address := range r.Addresses() {
		host, _, _ := net.SplitHostPort(address)
		if _, err := netip.ParseAddr(host); err == nil {
			continue
		}
		c, e := r.pool.get(address)
		if e != nil {
			return
		}
		lookups.Go(func() {
			ctx, cancel := context.WithDeadline(ctx, c.created.Add(r.cfg.Timeout))
			defer cancel()
			dialing, stop := context.WithTimeout(ctx, redialTimeout) // gRPC does not tell when it has called the dialer
			defer stop()
			if !r.pool.connect(dialing, address) && c.awaitsDNS() {
				c.dialer.Resolve(ctx)
			}
		})
	}
}

// lateLookup connects to an address, and reports whether DNS has not answered for it after a moment.
func (r *Router) lateLookup(ctx context.Context, address string) bool {
	c, e := r.pool.get(address)
	if _, err := netip.ParseAddrPort(address); e != nil || err == nil {
		return false
	}
	ctx, cancel := context.WithTimeout(ctx, redialTimeout)
	defer cancel()
	return !r.pool.connect(ctx, address) && c.awaitsDNS()
}

func (c *conn) awaitsDNS() bool { return isLookup(c.dialer.Problem()) }

// isLookup reports whether the problem of a connection, which may be nil, is that DNS has not answered yet.
func isLookup(problem *kverr.Error) bool {
	return problem != nil && errors.Is(problem, kverr.ErrTimeout)
}

// lookupProblem returns the problem of the first seed that waits for DNS, or nil.
func (r *Router) lookupProblem() *kverr.Error {
	for _, address := range r.members.seeds {
		if c, e := r.pool.get(address); e == nil && c.awaitsDNS() {
			return c.dialer.Problem()
		}
	}
	return nil
}

// errSlowDNS is the cause of a timeout during a lookup.
var errSlowDNS = kverr.Advise(errors.New("the request was not sent"),
	"Check the name servers, or wait longer with -timeout.")

// followDNS closes a connection whose name has another address by now, and reports whether it did. It is for one that
// leads to the wrong node, which would keep it open for ever.
func (r *Router) followDNS(ctx context.Context, c *conn) bool {
	if c.grpc.GetState() != connectivity.Ready || !c.dialer.Resolve(ctx) {
		return false
	}
	c.checked.Store(false)
	r.cfg.Etcd.ForgetOther(c.address, r.members.clusterID())
	ctx, cancel := context.WithTimeout(ctx, redialTimeout)
	defer cancel()
	c.grpc.WaitForStateChange(ctx, connectivity.Ready) // until then, gRPC would send on the closed connection
	return true
}

// unlessMoved returns e, the error of an attempt, unless it is from a wrong node to which DNS no longer leads. Then the
// address is worth another attempt.
func (r *Router) unlessMoved(ctx context.Context, c *conn, e *kverr.Error) *kverr.Error {
	if isOneOf(e, wrongAddress) && r.followDNS(ctx, c) && e.Outcome == kverr.NotDone {
		return kverr.ErrLostConnection.Withf("the address of %s in DNS has changed", c.address).WithOutcome(kverr.NotDone)
	}
	return e
}
