package node_test

import (
	"context"
	"errors"
	"fmt"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"kv/client"
	"kv/node"
	"kv/node/nodetest/testsched"
	"kv/node/playground"
	"kv/proto/fault"
	kvv1 "kv/proto/kv/v1"
	"kv/proto/kverr"
)

// withLearners starts the voters n1 to n3, adds permanent learners, and returns the cluster with a client of all.
func withLearners(
	ctx context.Context, t *testing.T, tune func(*node.Config), names ...string,
) (*playground.Cluster, *client.Client) {
	t.Helper()
	c := newCluster(ctx, t, tune)
	for _, name := range names {
		if _, isReady, err := c.AddAs(ctx, name, true); !isReady {
			t.Fatalf("add %s: %v", name, err)
		}
	}
	cl := must(client.Dial(c.Addresses(), client.WithDialOptions(testsched.DialOption(t))))
	t.Cleanup(func() { cl.Close() })
	return c, cl
}

func succeeds(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// expectVoters gives the leader the time for a promotion, and checks who votes then.
func expectVoters(ctx context.Context, t *testing.T, cl *client.Client, want string) {
	t.Helper()
	must(cl.Put(ctx, "k", nil))
	time.Sleep(2 * time.Second)
	if got := strings.Join(must(cl.Members(ctx)).Voters(), " "); got != want {
		t.Fatalf("the voters are %s, want %s", got, want)
	}
}

func TestLearnerStaysOne(t *testing.T) {
	testsched.Slow(t)
	t.Parallel()
	testsched.Virtual(t, func(t *testing.T) {
		ctx := testContext(t)
		c, cl := withLearners(ctx, t, nil, "n4")
		expectVoters(ctx, t, cl, "n1 n2 n3")
		succeeds(t, errors.Join(c.Kill(ctx, "n4"), c.Kill(ctx, "n1")))
		must(cl.Put(ctx, "missed", nil))
		succeeds(t, c.Start(ctx, "n1"))
		must(cl.Get(ctx, "k", client.At("n1")))
		for _, name := range []string{"n1", "n2", "n3"} {
			must(cl.Snapshot(ctx, name, 1))
			succeeds(t, errors.Join(c.Kill(ctx, name), c.Start(ctx, name)))
		}
		succeeds(t, c.Start(ctx, "n4"))
		expectVoters(ctx, t, cl, "n1 n2 n3")
		if n := c.Node("n4"); !n.StaysLearner() || n.Ready(ctx) != nil {
			t.Errorf("after a snapshot, n4 has the mark: %t; it is ready: %v", n.StaysLearner(), n.Ready(ctx))
		}
	})
}

func TestLearnerServesClients(t *testing.T) {
	t.Parallel()
	testsched.Virtual(t, func(t *testing.T) {
		ctx := testContext(t)
		c, cl := withLearners(ctx, t, nil, "n4")
		learner := c.Node("n4")
		w := must(cl.Watch(ctx, client.Prefix("a"), client.WatchAt("n4")))
		revision := put(ctx, t, learner, "a", "1")
		for changes, err := range w.All() {
			if err != nil || changes.Changes[0].KV.ModRevision != revision {
				t.Errorf("the watch gets %+v, %v", changes, err)
			}
			break
		}
		put(ctx, t, c.Node("n1"), "a", "2")
		if got, _ := get(ctx, t, learner, "a"); got != "2" {
			t.Errorf("got %q", got)
		}

		inject(t, c, fault.Fault{Kind: fault.Isolate, Node: "n4"})
		term, _ := learner.Leads()
		put(ctx, t, c.Node("n1"), "a", "3")
		if resp, err := api(t, learner).Get(ctx, &kvv1.GetRequest{Key: []byte("a")}); err == nil {
			t.Errorf("a learner that is cut off answers %v", resp)
		}
		time.Sleep(10 * time.Second)
		stale := must(cl.Get(ctx, "a", client.Stale(), client.At("n4")))
		if later, _ := learner.Leads(); later != term || string(stale.KV.Value) != "2" {
			t.Errorf("the term has risen from %d to %d, and the value is %s", term, later, stale.KV.Value)
		}
	})
}

func TestLearnersElectNobody(t *testing.T) {
	testsched.Slow(t)
	t.Parallel()
	testsched.Virtual(t, func(t *testing.T) {
		ctx := testContext(t)
		c, cl := withLearners(ctx, t, nil, "n4", "n5")
		succeeds(t, errors.Join(c.Kill(ctx, "n2"), c.Kill(ctx, "n3")))
		if _, err := cl.Put(ctx, "k", nil); err == nil {
			t.Error("a voter and two learners have confirmed a write")
		}
		time.Sleep(10 * time.Second)
		if leader := c.Leader(); leader != "" {
			t.Errorf("%s leads", leader)
		}
	})
}

// In virtual time, only a wait takes time. So each time must be what it is without the learners.
func TestTroubledLearnersDelayNothing(t *testing.T) {
	testsched.Slow(t)
	t.Parallel()
	for name, f := range map[string]fault.Fault{
		"far":     {Kind: fault.Delay, From: "n1", Delay: 100 * time.Millisecond},
		"frozen":  {Kind: fault.Pause},
		"cut off": {Kind: fault.Isolate},
		"slow":    {Kind: fault.SlowDisk, Delay: 3 * time.Second},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			testsched.Virtual(t, func(t *testing.T) {
				ctx := testContext(t)
				// The leader keeps as much log for a member as two snapshots have, so those must stay small.
				small := func(cfg *node.Config) { cfg.SnapshotBytes, cfg.HistoryBytes = 16<<10, 6000 }
				c, cl := withLearners(ctx, t, small, "n4", "n5")
				must(cl.Put(ctx, "k", nil)) // the client finds the leader
				for _, learner := range []string{"n4", "n5"} {
					if f.Node = learner; f.Kind == fault.Delay {
						f.Node, f.To = "", learner
					}
					inject(t, c, f)
				}
				within := func(limit time.Duration, what string, do func() error) {
					began := time.Now()
					if err := do(); err != nil || time.Since(began) > limit {
						t.Errorf("%s took %v: %v", what, time.Since(began), err)
					}
				}
				for range 200 {
					within(20*time.Millisecond, "a put", func() error {
						return errorOf(cl.Put(ctx, "k", make([]byte, 1000)))
					})
					time.Sleep(10 * time.Millisecond)
				}
				if log := must(cl.Log(ctx, "n1", new(kvv1.LogEntriesRequest))); log.GetFirstIndex() < 100 {
					t.Errorf("the leader keeps its log from entry %d", log.GetFirstIndex())
				}
				within(time.Second/2, "a demotion", func() error { return errorOf(cl.DemoteMember(ctx, "n3")) })
				within(time.Second/2, "a promotion", func() error { return errorOf(cl.PromoteMember(ctx, "n3")) })
				within(time.Second/2, "a removal", func() error { return errorOf(cl.RemoveMember(ctx, "n5")) })
				succeeds(t, c.Kill(ctx, "n1"))
				within(2*time.Second, "an election", func() error { return errorOf(cl.Put(ctx, "k", nil)) })
			})
		})
	}
}

