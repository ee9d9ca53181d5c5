package auth_test

import (
	"context"
	"sync/atomic"
	"testing"

	"google.golang.org/grpc"

	"kv/node"
	"kv/node/nodetest/testsched"
	kvv1 "kv/proto/kv/v1"
	"kv/proto/kverr"
)

// The node asks a follower, which forwards the request and names an old release in the leader's answer.
func TestNodeJoinsOldLeaderOnlyAfterItsUpgrade(t *testing.T) {
	t.Parallel()
	testsched.Virtual(t, func(t *testing.T) {
		var upgraded atomic.Bool
		nameOldRelease := func(
			ctx context.Context, method string, req, resp any, conn *grpc.ClientConn,
			invoke grpc.UnaryInvoker, options ...grpc.CallOption,
		) error {
			err := invoke(ctx, method, req, resp, conn, options...)
			answer, _ := resp.(*kvv1.EnrollResponse)
			for _, row := range answer.GetMembers() {
				if row.GetName() == answer.GetHeader().GetLeader().GetName() && !upgraded.Load() {
					row.Version = "0.10.7"
				}
			}
			return err
		}
		c := newCluster(t, func(cfg *node.Config) {
			cfg.DialOptions = []grpc.DialOption{grpc.WithChainUnaryInterceptor(nameOldRelease)}
		})
		ctx, follower := testContext(t), []string{c.follower().KVAddress()}
		n4 := c.open("n4", c.token(""))
		expect(t, n4.Join(ctx, follower), kverr.ErrVersion)

		upgraded.Store(true)
		c.kill(n4)
		c.start(n4)
		expect(t, n4.Join(ctx, follower), nil) // with the same token
		expect(t, n4.AwaitVoter(ctx), nil)
	})
}
