package node_test

import (
	"cmp"
	"context"
	"crypto/tls"
	"errors"
	"io"
	"net"
	"sync"
	"testing"
	"time"

	"google.golang.org/grpc"

	"kv/internal/dial"
	"kv/node"
	"kv/node/nodetest/testcluster"
	"kv/node/nodetest/testsched"
	"kv/node/playground"
	"kv/proto/fault"
	kvv1 "kv/proto/kv/v1"
	"kv/proto/kverr"
)

// bind opens the two listeners of a configuration on free ports of the test's network.
func bind(t *testing.T, cfg *node.Config) {
	t.Helper()
	cfg.Network, cfg.SegmentBytes = testsched.TCP(t).Network, cmp.Or(cfg.SegmentBytes, testsched.SegmentBytes)
	for _, l := range []*net.Listener{&cfg.KVListener, &cfg.RaftListener} {
		bound, err := testsched.TCP(t).Listen("127.0.0.1:0")
		if err != nil {
			t.Fatal(err)
		}
		*l = bound
	}
}

// await waits until cond returns true, or fails the test when ctx ends.
func await(ctx context.Context, t *testing.T, what string, cond func() bool) {
	t.Helper()
	tick := time.NewTicker(time.Millisecond)
	defer tick.Stop()
	for !cond() {
		select {
		case <-tick.C:
		case <-ctx.Done():
			t.Fatalf("timeout while waiting for %s", what)
		}
	}
}

// openNode bootstraps a cluster of one node, and returns the node once it is ready.
func openNode(ctx context.Context, t *testing.T, tune func(*node.Config)) *node.Node {
	t.Helper()
	cfg := node.Config{Name: "n1", DataDir: t.TempDir(), Bootstrap: true, HeartbeatTimeout: 100 * time.Millisecond, StallTimeout: time.Minute}
	bind(t, &cfg)
	if tune != nil {
		tune(&cfg)
	}
	n, err := node.Open(cfg)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(n.Kill)
	awaitReady(ctx, t, n)
	return n
}

// openSecured is openNode for a secured cluster.
func openSecured(ctx context.Context, t *testing.T, tune func(*node.Config)) *node.Node {
	t.Helper()
	timeouts := func(cfg *node.Config) { cfg.HeartbeatTimeout, cfg.StallTimeout = 100*time.Millisecond, time.Minute }
	n := testcluster.StartNode(t, "n1", "", timeouts, tune).Node
	awaitReady(ctx, t, n)
	return n
}

// newCluster starts three nodes.
func newCluster(ctx context.Context, t *testing.T, tune func(*node.Config)) *playground.Cluster {
	t.Helper()
	c, err := playground.Open(ctx, playground.Config{Nodes: 3, Dir: t.TempDir(), FreePorts: true, Tune: onNetwork(t, tune)})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { c.Close() })
	return c
}

// onNetwork returns a Tune function that sets the test's network, and calls tune unless it is nil.
func onNetwork(t *testing.T, tune func(*node.Config)) func(*node.Config) {
	return func(cfg *node.Config) {
		cfg.Network, cfg.SegmentBytes = testsched.TCP(t).Network, testsched.SegmentBytes
		if tune != nil {
			tune(cfg)
		}
	}
}

// keepLeader is for a test that needs the leader to stay, also on a busy machine.
func keepLeader(cfg *node.Config) { cfg.HeartbeatTimeout = 10 * time.Second }

// inject injects a fault.
func inject(t *testing.T, c *playground.Cluster, f fault.Fault) {
	t.Helper()
	if err := c.Break(f); err != nil {
		t.Fatal(err)
	}
}

func otherThan(c *playground.Cluster, name string) string {
	for _, other := range c.Names() {
		if other != name {
			return other
		}
	}
	return ""
}

// awaitReady waits until a node accepts all requests.
func awaitReady(ctx context.Context, t *testing.T, n *node.Node) {
	t.Helper()
	await(ctx, t, "a leader that is ready", func() bool {
		_, err := api(t, n).ListLeases(ctx, &kvv1.ListLeasesRequest{})
		return err == nil && n.Ready(ctx) == nil
	})
}

