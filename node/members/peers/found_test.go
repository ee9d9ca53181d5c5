//go:build slow

package peers_test

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"testing"
	"time"

	"google.golang.org/grpc"
	"google.golang.org/grpc/credentials/insecure"
	"google.golang.org/protobuf/proto"

	"kv/node"
	"kv/node/members/peers"
	"kv/node/nodetest/testsched"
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
		if !strings.Contains(fmt.Sprint(err), runAgain) {
			t.Errorf("the command does not say how to go on: %v", err)
		}
	})
}

const runAgain = "run the command again"

// `kv init` has founded a cluster, and the node that it asks is empty. Only the founder has thereby lost that cluster.
func TestInitThatHasFoundedAClusterMeetsAnEmptyNode(t *testing.T) {
	t.Parallel()
	for asked, isLost := range map[string]bool{three[0]: true, three[1]: false} {
		testsched.Virtual(t, func(t *testing.T) {
			founder := open(t, 1, node.Config{Peers: three[:2]})
			open(t, 2, node.Config{Peers: three[:2]})
			empty := &kvv1.DescribeResponse{Self: &kvv1.Member{KvAddress: asked}, Peers: three[:2], NotReady: "empty"}
			staysEmpty := intercept(func(_, resp any) bool {
				proto.Merge(resp.(proto.Message), empty)
				return true
			})
			dialer := peers.Dialer{TCP: testsched.TCP(t), Options: staysEmpty}
			run := peers.Init{Dialer: dialer, Addresses: []string{asked}, Waiting: func(error) {}}
			_, err := run.Run(within(t))
			if id, _ := founder.Cluster(); id == "" || strings.Contains(fmt.Sprint(err), runAgain) != isLost {
				t.Errorf("at %s, with the cluster %q: %v", asked, id, err)
			}
		})
	}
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

// editDuringFound returns options that change the answers of n2 while a node checks whether it may found a cluster.
func editDuringFound(edit func(*kvv1.DescribeResponse)) []grpc.DialOption {
	return []grpc.DialOption{grpc.WithChainUnaryInterceptor(func(
		ctx context.Context, method string, req, resp any, conn *grpc.ClientConn, next grpc.UnaryInvoker,
		options ...grpc.CallOption,
	) error {
		err := next(ctx, method, req, resp, conn, options...)
		answer, _ := resp.(*kvv1.DescribeResponse)
		serving, _ := grpc.Method(ctx)
		if serving == kvv1.Peers_Found_FullMethodName && answer.GetSelf().GetName() == "n2" {
			edit(answer)
		}
		return err
	})}
}

// askToFound reports whether a node founds a cluster on request, without the checks that `kv init` makes first.
func askToFound(t *testing.T, n *node.Node) bool {
	t.Helper()
	stream, err := connect(t, n).Found(within(t))
	check(t, err)
	check(t, stream.Send(new(kvv1.FoundRequest)))
	resp, err := stream.CloseAndRecv()
	return err == nil && resp.GetFounded()
}

// What `kv init` has seen may be outdated when its request arrives, and a second `kv init` may ask another node.
func TestNodeFoundsNoSecondCluster(t *testing.T) {
	t.Parallel()
	testsched.Virtual(t, func(t *testing.T) {
		var edit func(*kvv1.DescribeResponse)
		options := editDuringFound(func(r *kvv1.DescribeResponse) { edit(r) })
		n1 := open(t, 1, node.Config{Peers: three[:2], DialOptions: options})
		if askToFound(t, open(t, 2, node.Config{Peers: three[:2]})) {
			t.Fatal("n2 has founded a cluster, although only the first of the peers may")
		}
		for situation, answer := range map[string]func(*kvv1.DescribeResponse){
			"has a cluster":          func(r *kvv1.DescribeResponse) { r.ClusterId = "old" },
			"is called by a cluster": func(r *kvv1.DescribeResponse) { r.Contact, r.QuietMs = "old", 0 },
			"has only just started":  func(r *kvv1.DescribeResponse) { r.QuietMs = 0 },
		} {
			edit = answer
			if askToFound(t, n1) {
				t.Fatalf("n1 has founded a cluster, although n2 %s", situation)
			}
		}
		edit = func(*kvv1.DescribeResponse) {}
		if !askToFound(t, n1) {
			t.Error("n1 founds no cluster, although both peers are empty and quiet")
		}
	})
}

// n2 joins, but gets no entries, and so stays a learner. A write would be only on the disk of n1.
func TestNewClusterServesNobodyUntilAMajorityOfItsPeersVote(t *testing.T) {
	t.Parallel()
	testsched.Virtual(t, func(t *testing.T) {
		noStreams := grpc.WithChainStreamInterceptor(func(
			context.Context, *grpc.StreamDesc, *grpc.ClientConn, string, grpc.Streamer, ...grpc.CallOption,
		) (grpc.ClientStream, error) {
			return nil, errors.New("the message was lost")
		})
		n1 := open(t, 1, node.Config{Peers: three[:2], DialOptions: []grpc.DialOption{noStreams}})
		n2 := open(t, 2, node.Config{Peers: three[:2]})
		if runInit(t) == nil {
			t.Error("`kv init` has succeeded with one of two voters")
		}
		if id, _ := n2.Cluster(); id == "" {
			t.Fatal("n2 has not joined")
		}
		if n1.Ready(within(t)) == nil {
			t.Errorf("a new cluster of two peers serves clients with the voters %v", n1.Voters())
		}
	})
}

// The stream ends between two parts of the backup, without the message that says that the backup is complete.
func TestPartOfABackupFoundsNoCluster(t *testing.T) {
	t.Parallel()
	testsched.Virtual(t, func(t *testing.T) {
		n1 := open(t, 1, node.Config{Peers: three[:1]})
		for _, complete := range []bool{false, true} {
			stream, err := connect(t, n1).Found(within(t))
			check(t, err)
			check(t, stream.Send(&kvv1.FoundRequest{Backup: &kvv1.BackupHead{Revision: 5}}))
			emptyPart := []byte{0} // its length
			check(t, stream.Send(&kvv1.FoundRequest{Chunk: emptyPart, Complete: complete}))
			if resp, err := stream.CloseAndRecv(); resp.GetFounded() != complete {
				t.Fatalf("the backup is complete: %t; a cluster was founded: %t; %v", complete, resp.GetFounded(), err)
			}
		}
	})
}
