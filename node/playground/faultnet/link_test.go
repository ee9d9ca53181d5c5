package faultnet

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"kv/proto/fault"
)

var (
	request  = Message{From: "n1", To: "n2", Text: "request"}
	response = Message{From: "n2", To: "n1", Text: "response"}
)

func delivered(p *pending) bool {
	select {
	case <-p.delivered:
		return true
	default:
		return false
	}
}

// Each message is delivered its own delay after it was sent, and messages stay in order.
func TestDelay(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		n := three(t, 7)
		n.Break(fault.Fault{Kind: fault.Delay, From: "n1", To: "n2", OneWay: true, Delay: 50 * time.Millisecond, Jitter: 20 * time.Millisecond})
		w := n.Watch(1000)
		defer w.Close()
		if !delivered(n.send(response, true)) {
			t.Error("the other direction is slow too")
		}
		for range 100 {
			n.send(request, true)
			time.Sleep(time.Millisecond)
		}
		time.Sleep(time.Second)
		synctest.Wait()
		last, times := uint64(0), map[time.Duration]bool{}
		for range 202 {
			m := <-w.C
			if m.State != Delivered || m.From == "n2" {
				continue
			}
			took := m.Ended.Sub(m.Sent)
			times[took] = true
			if took < 30*time.Millisecond || took > 70*time.Millisecond {
				t.Errorf("message %d took %v", m.ID, took)
			}
			if m.ID < last {
				t.Errorf("message %d overtook %d", last, m.ID)
			}
			last = m.ID
		}
		if last != 101 || len(times) < 20 {
			t.Errorf("the last one is %d, they took %d different times", last, len(times))
		}
	})
}

func TestHealDeliversDelayedMessages(t *testing.T) {
	t.Parallel()
	n := three(t, 0)
	n.Break(fault.Fault{Kind: fault.Delay, Delay: time.Hour})
	a, b := n.send(request, true), n.send(response, true)
	if delivered(a) || len(n.InFlight()) != 2 || n.InFlight()[0].State != Waiting {
		t.Errorf("in flight: %v", n.InFlight())
	}
	n.Heal("n1", "n2")
	if !delivered(a) || delivered(b) {
		t.Errorf("delivered: %t, %t", delivered(a), delivered(b))
	}
	n.Break(fault.Fault{Kind: fault.Delay, From: "n1", To: "n2", Delay: time.Nanosecond})
	n.Heal("", "")
	if !delivered(b) || len(n.InFlight()) != 0 {
		t.Error("a message is still in flight")
	}
}

// With the same seed a link loses the same messages, whatever happens on other links.
func TestSeed(t *testing.T) {
	t.Parallel()
	n := three(t, 0)
	losses := func(seed uint64, disturb bool) string {
		n.Reseed(seed)
		n.Break(fault.Fault{Kind: fault.Drop, Percent: 30})
		var b strings.Builder
		for range 200 {
			if disturb {
				n.send(response, true)
			}
			if delivered(n.send(request, true)) {
				b.WriteByte('.')
			} else {
				b.WriteByte('x')
			}
		}
		return b.String()
	}
	one := losses(42, false)
	if again := losses(42, true); again != one {
		t.Errorf("the same seed:\n%s\n%s", one, again)
	}
	if other := losses(43, false); other == one {
		t.Error("another seed changes nothing")
	}
	if lost := strings.Count(one, "x"); lost < 30 || lost > 90 {
		t.Errorf("%d of 200 were lost, of 30%%", lost)
	}
}

// The sender of a lost message waits until its timeout, or until the clock is paused.
func TestLostMessage(t *testing.T) {
	t.Parallel()
	n := three(t, 0)
	n.Break(fault.Fault{Kind: fault.Drop, Percent: 100})
	ctx, cancel := context.WithCancel(t.Context())
	p := n.send(request, true)
	ended := make(chan error)
	go func() { ended <- n.wait(ctx, p) }()
	cancel()
	if err := <-ended; status.Code(err) != codes.Canceled {
		t.Errorf("after the timeout: %v", err)
	}
	go func() { ended <- n.wait(t.Context(), p) }()
	n.Break(fault.Fault{Kind: fault.Hold})
	if err := <-ended; status.Code(err) != codes.DeadlineExceeded {
		t.Errorf("with a paused clock: %v", err)
	}
}

