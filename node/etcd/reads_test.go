package etcd_test

import (
	"sync"
	"testing"
	"time"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"

	"kv/node/etcd/internal/lockpb"
	"kv/node/nodetest/testsched"
	"kv/proto/fault"
	"kv/proto/kverr"
)

// linearizableReads returns each call whose answer must be current. They are about the election e and the lease 1.
func linearizableReads(c etcdClient) map[string]func() error {
	one := &pb.RangeRequest{Key: []byte("e/1")}
	all := &pb.RangeRequest{Key: []byte("e/"), RangeEnd: []byte("e0")}
	count := &pb.RangeRequest{Key: one.Key, CountOnly: true}
	txn := &pb.TxnRequest{Success: []*pb.RequestOp{{Request: &pb.RequestOp_RequestRange{RequestRange: one}}}}
	election := &lockpb.LeaderRequest{Name: []byte("e")}
	return map[string]func() error{
		"Range of one key":  func() error { return errOf(c.Range(c.ctx, one)) },
		"Range of a prefix": func() error { return errOf(c.Range(c.ctx, all)) },
		"Range that counts": func() error { return errOf(c.Range(c.ctx, count)) },
		"RangeStream":       func() error { return errOf(must(c.RangeStream(c.ctx, all)).Recv()) },
		"Txn":               func() error { return errOf(c.Txn(c.ctx, txn)) },
		"Leader":            func() error { return c.election("Leader", election, new(lockpb.LeaderResponse)) },
		"Observe":           func() error { return c.observe("e").RecvMsg(new(lockpb.LeaderResponse)) },
		"LeaseKeepAlive":    func() error { return c.renew(1) },
		"LeaseLeases":       func() error { return errOf(c.LeaseLeases(c.ctx, new(pb.LeaseLeasesRequest))) },
		"LeaseTimeToLive": func() error {
			return errOf(c.LeaseTimeToLive(c.ctx, &pb.LeaseTimeToLiveRequest{ID: 1}))
		},
		"MemberList": func() error {
			return errOf(c.MemberList(c.ctx, &pb.MemberListRequest{Linearizable: true}))
		},
	}
}

// The leader n1 and the follower n2 are each cut off. Neither can know whether its state is still current.
func TestIsolatedMemberAnswersNoLinearizableRead(t *testing.T) {
	t.Parallel()
	testsched.Virtual(t, func(t *testing.T) {
		cluster := newCluster(t, 3)
		leader, follower := connect(t, cluster.Node("n1"), nil), connect(t, cluster.Node("n2"), nil)
		leader.grant(1)
		leader.campaign("e", 1, "v")
		for method, read := range linearizableReads(follower) {
			expect(t, method+" with a majority", read(), nil)
		}
		must(0, cluster.Break(fault.Fault{Kind: fault.Partition, Groups: [][]string{{"n1"}, {"n2"}}}))
		var reads sync.WaitGroup
		for role, c := range map[string]etcdClient{"leader": leader, "follower": follower} {
			for method, read := range linearizableReads(c) {
				reads.Go(func() {
					if read() == nil {
						t.Errorf("%s: an isolated %s has answered from a state that may be stale", method, role)
					}
				})
			}
		}
		reads.Wait()
	})
}

// n2 has a slow disk, so n1 and n3 confirm each write before n2 has applied it.
func TestFollowerHidesItsLag(t *testing.T) {
	t.Parallel()
	testsched.Virtual(t, func(t *testing.T) {
		cluster, key := newCluster(t, 3), []byte("k")
		leader, follower := connect(t, cluster.Node("n1"), nil), connect(t, cluster.Node("n2"), nil)
		follower.put("k", "first")
		time.Sleep(time.Second) // until the log is quiet
		must(0, cluster.Break(fault.Fault{Kind: fault.SlowDisk, Node: "n2", Delay: 50 * time.Millisecond}))

		written := follower.put("k", "v")
		read := must(follower.Range(follower.ctx, &pb.RangeRequest{Key: key, Serializable: true}))
		expect(t, "a serializable read must see a write through its member", read.GetHeader().GetRevision(), written)

		written = leader.put("k", "v")
		read = must(follower.Range(follower.ctx, &pb.RangeRequest{Key: key}))
		expect(t, "a linearizable read must see each confirmed write", read.GetHeader().GetRevision(), written)

		written = leader.put("k", "v")
		created := follower.watch().create(&pb.WatchCreateRequest{Key: key}).next()
		expect(t, "a new watch must begin after each confirmed write", created.GetHeader().GetRevision(), written)
	})
}

// A list fails after its first page, with an error after which the member would repeat any other read.
func TestInterruptedRangeReturnsNoKeyTwice(t *testing.T) {
	t.Parallel()
	withScripted(t, func(t *testing.T, c *scripted) {
		c.put("k", "v")
		c.nextListError <- kverr.ErrGrantsChanged
		resp, err := c.Range(c.ctx, &pb.RangeRequest{Key: []byte("a"), RangeEnd: []byte("z")})
		if err == nil && len(resp.GetKvs()) != 1 {
			t.Errorf("a range must fail or have each key once, but has %v", resp.GetKvs())
		}
	})
}
