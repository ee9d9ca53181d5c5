package node_test

import (
	"context"
	"errors"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/credentials/insecure"
	"google.golang.org/grpc/encoding"
	healthpb "google.golang.org/grpc/health/grpc_health_v1"
	"google.golang.org/grpc/metadata"
	grpcstatus "google.golang.org/grpc/status"

	"kv/client"
	"kv/node"
	"kv/node/nodetest/testsched"
	"kv/node/transport"
	kvv1 "kv/proto/kv/v1"
	"kv/proto/kverr"
	"kv/proto/wire"
)

// oldRelease is a release before 0.11.0, as far as other nodes and clients can tell.
type oldRelease struct {
	version    string
	identifies bool // it has the route Raft.Identify
}

var oldReleases = map[string]oldRelease{
	"protocol 1": {"0.2.0", false},
	"0.10.7":     {"0.10.7", true},
}

// oldNode answers the questions about itself that its release knows, on one port.
type oldNode struct {
	row *kvv1.Member
	// requests counts the calls of the service KV, and replicated those with entries or snapshots.
	requests, replicated atomic.Int32
}

func (r oldRelease) start(t *testing.T) *oldNode {
	l := must(testsched.TCP(t).Listen("127.0.0.1:0"))
	old := &oldNode{row: &kvv1.Member{
		Name: "old", Incarnation: "i", KvAddress: l.Addr().String(), RaftAddress: "127.0.0.1:1", Version: r.version,
	}}
	s := grpc.NewServer(grpc.UnknownServiceHandler(func(_ any, stream grpc.ServerStream) error {
		switch method, _ := grpc.MethodFromServerStream(stream); {
		case method == kvv1.Cluster_Status_FullMethodName:
			return stream.SendMsg(&kvv1.StatusResponse{Header: &kvv1.Header{ClusterId: "old"}, Self: old.row})
		case method == kvv1.Raft_Identify_FullMethodName && r.identifies:
			return stream.SendMsg(&kvv1.IdentifyResponse{Process: "p@" + l.Addr().String(), Member: "old@i"})
		case method == kvv1.Peers_Describe_FullMethodName && r.identifies:
			return stream.SendMsg(&kvv1.DescribeResponse{Self: old.row, ClusterId: "old"})
		case method == kvv1.Raft_AppendEntries_FullMethodName, method == kvv1.Raft_InstallSnapshot_FullMethodName:
			old.replicated.Add(1)
		case strings.HasPrefix(method, "/kv.v1.KV/"):
			old.requests.Add(1)
		}
		return grpcstatus.Error(codes.Unimplemented, "unknown method")
	}))
	go s.Serve(l)
	t.Cleanup(s.Stop)
	return old
}

func forOldReleases(t *testing.T, test func(*testing.T, *oldNode)) {
	t.Parallel()
	for name, release := range oldReleases {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			testsched.Virtual(t, func(t *testing.T) { test(t, release.start(t)) })
		})
	}
}

func dialPlain(t *testing.T, address string, options ...grpc.DialOption) *grpc.ClientConn {
	options = append(options, grpc.WithTransportCredentials(insecure.NewCredentials()), testsched.DialOption(t))
	conn := must(grpc.NewClient("passthrough:///"+address, options...))
	t.Cleanup(func() { conn.Close() })
	return conn
}

func onlyError(_ any, err error) error { return err }

func expectVersionError(t *testing.T, what string, err error, advice string) {
	t.Helper()
	if err == nil || !errors.Is(kverr.FromStatus(err), kverr.ErrVersion) || !strings.Contains(err.Error(), advice) {
		t.Errorf("%s: got %v, want ErrVersion with %q", what, err, advice)
	}
}

const upgradeStep = "start them with the new binary, or upgrade them through 0.11.0"

