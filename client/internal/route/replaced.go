package route

import (
	"context"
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
	if !a.onlyOthers(cluster) {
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
	if a.worthRetrying && time.Since(a.otherSince) < wait {
		return nil
	}
	return a.errReplaced()
}

// onlyOthers reports whether another cluster has answered, and the client's own cluster has not. A client that has
// never reached its cluster may only have wrong addresses.
func (a *attempts) onlyOthers(cluster string) bool {
	answered := func(f failure) bool { return !f.isAboutAddress() && !isCutShort(f.err) }
	return cluster != "" && slices.ContainsFunc(a.failures, failure.isOther) &&
		!slices.ContainsFunc(a.failures, answered)
}

// isOther reports whether another cluster seems to be at the address. A new cluster may have a new CA. A node that
// sends advice knows of another cause, such as a mistaken -bootstrap.
func (f failure) isOther() bool {
	return isOneOf(f.err, []error{kverr.ErrClusterMismatch, kverr.ErrUntrusted}) && f.err.Advice == ""
}

func (a *attempts) errReplaced() *kverr.Error {
	const text = "the cluster was replaced, as by kv recover or a restore; connect again and read the current state"
	e := a.failures[slices.IndexFunc(a.failures, failure.isOther)].err
	const advice = "First make sure that the new cluster has your keys, because a node that was started with " +
		"-bootstrap by mistake has none. Then start this program again."
	return e.Withf("%s (%s)", text, a.list(nil)).WithAdvice(advice)
}

type onReplacedKey struct{}

// OnReplaced returns a context whose requests call f with their error if they fail because the cluster seems to be gone
// for good. The error alone does not tell: one stray node causes the same while the cluster has no leader.
func OnReplaced(ctx context.Context, f func(error)) context.Context {
	return context.WithValue(ctx, onReplacedKey{}, f)
}

// reportReplaced calls the function of OnReplaced if that applies to the last error e of a request.
func (a *attempts) reportReplaced(ctx context.Context, e *kverr.Error, cluster string) {
	if f, ok := ctx.Value(onReplacedKey{}).(func(error)); ok && a.onlyOthers(cluster) {
		f(e)
	}
}

// explainReplaced returns the last error e of a request with a deadline, in the words of replaced if they apply. An
// untrusted certificate may also have expired, so it only gets advice.
func (a *attempts) explainReplaced(e *kverr.Error, cluster string) *kverr.Error {
	mismatch := func(f failure) bool { return f.isOther() && f.err.Is(kverr.ErrClusterMismatch) }
	switch {
	case !a.onlyOthers(cluster) || !(failure{err: e}).isOther():
		return e
	case slices.ContainsFunc(a.failures, mismatch):
		return a.errReplaced()
	default:
		return e.WithAdvice("If the cluster was replaced, as by a restore, connect again with credentials for the " +
			"new one. Otherwise check the clocks and the certificates.")
	}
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
