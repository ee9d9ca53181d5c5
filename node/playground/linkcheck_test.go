package playground

import (
	"sync"
	"sync/atomic"
	"testing"

	"kv/node/nodetest/testsched"
	"kv/node/portcheck"
	"kv/proto/fault"
)

// Each check of a silent port keeps a connection open for seconds.
func TestChecksOfLinksDoNotPileUp(t *testing.T) {
	t.Parallel()
	testsched.Virtual(t, func(t *testing.T) {
		c, _ := clusterLedByN1(t, 3)
		cl := dial(t, c)
		checkAtOnce := func(requests int) int {
			var tried atomic.Int32
			var calls sync.WaitGroup
			for range requests {
				calls.Go(func() {
					checks, err := cl.CheckLinks(t.Context(), "n2", []string{"n3", "n3"})
					if err != nil || len(checks) > 2 {
						t.Errorf("n2 has tried %v: %v", checks, err)
					}
					if len(checks) > 0 {
						tried.Add(1)
					}
				})
			}
			calls.Wait()
			return int(tried.Load())
		}
		const requests = 20
		tried := checkAtOnce(requests)
		if tried != requests {
			t.Errorf("a link that works was tried for %d of %d requests", tried, requests)
		}
		must(t, c.Break(fault.Fault{Kind: fault.Isolate, Node: "n3"}))
		tried = checkAtOnce(requests)
		if tried != portcheck.MaxRequests {
			t.Errorf("a silent link was tried for %d requests at once, want %d", tried, portcheck.MaxRequests)
		}
	})
}
