package playground

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	etcdpb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"google.golang.org/grpc"
	"google.golang.org/grpc/credentials/insecure"

	"kv/node/nodetest/testsched"
	"kv/proto/fault"
	kvv1 "kv/proto/kv/v1"
)

// block blocks connections. "23>1 1>4" stands for those of n2 and n3 to n1, and those of n1 to n4.
func block(c *Cluster, pattern string) { forEachLink(pattern, c.Network().Block) }

func forEachLink(pattern string, do func(from, to string)) {
	for _, rule := range strings.Fields(pattern) {
		callers, receivers, _ := strings.Cut(rule, ">")
		for _, from := range callers {
			for _, to := range receivers {
				do(fmt.Sprintf("n%c", from), fmt.Sprintf("n%c", to))
			}
		}
	}
}

// etcdAt returns a client of etcd's API. It asks only one node, whereas kv's own client would turn to the leader.
func etcdAt(t *testing.T, c *Cluster, name string) etcdpb.KVClient {
	t.Helper()
	plain := grpc.WithTransportCredentials(insecure.NewCredentials())
	conn, err := grpc.NewClient("passthrough:///"+info(c, name).KVAddress, plain, testsched.DialOption(t))
	must(t, err)
	t.Cleanup(func() { conn.Close() })
	return etcdpb.NewKVClient(conn)
}

// The requests that a follower can serve only with its leader.
type request func(context.Context, etcdpb.KVClient) error

func etcdPut(ctx context.Context, kv etcdpb.KVClient) error {
	_, err := kv.Put(ctx, &etcdpb.PutRequest{Key: []byte("k")})
	return err
}

func etcdGet(ctx context.Context, kv etcdpb.KVClient) error {
	_, err := kv.Range(ctx, &etcdpb.RangeRequest{Key: []byte("k")})
	return err
}

// repeatFor repeats a request for some time or until it succeeds, and reports whether it has succeeded.
func repeatFor(t *testing.T, length time.Duration, kv etcdpb.KVClient, do request) bool {
	ctx, cancel := context.WithTimeout(t.Context(), length)
	defer cancel()
	for ; ctx.Err() == nil; time.Sleep(100 * time.Millisecond) {
		if do(ctx, kv) == nil {
			return true
		}
	}
	return false
}

// keepPutting lets a client put at a node five times a second, until the test ends.
func keepPutting(t *testing.T, c *Cluster, name string) {
	keepAsking(t, c, name, etcdPut, 200*time.Millisecond)
}

func keepAsking(t *testing.T, c *Cluster, name string, do request, pause time.Duration) {
	kv, ended := etcdAt(t, c, name), make(chan struct{})
	t.Cleanup(func() { <-ended })
	go func() {
		defer close(ended)
		for ; t.Context().Err() == nil; time.Sleep(pause) {
			repeatFor(t, 5*time.Second, kv, do) // it may fail
		}
	}()
}

