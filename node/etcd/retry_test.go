package etcd_test

import (
	"fmt"
	"strings"
	"testing"
	"time"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"

	"kv/node"
	"kv/node/fsm"
	"kv/node/nodetest/testsched"
	"kv/node/playground"
	kvv1 "kv/proto/kv/v1"
	"kv/proto/kverr"
)

func TestInterruptedWritesFailAndSomeHappen(t *testing.T) {
	t.Parallel()
	testsched.Virtual(t, func(t *testing.T) {
		cluster := must(playground.Open(testContext(t), playground.Config{FreePorts: true, LikeEtcd: true, Tune: func(c *node.Config) {
			c.ElectionTimeout, c.StallTimeout = 3*time.Second, time.Minute // a call has 11 s
			c.Network = testsched.TCP(t).Network
		}}))
		defer cluster.Close()
		leader := cluster.Leader()
		c := connect(t, cluster.Node(map[string]string{"n1": "n2", "n2": "n3", "n3": "n1"}[leader]), nil)
		must(0, cluster.Kill(c.ctx, leader))
		const writes = 4
		errs := make(chan error, writes)
		for range writes {
			go func() { errs <- errOf(c.Put(c.ctx, &pb.PutRequest{Key: []byte("k")})) }()
		}
		for range writes {
			got := fmt.Sprint(<-errs)
			expect(t, got, strings.Contains(got, "Unavailable desc = etcdserver: request timed out"), true)
		}
		expect(t, "the writes that happened", c.version("k"), writes/2)
	})
}

// loseResult executes a write, but reports that its outcome is unknown.
func loseResult(apply func()) error {
	apply()
	return kverr.ErrLostLeadership
}

// The member repeats each write. A second execution would have another result than the first one.
func TestWriteWhoseResultIsLostIsExecutedOnce(t *testing.T) {
	t.Parallel()
	withScripted(t, func(t *testing.T, c *scripted) {
		const once = " must be executed once"
		key := []byte("k")
		c.nextWrite <- loseResult
		revision := c.put("k", "v")
		expect(t, "Put"+once, c.version("k"), 1)

		c.nextWrite <- loseResult
		put := &pb.RequestOp{Request: &pb.RequestOp_RequestPut{RequestPut: &pb.PutRequest{Key: key}}}
		must(c.Txn(c.ctx, &pb.TxnRequest{Success: []*pb.RequestOp{put}}))
		expect(t, "Txn"+once, c.version("k"), 2)

		c.nextWrite <- loseResult
		expect(t, "DeleteRange"+once, must(c.DeleteRange(c.ctx, &pb.DeleteRangeRequest{Key: key})).GetDeleted(), 1)
		c.nextWrite <- loseResult
		expect(t, "Compact"+once, errOf(c.Compact(c.ctx, &pb.CompactionRequest{Revision: revision})), nil)
		c.nextWrite <- loseResult
		expect(t, "LeaseGrant"+once, errOf(c.LeaseGrant(c.ctx, &pb.LeaseGrantRequest{ID: 9, TTL: 60})), nil)
		c.nextWrite <- loseResult
		expect(t, "LeaseRevoke"+once, errOf(c.LeaseRevoke(c.ctx, &pb.LeaseRevokeRequest{ID: 9})), nil)
	})
}

// The first attempt is executed, and the second is refused. A timeout is etcd's word for an unknown outcome.
func TestRefusedRetryLeavesTheOutcomeUnknown(t *testing.T) {
	t.Parallel()
	withScripted(t, func(t *testing.T, c *scripted) {
		refusals := []*kverr.Error{kverr.ErrSessionUnknown, kverr.ErrOverloaded, kverr.ErrPermissionDenied}
		for _, refusal := range refusals {
			c.nextWrite <- loseResult
			c.nextWrite <- func(func()) error { return refusal }
			key := refusal.Reason
			_, err := c.Put(c.ctx, &pb.PutRequest{Key: []byte(key)})
			expect(t, key+": the outcome must be reported as unknown", err, rpctypes.ErrGRPCTimeout)
			expect(t, key+": the put must be executed once", c.version(key), 1)
		}
	})
}

// The result of a put is lost. Before the retry, so many other clients write that the store forgets the member's
// session.
func TestWriteOfAForgottenSessionIsNotExecutedAgain(t *testing.T) {
	t.Parallel()
	withScripted(t, func(t *testing.T, c *scripted) {
		const keptSessions = 10_000
		var others []byte
		for i := range uint64(keptSessions) {
			put := &kvv1.PutRequest{Key: []byte("other"), RequestId: &kvv1.RequestID{Session: i + 1, Sequence: 1}}
			others = must(fsm.AppendCommand(others, &kvv1.Command{Op: &kvv1.Command_Put{Put: put}}))
		}
		c.nextWrite <- func(apply func()) error {
			apply()
			c.apply(others)
			return kverr.ErrLostLeadership
		}
		_, err := c.Put(c.ctx, &pb.PutRequest{Key: []byte("k")})
		expect(t, "the put must be executed once", c.version("k"), 1)
		expect(t, "the outcome must be reported as unknown", err, rpctypes.ErrGRPCTimeout)
	})
}
