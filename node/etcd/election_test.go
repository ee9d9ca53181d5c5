package etcd_test

import (
	"testing"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"google.golang.org/grpc"
	"google.golang.org/grpc/status"

	"kv/node/etcd/internal/lockpb"
)

func (c etcdClient) election(method string, req, resp any) error {
	return c.conn.Invoke(c.ctx, "/v3electionpb.Election/"+method, req, resp)
}

func (c etcdClient) campaign(name string, lease int64, value string) *lockpb.LeaderKey {
	req := &lockpb.CampaignRequest{Name: []byte(name), Lease: lease, Value: []byte(value)}
	resp := new(lockpb.CampaignResponse)
	must(0, c.election("Campaign", req, resp))
	return resp.GetLeader()
}

func (c etcdClient) proclaim(leader *lockpb.LeaderKey, value string) error {
	req := &lockpb.ProclaimRequest{Leader: leader, Value: []byte(value)}
	return c.election("Proclaim", req, new(lockpb.WriteResponse))
}

func (c etcdClient) resign(leader *lockpb.LeaderKey) {
	must(0, c.election("Resign", &lockpb.ResignRequest{Leader: leader}, new(lockpb.WriteResponse)))
}

func (c etcdClient) observe(name string) grpc.ClientStream {
	stream := must(c.conn.NewStream(c.ctx, &grpc.StreamDesc{ServerStreams: true}, "/v3electionpb.Election/Observe"))
	_ = stream.SendMsg(&lockpb.LeaderRequest{Name: []byte(name)}) // RecvMsg has the error
	return stream
}

// Both leaders have the same lease, and so the same key.
func TestFormerLeaderCannotActForItsSuccessor(t *testing.T) {
	t.Parallel()
	withScripted(t, func(t *testing.T, c *scripted) {
		former := c.campaign("e", 1, "former")
		c.resign(former)
		c.campaign("e", 1, "successor")

		refusal := status.Convert(c.proclaim(former, "late")).Message()
		expect(t, "a former leader must not proclaim", refusal, "election: not leader")
		c.resign(former)
		if c.version("e/1") != 1 {
			t.Error("a former leader has changed or deleted the key of its successor")
		}
	})
}

func TestLeadershipEndsWithItsLease(t *testing.T) {
	t.Parallel()
	withScripted(t, func(t *testing.T, c *scripted) {
		must(0, c.proclaim(c.campaign("proclaimed", 1, "first"), "second"))
		c.campaign("repeated", 1, "first")
		c.campaign("repeated", 1, "second")
		must(c.LeaseRevoke(c.ctx, &pb.LeaseRevokeRequest{ID: 1}))
		for _, key := range []string{"proclaimed/1", "repeated/1"} {
			if c.version(key) != 0 {
				t.Errorf("the leader's key %s has outlived its lease", key)
			}
		}
	})
}

func TestObserverSeesEachLeaderAndNoCandidate(t *testing.T) {
	t.Parallel()
	withScripted(t, func(t *testing.T, c *scripted) {
		leader := c.campaign("e", 1, "first")
		c.nextWatch <- func() { must(0, c.proclaim(leader, "between the read and the watch")) }
		observer := c.observe("e")
		sees := func(want string) {
			t.Helper()
			resp := new(lockpb.LeaderResponse)
			err := observer.RecvMsg(resp)
			if got := string(resp.GetKv().GetValue()); got != want {
				t.Fatalf("an observer must see each value of a leader: got %q, %v, want %q", got, err, want)
			}
		}
		sees("first")
		sees("between the read and the watch")

		elected := make(chan *lockpb.LeaderKey, 1)
		go func() { elected <- c.campaign("e", 2, "successor") }()
		c.awaitVersion("e/2", 1)
		must(0, c.proclaim(leader, "last"))
		c.resign(leader)
		<-elected
		sees("last")
		sees("successor")
	})
}

// After the proclamation, the leader's key has changed later than the candidate's.
func TestLeaderStaysLeaderWhenItProclaims(t *testing.T) {
	t.Parallel()
	withScripted(t, func(t *testing.T, c *scripted) {
		leader := c.campaign("l", 1, "first")
		_, cancel := c.enqueue(2)
		defer cancel()
		must(0, c.proclaim(leader, "second"))
		resp := new(lockpb.LeaderResponse)
		must(0, c.election("Leader", &lockpb.LeaderRequest{Name: []byte("l")}, resp))
		expect(t, "the leader must be the key that was created first", string(resp.GetKv().GetKey()), "l/1")
	})
}