func TestBlockedLeaderHandsOver(t *testing.T) {
	t.Parallel()
	const promised = 5 * time.Second
	slowLinks := fault.Fault{Kind: fault.Delay, Delay: 300 * time.Millisecond}
	slowDisks := []fault.Fault{slowDisk("n2", 1500*time.Millisecond), slowDisk("n3", 1500*time.Millisecond)}
	for name, c := range map[string]struct {
		nodes   int
		blocks  string
		faults  []fault.Fault
		at      string // the only node that gets requests, apart from the load at the leader
		request request
		within  time.Duration
	}{
		"write":                 {3, "23>1", nil, "n2", etcdPut, promised},
		"read":                  {3, "23>1", nil, "n3", etcdGet, promised},
		"one hears nothing":     {3, "2>1 1>3", nil, "n2", etcdPut, promised},
		"asked is the deaf one": {3, "2>1 1>3", nil, "n3", etcdPut, 2 * promised},
		"three of five":         {5, "345>1 345>2", nil, "n4", etcdPut, promised},
		"slow links":            {3, "23>1", []fault.Fault{slowLinks}, "n2", etcdPut, time.Minute},
		"slow disks":            {3, "23>1", slowDisks, "n2", etcdPut, time.Minute},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			testsched.Virtual(t, func(t *testing.T) {
				cluster, term := clusterLedByN1(t, c.nodes, c.faults...)
				keepPutting(t, cluster, "n1")
				kv := etcdAt(t, cluster, c.at)
				if !repeatFor(t, time.Minute, kv, c.request) {
					t.Fatal("the follower does not serve before the block")
				}

				block(cluster, c.blocks)
				// A follower that n1 cannot call still forwards requests to n1, until it gives n1 up as its leader.
				if strings.Contains(c.blocks, "1>"+c.at[1:]) {
					time.Sleep(2 * time.Second)
				}
				began := time.Now()
				if !repeatFor(t, c.within, kv, c.request) {
					t.Fatalf("%s has not served within %s", c.at, c.within)
				}
				t.Logf("the pause took %s", time.Since(began))
				successor := waitLeader(t, cluster, "n1")
				waitEvent(t, cluster, successor, "the offer", isKind(kvv1.Event_KIND_OFFERED_TO_LEAD, "n1"))
				e := waitEvent(t, cluster, "n1", "the handover", isKind(kvv1.Event_KIND_TRANSFER_REQUESTED, successor))
				if e.Cause != kvv1.Event_CAUSE_BLOCKED_LEADER {
					t.Errorf("the cause is %v", e.Cause)
				}

				for _, name := range others(cluster, "n1") { // leadership does not circle
					keepPutting(t, cluster, name)
				}
				time.Sleep(10 * time.Second)
				wantLeader(t, cluster, successor, term+1)
			})
		})
	}
}

// Entries are always on their way, so the successor has the whole log only if the leader stops taking new ones.
func TestBusyBlockedLeaderHandsOver(t *testing.T) {
	t.Parallel()
	testsched.Virtual(t, func(t *testing.T) {
		const sync = 300 * time.Millisecond
		delay := fault.Fault{Kind: fault.Delay, Delay: 100 * time.Millisecond}
		c, _ := clusterLedByN1(t, 3, slowDisk("n1", sync), slowDisk("n2", sync), slowDisk("n3", sync), delay)
		for range 16 {
			keepAsking(t, c, "n1", etcdPut, 150*time.Millisecond)
		}
		time.Sleep(3 * time.Second)
		block(c, "23>1")
		if !repeatFor(t, 30*time.Second, etcdAt(t, c, "n2"), etcdPut) {
			t.Error("n2 has not served within 30 s")
		}
	})
}

// Most firewalls let open connections go on. The members close a connection after two minutes without a call.
func TestOnlyNewConnectionsAreBlocked(t *testing.T) {
	testsched.Slow(t)
	t.Parallel()
	for name, c := range map[string]struct {
		blocks  string
		prepare func(*testing.T, *Cluster)
		within  time.Duration
	}{
		"reads still pass": {"23>1", func(t *testing.T, c *Cluster) {
			keepAsking(t, c, "n2", etcdGet, 50*time.Millisecond)
			time.Sleep(70 * time.Second)
		}, 5 * time.Second},
		"the leader opens none either": {"23>1 1>23", func(*testing.T, *Cluster) {
			time.Sleep(130 * time.Second)
		}, 15 * time.Second},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			testsched.Virtual(t, func(t *testing.T) {
				cluster, _ := clusterLedByN1(t, 3)
				c.prepare(t, cluster)
				forEachLink(c.blocks, cluster.Network().BlockNew)
				keepPutting(t, cluster, "n1")
				if !repeatFor(t, c.within, etcdAt(t, cluster, "n2"), etcdPut) {
					t.Errorf("n2 has not served within %s", c.within)
				}
			})
		})
	}
}

