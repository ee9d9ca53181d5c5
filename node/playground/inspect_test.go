package playground

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"testing"
	"time"

	"kv/client"
	"kv/node/nodetest/testsched"
	kvv1 "kv/proto/kv/v1"
	"kv/proto/kverr"
)

// All members have the same hash at a future index, also while clients write.
func TestHashesUnderLoad(t *testing.T) {
	t.Parallel()
	testsched.Virtual(t, func(t *testing.T) {
		c := newCluster(t, 3, nil)
		cl := dial(t, c)
		load, stop := context.WithCancel(testContext(t))
		var wg sync.WaitGroup
		defer wg.Wait()
		defer stop()
		for w := range 4 {
			wg.Go(func() {
				for i := 0; load.Err() == nil; i++ {
					_, _ = cl.Put(load, fmt.Sprintf("%d/%d", w, i%100), []byte("x"))
				}
			})
		}
		waitFor(t, c, "hashes at one index", func() bool {
			st, err := cl.Status(testContext(t), c.Leader())
			must(t, err)
			got := hashes(t, cl, c, st.AppliedIndex+50)
			seen := map[string]bool{}
			for _, h := range got {
				if h.Index != got[0].Index {
					return false // a member had passed the index
				}
				seen[h.Hash] = true
			}
			if len(seen) != 1 {
				t.Fatalf("the members differ at %d: %v", got[0].Index, got)
			}
			return true
		})
	})
}

// hashes returns the hashes of all members, which it asks at the same time.
func hashes(t *testing.T, cl *client.Client, c *Cluster, index uint64) []*kvv1.StateHashResponse {
	t.Helper()
	got := make([]*kvv1.StateHashResponse, len(c.Names()))
	errs := make([]error, len(got))
	var wg sync.WaitGroup
	for i, name := range c.Names() {
		wg.Go(func() { got[i], errs[i] = cl.StateHash(testContext(t), name, index) })
	}
	wg.Wait()
	must(t, errors.Join(errs...))
	return got
}

func TestHashAtIndex(t *testing.T) {
	t.Parallel()
	testsched.Virtual(t, func(t *testing.T) {
		c := newCluster(t, 1, nil)
		cl := dial(t, c)
		waitFor(t, c, "the member table", func() bool {
			m, err := cl.Members(testContext(t))
			return err == nil && len(m.Members) == 1
		})
		now, err := cl.StateHash(testContext(t), "n1", 0)
		must(t, err)
		if len(now.Hash) != 64 || now.Index == 0 {
			t.Fatalf("hash %q at %d", now.Hash, now.Index)
		}
		past, err := cl.StateHash(testContext(t), "n1", 1)
		must(t, err)
		if past.Index < now.Index {
			t.Errorf("the hash for entry 1 is that of index %d, which is older than the last one", past.Index)
		}
		ctx, cancel := context.WithTimeout(testContext(t), 200*time.Millisecond)
		defer cancel()
		if _, err := cl.StateHash(ctx, "n1", now.Index+1_000_000); !errors.Is(err, kverr.ErrTimeout) {
			t.Errorf("the hash of an entry that does not exist: %v", err)
		}
		next := make(chan *kvv1.StateHashResponse, 1)
		go func() {
			h, _ := cl.StateHash(testContext(t), "n1", now.Index+2)
			next <- h
		}()
		waitFor(t, c, "the hash of the next entry", func() bool {
			put(t, cl, "k", fmt.Sprint(time.Now()))
			select {
			case h := <-next:
				return h.GetHash() != "" && h.GetHash() != now.Hash
			default:
				return false
			}
		})
	})
}

// Changed returns when a member stops, returns or becomes the leader.
func TestClientChanged(t *testing.T) {
	t.Parallel()
	testsched.Virtual(t, func(t *testing.T) {
		c := newCluster(t, 3, nil)
		cl := dial(t, c)
		expect := func(what string, holds func(client.Health) bool) {
			t.Helper()
			ctx := testContext(t)
			for {
				if err := cl.Changed(ctx); err != nil {
					t.Fatalf("waiting for %s: %v", what, err)
				}
				if h, err := cl.Health(ctx); err == nil && holds(h) {
					return
				}
			}
		}
		whole := func(h client.Health) bool { return h.Leader.Name != "" && h.Reachable == 3 && h.Quorum }
		expect("the whole cluster", whole)
		leader := waitLeader(t, c, "")
		follower := others(c, leader)[0]
		must(t, c.Kill(testContext(t), follower))
		expect("two of three", func(h client.Health) bool { return h.Reachable == 2 && h.Quorum })
		must(t, c.Start(testContext(t), follower))
		expect("the whole cluster again", whole)
		must(t, c.Kill(testContext(t), leader))
		expect("another leader", func(h client.Health) bool {
			return h.Leader.Name != "" && h.Leader.Name != leader && h.Member != "" && h.Term == h.Leader.Term
		})
	})
}

// A transaction whose condition is never true changes nothing, but a majority commits it.
func TestCommitNeedsMajority(t *testing.T) {
	t.Parallel()
	testsched.Virtual(t, func(t *testing.T) {
		c := newCluster(t, 3, nil)
		cl := dial(t, c)
		commit := func(ctx context.Context) error {
			never := client.Compare{Key: "k", Field: client.FieldVersion, Relation: client.Less}
			_, err := cl.Txn(ctx, client.Txn{If: []client.Compare{never}, Then: []client.Op{client.OpDelete("k")}})
			return err
		}
		before, err := cl.Status(testContext(t), "")
		must(t, err)
		for range 3 {
			must(t, commit(testContext(t)))
		}
		after, err := cl.Status(testContext(t), c.Leader())
		must(t, err)
		if after.CommitIndex <= before.CommitIndex || after.Revision != before.Revision {
			t.Errorf("commit %d after %d, revision %d after %d", after.CommitIndex, before.CommitIndex, after.Revision, before.Revision)
		}
		var txns uint64
		for _, name := range c.Names() {
			st, err := cl.Status(testContext(t), name)
			must(t, err)
			txns += st.Requests.Txns
		}
		if txns != 3 {
			t.Errorf("%d transactions were counted, want 3", txns)
		}
		for _, name := range others(c, c.Leader()) {
			must(t, c.Kill(testContext(t), name))
		}
		ctx, cancel := context.WithTimeout(testContext(t), time.Second)
		defer cancel()
		if err := commit(ctx); err == nil {
			t.Error("a leader without followers has committed an entry")
		}
	})
}