func errorOf[T any](_ T, err error) error { return err }

func TestPromoteAndDemote(t *testing.T) {
	t.Parallel()
	testsched.Virtual(t, func(t *testing.T) {
		ctx := testContext(t)
		c, cl := withLearners(ctx, t, nil, "n4")
		succeeds(t, c.Kill(ctx, "n4"))
		fails(t, "promote a dead learner", errorOf(cl.PromoteMember(ctx, "n4")), kverr.ErrNodeUnreachable)
		fails(t, "promote nobody", errorOf(cl.PromoteMember(ctx, "n9")), kverr.ErrMemberNotFound)
		succeeds(t, errors.Join(c.Start(ctx, "n4"), c.Kill(ctx, "n3")))
		fails(t, "demote beside a dead voter", errorOf(cl.DemoteMember(ctx, "n2")), kverr.ErrUnsafeRemoval)
		expectVoters(ctx, t, cl, "n1 n2 n3")

		must(cl.DemoteMember(ctx, "n3")) // while it is down
		succeeds(t, c.Start(ctx, "n3"))
		for _, name := range []string{"n3", "n4"} { // until they know the leader
			must(cl.Get(ctx, "k", client.At(name)))
		}
		must(api(t, c.Node("n4")).PromoteMember(ctx, &kvv1.PromoteMemberRequest{Name: "n4"}))
		must(api(t, c.Node("n3")).DemoteMember(ctx, &kvv1.DemoteMemberRequest{Name: "n1"})) // the leader
		expectVoters(ctx, t, cl, "n2 n4")
		for range 2 {
			must(cl.DemoteMember(ctx, "n2"))
			must(cl.PromoteMember(ctx, "n4"))
		}
		fails(t, "demote the only voter", errorOf(cl.DemoteMember(ctx, "n4")), kverr.ErrUnsafeRemoval)
		fails(t, "remove the only voter", errorOf(cl.RemoveMember(ctx, "n4")), kverr.ErrUnsafeRemoval)
		expectVoters(ctx, t, cl, "n4")
	})
}

// Each member asks for the demotion of each voter, all at once.
func TestSimultaneousDemotionsLeaveAVoter(t *testing.T) {
	t.Parallel()
	testsched.Virtual(t, func(t *testing.T) {
		ctx := testContext(t)
		c, cl := withLearners(ctx, t, nil, "n4")
		voters := []string{"n1", "n2", "n3"}
		var calls sync.WaitGroup
		var demoted sync.Map
		for _, at := range []string{"n1", "n2", "n3", "n4"} {
			member := api(t, c.Node(at))
			for _, name := range voters {
				calls.Go(func() {
					if _, err := member.DemoteMember(ctx, &kvv1.DemoteMemberRequest{Name: name}); err == nil {
						demoted.Store(name, true)
					}
				})
			}
		}
		calls.Wait()
		must(cl.Put(ctx, "k", nil))
		for _, name := range must(cl.Members(ctx)).Voters() {
			if _, wasDemoted := demoted.Load(name); wasDemoted || !slices.Contains(voters, name) {
				t.Errorf("%s votes", name)
			}
		}
	})
}