// Each leader hands over in time if the firewall follows it.
func TestFirewallFollowsTheLeader(t *testing.T) {
	t.Parallel()
	testsched.Virtual(t, func(t *testing.T) {
		c, term := clusterLedByN1(t, 3)
		for range 4 {
			leader := c.Leader()
			block(c, "123>"+leader[1:])
			if !repeatFor(t, 5*time.Second, etcdAt(t, c, others(c, leader)[0]), etcdPut) {
				t.Fatalf("%s has not handed over in time", leader)
			}
			c.Network().Unblock()
			time.Sleep(5 * time.Second)
		}
		wantLeader(t, c, c.Leader(), term+4)
	})
}

func TestLeaderStaysDespiteBlocks(t *testing.T) {
	testsched.Slow(t)
	t.Parallel()
	lasting := func(pattern string) func(*testing.T, *Cluster) {
		return func(_ *testing.T, c *Cluster) { block(c, pattern) }
	}
	for name, c := range map[string]struct {
		nodes   int
		disturb func(*testing.T, *Cluster)
	}{
		"one follower":               {3, lasting("2>1")},
		"one follower, both ways":    {3, lasting("2>1 1>2")},
		"two of five":                {5, lasting("23>1")},
		"followers blocked apart":    {3, lasting("23>1 2>3")},
		"three of five, but no link": {5, lasting("345>1 3>45 4>5")},
		"short outages": {3, func(_ *testing.T, c *Cluster) {
			for range 3 {
				block(c, "23>1")
				time.Sleep(2 * time.Second)
				c.Network().Unblock()
				time.Sleep(2 * time.Second)
			}
		}},
		"the other follower restarts": {3, func(t *testing.T, c *Cluster) {
			block(c, "2>1")
			for range 3 {
				must(t, c.Kill(t.Context(), "n3"))
				time.Sleep(2 * time.Second)
				must(t, c.Start(t.Context(), "n3"))
				time.Sleep(time.Second)
			}
		}},
		"the others lose messages": {3, func(t *testing.T, c *Cluster) {
			must(t, c.Break(fault.Fault{Kind: fault.Drop, From: "n2", To: "n3", Percent: 60}))
			block(c, "23>1")
		}},
		"slow links": {3, func(t *testing.T, c *Cluster) {
			block(c, "2>1")
			must(t, c.Break(fault.Fault{Kind: fault.Delay, Delay: 300 * time.Millisecond}))
		}},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			testsched.Virtual(t, func(t *testing.T) {
				cluster, term := clusterLedByN1(t, c.nodes)
				for _, name := range others(cluster, "n1") {
					keepPutting(t, cluster, name)
				}
				c.disturb(t, cluster)
				time.Sleep(12 * time.Second)
				wantLeader(t, cluster, "n1", term)
			})
		})
	}
}

// Neither an idle cluster nor one that answers its clients checks its leader.
func TestHealthyLeaderIsNotChecked(t *testing.T) {
	t.Parallel()
	testsched.Virtual(t, func(t *testing.T) {
		c, _ := clusterLedByN1(t, 3)
		follower := etcdAt(t, c, "n2")
		must(t, etcdPut(t.Context(), follower)) // at the first call, the leader asks who n2 is
		w := c.Network().Watch(10_000)
		time.Sleep(5 * time.Second)
		for range 10 {
			must(t, etcdPut(t.Context(), follower))
			must(t, etcdGet(t.Context(), follower))
			time.Sleep(500 * time.Millisecond)
		}
		w.Close()
		var calls []string
		for m := range w.C {
			calls = append(calls, m.RPC)
		}
		slices.Sort(calls)
		if calls = slices.Compact(calls); !slices.Equal(calls, []string{"AppendEntries", "Put", "ReadIndex"}) {
			t.Errorf("the nodes have made the calls %v", calls)
		}
	})
}
