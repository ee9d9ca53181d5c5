package playground

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"testing"
	"time"

	"kv/client"
	"kv/node/nodetest/testsched"
	"kv/proto/fault"
	kvv1 "kv/proto/kv/v1"
)

func slowDisk(node string, by time.Duration) fault.Fault {
	return fault.Fault{Kind: fault.SlowDisk, Node: node, Delay: by}
}

// writes is what some clients have seen.
type writes struct {
	done, failed int
	longest      time.Duration // the longest put
	slowUntil    time.Duration // when the last put ended that failed or took over half a second
}

// writeFor lets each of some clients put a new key five times a second, with the default timeout. Then it checks that
// no put was applied twice.
func writeFor(tb testing.TB, c *Cluster, clients int, length time.Duration, opts ...client.Option) (w writes) {
	tb.Helper()
	cl, err := client.Dial(c.Addresses(), opts...)
	if err != nil {
		tb.Fatal(err)
	}
	defer cl.Close()
	var (
		mu  sync.Mutex
		all sync.WaitGroup
	)
	began := time.Now()
	prefix := fmt.Sprint(began.UnixNano(), "/")
	for id := range clients {
		all.Go(func() {
			for i := 0; time.Since(began) < length; i++ {
				sent := time.Now()
				_, err := cl.Put(tb.Context(), fmt.Sprint(prefix, id, "/", i), nil)
				mu.Lock()
				if err != nil {
					w.failed++
				} else {
					w.done++
				}
				if err != nil || time.Since(sent) > time.Second/2 {
					w.slowUntil = time.Since(began)
				}
				w.longest = max(w.longest, time.Since(sent))
				mu.Unlock()
				time.Sleep(time.Second / 5)
			}
		})
	}
	all.Wait()
	ctx, cancel := context.WithTimeout(tb.Context(), testTimeout)
	defer cancel()
	keys, err := cl.List(ctx, prefix)
	if err != nil {
		tb.Fatal(err)
	}
	for kv, err := range keys.All() {
		if err != nil {
			tb.Fatal(err)
		}
		if kv.Version != 1 {
			tb.Errorf("%s was put %d times", kv.Key, kv.Version)
		}
	}
	return w
}

// clusterLedByN1 returns a cluster with some faults, and the term of n1.
func clusterLedByN1(t *testing.T, nodes int, faults ...fault.Fault) (*Cluster, uint64) {
	t.Helper()
	c := newCluster(t, nodes, nil)
	put(t, dial(t, c), "first", "x")
	waitAgree(t, c)
	if c.Leader() != "n1" {
		t.Fatalf("the leader is %q", c.Leader())
	}
	for _, f := range faults {
		must(t, c.Break(f))
	}
	term, _ := c.Node("n1").Leads()
	return c, term
}

func wantLeader(t *testing.T, c *Cluster, name string, term uint64) {
	t.Helper()
	if got, leads := c.Node(name).Leads(); !leads || got != term {
		t.Errorf("%s is in term %d and the leader is %q; want it to lead term %d", name, got, c.Leader(), term)
	}
}

func TestSlowLeaderHandsOver(t *testing.T) {
	t.Parallel()
	const ms = time.Millisecond
	for name, c := range map[string]struct {
		nodes  int
		faults []fault.Fault
		want   string
	}{
		"1.1 s": {3, []fault.Fault{slowDisk("n1", 1100*ms), slowDisk("n3", ms)}, "n2"},
		"1.5 s": {3, []fault.Fault{slowDisk("n1", 1500*ms), slowDisk("n2", 20*ms)}, "n3"},
		"4 s":   {3, []fault.Fault{slowDisk("n1", 4000*ms), slowDisk("n3", 20*ms)}, "n2"},
		"two of five": {5, []fault.Fault{
			slowDisk("n1", 4000*ms), slowDisk("n2", 4000*ms), slowDisk("n3", 20*ms), slowDisk("n5", 20*ms),
		}, "n4"},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			testsched.Virtual(t, func(t *testing.T) {
				cluster, term := clusterLedByN1(t, c.nodes, c.faults...)
				w := writeFor(t, cluster, 8, 20*time.Second, client.WithDialOptions(testsched.DialOption(t)))
				t.Logf("%+v", w)
				if w.slowUntil > 15*time.Second {
					t.Errorf("puts were slow for %s", w.slowUntil)
				}
				e := waitEvent(t, cluster, "n1", "the handover", isKind(kvv1.Event_KIND_TRANSFER_REQUESTED, c.want))
				if e.Cause != kvv1.Event_CAUSE_SLOW_DISK {
					t.Errorf("the cause is %v", e.Cause)
				}
				time.Sleep(30 * time.Second) // the old leader catches up, and starts no election
				wantLeader(t, cluster, c.want, term+1)
			})
		})
	}
}

