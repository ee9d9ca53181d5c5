package etcd_test

import (
	"context"
	"fmt"
	"sync"
	"testing"
	"time"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"google.golang.org/grpc"

	"kv/node/nodetest/testsched"
	"kv/proto/fault"
	kvv1 "kv/proto/kv/v1"
)

// With a quorum round for each, the renewals and the watches would take a minute.
func TestRenewalsAndWatchesShareQuorumRounds(t *testing.T) {
	t.Parallel()
	testsched.Virtual(t, func(t *testing.T) {
		const requests, oneWay, limit = 400, 75 * time.Millisecond, 50 * time.Second
		cluster := newCluster(t, 3)
		first := connect(t, cluster.Node("n1"), nil)
		for id := int64(2); id < 10; id += 2 {
			must(first.LeaseGrant(first.ctx, &pb.LeaseGrantRequest{ID: id, TTL: 100 * id}))
		}
		for _, link := range [][2]string{{"n1", "n2"}, {"n1", "n3"}, {"n2", "n3"}} {
			must(0, cluster.Break(fault.Fault{Kind: fault.Delay, From: link[0], To: link[1], Delay: oneWay}))
		}
		var running sync.WaitGroup
		for _, name := range []string{"n1", "n2"} {
			c := connect(t, cluster.Node(name), nil)
			var cancel context.CancelFunc
			c.ctx, cancel = context.WithTimeout(c.ctx, limit)
			defer cancel()
			running.Go(func() {
				renewals := must(c.LeaseKeepAlive(c.ctx))
				for i := range int64(requests) {
					_ = renewals.Send(&pb.LeaseKeepAliveRequest{ID: i % 10}) // Recv has the error
				}
				_ = renewals.CloseSend()
				for i := range int64(requests) {
					id := i % 10
					resp := must(renewals.Recv())
					expect(t, "ID and TTL", []int64{resp.GetID(), resp.GetTTL()}, []int64{id, 100 * id * (1 - id%2)})
				}
				expect(t, "the end", errOf(renewals.Recv()), "EOF")
			})
			running.Go(func() {
				watches := c.watch()
				for i := range requests { // one after the other, as etcd's client does
					created := watches.create(&pb.WatchCreateRequest{Key: fmt.Append(nil, "k", i)}).next()
					expect(t, "created", []any{created.GetWatchId(), created.GetCreated(), created.GetCanceled()}, []any{i, true, false})
				}
			})
		}
		running.Wait()
	})
}

// delayRenewals delays the renewals of a lease on their way to the leader.
func delayRenewals(lease uint64, delay time.Duration) grpc.DialOption {
	return grpc.WithChainUnaryInterceptor(func(
		ctx context.Context, method string, req, resp any, c *grpc.ClientConn,
		invoke grpc.UnaryInvoker, opts ...grpc.CallOption,
	) error {
		if r, ok := req.(*kvv1.KeepAliveLeaseRequest); ok && r.GetLease() == lease {
			time.Sleep(delay)
		}
		return invoke(ctx, method, req, resp, c, opts...)
	})
}

// If a renewal started only after the one before it, its lease could expire meanwhile.
func TestRenewalDoesNotWaitForAnEarlierOne(t *testing.T) {
	t.Parallel()
	testsched.Virtual(t, func(t *testing.T) {
		const delay, slow, short = 3 * time.Second, 1, 2
		c := connect(t, newCluster(t, 3, delayRenewals(slow, delay)).Node("n2"), nil)
		must(c.LeaseGrant(c.ctx, &pb.LeaseGrantRequest{ID: slow, TTL: 60}))
		must(c.LeaseGrant(c.ctx, &pb.LeaseGrantRequest{ID: short, TTL: 2}))
		renewals := must(c.LeaseKeepAlive(c.ctx))
		leases := []int64{slow, short, short, short, short, short}
		for _, id := range leases {
			_ = renewals.Send(&pb.LeaseKeepAliveRequest{ID: id}) // Recv has the error
			time.Sleep(delay / 5)
		}
		for _, id := range leases {
			resp := must(renewals.Recv())
			expect(t, "ID and whether it is alive", []any{resp.GetID(), resp.GetTTL() > 0}, []any{id, true})
		}
	})
}

// A lease may expire while the answer to its renewal waits for that of an earlier one.
func TestLateAnswerDoesNotConfirmAnExpiredLease(t *testing.T) {
	t.Parallel()
	testsched.Virtual(t, func(t *testing.T) {
		const slow, short = 1, 2
		c := connect(t, newCluster(t, 3, delayRenewals(slow, 6*time.Second)).Node("n2"), nil)
		must(c.LeaseGrant(c.ctx, &pb.LeaseGrantRequest{ID: slow, TTL: 60}))
		must(c.LeaseGrant(c.ctx, &pb.LeaseGrantRequest{ID: short, TTL: 2}))
		renewals := must(c.LeaseKeepAlive(c.ctx))
		for _, id := range []int64{slow, short} {
			_ = renewals.Send(&pb.LeaseKeepAliveRequest{ID: id}) // Recv has the error
			time.Sleep(100 * time.Millisecond)
		}
		time.Sleep(5 * time.Second)
		left := must(c.LeaseTimeToLive(c.ctx, &pb.LeaseTimeToLiveRequest{ID: short}))
		expect(t, "the time that is left", left.GetTTL(), int64(-1))
		must(renewals.Recv())
		expect(t, "the TTL of the answer", must(renewals.Recv()).GetTTL(), int64(0))
	})
}

// etcd's client counts the TTL from the answer, so it must not be promised time that has already passed.
func TestLateAnswerHasTheTimeThatIsLeft(t *testing.T) {
	t.Parallel()
	testsched.Virtual(t, func(t *testing.T) {
		const slow, waiting = 1, 2
		c := connect(t, newCluster(t, 3, delayRenewals(slow, 3500*time.Millisecond)).Node("n2"), nil)
		renewals := must(c.LeaseKeepAlive(c.ctx))
		for _, id := range []int64{slow, waiting} {
			must(c.LeaseGrant(c.ctx, &pb.LeaseGrantRequest{ID: id, TTL: 10}))
			_ = renewals.Send(&pb.LeaseKeepAliveRequest{ID: id}) // Recv has the error
			time.Sleep(100 * time.Millisecond)
		}
		expect(t, "the TTL of the slow renewal", must(renewals.Recv()).GetTTL(), int64(10))
		expect(t, "the TTL of the answer that has waited", must(renewals.Recv()).GetTTL(), int64(7))
	})
}

// The member raises a short TTL to etcd's minimum, and the client goes by the answer.
func TestLeaseHasTheTTLOfItsAnswer(t *testing.T) {
	t.Parallel()
	withScripted(t, func(t *testing.T, c *scripted) {
		for ttl := range int64(4) {
			granted := must(c.LeaseGrant(c.ctx, &pb.LeaseGrantRequest{TTL: ttl}))
			stored, _ := c.machine.Lease(uint64(granted.GetID()))
			expect(t, "a lease must last for the seconds that were promised", stored.TTL.Seconds(), granted.GetTTL())
		}
	})
}
