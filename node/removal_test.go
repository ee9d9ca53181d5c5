package node_test

import (
	"fmt"
	"slices"
	"testing"
	"time"

	"google.golang.org/grpc"
	"google.golang.org/grpc/metadata"

	"kv/internal/dial"
	"kv/node/auth"
	"kv/node/nodetest/testsched"
	kvv1 "kv/proto/kv/v1"
	"kv/proto/kverr"
)

// The removal of n2 was interrupted after its first step, and n3 is down. Without n2, n1 would have no majority.
func TestInterruptedRemovalWaitsUntilItLeavesAMajority(t *testing.T) {
	t.Parallel()
	atSite(t, siteKind{}, func(s *site) {
		s.join("n1", "n2", "n3")
		s.kill("n3")
		n1 := s.nodes["n1"]
		s.must(n1.BeginRemoval(s.ctx, "n2"))
		time.Sleep(5 * time.Second) // the leader tries to complete it
		if err := n1.Ready(s.ctx); err != nil {
			s.Fatalf("the removal has cost the cluster its majority: %v", err)
		}
		s.start("n3")
		for slices.Contains(n1.Voters(), "n2") {
			s.must(s.ctx.Err())
			time.Sleep(time.Second)
		}
	})
}

// The removed n2 still has its certificate, and may call Join to learn of its removal. It asks as a new node would.
func TestRemovedMemberDoesNotJoinAgainWithoutAToken(t *testing.T) {
	t.Parallel()
	atSite(t, siteKind{secured: true}, func(s *site) {
		s.join("n1", "n2")
		n1, id := s.nodes["n1"], s.serverID("n2")
		row := must(api(s.T, s.nodes["n2"]).Status(s.ctx, new(kvv1.StatusRequest))).GetSelf()
		s.remove("n1", "n2")
		s.kill("n2")

		dialer := dial.Dialer{TCP: testsched.TCP(s.T)}
		dialer.TLS = s.keyringOf("n2").ClientTLS(func(auth.Peer) bool { return true })
		conn := must(grpc.NewClient("passthrough:///"+n1.RaftAddress(), dialer.Options()...))
		defer conn.Close()
		clusterID, _ := n1.Cluster()
		ctx := metadata.AppendToOutgoingContext(s.ctx, "kv-cluster", clusterID, "kv-from", id,
			"kv-process", "p@"+row.GetRaftAddress(), kvv1.ProtocolKey, fmt.Sprint(kvv1.ProtocolVersion))
		_, err := kvv1.NewRaftClient(conn).Join(ctx, &kvv1.JoinRequest{Member: row})
		if err == nil {
			s.Fatal("a removed member has joined again with its old certificate alone")
		}
		fails(s.T, "joining without a token", err, kverr.ErrUnauthenticated)
	})
}
