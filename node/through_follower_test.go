package node_test

import (
	"context"
	"fmt"
	"os"
	"slices"
	"sync/atomic"
	"testing"
	"time"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"google.golang.org/grpc"

	"kv/internal/dial"
	"kv/node"
	"kv/node/nodetest/testsched"
	"kv/proto/fault"
	kvv1 "kv/proto/kv/v1"
	"kv/proto/kverr"
)

// change removes a member or makes it the leader, with a single call to n and without a client's retries.
type change func(t *testing.T, n *node.Node, name string) error

func removeOnKV(t *testing.T, n *node.Node, name string) error {
	resp, err := api(t, n).RemoveMember(testContext(t), &kvv1.RemoveMemberRequest{Name: name})
	if err == nil && resp.GetMember().GetName() != name {
		t.Errorf("the answer names %v", resp.GetMember())
	}
	return err
}

func transferOnKV(t *testing.T, n *node.Node, name string) error {
	_, err := api(t, n).TransferLeadership(testContext(t), &kvv1.TransferLeadershipRequest{Name: name})
	return err
}

func removeOnEtcd(t *testing.T, n *node.Node, name string) error {
	conn, id := findOnEtcd(t, n, name)
	_, err := pb.NewClusterClient(conn).MemberRemove(testContext(t), &pb.MemberRemoveRequest{ID: id})
	return err
}

func transferOnEtcd(t *testing.T, n *node.Node, name string) error {
	conn, id := findOnEtcd(t, n, name)
	_, err := pb.NewMaintenanceClient(conn).MoveLeader(testContext(t), &pb.MoveLeaderRequest{TargetID: id})
	return err
}

// findOnEtcd returns a connection to n, and the ID that a member has in etcd's API.
func findOnEtcd(t *testing.T, n *node.Node, name string) (*grpc.ClientConn, uint64) {
	dialer := dial.Dialer{TLS: tlsOf(t, n), TCP: testsched.TCP(t)}
	conn := must(grpc.NewClient("passthrough:///"+n.KVAddress(), dialer.Options()...))
	t.Cleanup(func() { conn.Close() })
	members := must(pb.NewClusterClient(conn).MemberList(testContext(t), new(pb.MemberListRequest))).GetMembers()
	return conn, members[slices.IndexFunc(members, func(m *pb.Member) bool { return m.GetName() == name })].GetID()
}

// n1 leads, and n2 gets the call.
func TestChangesWorkThroughAFollower(t *testing.T) {
	testsched.Slow(t)
	t.Parallel()
	isRemoved := func(n *node.Node) bool { return kverr.ErrRemoved.Is(n.Err()) }
	leads := func(n *node.Node) bool { _, leads := n.Leads(); return leads }
	for what, test := range map[string]struct {
		change change
		isDone func(*node.Node) bool
	}{
		"remove": {removeOnKV, isRemoved}, "member remove": {removeOnEtcd, isRemoved},
		"transfer": {transferOnKV, leads}, "move-leader": {transferOnEtcd, leads},
	} {
		for _, name := range []string{"n1", "n2", "n3"} {
			t.Run(what+" "+name, func(t *testing.T) {
				testsched.Virtual(t, func(t *testing.T) {
					ctx := testContext(t)
					c := newCluster(ctx, t, nil)
					member := c.Node(name)
					if err := test.change(t, c.Node("n2"), name); err != nil {
						t.Fatal(err)
					}
					await(ctx, t, "the change", func() bool { return test.isDone(member) })
				})
			})
		}
	}
}

func TestLeaderIsRemovedAcrossSlowLinks(t *testing.T) {
	t.Parallel()
	for _, through := range []string{"n1", "n2"} {
		testsched.Virtual(t, func(t *testing.T) {
			c := newCluster(testContext(t), t, nil)
			inject(t, c, fault.Fault{Kind: fault.Delay, Delay: 75 * time.Millisecond})
			if err := removeOnKV(t, c.Node(through), "n1"); err != nil {
				t.Errorf("through %s: %v", through, err)
			}
		})
	}
}