func TestClientRefusesOldNode(t *testing.T) {
	forOldReleases(t, func(t *testing.T, old *oldNode) {
		ctx, address := testContext(t), old.row.GetKvAddress()
		n := openNode(ctx, t, func(*node.Config) {})
		alone := must(client.Dial([]string{address}, client.WithDialOptions(testsched.DialOption(t))))
		member := must(client.Dial([]string{n.KVAddress()}, client.WithDialOptions(testsched.DialOption(t))))
		defer alone.Close()
		defer member.Close()
		for what, err := range map[string]error{
			"delete":     onlyError(alone.Delete(ctx, "k", client.IfRevision(5))),
			"list":       onlyError(alone.List(ctx, "")),
			"health":     onlyError(alone.Health(ctx)),
			"status":     onlyError(member.Status(ctx, address)),
			"list at it": onlyError(member.List(ctx, "", client.At(address))),
		} {
			expectVersionError(t, what, err, upgradeStep)
		}
		if got := old.requests.Load(); got != 0 {
			t.Errorf("the old node got %d requests", got)
		}
	})
}

func TestNodeDoesNotJoinOldNode(t *testing.T) {
	forOldReleases(t, func(t *testing.T, old *oldNode) {
		ctx, addresses := testContext(t), []string{old.row.GetKvAddress()}
		cfg := node.Config{DataDir: t.TempDir()}
		bind(t, &cfg)
		joiner := must(node.Open(cfg))
		defer joiner.Kill()
		expectVersionError(t, "-join", joiner.Join(ctx, addresses), upgradeStep)
	})
}

func TestPeerDoesNotJoinOldNode(t *testing.T) {
	t.Parallel()
	testsched.Virtual(t, func(t *testing.T) {
		ctx, old := testContext(t), oldReleases["0.10.7"].start(t)
		cfg := node.Config{DataDir: t.TempDir()}
		bind(t, &cfg)
		cfg.Peers = []string{old.row.GetKvAddress(), cfg.KVListener.Addr().String()}
		seeker := must(node.Open(cfg))
		defer seeker.Kill()
		await(ctx, t, "the reason of the node with -peers", func() bool {
			return strings.Contains(seeker.Ready(ctx).Error(), upgradeStep)
		})
	})
}

// The cluster version is one that the old node supports.
func TestOldNodeCannotJoin(t *testing.T) {
	t.Parallel()
	testsched.Virtual(t, func(t *testing.T) {
		ctx, old := testContext(t), oldReleases["0.10.7"].start(t)
		n := openNode(ctx, t, func(cfg *node.Config) { cfg.MaxClusterVersion = kvv1.Version4 })
		conn, join := dialPlain(t, n.KVAddress()), &kvv1.JoinRequest{Member: old.row}
		invite := &kvv1.AddMemberRequest{Address: old.row.GetKvAddress()}
		for what, err := range map[string]error{
			"add":    onlyError(kvv1.NewClusterClient(conn).AddMember(ctx, invite)),
			"-join":  onlyError(transport.Join(ctx, n.RaftAddress(), join, testsched.DialOption(t))),
			"-peers": onlyError(kvv1.NewPeersClient(conn).Admit(ctx, &kvv1.AdmitRequest{Member: old.row})),
		} {
			expectVersionError(t, what, err, "start it with the version of the members")
		}
		if n.Members() != 1 {
			t.Errorf("the cluster has %d members", n.Members())
		}
	})
}

// A member with protocol 1 would confirm entries that it has not stored.
func TestFirstReleaseGetsNoEntries(t *testing.T) {
	t.Parallel()
	testsched.Virtual(t, func(t *testing.T) {
		ctx, c, old := testContext(t), unpack(t, "e01555d"), oldReleases["protocol 1"].start(t)
		c.ports.Store(c.member("n1").RaftAddress, old.row.GetKvAddress())
		must(c.open("n2", nil))
		must(c.open("n3", nil))
		cl := c.client("n2", "n3")
		await(ctx, t, "the leader's attempt", func() bool {
			unreachable := must(cl.Status(ctx, must(cl.Leader(ctx)).Name)).Unreachable
			return len(unreachable) == 1 && strings.Contains(unreachable[0].Reason, "kv 0.10.7 or earlier")
		})
		time.Sleep(5 * time.Second) // the leader keeps trying
		if got := old.replicated.Load(); got != 0 {
			t.Errorf("the old member got %d calls", got)
		}
	})
}