// A slow leader is better than an election that needs a slow member's vote.
func TestSlowLeaderStays(t *testing.T) {
	testsched.Slow(t)
	t.Parallel()
	const slow = 1500 * time.Millisecond
	for name, c := range map[string]struct {
		nodes  int
		kill   string
		faults []fault.Fault
	}{
		"one member":          {nodes: 1},
		"two members":         {nodes: 2},
		"one of three dead":   {nodes: 3, kill: "n3"},
		"one of three frozen": {nodes: 3, faults: []fault.Fault{{Kind: fault.Pause, Node: "n3"}}},
		"two of three slow":   {nodes: 3, faults: []fault.Fault{slowDisk("n2", slow)}},
		"all slow":            {nodes: 3, faults: []fault.Fault{slowDisk("n2", slow), slowDisk("n3", slow)}},
		"followers cut apart": {nodes: 3, faults: []fault.Fault{{Kind: fault.Cut, From: "n2", To: "n3"}}},
		"two of five quick":   {nodes: 5, kill: "n5", faults: []fault.Fault{slowDisk("n4", slow)}},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			testsched.Virtual(t, func(t *testing.T) {
				cluster, term := clusterLedByN1(t, c.nodes, append(c.faults, slowDisk("n1", slow))...)
				if c.kill != "" {
					must(t, cluster.Kill(t.Context(), c.kill))
				}
				w := writeFor(t, cluster, 1, 20*time.Second, client.WithDialOptions(testsched.DialOption(t)))
				if w.failed > 0 || w.done < 10 {
					t.Errorf("%d puts were done, and %d failed", w.done, w.failed)
				}
				wantLeader(t, cluster, "n1", term)
			})
		})
	}
}

// The followers reach each other, but not well enough to elect one of them without the slow leader.
func TestNoHandoverAcrossAPoorLink(t *testing.T) {
	testsched.Slow(t)
	t.Parallel()
	const ms = time.Millisecond
	for name, faults := range map[string][]fault.Fault{
		"half of the messages are lost": {{Kind: fault.Drop, From: "n2", To: "n3", Percent: 50}},
		"a round trip and two syncs take too long": {
			slowDisk("n2", 390*ms), slowDisk("n3", 390*ms), {Kind: fault.Delay, From: "n2", To: "n3", Delay: 190 * ms},
		},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			testsched.Virtual(t, func(t *testing.T) {
				c, term := clusterLedByN1(t, 3, append(faults, slowDisk("n1", 3000*ms))...)
				writeFor(t, c, 1, 30*time.Second, client.WithDialOptions(testsched.DialOption(t)))
				wantLeader(t, c, "n1", term)
			})
		})
	}
}

// An operator cannot start such an election either, until the disk has recovered.
func TestNoTransferThatNeedsTheSlowVote(t *testing.T) {
	t.Parallel()
	testsched.Virtual(t, func(t *testing.T) {
		c, term := clusterLedByN1(t, 3, slowDisk("n1", 1500*time.Millisecond))
		must(t, c.Kill(t.Context(), "n3"))
		cl := dial(t, c)
		put(t, cl, "k", "v")
		if _, err := cl.TransferLeadership(t.Context(), "n2"); !errors.Is(err, client.ErrInvalid) {
			t.Errorf("the transfer: %v", err)
		}
		wantLeader(t, c, "n1", term)
		heal(t, c)
		time.Sleep(time.Minute) // without a write, so the last sync is still a slow one
		_, err := cl.TransferLeadership(t.Context(), "n2")
		must(t, err)
	})
}

// A transfer waits for the slow disk, so the handover may overtake it. The operator still gets the chosen leader.
func TestHandoverOvertakesTransfer(t *testing.T) {
	testsched.Slow(t)
	t.Parallel()
	for _, target := range []string{"n2", "n3"} { // the handover goes to n2
		t.Run(target, func(t *testing.T) {
			t.Parallel()
			testsched.Virtual(t, func(t *testing.T) {
				c, _ := clusterLedByN1(t, 3, slowDisk("n1", 4*time.Second), slowDisk("n3", 20*time.Millisecond))
				var writing sync.WaitGroup
				defer writing.Wait()
				writing.Go(func() {
					writeFor(t, c, 3, 10*time.Second, client.WithDialOptions(testsched.DialOption(t)))
				})
				time.Sleep(8500 * time.Millisecond) // the third slow sync has begun
				began := time.Now()
				leader, err := dial(t, c).TransferLeadership(t.Context(), target)
				if took := time.Since(began); err != nil || leader.Name != target || took > 3*time.Second {
					t.Errorf("after %s the leader is %q, and the error is %v", took, leader.Name, err)
				}
			})
		})
	}
}

