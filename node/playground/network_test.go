package playground

import (
	"context"
	"strings"
	"testing"
	"time"

	"kv/client"
	"kv/node/nodetest/testsched"
	"kv/node/playground/faultnet"
	"kv/proto/fault"
	kvv1 "kv/proto/kv/v1"
)

// refused waits until a member refuses linearizable reads, and returns the value of a stale one.
func refused(t *testing.T, c *Cluster, name, key string) string {
	t.Helper()
	cl := dial(t, c, name)
	waitFor(t, c, name+" to refuse reads", func() bool {
		ctx, cancel := context.WithTimeout(testContext(t), 2*time.Second)
		defer cancel()
		_, err := cl.Get(ctx, key, client.At(kvAddress(c, name)))
		return err != nil
	})
	got, err := cl.Get(testContext(t), key, client.Stale(), client.At(kvAddress(c, name)))
	must(t, err)
	if got.KV == nil {
		return ""
	}
	return string(got.KV.Value)
}

// In a partition only the majority serves linearizable reads, also after the node of the minority was
// restarted.
func TestPartitionWithRestart(t *testing.T) {
	t.Parallel()
	testsched.Virtual(t, func(t *testing.T) {
		c := newCluster(t, 3, nil)
		put(t, dial(t, c), "k", "old")
		waitAgree(t, c)
		minority := waitLeader(t, c, "")
		must(t, c.Break(fault.Fault{Kind: fault.Partition, Groups: [][]string{{minority}}}))
		waitLeader(t, c, minority)
		majority := dial(t, c, others(c, minority)...)
		put(t, majority, "k", "new")
		if got := refused(t, c, minority, "k"); got != "old" {
			t.Errorf("the minority node %s reads %q", minority, got)
		}
		must(t, c.Kill(testContext(t), minority))
		must(t, c.Start(testContext(t), minority))
		if got := refused(t, c, minority, "k"); got == "new" { // it does not know what is committed
			t.Errorf("the minority node %s reads %q after its restart", minority, got)
		}
		if f := c.Network().Faults(); len(f) != 1 || f[0].Kind != fault.Partition {
			t.Errorf("the faults are %v", f)
		}
		heal(t, c)
		waitAgree(t, c)
		get(t, dial(t, c, minority), "k", "new", client.At(kvAddress(c, minority)))
	})
}

// A follower that receives nothing but can send requests pre-votes in vain, because the others have a
// leader. It follows again when the link is healed.
func TestOneWayCut(t *testing.T) {
	t.Parallel()
	testsched.Virtual(t, func(t *testing.T) {
		c := newCluster(t, 3, nil)
		cl := dial(t, c)
		leader := waitLeader(t, c, "")
		follower := others(c, leader)[0]
		term, _ := c.Node(leader).Leads()
		w := c.Network().Watch(4096)
		defer w.Close()
		must(t, c.Break(fault.Fault{Kind: fault.Cut, From: leader, To: follower, OneWay: true}))
		await(t, w, func(m faultnet.Message) bool {
			return m.From == follower && m.Kind == "pre-vote" && m.State == faultnet.Delivered
		})
		put(t, cl, "k", "v")
		if now, leads := c.Node(leader).Leads(); !leads || now != term {
			t.Errorf("%s leads: %t, in term %d, before in %d", leader, leads, now, term)
		}
		if !c.Network().Heal(leader, follower) {
			t.Error("there was nothing to heal")
		}
		waitAgree(t, c)
	})
}

// await waits for a message.
func await(t *testing.T, w *faultnet.Watch, is func(faultnet.Message) bool) faultnet.Message {
	t.Helper()
	ctx := testContext(t)
	for {
		select {
		case m := <-w.C:
			if is(m) {
				return m
			}
		case <-ctx.Done():
			t.Fatal("timeout: no such message")
		}
	}
}

