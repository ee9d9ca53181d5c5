package playground

import (
	"errors"
	"fmt"
	"slices"
	"testing"
	"time"

	"kv/client"
	"kv/node/testsched"
)

func TestDeprecatedFaults(t *testing.T) {
	t.Parallel()
	testsched.Virtual(t, func(t *testing.T) {
		ctx, c := testContext(t), newCluster(t, 3, nil)
		expect := func(err error, want string) {
			t.Helper()
			if got := fmt.Sprint(c.Faults()); err != nil || got != want {
				t.Fatalf("faults %s, %v, want %s", got, err, want)
			}
		}
		expect(c.Restart(ctx, "n3"), "[]")
		c.Cut("n2", "n3")
		c.Delay("n3", "n1", time.Millisecond, 0)
		c.Drop("n3", "n2", 5)
		c.Isolate("nobody")
		expect(nil, "[cut n2 n3 -one-way delay n3 n1 1ms -one-way drop n3 n2 5 -one-way]")
		c.Delay("n3", "n1", 0, 0)
		c.Drop("n3", "n2", 0)
		expect(errors.Join(c.SlowDisk("n3", time.Millisecond), c.Clock("n3", 2), c.Pause(ctx, "n3"), c.FailDisk("n3", true)),
			"[cut n2 n3 -one-way pause n3 slow-disk n3 1ms clock n3 2 fail-disk n3 -full]")
		expect(c.HealDisk("n3"), "[cut n2 n3 -one-way pause n3 clock n3 2]")
		if got := c.NodeFaults(); !slices.Equal(got, []string{"pause n3", "clock n3 2"}) {
			t.Errorf("NodeFaults: %q", got)
		}
		expect(c.HealNode("n3"), "[cut n2 n3 -one-way]")
		if c.HealNode("nobody") == nil || c.Restart(ctx, "nobody") == nil {
			t.Error("an unknown node is no error")
		}

		c.Mark("tea")
		if actions := c.Actions(); actions[len(actions)-1].Text != "tea" {
			t.Errorf("the last action is %v", actions[len(actions)-1])
		}
		c.MarkFault("storm")
		c.MarkHealed("storm")
		kv, err := client.Dial(c.Addresses(), client.WithDialOptions(testsched.DialOption(t)))
		if err != nil {
			t.Fatal(err)
		}
		defer kv.Close()
		pages, err := kv.Events(ctx, "n1", client.EventsRequest{})
		if err != nil {
			t.Fatal(err)
		}
		var got []string
		var last client.EventPage
		for page, err := range pages {
			if last = page; err != nil {
				t.Fatal(err)
			}
			for _, e := range page.Events {
				got = append(got, fmt.Sprint(e.Kind, " ", e.Reason))
			}
		}
		for _, want := range []string{"KIND_ACTION stop n3", "KIND_FAULT_BEGAN pause n3", "KIND_ACTION tea", "KIND_FAULT_BEGAN storm", "KIND_FAULT_ENDED storm"} {
			if !slices.Contains(got, want) {
				t.Errorf("no event %q among %q", want, got)
			}
		}
		if last.Member != "n1" || !last.Current {
			t.Errorf("the last page is of %q, current: %t", last.Member, last.Current)
		}
	})
}
