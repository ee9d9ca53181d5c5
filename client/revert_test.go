package client_test

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"sync"
	"testing"
	"time"

	"google.golang.org/grpc"

	"kv/client"
	"kv/client/internal/worldtest"
	"kv/internal/test/must"
	"kv/node/nodetest/testsched"
	kvv1 "kv/proto/kv/v1"
)

func TestRevertTakesWhatHistoryLists(t *testing.T) {
	t.Parallel()
	worldtest.OnBothAPIs(t, 1, nil, func(t *testing.T, w *worldtest.World) {
		ctx, c := t.Context(), w.Dial()
		put := func(key, value string) uint64 { return must.Get(c.Put(ctx, key, []byte(value))).Revision }
		red, blue, deleted, later := put("color", "red"), put("color", "blue"), put("gone", "1"), put("other", "1")
		put("other", "2")
		must.Get(c.Compact(ctx, put("other", "3")))
		put("color", "oops")
		must.Get(c.Delete(ctx, "gone"))

		// Nothing shows what the key was at these revisions.
		for key, revisions := range map[string][]uint64{"color": {red, later}, "gone": {blue, later}, "none": {blue}} {
			for _, revision := range revisions {
				if r, err := c.Revert(ctx, key, revision); !errors.Is(err, client.ErrCompacted) {
					t.Errorf("revert %s %d: %+v, %v", key, revision, r, err)
				}
			}
		}
		if _, err := c.Get(ctx, "color", client.AtRevision(blue)); !errors.Is(err, client.ErrCompacted) {
			t.Errorf("programs detect a compaction with Get, but its error is %v", err)
		}
		for _, want := range []client.KeyValue{
			{Key: "color", Value: []byte("blue"), ModRevision: blue, Version: 4},
			{Key: "gone", Value: []byte("1"), ModRevision: deleted, Version: 1},
		} {
			r, err := c.Revert(ctx, want.Key, want.ModRevision)
			if err != nil {
				t.Fatalf("revert %s: %v", want.Key, err)
			}
			now := must.Get(c.Get(ctx, want.Key)).KV
			if !bytes.Equal(now.Value, want.Value) || now.ModRevision != r.Revision || r.KV.Version != want.Version {
				t.Errorf("revert %s: the answer is %+v, and the key is %+v", want.Key, r.KV, now)
			}
		}
	})
}

// The history is compacted again while Revert looks for the version that the revision wrote. That version had a lease.
func TestRevertOutlastsCompactionsAndKeepsLease(t *testing.T) {
	t.Parallel()
	worldtest.OnKVAPI(t, func(t *testing.T, w *worldtest.World) {
		ctx := t.Context()
		blue := must.Get(w.Other.Put(ctx, "color", []byte("blue"), client.WithTTL(time.Hour)))
		compact := func() {
			must.Get(w.Other.Put(ctx, "other", nil))
			must.Get(w.Other.Compact(ctx, must.Get(w.Other.Put(ctx, "other", nil)).Revision))
		}
		compact()
		gets := 0
		compactBeforeGet := func(
			ctx context.Context, method string, req, resp any, cc *grpc.ClientConn,
			invoke grpc.UnaryInvoker, opts ...grpc.CallOption,
		) error {
			if method == kvv1.KV_Get_FullMethodName {
				gets++
			}
			if method == kvv1.KV_Get_FullMethodName && gets == 2 {
				compact()
			}
			return invoke(ctx, method, req, resp, cc, opts...)
		}
		c := w.Dial(client.WithUnaryCalls(), client.WithDialOptions(grpc.WithUnaryInterceptor(compactBeforeGet)))
		r, err := c.Revert(ctx, "color", blue.Revision)
		if err != nil || string(r.KV.Value) != "blue" || r.KV.Lease != blue.Lease {
			t.Errorf("the key must be blue and have its lease, but is %+v: %v", r.KV, err)
		}
	})
}

func TestRevertKeepsExpiryAndLocks(t *testing.T) {
	t.Parallel()
	worldtest.OnBothAPIs(t, 1, nil, func(t *testing.T, w *worldtest.World) {
		ctx, c := t.Context(), w.Dial()
		lease := must.Get(c.Grant(ctx, time.Hour)).ID
		old := must.Get(c.Put(ctx, "token", []byte("old"), client.WithLease(lease))).Revision
		for _, now := range []client.LeaseID{lease, 0} {
			must.Get(c.Put(ctx, "token", []byte("new"), client.WithLease(now)))
			if r, err := c.Revert(ctx, "token", old); err != nil || string(r.KV.Value) != "old" || r.KV.Lease != lease {
				t.Errorf("over a key with lease %d: %+v, %v", now, r.KV, err)
			}
		}
		lock := fmt.Sprintf("job/%d-1", lease)
		held := must.Get(c.Put(ctx, lock, nil, client.WithLease(lease))).Revision
		if _, err := c.Revert(ctx, lock, old); !errors.Is(err, client.ErrInvalid) {
			t.Errorf("a lock that is held: %v", err)
		}
		must.Get(c.Delete(ctx, lock))
		if _, err := c.Revert(ctx, lock, held); !errors.Is(err, client.ErrInvalid) {
			t.Errorf("a lock that was released: %v", err)
		}
		must.Get(c.Revoke(ctx, lease))
		_, err := c.Revert(ctx, "token", old)
		if !errors.Is(err, client.ErrLeaseNotFound) || must.Get(c.Get(ctx, "token")).KV != nil {
			t.Errorf("after the end of the lease: %v", err)
		}
	})
}

