package playground

import (
	"context"
	"fmt"
	"slices"
	"testing"
	"time"

	"kv/client"
	"kv/node/nodetest/testsched"
	"kv/node/playground/faultnet"
	"kv/proto/fault"
	kvv1 "kv/proto/kv/v1"
)

// Between members that are far apart, appends overlap. The pipeline survives the loss of a follower and of its leader.
func TestAppendsOverlap(t *testing.T) {
	testsched.Slow(t)
	t.Parallel()
	testsched.Virtual(t, func(t *testing.T) {
		c := newCluster(t, 3, nil)
		must(t, c.Break(fault.Fault{Kind: fault.Delay, Delay: 20 * time.Millisecond}))
		cl := dial(t, c)
		ctx, stop := context.WithCancel(testContext(t))
		writing := make(chan struct{})
		go func() {
			defer close(writing)
			for i := 0; ctx.Err() == nil; i++ {
				go func() { _, _ = cl.Put(ctx, fmt.Sprint(i), nil) }()
				time.Sleep(5 * time.Millisecond)
			}
		}()
		overlap := func(to string) {
			t.Helper()
			for n := 0; n < 2; time.Sleep(time.Millisecond) {
				must(t, ctx.Err())
				n = len(slices.DeleteFunc(c.Network().InFlight(), func(m faultnet.Message) bool { return m.To != to || m.Entries == 0 }))
			}
		}
		leader := waitLeader(t, c, "")
		follower := others(c, leader)[0]
		overlap(follower)
		must(t, c.Kill(ctx, follower))
		must(t, c.Start(ctx, follower))
		must(t, c.Kill(ctx, leader))
		must(t, c.Start(ctx, leader))
		overlap(others(c, waitLeader(t, c, ""))[0])
		stop()
		<-writing
		put(t, cl, "last", "x")
		waitAgree(t, c)
	})
}

// Followers that have both lost a silent leader elect another without the library's timer, which asks for pre-votes.
// A request that waits at the old leader goes to the new one.
func TestSilentLeader(t *testing.T) {
	t.Parallel()
	testsched.Virtual(t, func(t *testing.T) {
		c := newCluster(t, 3, nil)
		cl := dial(t, c)
		for ctx := testContext(t); ; { // the library's timer may come first
			put(t, cl, "k", "v")
			waitAgree(t, c)
			old := waitLeader(t, c, "")
			must(t, c.Break(fault.Fault{Kind: fault.Pause, Node: old}))
			patient, cancel := context.WithTimeout(context.Background(), time.Hour)
			defer context.AfterFunc(ctx, cancel)()
			_, err := cl.Put(patient, "k", []byte("w"))
			must(t, err)
			must(t, c.Resume(ctx, old))
			next := waitLeader(t, c, old)
			events := eventsOf(t, c, cl, next)
			i := len(events) - 1
			for events[i].Role != client.RoleCandidate {
				i--
			}
			if slices.ContainsFunc(events[i:], func(e client.Event) bool { return e.PreVote && e.Kind == kvv1.Event_KIND_VOTE_REQUESTED }) {
				continue
			}
			if e := events[i]; e.Cause != kvv1.Event_CAUSE_ELECTION_TIMEOUT || e.Peer != old || e.Duration < time.Second {
				t.Errorf("the election began with %+v", e)
			}
			return
		}
	})
}

// A member that was paused or cut off has lost the leader, but no majority has.
func TestLoneSilenceDeposesNobody(t *testing.T) {
	t.Parallel()
	testsched.Virtual(t, func(t *testing.T) {
		c := newCluster(t, 3, nil)
		cl := dial(t, c)
		for _, kind := range []fault.Kind{fault.Pause, fault.Cut} {
			for ctx := testContext(t); ; { // a machine that stands still causes elections of its own
				must(t, ctx.Err())
				put(t, cl, "k", "v")
				waitAgree(t, c)
				leader := waitLeader(t, c, "")
				f := fault.Fault{Kind: kind, Node: others(c, leader)[0]}
				if kind == fault.Cut {
					f = fault.Fault{Kind: kind, From: leader, To: f.Node}
				}
				before, err := cl.Status(ctx, leader)
				must(t, err)
				must(t, c.Break(f))
				time.Sleep(1200 * time.Millisecond) // the fault outlasts the heartbeat timeout
				heal(t, c)
				put(t, cl, "k", "w")
				waitAgree(t, c)
				if after, err := cl.Status(ctx, leader); err == nil && after.Term == before.Term {
					break
				}
			}
		}
	})
}