func TestCallsOfOldMembersAreRefused(t *testing.T) {
	t.Parallel()
	testsched.Virtual(t, func(t *testing.T) {
		ctx := testContext(t)
		n := openNode(ctx, t, func(cfg *node.Config) { cfg.MaxClusterVersion = kvv1.Version2 })
		self := must(api(t, n).Status(ctx, new(kvv1.StatusRequest)))
		ctx = metadata.AppendToOutgoingContext(ctx, "kv-cluster", self.GetHeader().GetClusterId(),
			"kv-from", "n2@i", "kv-to", "n1@"+self.GetSelf().GetIncarnation())
		raft := kvv1.NewRaftClient(dialPlain(t, n.RaftAddress()))
		preVote := func(pairs ...string) error {
			from := &kvv1.Caller{ProtocolVersion: 3, Id: []byte("n2@i"), Addr: []byte("127.0.0.1:1")}
			req := &kvv1.RequestPreVoteRequest{Caller: from}
			return onlyError(raft.RequestPreVote(metadata.AppendToOutgoingContext(ctx, pairs...), req))
		}
		const process = "p@127.0.0.1:1"
		expectVersionError(t, "protocol 1", preVote(), upgradeStep)
		expectVersionError(t, "protocol 4", preVote("kv-process", process, kvv1.ProtocolKey, "4"), upgradeStep)
		if err := preVote("kv-process", process, kvv1.ProtocolKey, "5"); err != nil {
			t.Errorf("protocol 5: %v", err)
		}
	})
}

func TestOldClientsAreRefused(t *testing.T) {
	t.Parallel()
	namedCodec := grpc.WithDefaultCallOptions(grpc.ForceCodecV2(wire.Codec{})) // as package client has in each release
	for name, c := range map[string]struct {
		options  []grpc.DialOption
		protocol string
		refused  bool
	}{
		"protocols 1 and 2":    {options: []grpc.DialOption{namedCodec}, refused: true},
		"0.3.0 and 0.4.0":      {options: []grpc.DialOption{namedCodec}, protocol: "3", refused: true},
		"0.5.0 to 0.10.7":      {options: []grpc.DialOption{namedCodec}, protocol: "4"},
		"a later release":      {options: []grpc.DialOption{namedCodec}, protocol: "10"},
		"a generated Go stub":  {},
		"another gRPC library": {options: []grpc.DialOption{namedCodec, grpc.WithUserAgent("grpc-node-js/1.13.0")}},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			testsched.Virtual(t, func(t *testing.T) {
				ctx := testContext(t)
				conn := dialPlain(t, openNode(ctx, t, func(*node.Config) {}).KVAddress(), c.options...)
				if c.protocol != "" {
					ctx = metadata.AppendToOutgoingContext(ctx, kvv1.ProtocolKey, c.protocol)
				}
				for what, err := range callInEachWay(ctx, kvv1.NewKVClient(conn)) {
					if c.refused {
						expectVersionError(t, what, err, "rebuild the program")
					} else if err != nil {
						t.Errorf("%s: %v", what, err)
					}
				}
				// Other APIs serve each of these callers.
				codec := grpc.ForceCodecV2(encoding.GetCodecV2("proto"))
				must(healthpb.NewHealthClient(conn).Check(ctx, new(healthpb.HealthCheckRequest), codec))
				keys := must(pb.NewKVClient(conn).Range(ctx, &pb.RangeRequest{Key: []byte("k")}, codec)).GetCount()
				if (keys == 0) != c.refused {
					t.Errorf("the put has written %d keys", keys)
				}
			})
		})
	}
}

// callInEachWay puts the key k in a unary call and on a stream, lists all keys, and returns the errors.
func callInEachWay(ctx context.Context, kv kvv1.KVClient) map[string]error {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	put, stream := &kvv1.PutRequest{Key: []byte("k")}, must(kv.Stream(ctx))
	calls := []*kvv1.Call{{Id: 1, Request: &kvv1.Call_Put{Put: put}}}
	_ = stream.Send(&kvv1.StreamRequest{Calls: calls}) // Recv has the error
	return map[string]error{
		"unary":  onlyError(kv.Put(ctx, put)),
		"stream": onlyError(stream.Recv()),
		"list":   onlyError(must(kv.List(ctx, new(kvv1.ListRequest))).Recv()),
	}
}
