package route

import (
	"slices"
	"time"

	"kv/proto/kverr"
)

// replacedAfter is how long a request without a deadline waits for its cluster while only another one answers at its
// addresses. One member may have been bootstrapped by mistake while the others restart.
const replacedAfter = 3 * time.Second

// replacedAfterSilence is replacedAfter if some addresses do not even refuse a connection: their members may be slow.
const replacedAfterSilence = 30 * time.Second

// replaced is called after a round. It returns an error if the cluster seems to be gone for good: after kv recover or a
// restore there is another cluster at some of its addresses, and nothing at the others.
func (a *attempts) replaced(cluster string) *kverr.Error {
	other := func(f failure) bool { return isOneOf(f.err, []error{kverr.ErrClusterMismatch, kverr.ErrUntrusted}) } // a new cluster has a new CA
	answered := func(f failure) bool { return !f.isAboutAddress() && !isCutShort(f.err) }
	known := cluster != "" // a client that has never reached its cluster may only have wrong addresses
	if !known || !slices.ContainsFunc(a.failures, other) || slices.ContainsFunc(a.failures, answered) {
		a.otherSince = time.Time{}
		return nil
	}
	if a.otherSince.IsZero() {
		a.otherSince = time.Now()
	}
	wait := replacedAfter
	if slices.ContainsFunc(a.failures, func(f failure) bool { return isCutShort(f.err) }) {
		wait = replacedAfterSilence
	}
	if a.useful && time.Since(a.otherSince) < wait {
		return nil
	}
	return a.failures[slices.IndexFunc(a.failures, other)].err.Withf("the cluster was replaced, as by kv recover or a restore; connect again and read the current state (%s)", a.list(nil))
}

// problem returns why a connection fails, or nil. A client that has reached its cluster without TLS does not lack
// credentials: a node of another cluster has taken the address.
func (r *Router) problem(c *conn) *kverr.Error {
	e := c.dialer.Problem()
	if e != nil && e.Is(kverr.ErrUnauthenticated) && r.members.clusterID() != "" {
		return kverr.ErrUntrusted.Withf("%s", e.Text)
	}
	return e
}