// interceptRemoval adds n2 and n3. When n2 first forwards a removal, the leader n1 hands over. Then end gets the
// context of the call and the answer of n1, and returns the result that n2 sees.
func (s *site) interceptRemoval(end func(ctx context.Context, answer error) error) {
	s.join("n1", "n2", "n3")
	s.kill("n2")
	var isRepetition atomic.Bool
	cfg := s.config("n2")
	cfg.DialOptions = append(cfg.DialOptions, grpc.WithChainUnaryInterceptor(func(
		ctx context.Context, method string, req, reply any, conn *grpc.ClientConn, invoke grpc.UnaryInvoker,
		options ...grpc.CallOption,
	) error {
		if method != kvv1.Cluster_RemoveMember_FullMethodName || isRepetition.Swap(true) {
			return invoke(ctx, method, req, reply, conn, options...)
		}
		return end(ctx, invoke(context.WithoutCancel(ctx), method, req, reply, conn, options...))
	}))
	s.open(cfg)
	s.put("n2", "k")
}

// loseAnswer ends a forwarded call as the election of another leader does.
func loseAnswer(ctx context.Context, _ error) error {
	<-ctx.Done()
	return ctx.Err()
}

func passAnswer(_ context.Context, answer error) error { return answer }

func TestFollowerRepeatsTheRemovalOfItsLeader(t *testing.T) {
	testsched.Slow(t)
	t.Parallel()
	for service, remove := range map[string]change{"kv": removeOnKV, "etcd": removeOnEtcd} {
		for answer, end := range map[string]func(context.Context, error) error{"lost": loseAnswer, "sent": passAnswer} {
			t.Run(fmt.Sprintf("%s, answer %s", service, answer), func(t *testing.T) {
				atSite(t, siteKind{secured: true}, func(s *site) {
					s.interceptRemoval(end)
					s.must(remove(s.T, s.nodes["n2"], "n1"))
					if slices.Contains(s.nodes["n2"].Voters(), "n1") {
						s.Error("n1 is still a voter")
					}
				})
			})
		}
	}
}

func TestClusterChangesBeforeARemovalIsRepeated(t *testing.T) {
	testsched.Slow(t)
	t.Parallel()
	for name, test := range map[string]struct {
		meanwhile func(*site)
		voters    int
		isUnknown bool
	}{
		"somebody else removes n1": {voters: 2, meanwhile: func(s *site) { s.remove("n3", "n1") }},
		"a new n1 joins": {voters: 3, meanwhile: func(s *site) {
			s.remove("n3", "n1")
			s.kill("n1")
			s.must(os.RemoveAll(s.dir("n1")))
			s.join("n3", "n1")
		}},
		"the majority is lost": {voters: 3, isUnknown: true, meanwhile: func(s *site) { s.kill("n1", "n3") }},
		"the removal becomes unsafe": {voters: 3, isUnknown: true, meanwhile: func(s *site) {
			s.kill("n3")
			time.Sleep(5 * time.Second)
		}},
	} {
		t.Run(name, func(t *testing.T) {
			atSite(t, siteKind{}, func(s *site) {
				s.interceptRemoval(func(ctx context.Context, answer error) error {
					time.Sleep(time.Second) // all learn of the next leader
					test.meanwhile(s)
					return loseAnswer(ctx, answer)
				})
				if err := removeOnKV(s.T, s.nodes["n2"], "n1"); test.isUnknown {
					fails(s.T, "the removal", err, kverr.ErrLostLeadership)
				} else {
					s.must(err)
				}
				if voters := s.nodes["n2"].Voters(); len(voters) != test.voters {
					s.Errorf("the voters are %q, want %d", voters, test.voters)
				}
			})
		})
	}
}
