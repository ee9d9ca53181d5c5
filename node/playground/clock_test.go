package playground

import (
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"kv/client"
	"kv/node/nodetest/testsched"
	"kv/proto/fault"
)

func TestClockRate(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		var c clock
		began := c.Now()
		for _, step := range []struct {
			speed float64
			want  time.Duration // in one second
		}{{1, time.Second}, {10, 10 * time.Second}, {0.5, time.Second / 2}, {1, time.Second}} {
			c.setSpeed(step.speed)
			before := c.Now()
			time.Sleep(time.Second)
			if went := c.Now().Sub(before); went != step.want {
				t.Errorf("at %gx a second took %s", step.speed, went)
			}
		}
		if went := c.Now().Sub(began); went != 12500*time.Millisecond {
			t.Errorf("in total the clock advanced by %s", went)
		}
	})
}

// Only the leader's clock decides when a lease ends.
func TestLeasesUseLeaderClock(t *testing.T) {
	t.Parallel()
	testsched.Virtual(t, func(t *testing.T) {
		c := newCluster(t, 3, nil)
		cl := dial(t, c)
		leader := waitLeader(t, c, "")
		must(t, c.Break(fault.Fault{Kind: fault.Clock, Node: others(c, leader)[0], Speed: FastestClock}))
		lease := func() client.Lease {
			t.Helper()
			g, err := cl.Grant(testContext(t), time.Hour)
			must(t, err)
			leases, err := cl.Leases(testContext(t))
			must(t, err)
			i := slices.IndexFunc(leases, func(l client.Lease) bool { return l.ID == g.ID })
			if i < 0 {
				t.Fatalf("lease %d has ended", g.ID)
			}
			return leases[i]
		}
		began := time.Now()
		first := lease()
		if went := time.Since(began); first.Remaining < time.Hour-went {
			t.Errorf("%s of an hour are left after %s", first.Remaining, went)
		}
		must(t, c.Break(fault.Fault{Kind: fault.Clock, Node: leader, Speed: 100}))
		waitFor(t, c, "two minutes on the leader's clock", func() bool {
			leases, err := cl.Leases(testContext(t))
			must(t, err)
			return len(leases) > 0 && leases[0].Remaining < 58*time.Minute
		})
		if faults := c.Faults(); len(faults) != 2 {
			t.Errorf("the faults are %v", faults)
		}
		must(t, c.Break(fault.Fault{Kind: fault.Clock, Node: leader, Speed: 1}))
		heal(t, c)
		if faults := c.Faults(); len(faults) > 0 {
			t.Errorf("left are %v", faults)
		}
		if err := c.Break(fault.Fault{Kind: fault.Clock, Node: leader, Speed: 0}); err == nil {
			t.Error("a speed of 0 is accepted")
		}
	})
}
