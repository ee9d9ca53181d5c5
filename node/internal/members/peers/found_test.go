package peers_test

import (
	"context"
	"errors"
	"testing"
	"time"

	"google.golang.org/grpc"
	"google.golang.org/grpc/credentials/insecure"

	"kv/node"
	"kv/node/internal/members/peers"
	"kv/node/testsched"
	kvv1 "kv/proto/kv/v1"
	"kv/proto/kverr"
)

// intercept returns options with which handle sees each unary call first. It reports whether it has filled in resp.
func intercept(handle func(req, resp any) bool) []grpc.DialOption {
	return []grpc.DialOption{grpc.WithChainUnaryInterceptor(func(
		ctx context.Context, method string, req, resp any, conn *grpc.ClientConn, next grpc.UnaryInvoker,
		options ...grpc.CallOption,
	) error {
		if handle(req, resp) {
			return nil
		}
		return next(ctx, method, req, resp, conn, options...)
	})}
}

func connect(t *testing.T, n *node.Node) kvv1.PeersClient {
	t.Helper()
	plain := grpc.WithTransportCredentials(insecure.NewCredentials())
	conn, err := grpc.NewClient("passthrough:///"+n.KVAddress(), plain, testsched.DialOption(t))
	check(t, err)
	t.Cleanup(func() { conn.Close() })
	return kvv1.NewPeersClient(conn)
}

// runInit runs `kv init` with the address of n1 for up to 15 s. It takes 5 s to found a cluster.
func runInit(t *testing.T, options ...grpc.DialOption) error {
	ctx, cancel := context.WithTimeout(t.Context(), 15*time.Second)
	defer cancel()
	dialer := peers.Dialer{TCP: testsched.TCP(t), Options: options}
	run := peers.Init{Dialer: dialer, Addresses: three[:1], Waiting: func(error) {}}
	_, err := run.Run(ctx)
	return err
}

// `kv init` sees that n1 has a cluster, and waits for its leader. Then n1 returns with an empty disk.
func TestInitThatHasSeenAClusterFoundsNone(t *testing.T) {
	t.Parallel()
	testsched.Virtual(t, func(t *testing.T) {
		n1, wiped := open(t, 1, node.Config{Peers: three[:1]}), false
		err := runInit(t, intercept(func(_, resp any) bool {
			if wiped {
				return false
			}
			first := resp.(*kvv1.DescribeResponse)
			first.ClusterId, first.NotReady, wiped = "old", "there is no leader", true
			return true
		})...)
		if id, _ := n1.Cluster(); id != "" || !errors.Is(err, kverr.ErrWaiting) {
			t.Errorf("an empty cluster must not replace one with data, but n1 has the cluster %q: %v", id, err)
		}
	})
}

// n2 may have the data of a cluster, or may found one with other nodes.
func TestNoClusterIsFoundedUnlessAllPeersAgree(t *testing.T) {
	t.Parallel()
	for situation, n2 := range map[string]*node.Config{
		"is down":                    nil,
		"has other peers":            {Peers: three[1:]},
		"advertises another address": {Peers: three[:2], Advertise: "127.0.0.1:8084"},
	} {
		testsched.Virtual(t, func(t *testing.T) {
			n1 := open(t, 1, node.Config{Peers: three[:2]})
			if n2 != nil {
				open(t, 2, *n2)
			}
			err := runInit(t)
			if id, _ := n1.Cluster(); id != "" || err == nil {
				t.Errorf("n1 has founded a cluster, although n2 %s", situation)
			}
		})
	}
}

// `kv init` founds a cluster if all peers are empty and have been quiet for 5 s.
func TestNodeThatAsksToJoinIsNotQuiet(t *testing.T) {
	t.Parallel()
	testsched.Virtual(t, func(t *testing.T) {
		check(t, open(t, 2, node.Config{Bootstrap: true}).AwaitVoter(within(t)))
		asking, answered := make(chan struct{}, 1), make(chan struct{})
		defer close(answered)
		n1 := open(t, 1, node.Config{Peers: three[:2], DialOptions: intercept(func(req, _ any) bool {
			if _, ok := req.(*kvv1.AdmitRequest); ok {
				asking <- struct{}{}
				<-answered
			}
			return false
		})})
		<-asking
		time.Sleep(6 * time.Second)
		resp, err := connect(t, n1).Describe(within(t), new(kvv1.DescribeRequest))
		check(t, err)
		if resp.GetQuietMs() > 0 || resp.GetContact() == "" {
			t.Errorf("a second cluster could be founded while n1 joins the first: n1 answers %v", resp)
		}
	})
}
