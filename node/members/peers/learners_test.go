//go:build slow

package peers_test

import (
	"errors"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"google.golang.org/grpc"

	"kv/client"
	"kv/node"
	"kv/node/nodetest/testsched"
	kvv1 "kv/proto/kv/v1"
	"kv/proto/kverr"
)

// withLearner starts the voters n1 to n3 and the learner n4, and returns n1, its client and n4. n1 gets options.
func withLearner(t *testing.T, options []grpc.DialOption) (*node.Node, *client.Client, *node.Node) {
	t.Helper()
	n4 := openLearner(t) // it waits for `kv init` like the peers
	n1 := open(t, 1, node.Config{Peers: three, DialOptions: options})
	n2, n3 := open(t, 2, node.Config{Peers: three}), open(t, 3, node.Config{Peers: three})
	check(t, runInit(t))
	check(t, errors.Join(n2.AwaitVoter(within(t)), n3.AwaitVoter(within(t)), n4.AwaitRole(within(t))))
	cl, err := client.Dial([]string{n1.KVAddress()}, client.WithDialOptions(testsched.DialOption(t)))
	check(t, err)
	t.Cleanup(func() { cl.Close() })
	return n1, cl, n4
}

func openLearner(t *testing.T) *node.Node {
	return open(t, 4, node.Config{Peers: three, Learner: true})
}

// expectVote gives the leader the time for a promotion, and checks whether n4 votes then.
func expectVote(t *testing.T, n4 *node.Node, want bool) {
	t.Helper()
	check(t, n4.AwaitRole(within(t)))
	time.Sleep(2 * time.Second)
	check(t, n4.Ready(within(t)))
	if slices.Contains(n4.Voters(), "n4") != want || n4.StaysLearner() == want {
		t.Fatalf("the voters are %v, and n4 has the mark: %t", n4.Voters(), n4.StaysLearner())
	}
}

func TestRoleOutlastsTheDisk(t *testing.T) {
	t.Parallel()
	testsched.Virtual(t, func(t *testing.T) {
		_, cl, n4 := withLearner(t, nil)
		expectVote(t, n4, false)
		n4.Kill()
		n4 = open(t, 4, node.Config{Peers: three})
		expectVote(t, n4, false)

		_, err := cl.PromoteMember(within(t), "n4")
		check(t, err)
		n4.Kill()
		expectVote(t, openLearner(t), true)
	})
}

func TestLearnerIsNotOneOfItsPeers(t *testing.T) {
	t.Parallel()
	testsched.Virtual(t, func(t *testing.T) {
		n, err := node.Open(node.Config{
			DataDir: t.TempDir(), KVPort: 8083, RaftPort: 9093, Network: testsched.TCP(t).Network,
			Peers: three, Learner: true,
		})
		if err == nil {
			n.Kill()
		}
		if !errors.Is(err, kverr.ErrInvalid) || !strings.Contains(err.Error(), "out of -peers") {
			t.Errorf("got %v", err)
		}
	})
}

// The operator removes the learner that has lost its disk, while the leader is replacing it.
func TestRemovalDuringAReplacementGivesNoVote(t *testing.T) {
	t.Parallel()
	testsched.Virtual(t, func(t *testing.T) {
		var checksLeft atomic.Int32
		replacing := make(chan struct{})
		_, cl, n4 := withLearner(t, intercept(func(req, _ any) bool {
			if r, ok := req.(*kvv1.DescribeRequest); ok && r.GetInvitation() == nil && checksLeft.Add(-1) == 0 {
				close(replacing)
				time.Sleep(100 * time.Millisecond) // the removal waits for the lock meanwhile
			}
			return false
		}))
		n4.Kill()
		time.Sleep(2 * time.Second) // the leader misses its answers
		checksLeft.Store(2)         // it checks the node a second time under the lock of all changes
		openLearner(t)
		<-replacing
		_, err := cl.RemoveMember(within(t), "n4")
		check(t, err)
		time.Sleep(5 * time.Second)
		members, err := cl.Members(within(t))
		check(t, err)
		if voters := members.Voters(); slices.Contains(voters, "n4") {
			t.Errorf("the voters are %v", voters)
		}
	})
}

// The leader removes the promoted n4, but does not add its successor, which is too old. The next one has -learner, too.
func TestInterruptedReplacementKeepsAPromotion(t *testing.T) {
	t.Parallel()
	testsched.Virtual(t, func(t *testing.T) {
		var successor atomic.Pointer[kvv1.Member]
		n1, cl, n4 := withLearner(t, intercept(func(_, resp any) bool {
			description, ok := resp.(*kvv1.DescribeResponse)
			if !ok || successor.Load() == nil {
				return false
			}
			description.Self = successor.Load()
			return true
		}))
		_, err := cl.PromoteMember(within(t), "n4")
		check(t, err)
		n4.Kill()
		time.Sleep(2 * time.Second)
		successor.Store(&kvv1.Member{
			Name: "n4", Incarnation: "0123456789abcdef", Version: "0.11.0",
			KvAddress: n4.KVAddress(), RaftAddress: n4.RaftAddress(),
		})
		_, err = connect(t, n1).Admit(within(t), &kvv1.AdmitRequest{Member: successor.Load(), Learner: true})
		if err == nil || slices.Contains(n1.Voters(), "n4") {
			t.Fatalf("the replacement was not interrupted: %v; the voters are %v", err, n1.Voters())
		}
		successor.Store(nil)
		expectVote(t, openLearner(t), true)
	})
}
