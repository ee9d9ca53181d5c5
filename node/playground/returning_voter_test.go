package playground

import (
	"context"
	"testing"
	"time"

	"kv/node/nodetest/testsched"
	"kv/proto/fault"
	kvv1 "kv/proto/kv/v1"
)

// n2 waits for the vote of n3, whose disk hangs. Then n1 returns, and n1 and n2 are a healthy majority.
func TestReturningVoterEndsASlowRound(t *testing.T) {
	testsched.Slow(t)
	t.Parallel()
	for name, tt := range map[string]struct{ killed, longerLog bool }{
		"after a crash":     {killed: true},
		"after a partition": {},
		"with a longer log": {killed: true, longerLog: true},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			testsched.Virtual(t, func(t *testing.T) {
				c, _ := clusterLedByN1(t, 3, slowDisk("n3", 15*time.Second))
				cut := fault.Fault{Kind: fault.Isolate, Node: "n1"}
				must(t, c.Break(cut))
				if tt.longerLog {
					ctx, cancel := context.WithTimeout(t.Context(), 100*time.Millisecond)
					defer cancel()
					_, _ = dial(t, c, "n1").Put(ctx, "k", nil) // only n1 stores the entry
				}
				if tt.killed {
					must(t, c.Kill(t.Context(), "n1"))
				}
				waitEvent(t, c, "n2", "the unanswered vote", isKind(kvv1.Event_KIND_VOTE_UNANSWERED, "n3"))
				c.End(cut)
				if tt.killed {
					must(t, c.Start(t.Context(), "n1"))
				}
				returned := time.Now()
				leader := waitLeader(t, c, "")
				took := time.Since(returned)
				t.Logf("%s leads after %s", leader, took)
				if took > 7*time.Second || (tt.longerLog && leader != "n1") {
					t.Error("want a leader with the longest log within 7 s")
				}
			})
		})
	}
}

// n2 campaigns while n1 is cut off. n1 returns in time to refuse its vote, because it has an entry that n2 lacks. Now
// n2 could only win with the vote of n3, whose disk hangs, while n1 can win with the vote of n2.
func TestRefusingVoterEndsASlowRound(t *testing.T) {
	t.Parallel()
	testsched.Virtual(t, func(t *testing.T) {
		c, _ := clusterLedByN1(t, 3, slowDisk("n3", 15*time.Second))
		cut := fault.Fault{Kind: fault.Isolate, Node: "n1"}
		must(t, c.Break(cut))
		ctx, cancel := context.WithTimeout(t.Context(), 100*time.Millisecond)
		defer cancel()
		_, _ = dial(t, c, "n1").Put(ctx, "k", nil) // only n1 stores the entry
		waitEvent(t, c, "n2", "its request for votes", isKind(kvv1.Event_KIND_VOTE_REQUESTED, ""))
		c.End(cut)
		waitEvent(t, c, "n1", "its refusal", isKind(kvv1.Event_KIND_VOTE_REFUSED, "n2"))
		wantPutWithin(t, c, 7*time.Second)
	})
}

// n2 and n3 are candidates of the same term, and each of them could win with the vote of n1, whose disk hangs.
func TestSplitVoteEndsASlowRound(t *testing.T) {
	testsched.Slow(t)
	t.Parallel()
	for name, tt := range map[string]struct {
		isCut bool // n2 and n3 refuse each other only after their first requests have failed
		limit time.Duration
	}{
		"linked":      {false, 5 * time.Second},
		"after a cut": {true, 3 * time.Second},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			testsched.Virtual(t, func(t *testing.T) {
				c, _ := clusterLedByN1(t, 3, slowDisk("n1", 15*time.Second))
				cut := fault.Fault{Kind: fault.Cut, From: "n2", To: "n3"}
				if tt.isCut {
					must(t, c.Break(cut))
				}
				must(t, c.Break(fault.Fault{Kind: fault.Hold}))
				for _, candidate := range []string{"n2", "n3"} {
					must(t, c.Campaign(t.Context(), candidate))
					waitEvent(t, c, candidate, "its request for votes", isKind(kvv1.Event_KIND_VOTE_REQUESTED, ""))
				}
				_, err := c.Release()
				must(t, err)
				time.Sleep(1500 * time.Millisecond)
				c.End(cut)
				wantPutWithin(t, c, tt.limit)
			})
		})
	}
}

// n1 has the longest log, but reaches only n2, so it cannot win and refuses n2 in every round. n2 needs the votes of n3
// and n4, which take longer than a round lasts after a refusal.
func TestRefusingVoterDoesNotEndEveryRound(t *testing.T) {
	testsched.Slow(t)
	t.Parallel()
	testsched.Virtual(t, func(t *testing.T) {
		c, _ := clusterLedByN1(t, 5)
		cutFromN1 := func(name string) fault.Fault { return fault.Fault{Kind: fault.Cut, From: "n1", To: name} }
		storeWithoutMajority := func() {
			ctx, cancel := context.WithTimeout(t.Context(), 100*time.Millisecond)
			defer cancel()
			_, _ = dial(t, c, "n1").Put(ctx, "k", nil)
		}
		must(t, c.Kill(t.Context(), "n5"))
		for _, name := range []string{"n3", "n4"} {
			must(t, c.Break(cutFromN1(name)))
			must(t, c.Break(slowDisk(name, 3*time.Second)))
		}
		storeWithoutMajority() // on n1 and n2
		must(t, c.Break(cutFromN1("n2")))
		storeWithoutMajority() // only on n1
		must(t, c.Kill(t.Context(), "n1"))
		c.End(cutFromN1("n2"))
		must(t, c.Start(t.Context(), "n1"))
		wantPutWithin(t, c, time.Minute)
	})
}
