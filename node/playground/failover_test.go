package playground

import (
	"sync/atomic"
	"testing"
	"time"

	"kv/client"
	"kv/node"
	"kv/node/nodetest/testsched"
)

// Followers start an election when the leader's port refuses connections. The heartbeat timeout would
// end long after the test.
func TestFastFailover(t *testing.T) {
	t.Parallel()
	testsched.Virtual(t, func(t *testing.T) {
		var longTimeouts atomic.Bool
		c := newCluster(t, 3, func(cfg *node.Config) {
			if longTimeouts.Load() {
				cfg.HeartbeatTimeout, cfg.ElectionTimeout = time.Hour, time.Hour
			}
		})
		leader := waitLeader(t, c, "")
		longTimeouts.Store(true)
		for _, name := range others(c, leader) {
			must(t, c.Stop(testContext(t), name))
			must(t, c.Start(testContext(t), name))
		}
		cl := dial(t, c)
		put(t, cl, "before", "x")
		for _, name := range others(c, leader) { // both know the leader and have its whole log
			waitFor(t, c, name+" to follow", func() bool {
				got, err := cl.Get(testContext(t), "before", client.Stale(), client.At(kvAddress(c, name)))
				return err == nil && got.KV != nil && got.Leader.Name == leader
			})
		}
		must(t, c.Kill(testContext(t), leader))
		waitLeader(t, c, leader)
		put(t, cl, "after", "x")
	})
}
