package playground

import (
	"context"
	"fmt"
	"strings"
	"testing"
	"time"

	"kv/client"
	"kv/node/nodetest/testsched"
	"kv/node/playground/faultnet"
	"kv/proto/fault"
	kvv1 "kv/proto/kv/v1"
)

// holding is a cluster whose messages are all held.
type holding struct {
	t *testing.T
	c *Cluster
}

// hold holds all messages of a cluster.
//
// A leader sends appends at random times, so one may have passed just before the hold. The leader then waits for
// the response, and sends that follower no other append. hold delivers such a response, so each call begins with
// a held request.
func hold(t *testing.T, c *Cluster) holding {
	t.Helper()
	must(t, c.Break(fault.Fault{Kind: fault.Hold}))
	h := holding{t, c}
	for _, m := range c.Network().InFlight() {
		if m.Response {
			h.deliver(m)
		}
	}
	return h
}

// expireElectionTimer lets the election timer of a node expire.
func (h holding) expireElectionTimer(name string) {
	h.t.Helper()
	must(h.t, h.c.ExpireElectionTimer(testContext(h.t), name))
}

// await waits for a message to be in flight and returns it.
func (h holding) await(from, to string, kind faultnet.Kind, response bool) (found faultnet.Message) {
	h.t.Helper()
	err := h.c.await(testContext(h.t), fmt.Sprintf("%s -> %s %s", from, to, kind), func() bool {
		for _, m := range h.c.Network().InFlight() {
			if m.From == from && m.To == to && m.Kind == kind && m.Response == response {
				found = m
				return true
			}
		}
		return false
	})
	if err != nil {
		h.t.Fatalf("%v; in flight:\n%s", err, h.drawn())
	}
	return found
}

func (h holding) drawn() string {
	var b strings.Builder
	for _, m := range h.c.Network().InFlight() {
		fmt.Fprintf(&b, "%d %s -> %s %s %q term %d\n", m.ID, m.From, m.To, m.Kind, m.Text, m.Term)
	}
	return b.String()
}

// call delivers a request and its response, and returns the response.
func (h holding) call(from, to string, kind faultnet.Kind) faultnet.Message {
	h.t.Helper()
	h.deliver(h.await(from, to, kind, false))
	response := h.await(to, from, kind, true)
	h.deliver(response)
	return response
}

func (h holding) deliver(m faultnet.Message) {
	h.t.Helper()
	if _, err := h.c.Network().Deliver(testContext(h.t), m.ID); err != nil {
		h.t.Fatalf("%v; in flight:\n%s", err, h.drawn())
	}
}

func (h holding) term(name string) uint64 { term, _ := h.c.Node(name).Leads(); return term }

// An election in which every message is delivered by hand: a follower whose timer expires requests
// pre-votes and votes, becomes the leader and replicates the first entry of its term. No call times
// out meanwhile.
func TestManualElection(t *testing.T) {
	t.Parallel()
	testsched.Virtual(t, func(t *testing.T) {
		c := newCluster(t, 3, nil)
		cl := dial(t, c)
		put(t, cl, "k", "v")
		waitAgree(t, c)
		old := waitLeader(t, c, "")
		rest := others(c, old)
		a, b := rest[0], rest[1]
		h := hold(t, c)
		term := h.term(a)

		if _, err := dial(t, c, b).Members(testContext(t)); err != nil {
			t.Errorf("the list of members is held, too: %v", err)
		}
		h.expireElectionTimer(a)
		h.expect("pre-vote rejected", h.call(a, b, "pre-vote")) // it has a leader
		h.expireElectionTimer(b)                                // it has no leader any more
		h.expireElectionTimer(a)                                // it tries again after the rejection
		h.expect("pre-vote granted", h.call(a, b, "pre-vote"))
		vote := h.await(a, b, "vote", false)
		if vote.Term != term+1 || h.term(a) != term+1 || h.term(b) != term {
			t.Errorf("the vote is requested in term %d, %s is in %d and %s in %d", vote.Term, a, h.term(a), b, h.term(b))
		}
		h.expect("vote granted", h.call(a, b, "vote"))
		h.leads(a)
		if _, leads := c.Node(old).Leads(); !leads {
			t.Errorf("%s has received nothing and should still lead", old)
		}
		h.call(a, b, "append")
		h.release()
		waitLeader(t, c, old)
		if got := c.Leader(); got != a {
			t.Errorf("%s leads after the release, want %s", got, a)
		}
		put(t, cl, "k", "w")
		waitAgree(t, c)
	})
}