// apiClient calls a node's client port.
type apiClient struct {
	kvv1.KVClient
	kvv1.LeasesClient
	kvv1.ClusterClient
	kvv1.AuthClient
}

var clients sync.Map // *node.Node to apiClient

// api returns the client of a node. It is closed at the end of the first test that uses it.
func api(t *testing.T, n *node.Node) apiClient {
	t.Helper()
	if c, ok := clients.Load(n); ok {
		return c.(apiClient)
	}
	conn, err := grpc.NewClient("passthrough:///"+n.KVAddress(), (&dial.Dialer{TLS: tlsOf(t, n), TCP: testsched.TCP(t)}).Options()...)
	if err != nil {
		t.Fatal(err)
	}
	c := apiClient{
		kvv1.NewKVClient(conn), kvv1.NewLeasesClient(conn), kvv1.NewClusterClient(conn), kvv1.NewAuthClient(conn),
	}
	clients.Store(n, c)
	t.Cleanup(func() {
		clients.Delete(n)
		conn.Close()
	})
	return c
}

// tlsOf returns the configuration of a client with a node's own credentials; nil if the node is open.
func tlsOf(t *testing.T, n *node.Node) *tls.Config {
	t.Helper()
	cfg, err := testcluster.ClientTLS(n.CredentialsFile())
	if err != nil {
		t.Fatal(err)
	}
	return cfg
}

// each calls do with each message of a stream, and returns the error that ends it.
func each[M any](stream grpc.ServerStreamingClient[M], err error) func(do func(*M) error) error {
	return func(do func(*M) error) error {
		for err == nil {
			var m *M
			if m, err = stream.Recv(); err == nil {
				err = do(m)
			}
		}
		if errors.Is(err, io.EOF) {
			return nil
		}
		return err
	}
}

// testContext returns a context that ends with the test or after a minute.
func testContext(t *testing.T) context.Context {
	t.Helper()
	ctx, cancel := context.WithTimeout(context.Background(), time.Minute)
	t.Cleanup(cancel)
	return ctx
}

// put writes a key and returns the revision.
func put(ctx context.Context, t *testing.T, n *node.Node, key, value string) uint64 {
	t.Helper()
	resp, err := whenLed(ctx, api(t, n).Put, &kvv1.PutRequest{Key: []byte(key), Value: []byte(value)})
	if err != nil {
		t.Fatalf("put %s: %v", key, err)
	}
	return resp.GetHeader().GetRevision()
}

// whenLed repeats a call that was refused for want of a leader. A busy machine may cause an election at any time.
func whenLed[Req, Resp any](ctx context.Context, call func(context.Context, Req, ...grpc.CallOption) (Resp, error), req Req) (Resp, error) {
	for {
		resp, err := call(ctx, req)
		if err == nil || ctx.Err() != nil {
			return resp, err
		}
		if e := kverr.FromStatus(err); !e.Is(kverr.ErrNoLeader) && !e.Is(kverr.ErrNotLeader) && !e.Is(kverr.ErrNoQuorum) || e.Outcome != kverr.NotDone {
			return resp, err
		}
		time.Sleep(10 * time.Millisecond)
	}
}

// get returns the value of a key, and whether it exists.
func get(ctx context.Context, t *testing.T, n *node.Node, key string) (string, bool) {
	t.Helper()
	resp, err := whenLed(ctx, api(t, n).Get, &kvv1.GetRequest{Key: []byte(key)})
	if err != nil {
		t.Fatalf("get %s: %v", key, err)
	}
	return string(resp.GetKv().GetValue()), resp.GetKv() != nil
}

// fails checks that an error has the reason and the outcome of want, and returns it.
func fails(t *testing.T, what string, err error, want *kverr.Error) *kverr.Error {
	t.Helper()
	e := kverr.FromStatus(err)
	if err == nil || !errors.Is(e, want) || e.Outcome != want.Outcome {
		t.Errorf("%s: %v, want %s", what, err, want.Reason)
		return want
	}
	return e
}