// The loss of a response breaks its stream, because the caller may have a timeout of minutes.
func TestLostResponseBreaksStream(t *testing.T) {
	t.Parallel()
	n := three(t, 0)
	n.Break(fault.Fault{Kind: fault.Drop, Percent: 100})
	s := newStream(t.Context(), n, endpoints{"n1", "n2"}, "")
	if err := s.wait(n.send(response, true)); status.Code(err) != codes.Unavailable {
		t.Errorf("%v", err)
	}
}

func TestHeldMessages(t *testing.T) {
	t.Parallel()
	n := three(t, 0)
	n.Break(fault.Fault{Kind: fault.Hold, From: "n1", To: "n2"})
	var all []*pending
	for _, m := range []Message{request, response, request, request} {
		all = append(all, n.send(m, true))
	}
	if got := fmt.Sprint(ids(n)); got != "[1 2 3 4]" || all[0].State != Held {
		t.Fatalf("in flight are %v", n.InFlight())
	}
	if m, err := n.Deliver(t.Context(), 3); err != nil || m.State != Delivered || !delivered(all[2]) {
		t.Errorf("deliver 3: %v, %v", m, err)
	}
	if m, err := n.Lose(t.Context(), 1); err != nil || m.State != Lost || delivered(all[0]) {
		t.Errorf("lose 1: %v, %v", m, err)
	}
	if m, err := n.Step(t.Context()); err != nil || m.ID != 2 {
		t.Errorf("step: %v, %v", m, err)
	}
	if _, err := n.Deliver(t.Context(), 3); err == nil || !strings.Contains(err.Error(), "not in flight") {
		t.Errorf("deliver a second time: %v", err)
	}
	n.Break(fault.Fault{Kind: fault.Isolate, Node: "n1"})
	if _, err := n.Deliver(t.Context(), 4); err == nil || !strings.Contains(err.Error(), "the connection from n1 to n2 is cut") {
		t.Errorf("deliver on a cut link: %v", err)
	}
	if _, err := n.Step(t.Context()); err == nil {
		t.Error("step on a cut link")
	}
	if n.Heal("", ""); !delivered(all[3]) || len(ids(n)) != 0 {
		t.Errorf("after all was healed: %v", n.InFlight())
	}
	if _, err := n.Step(t.Context()); err == nil || !strings.Contains(err.Error(), "no message is held") {
		t.Errorf("step without a held message: %v", err)
	}
}

func ids(n *Network) (ids []uint64) {
	for _, m := range n.InFlight() {
		ids = append(ids, m.ID)
	}
	return ids
}

// A message whose sender gives up is not delivered, and does not hold up later ones.
func TestGivenUpMessage(t *testing.T) {
	t.Parallel()
	n := three(t, 0)
	n.Break(fault.Fault{Kind: fault.Cut})
	first, second := n.send(request, true), n.send(request, true)
	ctx, cancel := context.WithCancel(t.Context())
	cancel()
	if err := n.wait(ctx, first); err == nil || first.State != GivenUp {
		t.Errorf("%v, %s", err, first.State)
	}
	if n.Heal("", ""); delivered(first) || !delivered(second) {
		t.Error("the wrong message was delivered")
	}
	if err := n.wait(t.Context(), second); err != nil {
		t.Error(err)
	}
}

func TestWatchMissesMessages(t *testing.T) {
	t.Parallel()
	n := three(t, 0)
	w := n.Watch(1)
	for range 3 {
		n.send(request, true)
	}
	if m := <-w.C; m.ID != 1 || m.State != Waiting || len(w.C) > 0 {
		t.Errorf("%v, and %d more", m, len(w.C))
	}
	w.Close()
	w.Close()
	if _, ok := <-w.C; ok || n.active.Load() {
		t.Error("the closed watch is still active")
	}
	n.Close()
	late := n.Watch(1)
	if _, ok := <-late.C; ok {
		t.Error("a watch of a closed network is open")
	}
}

func TestSettleEndsWithContext(t *testing.T) {
	t.Parallel()
	ctx, cancel := context.WithCancel(t.Context())
	cancel()
	three(t, 0).Settle(ctx) // returns
	if !errors.Is(ctx.Err(), context.Canceled) {
		t.Error(ctx.Err())
	}
}
