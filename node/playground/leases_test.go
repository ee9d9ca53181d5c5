package playground

import (
	"sync"
	"testing"
	"time"

	"kv/client"
	"kv/node/nodetest/testsched"
)

// A list of leases that needs several responses is complete.
func TestListManyLeases(t *testing.T) {
	t.Parallel()
	testsched.Virtual(t, func(t *testing.T) {
		const n = 2100 // a response has up to 1000
		c := newCluster(t, 1, nil)
		cl := dial(t, c)
		var granted sync.WaitGroup
		for range 50 {
			granted.Go(func() {
				for range n / 50 {
					if _, err := cl.Grant(testContext(t), time.Hour); err != nil {
						t.Error(err)
					}
				}
			})
		}
		granted.Wait()
		leases, err := cl.Leases(testContext(t))
		must(t, err)
		if len(leases) != n {
			t.Fatalf("%d leases, want %d", len(leases), n)
		}
		for i, l := range leases {
			if l.ID != client.LeaseID(i+1) || l.TTL != time.Hour || l.Remaining <= 0 {
				t.Fatalf("lease %d is %+v", i, l)
			}
		}
	})
}