// An operator can remove a slow leader while clients write, although it never catches up with its successor.
func TestRemoveSlowLeader(t *testing.T) {
	t.Parallel()
	testsched.Virtual(t, func(t *testing.T) {
		c, _ := clusterLedByN1(t, 3, slowDisk("n1", 1500*time.Millisecond))
		var writing sync.WaitGroup
		defer writing.Wait()
		writing.Go(func() { writeFor(t, c, 3, 15*time.Second, client.WithDialOptions(testsched.DialOption(t))) })
		time.Sleep(1500 * time.Millisecond)
		ctx, cancel := context.WithTimeout(t.Context(), 12*time.Second)
		defer cancel()
		if _, err := dial(t, c).RemoveMember(ctx, "n1"); err != nil {
			t.Error(err)
		}
	})
}

// Pairs of slow syncs with a quick one between them cause no handover, however many they are.
func TestOccasionalSlowSyncs(t *testing.T) {
	testsched.Slow(t)
	t.Parallel()
	testsched.Virtual(t, func(t *testing.T) {
		c, term := clusterLedByN1(t, 3)
		cl := dial(t, c)
		for range 5 {
			must(t, c.Break(slowDisk("n1", 4*time.Second)))
			for range 2 {
				_, err := cl.Put(t.Context(), "slow", nil)
				must(t, err)
			}
			heal(t, c)
			put(t, cl, "quick", "x")
		}
		wantLeader(t, c, "n1", term)
	})
}

// If each disk is slow only while its member leads, each member hands over once, and then leadership rests.
func TestLeadershipDoesNotCircle(t *testing.T) {
	testsched.Slow(t)
	t.Parallel()
	testsched.Virtual(t, func(t *testing.T) {
		c, term := clusterLedByN1(t, 3, slowDisk("n1", 1500*time.Millisecond))
		var writing sync.WaitGroup
		writing.Go(func() { writeFor(t, c, 1, 55*time.Second, client.WithDialOptions(testsched.DialOption(t))) })
		leader := "n1"
		for range 3 {
			leader = waitLeader(t, c, leader)
			heal(t, c)
			must(t, c.Break(slowDisk(leader, 1500*time.Millisecond)))
		}
		writing.Wait()
		wantLeader(t, c, "n1", term+3)
	})
}

// A member to which an operator has returned leadership hands over again without a pause.
func TestSlowMemberHandsOverAgain(t *testing.T) {
	t.Parallel()
	testsched.Virtual(t, func(t *testing.T) {
		c, _ := clusterLedByN1(t, 3)
		for range 2 {
			must(t, c.Break(slowDisk("n1", 1500*time.Millisecond)))
			writeFor(t, c, 1, 8*time.Second, client.WithDialOptions(testsched.DialOption(t)))
			if c.Leader() == "n1" {
				t.Fatal("n1 still leads")
			}
			heal(t, c)
			waitAgree(t, c)
			_, err := dial(t, c).TransferLeadership(testContext(t), "n1")
			must(t, err)
		}
	})
}

// BenchmarkSlowLeader measures for how long the puts of 8 clients are slow after the leader's disk has become slow.
// The goal is 15 s at most. Each run takes 20 s:
//
//	go test -run '^$' -bench SlowLeader -benchtime 1x ./node/playground
func BenchmarkSlowLeader(b *testing.B) {
	for _, sync := range []time.Duration{1500 * time.Millisecond, 4 * time.Second} {
		b.Run(sync.String(), func(b *testing.B) {
			var worst writes
			for b.Loop() {
				c, err := Open(b.Context(), Config{Nodes: 3, Dir: b.TempDir(), FreePorts: true})
				if err != nil {
					b.Fatal(err)
				}
				b.Cleanup(func() { c.Close() })
				if err := c.Break(slowDisk(c.Leader(), sync)); err != nil {
					b.Fatal(err)
				}
				w := writeFor(b, c, 8, 20*time.Second)
				worst.slowUntil, worst.longest = max(worst.slowUntil, w.slowUntil), max(worst.longest, w.longest)
				worst.failed = max(worst.failed, w.failed)
			}
			b.ReportMetric(worst.slowUntil.Seconds(), "s-until-fast")
			b.ReportMetric(worst.longest.Seconds(), "s-longest-put")
			b.ReportMetric(float64(worst.failed), "failed-puts")
		})
	}
}
