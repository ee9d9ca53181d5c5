//go:build slow

package chaos

import (
	"context"
	"crypto/sha256"
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"kv/node/nodetest/testsched"
	"kv/proto/fault"
)

// The checksum is that of the plans of the release with protocol 2.
func TestSeedsKeepTheirFaults(t *testing.T) {
	t.Parallel()
	const want = "eca048ccd8b4448b"
	for _, n := range []network{{}, {delay: time.Millisecond, throttle: 1e6, largeValues: 1000}} {
		sum, throttles := sha256.New(), 0
		for seed := range uint64(50) {
			r := &run{seed: seed, kinds: kinds, length: 20 * time.Second, network: n}
			for _, s := range r.plan([]string{"n1", "n2", "n3"}) {
				if s.kind.name == "throttle" {
					throttles++
					continue
				}
				fmt.Fprintln(sum, s.kind.name, s.at.Round(time.Millisecond), s.lasts.Round(time.Millisecond), s.targets, int(s.severity*100))
			}
		}
		if got := fmt.Sprintf("%.8x", sum.Sum(nil)); got != want || (throttles > 0) != (n.throttle > 0) {
			t.Errorf("with %q the checksum is %s, want %s; %d throttles", n, got, want, throttles)
		}
	}
}

func TestNodeThatIsBehind(t *testing.T) {
	testsched.Virtual(t, testNodeThatIsBehind)
}

func testNodeThatIsBehind(t *testing.T) {
	r := startRun(t)
	r.load, r.network.delay = &loadFlags{keys: 1}, time.Millisecond
	for _, f := range []fault.Fault{r.network.baseDelay(), {Kind: fault.Isolate, Node: r.others(nil)[2]}} {
		if err := r.cluster.Break(f); err != nil {
			t.Fatal(err)
		}
	}
	behind := r.cluster.Faults()[1].Node
	_, applied := r.cluster.Hash(behind)
	goal := applied + 20 // more than can be on the way to it
	if err := r.retry(t.Context(), func(context.Context) error {
		if err := r.caughtUp(goal); err == nil || !strings.HasPrefix(err.Error(), behind+" has not caught up") {
			return fmt.Errorf("%s is cut off, but the result is %v", behind, err)
		}
		return nil
	}); err != nil {
		t.Fatal(err)
	}
	if err := errors.Join(r.heal(t.Context()), r.retry(t.Context(), func(context.Context) error { return r.caughtUp(goal) }), r.awaitRecovery(t.Context())); err != nil {
		t.Error(err)
	}
	if left := r.cluster.Faults(); !slices.EqualFunc(left, []fault.Fault{r.network.baseDelay()}, fault.Fault.Equal) {
		t.Errorf("after healing, the faults are %v", left)
	}
}
