// Package worldtest runs the tests of the client and of package concurrency on a real cluster in virtual time.
package worldtest

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/credentials"
	"google.golang.org/grpc/status"

	"kv/client"
	"kv/client/concurrency"
	"kv/internal/test/must"
	"kv/node"
	"kv/node/nodetest/testsched"
	"kv/node/playground"
)

// World is a real cluster in virtual time. Its clients use either kv's API or etcd's.
type World struct {
	*playground.Cluster
	T *testing.T
	// Etcd is true if the clients from Dial use etcd's API.
	Etcd bool
	// Other is the client of another program. It uses kv's API.
	Other *client.Client
}

// OnBothAPIs runs a test once for each API, with a cluster of some nodes. tune may be nil.
func OnBothAPIs(t *testing.T, nodes int, tune func(*node.Config), test func(t *testing.T, w *World)) {
	for _, api := range []string{"kv", "etcd"} {
		t.Run(api, func(t *testing.T) {
			testsched.Virtual(t, func(t *testing.T) { test(t, New(t, nodes, tune, api == "etcd")) })
		})
	}
}

// OnKVAPI runs a test with one node, whose clients use kv's API.
func OnKVAPI(t *testing.T, test func(t *testing.T, w *World)) {
	testsched.Virtual(t, func(t *testing.T) { test(t, New(t, 1, nil, false)) })
}

// OnEtcdAPI runs a test with one node, whose clients take it for etcd.
func OnEtcdAPI(t *testing.T, test func(t *testing.T, w *World)) {
	testsched.Virtual(t, func(t *testing.T) { test(t, New(t, 1, nil, true)) })
}

// New starts a cluster. The caller is within testsched.Virtual. tune may be nil.
func New(t *testing.T, nodes int, tune func(*node.Config), etcd bool) *World {
	cluster := must.Get(playground.Open(t.Context(), playground.Config{
		Nodes: nodes, Dir: t.TempDir(), FreePorts: true, Disposable: true,
		Tune: func(cfg *node.Config) {
			cfg.Network, cfg.SegmentBytes = testsched.TCP(t).Network, testsched.SegmentBytes
			if tune != nil {
				tune(cfg)
			}
		},
	}))
	t.Cleanup(func() { cluster.Close() })
	other := NewClient(t, cluster.Addresses(), client.WithTimeout(time.Minute))
	return &World{cluster, t, etcd, other}
}

// NewClient returns a client on the network of a test. The end of the test closes it.
func NewClient(t testing.TB, addresses []string, opts ...client.Option) *client.Client {
	t.Helper()
	opts = append([]client.Option{client.WithDialOptions(testsched.DialOption(t))}, opts...)
	c, err := client.Dial(addresses, opts...)
	must.NoError(t, err)
	t.Cleanup(func() {
		err := c.Close()
		if err != nil {
			t.Error(err)
		}
	})
	return c
}

// Dial returns a client that uses the API of the world.
func (w *World) Dial(opts ...client.Option) *client.Client {
	w.T.Helper()
	if w.Etcd {
		opts = append(opts, LikeEtcd()...)
	}
	c := NewClient(w.T, w.Addresses(), opts...)
	if c.IsEtcd(w.T.Context()) != w.Etcd {
		w.T.Fatal("the client uses the wrong API")
	}
	return c
}

// DialWithAnswers is Dial for a client that calls answered after each unary request that has succeeded, before it sees
// the answer. An error takes the place of the answer. On etcd's API, answered gets the translated requests, too.
func (w *World) DialWithAnswers(answered func(req any) error) *client.Client {
	intercept := func(
		ctx context.Context, method string, req, resp any, cc *grpc.ClientConn,
		invoke grpc.UnaryInvoker, opts ...grpc.CallOption,
	) error {
		err := invoke(ctx, method, req, resp, cc, opts...)
		if err != nil {
			return err
		}
		return answered(req)
	}
	return w.Dial(client.WithUnaryCalls(), client.WithDialOptions(grpc.WithUnaryInterceptor(intercept)))
}

// LikeEtcd returns the options with which a client takes a kv node for etcd.
func LikeEtcd() []client.Option {
	return []client.Option{client.WithEtcd("", ""), client.WithDialOptions(grpc.WithPerRPCCredentials(NoKVServices{}))}
}

// NoKVServices fails the calls of kv's services as etcd does. Unlike an interceptor, it comes after the translation.
type NoKVServices struct{}

func (NoKVServices) RequireTransportSecurity() bool { return false }

func (NoKVServices) GetRequestMetadata(ctx context.Context, _ ...string) (map[string]string, error) {
	call, _ := credentials.RequestInfoFromContext(ctx)
	if strings.HasPrefix(call.Method, "/kv.") {
		return nil, status.Error(codes.Unimplemented, "unknown service")
	}
	return nil, nil
}

// Keys returns the keys with a prefix.
func (w *World) Keys(prefix string) (keys []string) {
	for kv, err := range must.Get(w.Other.List(w.T.Context(), prefix)).All() {
		keys = append(keys, must.Get(kv, err).Key)
	}
	return keys
}

// Fill puts keys that are numbered from 0, and returns them in order.
func (w *World) Fill(prefix string, n, size int) (keys []string) {
	var puts []client.Op
	for i := range n {
		keys = append(keys, fmt.Sprintf("%s%05d", prefix, i))
		puts = append(puts, client.OpPut(keys[i], []byte(strings.Repeat("v", size))))
	}
	for some := range slices.Chunk(puts, min(128, max(1, 1<<20/size))) {
		must.Get(w.Other.Txn(w.T.Context(), client.Txn{Then: some}))
	}
	return keys
}

// ExpectFree checks that another program gets a lock within a time, and that the queue is empty afterwards.
func (w *World) ExpectFree(name string, wait time.Duration) {
	w.T.Helper()
	s := must.Get(concurrency.NewSession(w.T.Context(), w.Other, time.Hour))
	ctx, cancel := context.WithTimeout(w.T.Context(), wait)
	defer cancel()
	err := concurrency.NewMutex(s, name).Lock(ctx)
	if err != nil {
		w.T.Errorf("another program does not get the lock %s: %v", name, err)
	}
	must.Do(s.Close(w.T.Context()))
	for end := time.Now().Add(wait); len(w.Keys(name+"/")) > 0; time.Sleep(10 * time.Millisecond) {
		if time.Now().After(end) {
			w.T.Fatalf("these keys are left: %v", w.Keys(name+"/"))
		}
	}
}
