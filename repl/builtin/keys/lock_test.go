//go:build slow

package keys

import (
	"context"
	"testing"
	"time"

	"google.golang.org/grpc"

	"kv/client"
	"kv/node"
	"kv/node/nodetest/testsched"
	"kv/node/playground"
	kvv1 "kv/proto/kv/v1"
	"kv/repl/command"
	"kv/repl/script"
)

// A holder reads its key, and then watches it. Another program deletes the key before the watch has begun.
func TestHolderNoticesEachLossOfItsLock(t *testing.T) {
	t.Parallel()
	for name, tc := range map[string]struct{ afterRead, writtenAgain, releasedAtOnce bool }{
		"before the read":                {},
		"the key is written again":       {writtenAgain: true},
		"between the read and the watch": {afterRead: true},
		"just before the release":        {releasedAtOnce: true},
	} {
		t.Run(name, func(t *testing.T) {
			testsched.Virtual(t, func(t *testing.T) {
				ctx, c := t.Context(), clientWithSlowGets(t)
				h, err := acquire(ctx, script.New(&command.Env{Client: c}, nil, nil, nil).Env,
					"l", time.Hour, unlimited)
				if err != nil {
					t.Fatal(err)
				}
				if tc.afterRead {
					time.Sleep(getDelay * 3 / 2)
				}
				_, err = c.Delete(ctx, string(h.Key))
				if err == nil && tc.writtenAgain {
					_, err = c.Put(ctx, string(h.Key), nil)
				}
				if err != nil {
					t.Error(err)
				}
				if !tc.releasedAtOnce {
					time.Sleep(3 * getDelay)
					if h.held.Err() == nil {
						t.Error("the lock is lost, but its program is not told to stop")
					}
				}
				if h.release() == nil {
					t.Error("the lock was lost, but the command succeeds")
				}
			})
		})
	}
}

// getDelay is the time that a Get of clientWithSlowGets takes in each direction.
const getDelay = time.Second

// clientWithSlowGets returns a client of a new cluster of one node.
func clientWithSlowGets(t *testing.T) *client.Client {
	tune := func(c *node.Config) { c.Network, c.SegmentBytes = testsched.TCP(t).Network, testsched.SegmentBytes }
	cfg := playground.Config{Nodes: 1, Dir: t.TempDir(), FreePorts: true, Tune: tune}
	cluster, err := playground.Open(t.Context(), cfg)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { cluster.Close() })
	delay := func(
		ctx context.Context, method string, req, resp any, cc *grpc.ClientConn,
		invoke grpc.UnaryInvoker, opts ...grpc.CallOption,
	) error {
		if method == kvv1.KV_Get_FullMethodName {
			time.Sleep(getDelay)
			defer time.Sleep(getDelay)
		}
		return invoke(ctx, method, req, resp, cc, opts...)
	}
	network := client.WithDialOptions(testsched.DialOption(t), grpc.WithUnaryInterceptor(delay))
	c, err := client.Dial(cluster.Addresses(), client.WithUnaryCalls(), network)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		c.Close()
		time.Sleep(2 * getDelay) // for a Get that is still under way
	})
	return c
}
