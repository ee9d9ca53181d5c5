package playground

import (
	"context"
	"fmt"
	"log/slog"
	"path/filepath"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"kv/node"
	"kv/node/nodetest/testsched"
	"kv/node/storage"
	"kv/proto/fault"
	kvv1 "kv/proto/kv/v1"
)

// someDelay lets virtual time pass quickly if two members exchange messages without end.
var someDelay = fault.Fault{Kind: fault.Delay, Delay: 20 * time.Millisecond}

// appendsExpired is longer than a leader waits for the answer to an append, and for that to its repetition.
const appendsExpired = 12 * time.Second

// noFailedSnapshot is a log that fails the test if it reports a failed snapshot.
type noFailedSnapshot struct{ t *testing.T }

func (l noFailedSnapshot) Write(line []byte) (int, error) {
	if strings.Contains(string(line), "cannot take a snapshot") {
		l.t.Errorf("%s", line)
	}
	return len(line), nil
}

// n3 begins a snapshot, and installs a newer one from the leader before its own ends. Later n3 leads, and n4 joins.
func TestMemberLeadsAfterItsSnapshotWasOvertaken(t *testing.T) {
	t.Parallel()
	for name, test := range map[string]struct {
		slowFile   string // of the snapshot that n3 writes first
		isOwnFirst bool
	}{
		"it begins during the transfer":        {"state.bin", false},
		"it is overtaken while it is written":  {"state.bin", true},
		"it is overtaken during its last sync": {"meta.json", true},
	} {
		t.Run(name, func(t *testing.T) {
			testsched.Virtual(t, func(t *testing.T) {
				var isWriting atomic.Bool
				delayOnce := func(op storage.DiskOp) error {
					isSlow := op.Kind == storage.Write && strings.HasPrefix(filepath.Base(op.Path), test.slowFile)
					if isSlow && !isWriting.Swap(true) {
						time.Sleep(8 * time.Second)
					}
					return nil
				}
				c := newCluster(t, 3, func(cfg *node.Config) {
					if cfg.Name == "n3" {
						cfg.DiskHook = cfg.DiskHook.Before(delayOnce)
						cfg.Logger = slog.New(slog.NewTextHandler(noFailedSnapshot{t}, nil))
					}
				})
				cl, atN3 := dial(t, c, "n1", "n2"), dial(t, c, "n3")
				waitAgree(t, c)
				isolate(t, c, "n3")
				time.Sleep(appendsExpired)
				putMany(t, cl, "a", 40)
				newest, err := cl.Snapshot(t.Context(), "n1", 1)
				must(t, err)
				time.Sleep(appendsExpired)

				first, second := func() { heal(t, c) }, func() {
					if got, err := atN3.Snapshot(t.Context(), "n3", 0); err != nil || got.Index != newest.Index {
						t.Errorf("the snapshot of n3 is %+v, want index %d: %v", got, newest.Index, err)
					}
				}
				if test.isOwnFirst {
					first, second = second, first
				}
				var both sync.WaitGroup
				both.Go(first)
				waitFor(t, c, "n3 to write a snapshot", isWriting.Load)
				both.Go(second)
				both.Wait()
				waitEvent(t, c, "n3", "the snapshot", isKind(kvv1.Event_KIND_SNAPSHOT_INSTALLED, "n1"))
				put(t, cl, "b", "1")
				waitAgree(t, c)

				_, err = cl.TransferLeadership(t.Context(), "n3")
				must(t, err)
				must(t, c.Break(someDelay))
				if _, votes, err := c.Add(testContext(t), "n4"); err != nil || !votes {
					t.Errorf("n4 has not caught up under n3: %v", err)
				}
			})
		})
	}
}

// n3 gets entries, but its answers are lost. It trims its log and restarts, and the leader sends those entries again.
func TestFollowerCatchesUpAfterItHasTrimmedUnconfirmedEntries(t *testing.T) {
	t.Parallel()
	testsched.Virtual(t, func(t *testing.T) {
		c, ctx := newCluster(t, 3, nil), t.Context()
		cl := dial(t, c, "n1", "n2")
		waitAgree(t, c)
		must(t, c.Break(fault.Fault{Kind: fault.Cut, From: "n3", To: "n1", OneWay: true}))
		for i := range 60 {
			put(t, cl, fmt.Sprint(i), strings.Repeat("v", 20_000))
		}
		waitFor(t, c, "n3 to apply all entries", func() bool {
			return c.Node("n3").AppliedIndex() == c.Node("n1").AppliedIndex()
		})
		_, err := dial(t, c, "n3").Snapshot(ctx, "n3", 1)
		must(t, err)
		must(t, c.Kill(ctx, "n3"))
		time.Sleep(appendsExpired)
		heal(t, c)
		must(t, c.Break(someDelay))
		must(t, c.Start(ctx, "n3"))
		time.Sleep(5 * time.Second) // n1 must reach n3 before it loses n2, because an election would hide the fault
		must(t, c.Stop(ctx, "n2"))

		ctx, cancel := context.WithTimeout(ctx, 30*time.Second)
		defer cancel()
		if _, err := cl.Put(ctx, "last", nil); err != nil {
			t.Errorf("two healthy voters of three take no write: %v", err)
		}
	})
}
