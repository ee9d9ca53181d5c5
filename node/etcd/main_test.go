package etcd_test

import (
	"context"
	"crypto/tls"
	"fmt"
	"testing"
	"time"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"go.uber.org/goleak"
	"google.golang.org/grpc"

	"kv/internal/dial"
	"kv/node"
	"kv/node/nodetest/testsched"
	"kv/node/playground"
)

// These tests cover what others cannot: TestSameAnswers in examples/versus compares answers with those of etcd, and
// examples/etcd runs the tests of etcd and Kubernetes.

func TestMain(m *testing.M) {
	testsched.UseMemoryDir()
	testsched.SkipSyncs()
	testsched.CollectLess()
	goleak.VerifyTestMain(m)
}

func must[T any](v T, err error) T {
	if err != nil {
		panic(err)
	}
	return v
}

func errOf[T any](_ T, err error) error { return err }

// expect compares two values as they are printed.
func expect(t *testing.T, what string, got, want any) {
	t.Helper()
	if fmt.Sprint(got) != fmt.Sprint(want) {
		t.Errorf("%s: %.500s, want %v", what, fmt.Sprint(got), want)
	}
}

func testContext(t testing.TB) context.Context {
	ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
	t.Cleanup(cancel)
	return ctx
}

func newCluster(t *testing.T, nodes int, options ...grpc.DialOption) *playground.Cluster {
	c := must(playground.Open(testContext(t), playground.Config{Nodes: nodes, Dir: t.TempDir(), FreePorts: true, Tune: func(c *node.Config) {
		c.StallTimeout, c.Network = time.Minute, testsched.TCP(t).Network
		c.DialOptions = append(c.DialOptions, options...)
	}}))
	t.Cleanup(func() { c.Close() })
	return c
}

// etcdClient has etcd's services, without the retries of etcd's client.
type etcdClient struct {
	pb.KVClient
	pb.WatchClient
	pb.LeaseClient
	pb.ClusterClient
	pb.MaintenanceClient
	conn *grpc.ClientConn
	ctx  context.Context
}

func connect(t testing.TB, n *node.Node, security *tls.Config) etcdClient {
	return connectTo(t, n.KVAddress(), security)
}

func connectTo(t testing.TB, address string, security *tls.Config) etcdClient {
	dialer := &dial.Dialer{TLS: security, TCP: testsched.TCP(t)}
	c := must(grpc.NewClient("passthrough:///"+address, dialer.Options()...))
	t.Cleanup(func() { c.Close() })
	return etcdClient{pb.NewKVClient(c), pb.NewWatchClient(c), pb.NewLeaseClient(c), pb.NewClusterClient(c), pb.NewMaintenanceClient(c), c, testContext(t)}
}

// single returns a client of a cluster of one.
func single(t *testing.T) etcdClient { return connect(t, newCluster(t, 1).Node("n1"), nil) }

// put returns the revision.
func (c etcdClient) put(key, value string) int64 {
	return must(c.Put(c.ctx, &pb.PutRequest{Key: []byte(key), Value: []byte(value)})).GetHeader().GetRevision()
}

// grant creates leases that outlast the test.
func (c etcdClient) grant(leases ...int64) {
	for _, id := range leases {
		must(c.LeaseGrant(c.ctx, &pb.LeaseGrantRequest{ID: id, TTL: 3600}))
	}
}

type watchStream struct{ pb.Watch_WatchClient }

func (c etcdClient) watch() watchStream { return watchStream{must(c.Watch(c.ctx))} }

func (s watchStream) create(r *pb.WatchCreateRequest) watchStream {
	_ = s.Send(&pb.WatchRequest{RequestUnion: &pb.WatchRequest_CreateRequest{CreateRequest: r}}) // Recv has the error
	return s
}

func (s watchStream) requestProgress() {
	_ = s.Send(&pb.WatchRequest{RequestUnion: &pb.WatchRequest_ProgressRequest{ProgressRequest: new(pb.WatchProgressRequest)}})
}

func (s watchStream) next() *pb.WatchResponse { return must(s.Recv()) }