func TestDelayedMessages(t *testing.T) {
	t.Parallel()
	testsched.Virtual(t, func(t *testing.T) {
		c := newCluster(t, 3, nil)
		cl := dial(t, c)
		const mean, jitter = 30 * time.Millisecond, 10 * time.Millisecond
		must(t, c.Break(fault.Fault{Kind: fault.Delay, Delay: mean, Jitter: jitter}))
		w := c.Network().Watch(1 << 16)
		defer w.Close()
		putMany(t, cl, "slow", 5)
		seen := 0
		for m := await(t, w, isDelivered); seen < 20; m = await(t, w, isDelivered) {
			if took := m.Ended.Sub(m.Sent); took < mean-jitter {
				t.Errorf("%s -> %s %s took only %v", m.From, m.To, m.Text, took)
			}
			seen++
		}
		heal(t, c)
		put(t, cl, "quick", "x")
		waitAgree(t, c)
	})
}

func isDelivered(m faultnet.Message) bool { return m.State == faultnet.Delivered }

// Writes succeed while a tenth of all messages are lost.
func TestLostMessages(t *testing.T) {
	t.Parallel()
	testsched.Virtual(t, func(t *testing.T) {
		c := newCluster(t, 3, nil)
		cl := dial(t, c)
		must(t, c.Break(fault.Fault{Kind: fault.Drop, Percent: 10}))
		w := c.Network().Watch(1 << 16)
		defer w.Close()
		putMany(t, cl, "lossy", 5)
		await(t, w, func(m faultnet.Message) bool { return m.State == faultnet.Lost })
		heal(t, c)
		putMany(t, cl, "sound", 5)
		get(t, cl, "lossy0004", "value of lossy")
		waitAgree(t, c)
	})
}

// A leader repeats an append that was lost.
func TestLostAppendIsRepeated(t *testing.T) {
	t.Parallel()
	testsched.Virtual(t, func(t *testing.T) {
		c := newCluster(t, 3, nil)
		leader := waitLeader(t, c, "")
		other := others(c, leader)[0]
		h := hold(t, c)
		lost := h.until(leader, other, "append")
		if _, err := c.Network().Lose(testContext(t), lost.ID); err != nil {
			t.Fatal(err)
		}
		if again := h.await(leader, other, "append", false); again.ID == lost.ID {
			t.Error("the message was not lost")
		}
		if _, err := c.Network().Step(testContext(t)); err != nil {
			t.Error(err)
		}
		heal(t, c)
		waitAgree(t, c)
	})
}

// A snapshot is sent again if one of its chunks was lost.
func TestSnapshotWithLostChunk(t *testing.T) {
	t.Parallel()
	testsched.Virtual(t, func(t *testing.T) {
		c := newCluster(t, 3, snapshotting)
		cl := dial(t, c)
		leader := waitLeader(t, c, "")
		stopped := others(c, leader)[0]
		must(t, c.Kill(testContext(t), stopped))
		waitEvent(t, c, leader, "the lost member", isKind(kvv1.Event_KIND_PEER_LOST, stopped)) // until then the log is kept for it
		value := strings.Repeat("x", 4<<10)
		put(t, cl, "k", value)
		waitSnapshot(t, c, leader, 40)
		must(t, c.Break(fault.Fault{Kind: fault.Delay, From: leader, To: stopped, Delay: 5 * time.Millisecond}))
		must(t, c.Break(fault.Fault{Kind: fault.Hold, From: leader, To: stopped, OneWay: true}))
		must(t, c.Start(testContext(t), stopped))
		h := holding{t, c}
		begin := h.until(leader, stopped, "snapshot")
		if _, err := c.Network().Lose(testContext(t), begin.ID); err != nil {
			t.Fatal(err)
		}
		if again := h.until(leader, stopped, "snapshot"); again.Call == begin.Call {
			t.Error("a snapshot continues after a lost chunk")
		}
		h.release()
		waitAgree(t, c)
		get(t, dial(t, c, stopped), "k", value, client.At(kvAddress(c, stopped)))
	})
}

// until delivers the messages between two nodes until the first request of a call of some kind is in
// flight, and returns it.
func (h holding) until(from, to string, kind faultnet.Kind) (found faultnet.Message) {
	h.t.Helper()
	waitFor(h.t, h.c, string(kind), func() bool {
		for _, m := range h.c.Network().InFlight() {
			switch same := m.From == from && m.To == to; {
			case same && m.Kind == kind && m.ID == m.Call:
				found = m
				return true
			case m.State == faultnet.Held && (same || m.From == to && m.To == from):
				h.c.Network().Deliver(testContext(h.t), m.ID) // fails if the sender has just given up
			}
		}
		return false
	})
	return found
}