func TestRecordBeatsTheFlag(t *testing.T) {
	t.Parallel()
	testsched.Virtual(t, func(t *testing.T) {
		ctx := testContext(t)
		c := newCluster(ctx, t, func(cfg *node.Config) { cfg.Learner = cfg.Name == "n4" })
		cl := must(client.Dial(c.Addresses(), client.WithDialOptions(testsched.DialOption(t))))
		defer cl.Close()
		_, _, err := c.Add(ctx, "n4")
		succeeds(t, err)
		expectVoters(ctx, t, cl, "n1 n2 n3")
		must(cl.PromoteMember(ctx, "n4"))
		must(cl.DemoteMember(ctx, "n3"))
		for _, name := range []string{"n3", "n4"} {
			succeeds(t, errors.Join(c.Kill(ctx, name), c.Start(ctx, name)))
		}
		expectVoters(ctx, t, cl, "n1 n2 n4")
	})
}

func TestLearnersNeedTheClusterVersion(t *testing.T) {
	t.Parallel()
	testsched.Virtual(t, func(t *testing.T) {
		ctx := testContext(t)
		c, cl := withLearners(ctx, t, func(cfg *node.Config) { cfg.MaxClusterVersion = kvv1.Version4 })
		if _, _, err := c.AddAs(ctx, "n4", true); !errors.Is(err, kverr.ErrUpgrading) {
			t.Errorf("a learner joins: %v", err)
		}
		leader := api(t, c.Node("n1"))
		for what, err := range map[string]error{
			"add":               errorOf(cl.AddLearner(ctx, "127.0.0.1:1")),
			"promote":           errorOf(cl.PromoteMember(ctx, "n2")),
			"demote":            errorOf(cl.DemoteMember(ctx, "n2")),
			"demote the leader": errorOf(leader.DemoteMember(ctx, &kvv1.DemoteMemberRequest{Name: "n1"})),
		} {
			if e := fails(t, what, err, kverr.ErrUpgrading); !strings.Contains(e.Error(), "-max-cluster-version") {
				t.Errorf("%s: %v", what, e)
			}
		}
		if got := fmt.Sprint(c.Leader(), must(cl.Members(ctx)).Names()); got != "n1[n1 n2 n3]" {
			t.Errorf("got %s", got)
		}
	})
}

func TestRecoveredLearnerVotes(t *testing.T) {
	t.Parallel()
	testsched.Virtual(t, func(t *testing.T) {
		ctx, dirs := testContext(t), make(chan string, 1)
		c, cl := withLearners(ctx, t, func(cfg *node.Config) {
			if cfg.Name == "n4" {
				dirs <- filepath.Clean(cfg.DataDir)
			}
		}, "n4")
		must(cl.Put(ctx, "k", []byte("kept")))
		must(cl.Get(ctx, "k", client.At("n4")))
		succeeds(t, c.Close())
		cfg := node.Config{DataDir: <-dirs, Network: testsched.TCP(t).Network}
		r := must(cfg.OpenRecovery(ctx))
		succeeds(t, errors.Join(r.Run(), r.Close()))
		n := openNode(ctx, t, func(own *node.Config) {
			own.Name, own.DataDir, own.Bootstrap = "n4", cfg.DataDir, false
		})
		got, _ := get(ctx, t, n, "k")
		if got != "kept" || !r.Learner || n.StaysLearner() || !slices.Equal(n.Voters(), []string{"n4"}) {
			t.Errorf("the value is %q, the mark %t, and the voters are %v", got, n.StaysLearner(), n.Voters())
		}
	})
}

// Without a leader the learner applies no entry, so it does not see its mark. `kv node` must announce it all the same.
func TestRestartedLearnerAwaitsNoLeader(t *testing.T) {
	t.Parallel()
	testsched.Virtual(t, func(t *testing.T) {
		ctx := testContext(t)
		c, cl := withLearners(ctx, t, func(cfg *node.Config) { cfg.Learner = cfg.Name == "n4" }, "n4")
		must(cl.Put(ctx, "k", nil))
		succeeds(t, errors.Join(c.Kill(ctx, "n1"), c.Kill(ctx, "n2"), c.Kill(ctx, "n4"), c.Start(ctx, "n4")))
		soon, cancel := context.WithTimeout(ctx, time.Second)
		defer cancel()
		succeeds(t, c.Node("n4").AwaitRole(soon))
	})
}

func TestPlaygroundWithALearnerOpensAgain(t *testing.T) {
	t.Parallel()
	testsched.Virtual(t, func(t *testing.T) {
		ctx := testContext(t)
		cfg := playground.Config{Nodes: 1, Dir: t.TempDir(), FreePorts: true, Tune: onNetwork(t, nil)}
		c := must(playground.Open(ctx, cfg))
		_, _, err := c.AddAs(ctx, "n2", true)
		succeeds(t, errors.Join(err, c.Close()))
		cfg.Nodes = 0
		c = must(playground.Open(ctx, cfg))
		defer c.Close()
		if !c.Node("n2").StaysLearner() {
			t.Error("n2 is no learner")
		}
	})
}