// The old leader has confirmed a write, and the new one does not know yet that it is committed. A majority follows the
// new leader, but it must not read before it has committed an entry of its own term.
func TestNewLeaderReadsNothingOld(t *testing.T) {
	t.Parallel()
	testsched.Virtual(t, func(t *testing.T) {
		c, old, rest, _, _ := quiet(t, 3)
		a, b := rest[0], rest[1]
		h := hold(t, c)
		written := make(chan error, 1)
		go func() {
			_, err := dial(t, c, old).Put(testContext(t), "k", []byte("new"))
			written <- err
		}()
		h.entries(old, a)
		h.call(old, a, "append")
		must(t, <-written)

		h.expireElectionTimer(b)
		h.expireElectionTimer(a)
		h.expect("pre-vote granted", h.call(a, b, "pre-vote"))
		h.expect("vote granted", h.call(a, b, "vote"))
		h.leads(a)
		reader, read := dial(t, c, a), make(chan string, 1)
		go func() {
			defer close(read)
			ctx, cancel := context.WithTimeout(testContext(t), time.Second)
			defer cancel()
			if got, err := reader.Get(ctx, "k", client.At(kvAddress(c, a))); err == nil {
				read <- string(got.KV.Value)
			}
		}()
		for range 10 { // only the confirmations of its term arrive
			time.Sleep(50 * time.Millisecond)
			for _, m := range c.Network().InFlight() {
				if m.Kind == faultnet.Confirm && m.From != old && m.To != old {
					h.deliver(m)
				}
			}
		}
		if value, answered := <-read; answered && value != "new" {
			t.Errorf("the new leader has read %q", value)
		}
	})
}

// While messages are held, a read asks all voters at once, whoever was the quickest before.
func TestHeldReadAsksAllVoters(t *testing.T) {
	t.Parallel()
	testsched.Virtual(t, func(t *testing.T) {
		c, leader, rest, _, _ := quiet(t, 3)
		reader, h := dial(t, c, leader), hold(t, c)
		for round := range 2 {
			read := make(chan error, 1)
			go func() {
				_, err := reader.Get(testContext(t), "k", client.At(kvAddress(c, leader)))
				read <- err
			}()
			time.Sleep(100 * time.Millisecond)
			if asked := strings.Count(h.drawn(), "asks for the term"); asked != 2 {
				t.Errorf("round %d asks %d voters:\n%s", round, asked, h.drawn())
			}
			h.call(leader, rest[0], faultnet.Confirm)
			must(t, <-read)
			time.Sleep(100 * time.Millisecond) // the leader gives up the other call
		}
	})
}

// Two candidates in the same term vote for themselves, so neither gets a majority. The next timer that
// expires decides.
func TestManualSplitVote(t *testing.T) {
	t.Parallel()
	testsched.Virtual(t, func(t *testing.T) {
		c := newCluster(t, 3, nil)
		put(t, dial(t, c), "k", "v")
		waitAgree(t, c)
		old := waitLeader(t, c, "")
		rest := others(c, old)
		a, b := rest[0], rest[1]
		h := hold(t, c)
		term := h.term(old)
		h.expireElectionTimer(a)
		h.expireElectionTimer(b)
		h.expect("pre-vote granted", h.call(a, b, "pre-vote"))
		h.await(a, b, "vote", false) // it is a candidate and votes for itself
		h.expect("pre-vote granted", h.call(b, a, "pre-vote"))
		h.await(b, a, "vote", false)
		for _, e := range [][2]string{{a, b}, {b, a}, {a, old}, {b, old}} {
			h.expect("vote rejected", h.call(e[0], e[1], "vote"))
		}
		if h.term(a) != term+1 || h.term(b) != term+1 {
			t.Errorf("the terms are %d and %d, want %d", h.term(a), h.term(b), term+1)
		}
		h.expireElectionTimer(b)
		h.expect("pre-vote granted", h.call(b, a, "pre-vote"))
		h.expect("vote granted", h.call(b, a, "vote"))
		h.leads(b)
		h.release()
		waitFor(t, c, b+" to lead alone", func() bool { _, still := c.Node(old).Leads(); return !still && c.Leader() == b })
		waitAgree(t, c)
	})
}

func (h holding) expect(text string, m faultnet.Message) {
	h.t.Helper()
	if m.Text != text {
		h.t.Fatalf("%s answers %s %q, want %q; in flight:\n%s", m.From, m.To, m.Text, text, h.drawn())
	}
}

func (h holding) leads(name string) {
	h.t.Helper()
	waitFor(h.t, h.c, name+" to lead", func() bool { _, leads := h.c.Node(name).Leads(); return leads })
}

// release delivers all messages and lets the timers run.
func (h holding) release() {
	h.t.Helper()
	if released, err := h.c.Release(); err != nil || !released {
		h.t.Errorf("release: %v, %v", released, err)
	}
}

