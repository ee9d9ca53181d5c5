package auth_test

import (
	"context"
	"net"
	"net/http"
	"slices"
	"testing"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"

	"kv/node"
	"kv/node/nodetest/testsched"
	kvv1 "kv/proto/kv/v1"
	"kv/proto/kverr"
)

func asLearner(cfg *node.Config) { cfg.Learner = cfg.Name == "n4" }

func TestLearnerThroughEtcdsAPI(t *testing.T) {
	t.Parallel()
	testsched.Virtual(t, func(t *testing.T) {
		c := newCluster(t, asLearner)
		alice := c.user("alice", readWrite("app/"))
		n4 := c.open("n4", c.token(""))
		expect(t, n4.Join(testContext(t), []string{c.follower().KVAddress()}), nil)
		c.catchUp()
		if ok, status := n4.putThroughEtcd(t, alice); !ok || status != http.StatusOK {
			t.Errorf("a put at the learner: %t, status %d", ok, status)
		}
		conn := n4.admin(t)
		got := must(pb.NewKVClient(conn).Range(conn.ctx, &pb.RangeRequest{Key: []byte("app/k")}))
		if got.GetCount() != 1 {
			t.Errorf("a linearizable read at the learner: %v", got)
		}
		web := &http.Transport{DisableKeepAlives: true}
		web.DialTLSContext = func(_ context.Context, _, address string) (net.Conn, error) {
			return dialTLS(t, address, presenting(n4.credentials()))
		}
		ready := must((&http.Client{Transport: web}).Get("https://" + n4.KVAddress() + "/readyz"))
		if ready.Body.Close(); ready.StatusCode != http.StatusOK {
			t.Errorf("/readyz: %s", ready.Status)
		}

		cluster := pb.NewClusterClient(conn)
		members := must(cluster.MemberList(conn.ctx, new(pb.MemberListRequest))).GetMembers()
		promote := &pb.MemberPromoteRequest{ID: members[slices.IndexFunc(members, (*pb.Member).GetIsLearner)].GetID()}
		if _, err := pb.NewClusterClient(n4.as(t, alice)).MemberPromote(conn.ctx, promote); err == nil {
			t.Error("a user who is no admin has promoted the learner")
		}
		must(cluster.MemberPromote(conn.ctx, promote))
		_, err := cluster.MemberPromote(conn.ctx, promote)
		expect(t, rpctypes.Error(err), rpctypes.ErrMemberNotLearner)
		if voters := c.leader().Voters(); len(voters) != 4 {
			t.Errorf("the voters are %v", voters)
		}
	})
}

func TestRefusedLearnerKeepsItsToken(t *testing.T) {
	t.Parallel()
	testsched.Virtual(t, func(t *testing.T) {
		c := newCluster(t, func(cfg *node.Config) { cfg.MaxClusterVersion = kvv1.Version4 })
		n4, at := c.open("n4", c.token("")), []string{c.members[1].KVAddress()}
		expect(t, n4.JoinAs(testContext(t), at, true), kverr.ErrUpgrading)
		expect(t, n4.Join(testContext(t), at), nil)
	})
}
