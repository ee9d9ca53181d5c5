package node_test

import (
	"context"
	"fmt"
	"math/rand/v2"
	"net"
	"os"
	"slices"
	"testing"
	"time"

	"google.golang.org/grpc"

	"kv/node"
	"kv/node/nodetest/testsched"
	"kv/node/playground/pause"
	kvv1 "kv/proto/kv/v1"
	"kv/proto/kverr"
)

// pausable is a cluster of three nodes outside a playground, which would give them a heartbeat timeout.
type pausable struct {
	nodes     []*node.Node
	configs   []node.Config
	processes []*pause.Process
}

func newPausable(t *testing.T, timeout time.Duration) *pausable {
	ctx, c := testContext(t), new(pausable)
	for i := range 3 {
		cfg := node.Config{Name: fmt.Sprint("n", i+1), DataDir: t.TempDir(), HeartbeatTimeout: timeout}
		bind(t, &cfg)
		process := pause.New()
		process.TCP.Network = testsched.TCP(t).Network
		cfg.Bootstrap, cfg.WrapListener = i == 0, process.Listener
		cfg.DialOptions = []grpc.DialOption{grpc.WithContextDialer(process.Dial)}
		c.configs, c.processes = append(c.configs, cfg), append(c.processes, process)
		n, err := node.Open(cfg)
		if err != nil {
			t.Fatal(err)
		}
		t.Cleanup(n.Kill)
		c.nodes = append(c.nodes, n)
		if i > 0 {
			if err := n.Join(ctx, []string{c.nodes[0].KVAddress()}); err != nil {
				t.Fatal(err)
			}
		}
		awaitReady(ctx, t, n)
	}
	time.Sleep(2 * time.Second) // until all vote
	return c
}

// term returns the highest term of the nodes.
func (c *pausable) term() (highest uint64) {
	for _, n := range c.nodes {
		term, _ := n.Leads()
		highest = max(highest, term)
	}
	return highest
}

// leader returns the index of the node that leads in the highest term.
func (c *pausable) leader(t *testing.T) (index int) {
	await(t.Context(), t, "a leader", func() bool {
		index = slices.IndexFunc(c.nodes, func(n *node.Node) bool {
			term, leads := n.Leads()
			return leads && term == c.term()
		})
		return index >= 0
	})
	return index
}

// elects pauses the leader, and reports whether the others have begun a new term meanwhile.
func (c *pausable) elects(t *testing.T, d time.Duration) bool {
	leader, before := c.processes[c.leader(t)], c.term()
	leader.Pause()
	defer leader.Resume()
	time.Sleep(d)
	return c.term() > before
}

// transfer makes the node with an index the leader.
func (c *pausable) transfer(t *testing.T, to int) {
	request := &kvv1.TransferLeadershipRequest{Name: c.nodes[to].Name()}
	if _, err := whenLed(t.Context(), api(t, c.nodes[to]).TransferLeadership, request); err != nil {
		t.Fatal(err)
	}
	time.Sleep(time.Second)
}

func TestFrozenLeader(t *testing.T) {
	testsched.Slow(t)
	t.Parallel()
	const ms = time.Millisecond
	for name, c := range map[string]struct {
		timeout time.Duration
		late    time.Duration // how long ago heartbeats were late
		pause   time.Duration
		elects  bool
	}{
		"calm":                 {pause: 530 * ms, elects: true},
		"given timeout":        {timeout: time.Second, pause: 790 * ms},
		"late heartbeats":      {late: 55 * time.Second, pause: 790 * ms},
		"calm after late ones": {late: 61 * time.Second, pause: 530 * ms, elects: true},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			testsched.Virtual(t, func(t *testing.T) {
				cluster := newPausable(t, c.timeout)
				if c.late > 0 {
					cluster.elects(t, 260*ms)
					time.Sleep(c.late)
				}
				if got := cluster.elects(t, c.pause); got != c.elects {
					t.Errorf("an election within %v: %v", c.pause, got)
				}
			})
		})
	}
}

