package route

import (
	"errors"
	"slices"
	"time"

	"kv/proto/kverr"
)

// replacedAfter is how long a request without a deadline waits for its cluster while only another one answers at its
// addresses. One member may have been bootstrapped by mistake while the others restart.
const replacedAfter = 3 * time.Second

// replaced is called after a round. It returns an error if the cluster seems to be gone for good: after kv recover or a
// restore there is another cluster at some of its addresses, and nothing at the others.
func (a *attempts) replaced() *kverr.Error {
	other := func(f failure) bool { return errors.Is(f.err, kverr.ErrClusterMismatch) }
	answered := func(f failure) bool { return !f.isAboutAddress() && !isCutShort(f.err) }
	if !slices.ContainsFunc(a.failures, other) || slices.ContainsFunc(a.failures, answered) {
		a.otherSince = time.Time{}
		return nil
	}
	if a.otherSince.IsZero() {
		a.otherSince = time.Now()
	}
	if a.useful && time.Since(a.otherSince) < replacedAfter {
		return nil
	}
	return kverr.ErrClusterMismatch.Withf("the cluster was replaced, as by kv recover or a restore; connect again and read the current state (%s)", a.list(nil))
}
