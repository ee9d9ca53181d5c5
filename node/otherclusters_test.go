package node_test

import (
	"os"
	"slices"
	"testing"
	"time"

	"google.golang.org/grpc"

	"kv/node"
	"kv/node/nodetest/testsched"
)

// expectOthers checks which other clusters some nodes report, each given by one of its nodes.
func (s *site) expectOthers(reporters []*node.Node, others ...*node.Node) {
	s.Helper()
	var want []string
	for _, other := range others {
		id, _ := other.Cluster()
		want = append(want, id)
	}
	for _, n := range reporters {
		var got []string
		for _, other := range n.Stats().Status.GetOtherClusters() {
			got = append(got, other.GetClusterId())
		}
		if !slices.Equal(got, want) {
			s.Errorf("%s at %s reports the other clusters %q, want %q", n.Name(), n.KVAddress(), got, want)
		}
	}
}

func (s *site) running(names ...string) (nodes []*node.Node) {
	for _, name := range names {
		nodes = append(nodes, s.nodes[name])
	}
	return nodes
}

// A copy of n1 is recovered, and then the whole old site returns. Both sides say so, until one of them is stopped.
func TestBothClustersReportTheOther(t *testing.T) {
	testsched.Slow(t)
	atSites(t, func(s *site) {
		copied := s.drill()
		s.start("n1")
		s.awaitServing("n2")
		time.Sleep(time.Minute) // longer than a report lasts by itself
		s.put("n2", "old")
		s.expectOthers(s.running("n2", "n3"), copied)
		s.expectOthers([]*node.Node{copied}, s.nodes["n2"])

		copied.Kill()
		time.Sleep(40 * time.Second)
		s.expectOthers(s.running("n1", "n2", "n3"))
	})
}

// The old members have removed the lost n1 before they hear of its recovered copy. They go on, and report it.
func TestSuccessorOfFormerMemberIsReported(t *testing.T) {
	testsched.Slow(t)
	atSites(t, func(s *site) {
		s.join("n1", "n2", "n3")
		s.kill("n1", "n2", "n3")
		s.recoverCopy("n1", "n9")
		s.start("n2", "n3")
		s.remove("n2", "n1")
		copied := s.startCopy("n9")
		s.expectRunning("n2", "n3")
		s.put("n2", "old")
		s.expectOthers(s.running("n2", "n3"), copied)
		s.expectOthers([]*node.Node{copied}, s.nodes["n2"])
	})
}

func TestTwoRecoveriesReportEachOther(t *testing.T) {
	atSites(t, func(s *site) {
		s.join("n1", "n2")
		s.kill("n1", "n2")
		s.must(s.recover("n1"))
		s.must(s.recover("n2"))
		s.start("n1", "n2")
		s.expectRunning("n1", "n2")
		s.expectOthers(s.running("n1"), s.nodes["n2"])
		s.expectOthers(s.running("n2"), s.nodes["n1"])
	})
}

// After three hours, the recovered cluster calls less than once a minute. The report lasts from one call to the next,
// also across a restart.
func TestRareCallsKeepTheReport(t *testing.T) {
	testsched.Slow(t)
	t.Parallel()
	atSite(t, siteKind{}, func(s *site) {
		s.join("n1", "n2")
		s.kill("n1", "n2")
		s.recoverCopy("n1", "n9")
		time.Sleep(3 * time.Hour)
		s.ctx = testContext(s.T)
		s.start("n1", "n2")
		copied := s.startCopy("n9")
		time.Sleep(meetingTime)
		copied.Kill()
		s.kill("n2")
		s.start("n2")
		time.Sleep(2 * time.Minute)
		s.expectOthers(s.running("n2"), copied)
		time.Sleep(2 * time.Minute)
		s.expectOthers(s.running("n2"))
	})
}

// Only the survivor itself ends the state of a member that is given up, not whatever else answers at its address.
func TestStrangerAtTheSurvivorsAddress(t *testing.T) {
	t.Parallel()
	atSite(t, siteKind{}, func(s *site) {
		s.drill()
		l, err := testsched.TCP(s.T).Listen("127.0.0.1:9001")
		s.must(err)
		server := grpc.NewServer() // it does not know CompareLogs
		go server.Serve(l)
		s.expectGivenUp("n2", "n3")
		server.Stop()

		s.must(os.RemoveAll(s.dir("n1")))
		namesake := s.config("n1")
		namesake.Bootstrap = true
		s.open(namesake)
		s.expectGivenUp("n2", "n3")
	})
}
