package playground

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"kv/client"
	"kv/node"
	"kv/node/nodetest/testsched"
	"kv/node/playground/faultnet"
	"kv/proto/fault"
	kvv1 "kv/proto/kv/v1"
)

// withSlowNewcomer returns a cluster whose only member n1 has 2 MB in 20 values. n2 will join it on a slow link.
func withSlowNewcomer(t *testing.T) (*Cluster, *client.Client) {
	t.Helper()
	c := newCluster(t, 2, func(cfg *node.Config) { cfg.TrailingEntries = 1 })
	cl := dial(t, c, "n1")
	_, err := cl.RemoveMember(testContext(t), "n2")
	must(t, err)
	waitFor(t, c, "n2 to stop", func() bool { return info(c, "n2").State != Running })
	must(t, c.Wipe(testContext(t), "n2"))
	for i := range 20 {
		put(t, cl, fmt.Sprint(i), strings.Repeat("x", 100_000))
	}
	must(t, c.Break(fault.Fault{Kind: fault.Throttle, From: "n1", To: "n2", Rate: 4e6}))
	return c, cl
}

// add adds n2, and returns a channel that is closed once it votes.
func add(t *testing.T, c *Cluster) <-chan struct{} {
	added := make(chan struct{})
	t.Cleanup(func() { <-added })
	go func() {
		defer close(added)
		if _, votes, err := c.Add(testContext(t), "n2"); err != nil || !votes {
			t.Errorf("n2 votes: %t, error %v", votes, err)
		}
	}()
	return added
}

// A learner that lacks few entries but many bytes does not vote yet: writes would stop until it has them.
func TestLearnerLagsInBytes(t *testing.T) {
	t.Parallel()
	testsched.Virtual(t, func(t *testing.T) {
		c, cl := withSlowNewcomer(t)
		_, loaded := c.Hash("n1")
		added := add(t, c)
		waitFor(t, c, "n2 to get a part of the log", func() bool {
			members, err := cl.Members(testContext(t))
			must(t, err)
			i := slices.IndexFunc(members.Members, func(m client.MemberStatus) bool { return m.Name == "n2" })
			if i >= 0 && members.Members[i].Voter && members.Members[i].LastLogIndex+10 < loaded {
				t.Fatalf("it votes with %d of %d entries", members.Members[i].LastLogIndex, loaded)
			}
			return i >= 0 && members.Members[i].LastLogIndex+10 >= loaded
		})
		heal(t, c)
		<-added
	})
}

// The leader keeps the entries that follow a snapshot which is on its way. Otherwise it would have to send the next.
func TestLogIsKeptForALearner(t *testing.T) {
	t.Parallel()
	testsched.Virtual(t, func(t *testing.T) {
		c, cl := withSlowNewcomer(t)
		_, err := cl.Snapshot(testContext(t), "n1", 0)
		must(t, err)
		added := add(t, c)
		waitFor(t, c, "a snapshot on its way", func() bool {
			return slices.ContainsFunc(c.Network().InFlight(), func(m faultnet.Message) bool { return m.Kind == faultnet.Snapshot })
		})
		putMany(t, cl, "later", 5)
		_, err = cl.Snapshot(testContext(t), "n1", 0)
		must(t, err)
		heal(t, c)
		<-added
		sent := slices.DeleteFunc(eventsOf(t, c, cl, "n1"), func(e client.Event) bool { return e.Kind != kvv1.Event_KIND_SNAPSHOT_SENT || e.Err != nil })
		if len(sent) != 1 {
			t.Errorf("snapshots sent: %v", sent)
		}
	})
}
