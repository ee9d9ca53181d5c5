package concurrency_test

import (
	"context"
	"errors"
	"slices"
	"strconv"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"kv/client"
	"kv/client/concurrency"
	"kv/internal/test/must"
	"kv/node/nodetest/testsched"
	"kv/proto/fault"
)

// increment adds 1 to the first key.
func increment(kvs []client.KeyValue) ([]client.Op, error) {
	n, _ := strconv.Atoi(string(kvs[0].Value)) // 0 if the key does not exist
	return []client.Op{client.OpPut(kvs[0].Key, []byte(strconv.Itoa(n+1)))}, nil
}

// expectValue checks the value of a key; "" stands for a key that does not exist.
func (w *world) expectValue(key, want string) {
	w.T.Helper()
	if got := string(w.get(key).Value); got != want {
		w.T.Errorf("%s is %q, want %q", key, got, want)
	}
}

// get returns a key, or zero if it does not exist.
func (w *world) get(key string) client.KeyValue {
	if kv := must.Get(w.Other.Get(w.T.Context(), key)).KV; kv != nil {
		return *kv
	}
	return client.KeyValue{}
}

func TestUpdateRunsAgainAfterAConflict(t *testing.T) {
	t.Parallel()
	onBothAPIs(t, 1, nil, func(t *testing.T, w *world) {
		ctx := t.Context()
		meanwhile := []client.Op{client.OpPut("b", []byte("1")), client.OpPut("a", []byte("5")), client.OpDelete("b")}
		var saw []string
		change := func(kvs []client.KeyValue) ([]client.Op, error) {
			if len(saw) < len(meanwhile) {
				must.Get(w.Other.Txn(ctx, client.Txn{Then: meanwhile[len(saw):][:1]}))
			}
			saw = append(saw, kvs[0].Key+string(kvs[0].Value)+kvs[1].Key+string(kvs[1].Value))
			return increment(kvs)
		}
		r := must.Get(concurrency.Update(ctx, w.Dial(), []string{"a", "b"}, change))
		if want := []string{"ab", "ab1", "a5b1", "a5b"}; !slices.Equal(saw, want) {
			t.Errorf("the function saw %q, want %q", saw, want)
		}
		if a := w.get("a"); string(a.Value) != "6" || a.ModRevision != r.Revision {
			t.Errorf("the key is %+v after an update at revision %d", a, r.Revision)
		}
	})
}

func TestUpdateThatWritesNothing(t *testing.T) {
	t.Parallel()
	onKVAPI(t, func(t *testing.T, w *world) {
		ctx, c, keys, errOwn := t.Context(), w.Dial(), []string{"a"}, errors.New("no money")
		before := must.Get(c.Put(ctx, "a", []byte("1"))).Revision
		r, err := concurrency.Update(ctx, c, keys, func([]client.KeyValue) ([]client.Op, error) { return nil, nil })
		if err != nil || r.Revision != before {
			t.Errorf("without operations: revision %d, %v", r.Revision, err)
		}
		_, err = concurrency.Update(ctx, c, keys, func([]client.KeyValue) ([]client.Op, error) {
			return []client.Op{client.OpDelete("a")}, errOwn
		})
		if !errors.Is(err, errOwn) || err.Error() != "no money" || client.OutcomeOf(err) != client.NotDone {
			t.Errorf("after an error of the function: %v, outcome %v", err, client.OutcomeOf(err))
		}
		if _, err := concurrency.Update(ctx, c, nil, increment); !errors.Is(err, client.ErrInvalid) {
			t.Errorf("without keys: %v", err)
		}
		impatient, cancel := context.WithCancel(ctx)
		defer cancel()
		_, err = concurrency.Update(impatient, c, keys, func(kvs []client.KeyValue) ([]client.Op, error) {
			if must.Get(w.Other.Put(ctx, "a", []byte("1"))).Revision == before+10 {
				cancel() // no write is under way, so the outcome is known
			}
			return increment(kvs)
		})
		if !errors.Is(err, context.Canceled) || client.OutcomeOf(err) != client.NotDone {
			t.Errorf("after endless conflicts: %v, outcome %v", err, client.OutcomeOf(err))
		}
		w.expectValue("a", "1")
	})
}

func TestUpdateDoesNotRepeatAnUnknownOutcome(t *testing.T) {
	t.Parallel()
	onKVAPI(t, func(t *testing.T, w *world) {
		calls := 0
		c := w.DialWithAnswers(func(req any) error {
			if calls > 0 && isWrite(req) {
				return client.ErrInvalid.WithOutcome(client.Unknown)
			}
			return nil
		})
		_, err := concurrency.Update(t.Context(), c, []string{"a"}, func(kvs []client.KeyValue) ([]client.Op, error) {
			calls++
			return increment(kvs)
		})
		if err == nil || client.OutcomeOf(err) != client.Unknown || calls != 1 {
			t.Errorf("%d calls, and the error %v", calls, err)
		}
		w.expectValue("a", "1")
	})
}

// Each worker has a client of its own, and updates without a break until all have had their turns.
func TestNoUpdateStarves(t *testing.T) {
	testsched.Slow(t)
	t.Parallel()
	onKVAPI(t, func(t *testing.T, w *world) {
		const workers, turns = 16, 2
		must.Do(w.Break(fault.Fault{Kind: fault.SlowDisk, Node: "n1", Delay: time.Millisecond}))
		var calls, updates, served atomic.Int64
		counted := func(kvs []client.KeyValue) ([]client.Op, error) {
			calls.Add(1)
			return increment(kvs)
		}
		var all sync.WaitGroup
		for range workers {
			c := w.Dial()
			all.Go(func() {
				for turn := 1; served.Load() < workers; turn++ {
					must.Get(concurrency.Update(within(t, 30*time.Second), c, []string{"n"}, counted))
					updates.Add(1)
					if turn == turns {
						served.Add(1)
					}
				}
			})
		}
		all.Wait()
		w.expectValue("n", strconv.FormatInt(updates.Load(), 10))
		if calls.Load() > workers/2*updates.Load() { // without pauses, nearly all workers fail for each update
			t.Errorf("%d tries for %d updates", calls.Load(), updates.Load())
		}
	})
}
