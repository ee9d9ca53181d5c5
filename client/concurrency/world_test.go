package concurrency_test

import (
	"context"
	"net"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/credentials"
	"google.golang.org/grpc/status"

	"kv/client"
	"kv/client/concurrency"
	"kv/node"
	"kv/node/nodetest/testsched"
	"kv/node/playground"
)

// world is a real cluster in virtual time. Its clients use either kv's API or etcd's.
type world struct {
	*playground.Cluster
	t    *testing.T
	etcd bool
	// other is the client of another program. It uses kv's API.
	other *client.Client
}

// onBothAPIs runs a test once for each API, with a cluster of some nodes. tune may be nil.
func onBothAPIs(t *testing.T, nodes int, tune func(*node.Config), test func(t *testing.T, w *world)) {
	for _, api := range []string{"kv", "etcd"} {
		t.Run(api, func(t *testing.T) {
			testsched.Virtual(t, func(t *testing.T) { test(t, newWorld(t, nodes, tune, api == "etcd")) })
		})
	}
}

// onKVAPI runs a test with one node, whose clients use kv's API.
func onKVAPI(t *testing.T, test func(t *testing.T, w *world)) {
	testsched.Virtual(t, func(t *testing.T) { test(t, newWorld(t, 1, nil, false)) })
}

func newWorld(t *testing.T, nodes int, tune func(*node.Config), etcd bool) *world {
	cluster := mustGet(playground.Open(t.Context(), playground.Config{
		Nodes: nodes, Dir: t.TempDir(), FreePorts: true, Disposable: true,
		Tune: func(cfg *node.Config) {
			cfg.Network, cfg.SegmentBytes = testsched.TCP(t).Network, testsched.SegmentBytes
			if tune != nil {
				tune(cfg)
			}
		},
	}))
	t.Cleanup(func() { cluster.Close() })
	other := newClient(t, cluster.Addresses(), client.WithTimeout(time.Minute))
	return &world{cluster, t, etcd, other}
}

func newClient(t testing.TB, addresses []string, opts ...client.Option) *client.Client {
	opts = append([]client.Option{client.WithDialOptions(testsched.DialOption(t))}, opts...)
	c := mustGet(client.Dial(addresses, opts...))
	t.Cleanup(func() { c.Close() })
	return c
}

// mustGet is for the steps that prepare a test.
func mustGet[T any](v T, err error) T {
	if err != nil {
		panic(err)
	}
	return v
}

func mustDo(err error) { mustGet(0, err) }

// dial returns a client that uses the API of the world.
func (w *world) dial(opts ...client.Option) *client.Client {
	w.t.Helper()
	if w.etcd {
		opts = append(opts, likeEtcd()...)
	}
	c := newClient(w.t, w.Addresses(), opts...)
	if c.IsEtcd(w.t.Context()) != w.etcd {
		w.t.Fatal("the client uses the wrong API")
	}
	return c
}

// dialWithAnswers is dial for a client that calls answered after each unary request that has succeeded, before it sees
// the answer. An error takes the place of the answer. On etcd's API, answered gets the translated requests, too.
func (w *world) dialWithAnswers(answered func(req any) error) *client.Client {
	intercept := func(
		ctx context.Context, method string, req, resp any, cc *grpc.ClientConn,
		invoke grpc.UnaryInvoker, opts ...grpc.CallOption,
	) error {
		if err := invoke(ctx, method, req, resp, cc, opts...); err != nil {
			return err
		}
		return answered(req)
	}
	return w.dial(client.WithUnaryCalls(), client.WithDialOptions(grpc.WithUnaryInterceptor(intercept)))
}

// likeEtcd returns the options with which a client takes a kv node for etcd.
func likeEtcd() []client.Option {
	return []client.Option{client.WithEtcd("", ""), client.WithDialOptions(grpc.WithPerRPCCredentials(noKVServices{}))}
}

// noKVServices fails the calls of kv's services as etcd does. Unlike an interceptor, it comes after the translation.
type noKVServices struct{}

func (noKVServices) RequireTransportSecurity() bool { return false }

func (noKVServices) GetRequestMetadata(ctx context.Context, _ ...string) (map[string]string, error) {
	if call, _ := credentials.RequestInfoFromContext(ctx); strings.HasPrefix(call.Method, "/kv.") {
		return nil, status.Error(codes.Unimplemented, "unknown service")
	}
	return nil, nil
}

// session starts a session that outlasts any test.
func (w *world) session(c *client.Client) *concurrency.Session {
	s := mustGet(concurrency.NewSession(w.t.Context(), c, time.Hour))
	w.t.Cleanup(func() { s.Close(w.t.Context()) })
	return s
}

// keys returns the keys with a prefix.
func (w *world) keys(prefix string) (keys []string) {
	for kv, err := range mustGet(w.other.List(w.t.Context(), prefix)).All() {
		keys = append(keys, mustGet(kv, err).Key)
	}
	return keys
}

// expectFree checks that another program gets a lock within a time, and that the queue is empty afterwards.
func (w *world) expectFree(name string, wait time.Duration) {
	w.t.Helper()
	s := mustGet(concurrency.NewSession(w.t.Context(), w.other, time.Hour))
	if err := concurrency.NewMutex(s, name).Lock(within(w.t, wait)); err != nil {
		w.t.Errorf("another program does not get the lock %s: %v", name, err)
	}
	mustDo(s.Close(w.t.Context()))
	for end := time.Now().Add(wait); len(w.keys(name+"/")) > 0; time.Sleep(10 * time.Millisecond) {
		if time.Now().After(end) {
			w.t.Fatalf("these keys are left: %v", w.keys(name+"/"))
		}
	}
}

// link is the network of a client. received counts the bytes read.
type link struct{ received atomic.Int64 }

func (l *link) option(t testing.TB) client.Option {
	return client.WithDialOptions(grpc.WithContextDialer(func(ctx context.Context, address string) (net.Conn, error) {
		conn, err := testsched.TCP(t).Dial(ctx, address, 0)
		if err != nil {
			return nil, err
		}
		return linkConn{conn, l}, nil
	}))
}

type linkConn struct {
	net.Conn
	link *link
}

func (c linkConn) Read(data []byte) (int, error) {
	n, err := c.Conn.Read(data)
	c.link.received.Add(int64(n))
	return n, err
}