// A pause of 300 ms causes no election, wherever it falls between two heartbeats.
func TestShortPauseOfTheLeader(t *testing.T) {
	testsched.Slow(t)
	t.Parallel()
	pauses := testsched.Size(t, 3, 100)
	testsched.Virtual(t, func(t *testing.T) {
		c := newPausable(t, 0)
		for range pauses {
			if c.elects(t, 300*time.Millisecond) {
				t.Fatal("there was an election")
			}
			time.Sleep(61*time.Second + rand.N(time.Second))
		}
	})
}

// A read at a follower does not wait for a frozen leader once another member leads.
func TestReadAfterFrozenLeader(t *testing.T) {
	t.Parallel()
	testsched.Virtual(t, func(t *testing.T) {
		c := newPausable(t, 0)
		c.processes[0].Pause()
		defer c.processes[0].Resume()
		began := time.Now()
		_, err := api(t, c.nodes[2]).Get(testContext(t), &kvv1.GetRequest{Key: []byte("k")})
		took := time.Since(began)
		if !kverr.FromStatus(err).Is(kverr.ErrNoQuorum) || took > 900*time.Millisecond {
			t.Errorf("after %v: %v", took, err)
		}
	})
}

// After one election in vain, all members wait for the whole timeout. The minute between some of the faults would
// otherwise make the network calm again.
func TestFailoverLearns(t *testing.T) {
	testsched.Slow(t)
	t.Parallel()
	const ms = time.Millisecond
	pauseLeader := func(t *testing.T, c *pausable) { c.elects(t, 650*ms) }
	// TCP repeats a lost heartbeat after 200 ms, and again 400 ms later. New messages pass as soon as the loss ends.
	losePackets := func(t *testing.T, c *pausable) {
		leader := c.leader(t)
		for i, p := range c.processes {
			p.Pause()
			if i == leader {
				time.AfterFunc(600*ms, p.Resume)
			} else {
				time.AfterFunc(400*ms, p.Resume)
			}
		}
		time.Sleep(600 * ms)
	}
	for name, c := range map[string]struct {
		fault func(*testing.T, *pausable)
		times int
		every time.Duration
	}{
		"pauses":      {pauseLeader, 12, 3 * time.Second},
		"packet loss": {losePackets, testsched.Size(t, 2, 10), 62 * time.Second},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			testsched.Virtual(t, func(t *testing.T) {
				cluster := newPausable(t, 0)
				before := cluster.term()
				for range c.times {
					c.fault(t, cluster)
					time.Sleep(c.every)
				}
				if elections := cluster.term() - before; elections != 1 {
					t.Errorf("%d elections", elections)
				}
			})
		})
	}
}

// Whoever leads after a false alarm, its followers wait: the former leader, the next one, and the mere voter.
func TestEachMemberLearnsOfFalseAlarm(t *testing.T) {
	testsched.Slow(t)
	t.Parallel()
	testsched.Virtual(t, func(t *testing.T) {
		c := newPausable(t, 0)
		if !c.elects(t, 5*time.Second) {
			t.Fatal("there was no election")
		}
		time.Sleep(62 * time.Second)
		for _, leader := range []int{0, 1, 2} {
			c.transfer(t, leader)
			if c.elects(t, 650*time.Millisecond) {
				t.Errorf("n%d was replaced", leader+1)
			}
		}
	})
}

// A transfer is no false alarm, and neither is a leader whose machine has failed and starts again.
func TestFailoverStaysFast(t *testing.T) {
	t.Parallel()
	testsched.Virtual(t, func(t *testing.T) {
		c := newPausable(t, 0)
		c.transfer(t, 1)
		c.transfer(t, 0)
		c.processes[0].Pause()
		time.Sleep(530 * time.Millisecond)
		if c.leader(t) == 0 {
			t.Fatal("there was no election after the transfers")
		}
		c.processes[0].Cut()
		c.nodes[0].Kill()
		cfg := node.Config{DataDir: c.configs[0].DataDir, Network: c.configs[0].Network}
		cfg.KVPort = c.configs[0].KVListener.Addr().(*net.TCPAddr).Port
		cfg.RaftPort = c.configs[0].RaftListener.Addr().(*net.TCPAddr).Port
		restarted, err := node.Open(cfg)
		if err != nil {
			t.Fatal(err)
		}
		t.Cleanup(restarted.Kill)
		c.nodes[0] = restarted
		time.Sleep(5 * time.Second)
		if !c.elects(t, 530*time.Millisecond) {
			t.Error("there was no election after the restart")
		}
	})
}