// After a release the timers run again: an isolated leader steps down, and another is elected.
func TestTimersAfterRelease(t *testing.T) {
	t.Parallel()
	testsched.Virtual(t, func(t *testing.T) {
		c := newCluster(t, 3, nil)
		h := hold(t, c)
		old := waitLeader(t, c, "")
		h.release()
		waitAgree(t, c)
		if err := c.ExpireElectionTimer(testContext(t), others(c, old)[0]); err == nil {
			t.Error("a running timer was made to expire")
		}
		isolate(t, c, old)
		waitLeader(t, c, old)
		waitFor(t, c, old+" to step down", func() bool { _, leads := c.Node(old).Leads(); return !leads })
		heal(t, c)
		waitAgree(t, c)
	})
}

// A leader whose messages are held stays the leader and records no lost peers.
func TestHoldKeepsQuorum(t *testing.T) {
	t.Parallel()
	testsched.Virtual(t, func(t *testing.T) {
		c := newCluster(t, 3, nil)
		waitAgree(t, c)
		leader := waitLeader(t, c, "")
		h := hold(t, c)
		time.Sleep(2 * time.Second) // a peer counts as lost after one
		h.release()
		waitAgree(t, c)
		if now := c.Leader(); now != leader {
			t.Errorf("%s led, and %s does now", leader, now)
		}
		for _, e := range eventsOf(t, c, dial(t, c, leader), leader) {
			if e.Kind == kvv1.Event_KIND_QUORUM_LOST || e.Kind == kvv1.Event_KIND_PEER_LOST {
				t.Errorf("recorded %+v", e)
			}
		}
	})
}

// A transfer that waits for a held message is not stuck, so the leader stays. After the hold, the cluster takes writes.
func TestHeldTransferKeepsLeader(t *testing.T) {
	t.Parallel()
	testsched.Virtual(t, func(t *testing.T) {
		c := newCluster(t, 3, nil)
		waitAgree(t, c)
		leader := waitLeader(t, c, "")
		target, h := others(c, leader)[0], hold(t, c)
		ctx, cancel := context.WithTimeout(t.Context(), 5*time.Second)
		defer cancel()
		if _, err := dial(t, c).TransferLeadership(ctx, target); err == nil {
			t.Fatal("the transfer has succeeded without a message")
		}
		time.Sleep(10 * time.Second)
		if now := c.Leader(); now != leader {
			t.Fatalf("%s led, and %q does now", leader, now)
		}
		h.release()
		put(t, dial(t, c), "k", "v")
	})
}

// A node that starts while messages are held starts no election by itself, until they are released.
func TestStartDuringHoldWaits(t *testing.T) {
	t.Parallel()
	testsched.Virtual(t, func(t *testing.T) {
		c := newCluster(t, 3, nil)
		h := hold(t, c)
		for _, name := range c.Names() {
			must(t, c.Kill(testContext(t), name))
			must(t, c.Start(testContext(t), name))
		}
		time.Sleep(10 * time.Second)
		for _, m := range c.Network().InFlight() {
			if m.Kind == faultnet.PreVote {
				t.Errorf("%s has started an election", m.From)
			}
		}
		h.release()
		waitLeader(t, c, "")
	})
}

// A leader stops although nobody delivers the messages that would transfer its leadership.
func TestStopLeaderDuringHold(t *testing.T) {
	t.Parallel()
	testsched.Virtual(t, func(t *testing.T) {
		c := newCluster(t, 3, nil)
		leader := c.Leader()
		h := hold(t, c)
		ctx := testContext(t)
		must(t, c.Stop(ctx, leader))
		must(t, ctx.Err())
		h.release()
		waitLeader(t, c, leader)
	})
}

// The nodes can be stopped and started while messages are held.
func TestRestartDuringHold(t *testing.T) {
	t.Parallel()
	testsched.Virtual(t, func(t *testing.T) {
		c := newCluster(t, 3, nil)
		put(t, dial(t, c), "k", "v")
		h := hold(t, c)
		for _, name := range c.Names() {
			must(t, c.Kill(testContext(t), name))
			must(t, c.Start(testContext(t), name))
			if err := c.ExpireElectionTimer(testContext(t), name); err != nil {
				t.Errorf("%s: %v", name, err)
			}
		}
		if f := c.Network().Faults(); len(f) != 1 {
			t.Errorf("the faults are %v", f)
		}
		if err := c.ExpireElectionTimer(testContext(t), "n9"); err == nil {
			t.Error("a node that does not exist has a timer")
		}
		h.release()
		waitLeader(t, c, "")
		get(t, dial(t, c), "k", "v")
		waitAgree(t, c)
	})
}
