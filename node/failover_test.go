package node_test

import (
	"fmt"
	"math/rand/v2"
	"testing"
	"time"

	"google.golang.org/grpc"

	"kv/node"
	"kv/node/playground/pause"
	"kv/node/testsched"
	kvv1 "kv/proto/kv/v1"
	"kv/proto/kverr"
)

// pausable is a cluster of three nodes outside a playground, which would give them a heartbeat timeout.
type pausable struct {
	nodes  []*node.Node
	leader *pause.Process // of the first node
}

func newPausable(t *testing.T, timeout time.Duration) *pausable {
	ctx, c := testContext(t), &pausable{leader: pause.New()}
	c.leader.TCP.Network = testsched.TCP(t).Network
	for i := range 3 {
		cfg := node.Config{Name: fmt.Sprint("n", i+1), DataDir: t.TempDir(), HeartbeatTimeout: timeout}
		bind(t, &cfg)
		if i == 0 {
			cfg.Bootstrap, cfg.WrapListener = true, c.leader.Listener
			cfg.DialOptions = []grpc.DialOption{grpc.WithContextDialer(c.leader.Dial)}
		}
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

// elects pauses the first node, and reports whether the others have begun a new term meanwhile.
func (c *pausable) elects(t *testing.T, d time.Duration) bool {
	term := func() uint64 {
		status, err := api(t, c.nodes[1]).Status(testContext(t), &kvv1.StatusRequest{})
		if err != nil {
			t.Fatal(err)
		}
		return status.GetHeader().GetTerm()
	}
	before := term()
	c.leader.Pause()
	defer c.leader.Resume()
	time.Sleep(d)
	return term() > before
}

func TestFrozenLeader(t *testing.T) {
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
		c.leader.Pause()
		defer c.leader.Resume()
		began := time.Now()
		_, err := api(t, c.nodes[2]).Get(testContext(t), &kvv1.GetRequest{Key: []byte("k")})
		took := time.Since(began)
		if !kverr.FromStatus(err).Is(kverr.ErrNoQuorum) || took > 900*time.Millisecond {
			t.Errorf("after %v: %v", took, err)
		}
	})
}