// Once a member is removed, its name and address are free for another cluster at once. That includes a former leader,
// for which the followers have been asking.
func TestRemovedMemberIsLeftAlone(t *testing.T) {
	testsched.Slow(t)
	t.Parallel()
	for _, leader := range []string{"n1", "n2"} {
		t.Run(leader+" leads", func(t *testing.T) {
			atSites(t, func(s *site) {
				s.join("n1", "n2", "n3")
				s.lead(leader)
				s.kill("n1")
				time.Sleep(3 * time.Second)
				s.remove("n2", "n1")
				s.must(os.RemoveAll(s.dir("n1")))
				s.found()
				time.Sleep(20 * time.Second)
				_, err := api(s.T, s.nodes["n1"]).Put(s.ctx, &kvv1.PutRequest{Key: []byte("k")})
				s.must(err)
			})
		})
	}
}

// n3 was down during the removal, so it still calls n1 when it starts.
func TestRestartedMemberLeavesFormerOneAlone(t *testing.T) {
	testsched.Slow(t)
	atSites(t, func(s *site) {
		s.join("n1", "n2", "n3", "n4")
		s.lead("n2")
		s.kill("n3")
		s.remove("n2", "n1")
		s.kill("n1")
		s.must(os.RemoveAll(s.dir("n1")))
		cfg := s.config("n1")
		cfg.Bootstrap, cfg.Secure, cfg.Peers, cfg.SecretFile = true, s.secured, nil, ""
		s.open(cfg)
		s.put("n2", "meanwhile")
		s.start("n3")
		s.expectKey("n3", "meanwhile")
		time.Sleep(2 * time.Second)
		_, err := api(s.T, s.nodes["n1"]).Put(s.ctx, &kvv1.PutRequest{Key: []byte("k")})
		s.must(err)
	})
}

// The notice of a removal may reach a new cluster at the member's address. That is no sign of a mistaken -bootstrap.
func TestLateNoticeOfRemoval(t *testing.T) {
	testsched.Slow(t)
	late := grpc.WithChainUnaryInterceptor(func(
		ctx context.Context, method string, req, resp any, conn *grpc.ClientConn, next grpc.UnaryInvoker,
		options ...grpc.CallOption,
	) error {
		if method == kvv1.Raft_Removed_FullMethodName {
			time.Sleep(900 * time.Millisecond)
		}
		return next(ctx, method, req, resp, conn, options...)
	})
	atSites(t, func(s *site) {
		s.join("n1", "n2", "n3")
		s.kill("n1", "n2")
		cfg := s.config("n2")
		cfg.DialOptions = append(cfg.DialOptions, late)
		awaitReady(s.ctx, s.T, s.open(cfg))
		s.lead("n2")
		s.remove("n2", "n1")
		s.must(os.RemoveAll(s.dir("n1")))
		s.peers = false // -bootstrap is quicker than the notice
		s.found()
		time.Sleep(2 * time.Second)
		_, err := api(s.T, s.nodes["n1"]).Put(s.ctx, &kvv1.PutRequest{Key: []byte("k")})
		s.must(err)
	})
}

// A new member reads the log from its beginning, and so has configurations with members that were removed since.
func TestNewMemberLeavesFormerOneAlone(t *testing.T) {
	t.Parallel()
	atSite(t, siteKind{}, func(s *site) {
		s.kill("n1")
		named := s.config("n1")
		named.Advertise = "localhost" // followers keep in touch with members that have names
		awaitReady(s.ctx, s.T, s.open(named))
		s.join("n1", "n2", "n3")
		s.lead("n2")
		s.kill("n1")
		for range 200 {
			put(s.ctx, s.T, s.nodes["n2"], "k", "v")
		}
		s.remove("n2", "n1")
		s.must(os.RemoveAll(s.dir("n1")))
		s.found()
		s.join("n2", "n4")
		_, err := api(s.T, s.nodes["n1"]).Put(s.ctx, &kvv1.PutRequest{Key: []byte("k")})
		s.must(err)
	})
}
