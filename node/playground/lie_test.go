package playground

import (
	"errors"
	"fmt"
	"slices"
	"testing"
	"time"

	"kv/node"
	"kv/node/nodetest/testsched"
	"kv/proto/fault"
	kvv1 "kv/proto/kv/v1"
	"kv/proto/kverr"
)

// newTemporary starts three nodes that may lie, and waits until all have the key city with the value Rome.
func newTemporary(t *testing.T, tune func(*node.Config)) *Cluster {
	t.Helper()
	c, err := Open(testContext(t), Config{FreePorts: true, Tune: forTest(t, tune)})
	must(t, err)
	t.Cleanup(func() { c.Close() })
	put(t, dial(t, c), "city", "Rome")
	waitAgree(t, c)
	return c
}

func lie(t *testing.T, c *Cluster, name, about string) {
	t.Helper()
	must(t, c.Break(fault.Fault{Kind: fault.Lie, Node: name, About: about}))
}

// powerCut kills all running nodes, and starts some.
func powerCut(t *testing.T, c *Cluster, started ...string) {
	t.Helper()
	for _, n := range c.Nodes() {
		if n.State == Running {
			must(t, c.Kill(testContext(t), n.Name))
		}
	}
	for _, name := range started {
		must(t, c.Start(testContext(t), name))
	}
}

func kindsOfDamage(c *Cluster) (kinds []kvv1.Event_Kind) {
	for _, e := range c.Damage() {
		kinds = append(kinds, e.Kind)
	}
	return kinds
}

func TestLyingDiskLosesConfirmedWrite(t *testing.T) {
	t.Parallel()
	testsched.Virtual(t, func(t *testing.T) {
		c := newTemporary(t, nil)
		must(t, c.Kill(testContext(t), "n3"))
		lie(t, c, "n2", fault.AboutDisk)
		put(t, dial(t, c), "city", "Lima")
		_, index := c.Hash("n1")
		time.Sleep(2 * time.Second) // n1 stores that Lima is committed
		powerCut(t, c, "n2", "n3")
		get(t, dial(t, c, "n2", "n3"), "city", "Rome")
		if d := c.Damage(); len(d) != 1 || d[0].Index != index || d[0].Count != 1 || d[0].Other != "n1" ||
			d[0].Peer != c.Leader() {
			t.Fatalf("entry %d is lost, and the damage is %v", index, d)
		}

		must(t, c.Start(testContext(t), "n1"))
		waitFor(t, c, "n1 to stop", func() bool { return len(c.Damage()) == 2 })
		heal(t, c)
		var refused *StateError
		if err := c.Start(testContext(t), "n1"); !errors.As(err, &refused) || refused.State != Diverged {
			t.Errorf("start n1: %v", err)
		}
		want := []kvv1.Event_Kind{kvv1.Event_KIND_COMMITTED_LOST, kvv1.Event_KIND_DIVERGED}
		if got := kindsOfDamage(c); !slices.Equal(got, want) || len(c.Lies()) != 1 {
			t.Errorf("damage %v, lies %v", got, c.Lies())
		}

		must(t, c.Reset(testContext(t), 3))
		if len(c.Damage())+len(c.Lies()) > 0 {
			t.Errorf("after a reset: damage %v, lies %v", c.Damage(), c.Lies())
		}
	})
}

// TestLyingDiskAcrossFiles: new segments and snapshots are undone by a power cut, and kept after Heal.
func TestLyingDiskAcrossFiles(t *testing.T) {
	testsched.Slow(t)
	t.Parallel()
	for _, healed := range []bool{false, true} {
		testsched.Virtual(t, func(t *testing.T) {
			c := newTemporary(t, func(c *node.Config) { c.SnapshotBytes, c.TrailingEntries = 256<<10, 4 })
			for _, name := range c.Names() {
				lie(t, c, name, fault.AboutDisk)
			}
			cl := dial(t, c)
			for i := range 40 {
				put(t, cl, fmt.Sprint("large", i%4), string(make([]byte, 32<<10)))
				time.Sleep(200 * time.Millisecond)
			}
			put(t, cl, "city", "Lima")
			if s, err := cl.Status(testContext(t), "n1"); err != nil || s.LastSnapshotIndex == 0 {
				t.Fatalf("n1 has no snapshot: %v", err)
			}
			want := "Rome"
			if healed {
				heal(t, c)
				want = "Lima"
			}
			powerCut(t, c, c.Names()...)
			get(t, dial(t, c), "city", want)
			if damaged := len(c.Damage()) > 0; damaged == healed {
				t.Errorf("healed: %v, damage: %v", healed, c.Damage())
			}
		})
	}
}

func TestNodeThatAlwaysLiedLosesEverything(t *testing.T) {
	t.Parallel()
	testsched.Virtual(t, func(t *testing.T) {
		c, ctx := newTemporary(t, nil), testContext(t)
		_, err := dial(t, c).RemoveMember(ctx, "n3")
		must(t, err)
		waitFor(t, c, "n3 to stop", func() bool { return info(c, "n3").State == Removed })
		must(t, c.Wipe(ctx, "n3"))
		lie(t, c, "n3", fault.AboutDisk)
		_, _, err = c.Add(ctx, "n3")
		must(t, err)
		must(t, c.Kill(ctx, "n3"))
		if state := info(c, "n3").State; state != Wiped {
			t.Errorf("n3 is %s", state)
		}
	})
}

func TestLieIsRefusedWhereDataStays(t *testing.T) {
	t.Parallel()
	testsched.Virtual(t, func(t *testing.T) {
		c := newCluster(t, 1, nil)
		err := c.Break(fault.Fault{Kind: fault.Lie, Node: "n1", About: fault.AboutDisk})
		if !errors.Is(err, kverr.ErrInvalid) || len(c.Faults())+len(c.Lies()) > 0 {
			t.Errorf("error %v, faults %v", err, c.Faults())
		}
	})
}
