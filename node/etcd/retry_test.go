package etcd_test

import (
	"fmt"
	"strings"
	"testing"
	"time"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"

	"kv/node"
	"kv/node/playground"
	"kv/node/testsched"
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
