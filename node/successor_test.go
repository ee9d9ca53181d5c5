package node_test

import (
	"testing"

	kvv1 "kv/proto/kv/v1"

	"kv/node/nodetest/testsched"
)

// A voter that has just died has as long a log as the others, and has answered lately.
func TestSuccessorIsAlive(t *testing.T) {
	t.Parallel()
	testsched.Virtual(t, func(t *testing.T) {
		ctx := testContext(t)
		c := newCluster(ctx, t, keepLeader)
		awaitApplied(ctx, t, c)
		if err := c.Kill(ctx, "n2"); err != nil {
			t.Fatal(err)
		}
		resp, err := api(t, c.Node("n1")).TransferLeadership(ctx, new(kvv1.TransferLeadershipRequest))
		if err != nil || resp.GetLeader().GetName() != "n3" {
			t.Errorf("the new leader is %v: %v", resp.GetLeader(), err)
		}
	})
}