// repeat calls step until the test ends.
func repeat(t *testing.T, step func(context.Context)) {
	var running sync.WaitGroup
	t.Cleanup(running.Wait)
	running.Go(func() {
		for t.Context().Err() == nil {
			step(t.Context())
		}
	})
}

// Each revision writes one value, so a log of all writes says what the key was at any revision.
func TestRevertsBesideRivalAndCompaction(t *testing.T) {
	testsched.Slow(t)
	t.Parallel()
	seed := rand.Uint64()
	t.Log("seed", seed)
	testsched.Virtual(t, func(t *testing.T) {
		w := worldtest.New(t, 1, nil, false)
		c, random, rivals := w.Dial(), rand.New(rand.NewPCG(seed, 0)), rand.New(rand.NewPCG(seed, 1))
		var written sync.Map // the value of k by the revision that wrote it
		first := must.Get(c.Put(t.Context(), "k", []byte("first"))).Revision
		written.Store(first, "first")
		repeat(t, func(ctx context.Context) {
			key, value := []string{"k", "a", "b", "c", "d", "e"}[rivals.IntN(6)], fmt.Sprint(rivals.Uint64())
			if r, err := w.Other.Put(ctx, key, []byte(value)); err == nil && key == "k" {
				written.Store(r.Revision, value)
			}
		})
		repeat(t, func(ctx context.Context) {
			if now, err := w.Other.Get(ctx, "k"); err == nil {
				w.Other.Compact(ctx, now.Revision-min(now.Revision-1, 5))
			}
		})

		restored := make(map[uint64]uint64) // the revision that was asked for, by the revision of the revert
		refused, compacted := 0, 0
		for len(restored) < 300 {
			time.Sleep(time.Duration(random.IntN(3000)) * time.Microsecond)
			now := must.Get(c.Get(t.Context(), "k"))
			revision := now.KV.ModRevision
			if random.IntN(2) == 0 {
				revision = max(now.Revision-min(now.Revision, random.Uint64N(12)), first)
			}
			_, refusal := c.Get(t.Context(), "k", client.AtRevision(revision))
			r, err := c.Revert(t.Context(), "k", revision)
			if errors.Is(err, client.ErrCompacted) {
				refused++
				continue
			}
			must.Do(err)
			if refusal != nil {
				compacted++
			}
			restored[r.Revision] = revision
			written.Store(r.Revision, string(r.KV.Value))
		}
		time.Sleep(time.Second / 100) // for the rival's last answers
		valueAt := func(revision uint64) any {
			for ; ; revision-- {
				if value, ok := written.Load(revision); ok {
					return value
				}
			}
		}
		for revert, revision := range restored {
			if got, want := valueAt(revert), valueAt(revision); got != want {
				t.Errorf("the revert to revision %d has written %s, want %s", revision, got, want)
			}
		}
		t.Logf("%d reverts were refused, and %d of the others were to a compacted revision", refused, compacted)
		if refused == 0 || compacted == 0 {
			t.Error("the reverts have not met the compactions")
		}
	})
}

func TestRevertIfRevision(t *testing.T) {
	t.Parallel()
	worldtest.OnBothAPIs(t, 1, nil, func(t *testing.T, w *worldtest.World) {
		ctx, c := t.Context(), w.Dial()
		put := func(value string, opts ...client.WriteOption) uint64 {
			return must.Get(c.Put(ctx, "k", []byte(value), opts...)).Revision
		}
		lease := client.WithLease(must.Get(c.Grant(ctx, time.Hour)).ID)
		for want, revision := range map[string]uint64{"": 1, "plain": put("plain"), "leased": put("leased", lease)} {
			seen, later := put("seen"), put("later")
			_, err := c.Revert(ctx, "k", revision, client.IfRevision(seen))
			if !errors.Is(err, client.ErrConflict) || must.Get(c.Get(ctx, "k")).Revision != later {
				t.Errorf("a revert to %q after a later write: %v", want, err)
			}
			r := must.Get(c.Revert(ctx, "k", revision, client.IfRevision(later)))
			if r.Deleted != (want == "") || (r.KV != nil && string(r.KV.Value) != want) {
				t.Errorf("a revert to %q has left %+v", want, r.KV)
			}
		}
	})
}
