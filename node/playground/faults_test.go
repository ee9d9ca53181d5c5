package playground

import (
	"errors"
	"fmt"
	"math"
	"testing"
	"time"

	"kv/node/nodetest/testsched"
	"kv/proto/fault"
	kvv1 "kv/proto/kv/v1"
	"kv/proto/kverr"
)

// Faults that begin, change and end are recorded as events.
func TestFaultEvents(t *testing.T) {
	t.Parallel()
	testsched.Virtual(t, func(t *testing.T) {
		c := newCluster(t, 3, nil)
		slow := fault.Fault{Kind: fault.SlowDisk, Node: "n2", Delay: time.Millisecond}
		step := func(did bool, err error, want ...string) {
			t.Helper()
			if err != nil || !did {
				t.Errorf("did %v, %v", did, err)
			}
			if got := fmt.Sprint(c.Faults()); got != fmt.Sprint(want) {
				t.Errorf("the faults are %s, want %v", got, want)
			}
		}
		step(true, c.Break(fault.Fault{Kind: fault.Isolate, Node: "n3"}), "isolate n3")
		step(true, c.Break(slow), "isolate n3", "slow-disk n2 1ms")
		healed, err := c.Heal("n3", "n1")
		step(healed, err, "cut n2 n3", "slow-disk n2 1ms")
		step(c.End(slow), nil, "cut n2 n3")
		step(true, c.Break(fault.Fault{Kind: fault.Pause, Node: "n2"}), "cut n2 n3", "pause n2")
		step(true, c.Kill(testContext(t), "n2"), "cut n2 n3")
		healed, err = c.Heal("n2")
		step(healed, err)
		if healed, err := c.Heal(); healed || err != nil {
			t.Errorf("healed without a fault: %v, %v", healed, err)
		}

		var got []string
		last := time.Time{}
		for _, e := range eventsOf(t, c, dial(t, c, "n1"), "n1") {
			switch e.Kind {
			case kvv1.Event_KIND_FAULT_BEGAN:
				got = append(got, "+ "+e.Fault.String())
			case kvv1.Event_KIND_FAULT_ENDED:
				got = append(got, "- "+e.Fault.String())
			case kvv1.Event_KIND_ACTION:
				got = append(got, e.Action.String()+" "+e.Peer)
			default:
				continue
			}
			if !e.Time.After(last) {
				t.Errorf("%s is not after the event before", got[len(got)-1])
			}
			last = e.Time
		}
		want := []string{"+ isolate n3", "+ slow-disk n2 1ms", "- isolate n3", "+ cut n2 n3", "- slow-disk n2 1ms", "+ pause n2", "ACTION_KILL n2", "- pause n2", "- cut n2 n3"}
		if fmt.Sprint(got) != fmt.Sprint(want) {
			t.Errorf("recorded %q, want %q", got, want)
		}
	})
}

func TestInvalidFaults(t *testing.T) {
	t.Parallel()
	testsched.Virtual(t, func(t *testing.T) {
		c := newCluster(t, 2, nil)
		for _, f := range []fault.Fault{
			{},
			{Kind: fault.Partition},
			{Kind: fault.Partition, Groups: [][]string{{"n1", "n2"}}},
			{Kind: fault.Partition, Groups: [][]string{{"n1"}, {"n2", "n1"}}},
			{Kind: fault.Cut, From: "n1", To: "n1"},
			{Kind: fault.Delay, From: "n1", To: "n2"},
			{Kind: fault.Delay, From: "n1", To: "n2", Delay: -time.Second},
			{Kind: fault.Drop, From: "n1", To: "n2", Percent: math.NaN()},
			{Kind: fault.Drop, From: "n1", To: "n2", Percent: 101},
			{Kind: fault.Throttle, From: "n1", To: "n2"},
			{Kind: fault.SlowDisk, Node: "n1"},
			{Kind: fault.SlowDisk, Node: "n1", Delay: time.Hour},
			{Kind: fault.Clock, Node: "n1"},
			{Kind: fault.Clock, Node: "n1", Speed: math.Inf(1)},
		} {
			if err := c.Break(f); !errors.Is(err, kverr.ErrInvalid) {
				t.Errorf("%+v: %v", f, err)
			}
		}
		for _, f := range []fault.Fault{
			{Kind: fault.Partition, Groups: [][]string{{"n9"}}}, {Kind: fault.Cut, From: "n1"}, {Kind: fault.Pause}, {Kind: fault.Isolate, Node: "n9"}, {Kind: fault.FailDisk, Node: "n9"},
		} {
			if err := c.Break(f); !errors.Is(err, kverr.ErrMemberNotFound) {
				t.Errorf("%s: %v", f, err)
			}
		}
		if _, err := c.Heal("n1", "n9"); !errors.Is(err, kverr.ErrMemberNotFound) {
			t.Errorf("heal n1 n9: %v", err)
		}
		if f := c.Faults(); len(f) > 0 {
			t.Errorf("the faults are %v", f)
		}
	})
}
