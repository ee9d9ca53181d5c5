package playground_test

import (
	"errors"
	"fmt"
	"slices"
	"testing"

	"kv/client"
	"kv/node"
	"kv/node/nodetest/testsched"
	"kv/node/playground"
	"kv/proto/fault"
)

// TestReset: the new cluster is empty and at the same ports, even if they are not the usual ones. A client uses it only
// after Reconnect, and a write that was meant for the old cluster never reaches it.
func TestReset(t *testing.T) {
	t.Parallel()
	testsched.Virtual(t, func(t *testing.T) {
		must := func(err error) {
			t.Helper()
			if err != nil {
				t.Fatal(err)
			}
		}
		ctx := t.Context()
		taken, err := testsched.TCP(t).Network.Listen(fmt.Sprint("127.0.0.1:", playground.FirstKVPort))
		must(err)
		defer taken.Close()
		p, err := playground.Open(ctx, playground.Config{Tune: func(c *node.Config) {
			c.Network = testsched.TCP(t).Network
		}})
		must(err)
		defer p.Close()
		addresses := p.Addresses()
		// The late write opens a stream at the instant in which the members stop.
		c, err := client.Dial(addresses, client.WithDialOptions(testsched.DialOption(t), playground.OpenOnce))
		must(err)
		defer c.Close()
		_, err = c.Put(ctx, "old", nil)
		must(err)
		must(p.Break(fault.Fault{Kind: fault.Hold}))
		late, before := make(chan error, 1), p.Node("n1").Stats().Status.GetLastLogIndex()
		go func() {
			_, err := c.Put(ctx, "late", nil)
			late <- err
		}()
		for p.Node("n1").Stats().Status.GetLastLogIndex() == before {
			p.Network().Settle(ctx)
		}
		must(p.Reset(ctx, 5))
		must(p.Reset(ctx, 3))
		if !slices.Equal(p.Addresses(), addresses) || len(p.Faults())+len(p.Actions()) > 0 || p.Leader() != "n1" {
			t.Errorf("at %q, %v, %v, leader %s", p.Addresses(), p.Faults(), p.Actions(), p.Leader())
		}
		if _, err := c.Get(ctx, "old"); !errors.Is(err, client.ErrClusterMismatch) {
			t.Errorf("before Reconnect: %v", err)
		}
		c.Reconnect()
		if err := <-late; client.OutcomeOf(err) != client.Unknown {
			t.Errorf("the write to the old cluster: %v", err)
		}
		if r, err := c.Put(ctx, "new", nil); err != nil || r.Revision != 2 {
			t.Errorf("the first write has revision %d: %v", r.Revision, err)
		}
	})
}

// TestResetKeepsNamedData: Reset never deletes a directory that the caller has named.
func TestResetKeepsNamedData(t *testing.T) {
	t.Parallel()
	p, err := playground.Open(t.Context(), playground.Config{Nodes: 1, FreePorts: true, Dir: t.TempDir()})
	if err != nil {
		t.Fatal(err)
	}
	defer p.Close()
	if err := p.Reset(t.Context(), 3); err == nil || p.Temporary() || p.Node("n1") == nil {
		t.Errorf("Reset returns %v", err)
	}
}
