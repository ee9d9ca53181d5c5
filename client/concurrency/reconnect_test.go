package concurrency_test

import (
	"bytes"
	"errors"
	"slices"
	"sync"
	"testing"
	"time"

	"kv/client"
	"kv/client/backup"
	"kv/client/concurrency"
	"kv/client/internal/worldtest"
	"kv/client/mirror"
	"kv/internal/test/must"
	"kv/node"
	"kv/node/nodetest/testsched"
	"kv/proto/fault"
)

// program has a client with WithReconnect, and a mirror of all keys.
type program struct {
	*client.Client
	mirror *mirror.Mirror

	mu     sync.Mutex
	offers []client.Replacement
}

func (w *world) program(addresses []string, accepts bool) *program {
	p := new(program)
	p.Client = worldtest.NewClient(w.T, addresses, client.WithReconnect(func(r client.Replacement) bool {
		p.mu.Lock()
		defer p.mu.Unlock()
		p.offers = append(p.offers, r)
		return accepts
	}))
	p.mirror = w.mirror(p.Client)
	return p
}

func (w *world) mirror(c *client.Client) *mirror.Mirror {
	m := must.Get(mirror.Open(w.T.Context(), c, client.Range{}))
	w.T.Cleanup(m.Close)
	return m
}

func (p *program) offered() []client.Replacement {
	p.mu.Lock()
	defer p.mu.Unlock()
	return slices.Clone(p.offers)
}

func (w *world) put(key, value string) client.Header {
	return must.Get(w.Other.Put(w.T.Context(), key, []byte(value))).Header
}

// backUp returns a function that restores the present keys, as `kv restore` does.
func (w *world) backUp() (restore func()) {
	var file bytes.Buffer
	must.Get(backup.Write(w.T.Context(), backup.Of(w.Other), &file, backup.Options{}))
	return func() {
		plan := must.Get(backup.NewPlan(w.T.Context(), backup.Of(w.Other), bytes.NewReader(file.Bytes()), nil))
		defer plan.Close()
		must.Get(plan.Apply(w.T.Context(), backup.Of(w.Other), nil))
	}
}

// bootstrapAgain puts an empty cluster at the addresses.
func (w *world) bootstrapAgain() {
	must.Do(w.Reset(w.T.Context(), len(w.Names())))
	w.Other.Reconnect()
}

// recoverFrom makes a node that does not run the only member of a new cluster, as `kv recover` does.
func (w *world) recoverFrom(name string) {
	cfg := node.Config{DataDir: must.Get(w.Describe(name)).DataDir, Network: testsched.TCP(w.T).Network}
	recovery := must.Get(cfg.OpenRecovery(w.T.Context()))
	must.Do(errors.Join(recovery.Run(), recovery.Close()))
	must.Do(w.Start(w.T.Context(), name))
	w.Other = worldtest.NewClient(w.T, []string{must.Get(w.Describe(name)).KVAddress}, client.WithTimeout(time.Minute))
}

func (w *world) stop(names ...string) {
	for _, name := range names {
		must.Do(w.Stop(w.T.Context(), name))
	}
}

// expectMove checks that the program shows the cluster of w.Other within a time.
func (w *world) expectMove(p *program, limit time.Duration) {
	w.T.Helper()
	now := w.put("moved", "yes")
	s, err := p.mirror.Wait(within(w.T, limit), now.Revision)
	if err != nil || s.ClusterID() != now.ClusterID {
		w.T.Fatalf("the mirror is not in the new cluster: %v; the offers are %v", err, p.offered())
	}
}

// expectStay checks that the program gets no offer, and that its mirror waits.
func (w *world) expectStay(p *program, d time.Duration) {
	w.T.Helper()
	before := p.mirror.Snapshot().ClusterID()
	time.Sleep(d)
	if len(p.offered()) > 0 || p.mirror.Snapshot().ClusterID() != before || p.mirror.Err() != nil {
		w.T.Fatalf("the offers are %v, and the mirror has the error %v", p.offered(), p.mirror.Err())
	}
}

func TestProgramSurvivesRestores(t *testing.T) {
	t.Parallel()
	onKVAPI(t, func(t *testing.T, w *world) {
		p := w.program(w.Addresses(), true)
		r := w.register(p.Client, "here")
		for i := range 2 {
			restore := w.backUp()
			old := w.put("lost", "yes")
			must.Get(p.mirror.Wait(t.Context(), old.Revision))
			w.bootstrapAgain()
			restore()
			w.expectMove(p, 10*time.Second)
			offer := p.offered()[i]
			if offer.OldID != old.ClusterID || offer.OldRevision != old.Revision ||
				offer.NewID != p.mirror.Snapshot().ClusterID() || offer.NewRevision <= old.Revision {
				t.Errorf("the offer is %+v after the write %+v", offer, old)
			}
			if _, ok := p.mirror.Snapshot().Get("lost"); ok {
				t.Error("the mirror has kept a key of the old cluster")
			}
			time.Sleep(3 * serviceTTL)
			w.expectValue(service, "here")
		}
		must.Do(errors.Join(r.Err(), r.Close(t.Context())))
		w.expectValue(service, "")
	})
}

func TestProgramThatDoesNotReconnectEnds(t *testing.T) {
	t.Parallel()
	onKVAPI(t, func(t *testing.T, w *world) {
		declining, usual := w.program(w.Addresses(), false), w.Dial()
		m, r := w.mirror(usual), w.register(usual, "here")
		restore := w.backUp()
		w.bootstrapAgain()
		restore()
		time.Sleep(20 * time.Second)
		_, errDeclining := declining.Get(t.Context(), "a")
		_, errUsual := usual.Get(t.Context(), "a")
		for i, err := range []error{declining.mirror.Err(), errDeclining, m.Err(), r.Err(), errUsual} {
			if !errors.Is(err, client.ErrClusterMismatch) || errors.Is(err, client.ErrReconnecting) {
				t.Errorf("error %d is %v", i, err)
			}
		}
		time.Sleep(10 * time.Second)
		if offers := declining.offered(); len(offers) != 1 {
			t.Errorf("the offers are %v", offers)
		}
	})
}

func TestMistakenBootstrapIsNotOffered(t *testing.T) {
	t.Parallel()
	onKVAPI(t, func(t *testing.T, w *world) {
		w.put("a", "1")
		p, restore := w.program(w.Addresses(), true), w.backUp()
		w.bootstrapAgain()
		w.expectStay(p, 10*time.Second)
		var last client.Header
		for range 10 { // beyond the revision of the old cluster
			last = w.put("a", "wrong")
		}
		must.Get(w.Other.Compact(t.Context(), last.Revision))
		w.expectStay(p, 40*time.Second)
		_, err := p.Put(t.Context(), "a", nil)
		if !errors.Is(err, client.ErrClusterMismatch) || !errors.Is(err, client.ErrReconnecting) {
			t.Errorf("a put: %v", err)
		}
		w.bootstrapAgain()
		restore()
		w.expectMove(p, 10*time.Second)
	})
}

func TestSuccessorBelowTheSeenRevisionIsNotOffered(t *testing.T) {
	t.Parallel()
	onKVAPI(t, func(t *testing.T, w *world) {
		must.Get(w.Other.AdvanceRevision(t.Context(), 1000))
		p := w.program(w.Addresses(), true)
		w.bootstrapAgain()
		must.Get(w.Other.AdvanceRevision(t.Context(), 10))
		w.expectStay(p, 10*time.Second)
	})
}

// The program knows only the address of n1, and has learned that of n3. n3 is recovered in a drill.
func TestDrillIsNotOfferedWhileAnOldMemberAnswers(t *testing.T) {
	testsched.Slow(t)
	t.Parallel()
	testsched.Virtual(t, func(t *testing.T) {
		w := newWorld(t, 3, nil, false)
		p := w.program(w.Addresses()[:1], true)
		w.await("the members", time.Second, func() bool { return len(p.Addresses()) == 3 })
		w.stop("n3", "n2", "n1")
		w.recoverFrom("n3")
		must.Do(w.Start(t.Context(), "n1")) // without a majority
		w.expectStay(p, 40*time.Second)

		must.Do(w.Break(fault.Fault{Kind: fault.Pause, Node: "n1"}))
		w.expectStay(p, 25*time.Second)
		w.expectMove(p, time.Minute)

		w.stop("n3")
		must.Do(w.Resume(t.Context(), "n1"))
		must.Do(w.Start(t.Context(), "n2"))
		time.Sleep(10 * time.Second)
		if got, err := p.Get(t.Context(), "a", client.Stale()); err == nil || len(p.offered()) != 1 {
			t.Errorf("the client has gone back to %s; the offers are %v", got.ClusterID, p.offered())
		}
	})
}

// After a recovery, keys and leases are as they were, so each of the old conditions would be true.
func TestNothingOfTheOldClusterCounts(t *testing.T) {
	t.Parallel()
	testsched.Virtual(t, func(t *testing.T) {
		w := newWorld(t, 2, nil, false)
		ctx, p := t.Context(), w.program(w.Addresses(), true)
		s := must.Get(concurrency.NewSession(ctx, p.Client, time.Hour))
		lock := concurrency.NewMutex(s, "lock")
		must.Do(lock.Lock(ctx))
		guarded := client.Txn{If: []client.Compare{lock.Held()}, Then: []client.Op{client.OpPut("b", []byte("1"))}}
		watch := must.Get(p.Watch(ctx, client.Range{}))
		calls := 0
		must.Get(concurrency.Update(ctx, p.Client, []string{"a"}, func(kvs []client.KeyValue) ([]client.Op, error) {
			calls++
			if calls == 1 {
				w.stop("n2", "n1")
				w.recoverFrom("n1")
				w.expectMove(p, 10*time.Second)
			}
			return increment(kvs)
		}))
		w.expectValue("a", "1")
		if calls != 2 || !errors.Is(s.Err(), concurrency.ErrSessionLost) || lock.Token() != 0 {
			t.Errorf("%d calls of the update; the session has %v, and token %d", calls, s.Err(), lock.Token())
		}
		must.Get(p.Txn(ctx, guarded))
		must.Get(p.Txn(ctx, client.Txn{Then: []client.Op{client.OpTxn(guarded)}}))
		w.expectValue("b", "")
		for changes, err := range watch.All() {
			if !errors.Is(err, client.ErrClusterMismatch) {
				t.Fatalf("the watch yields %v, %v", changes, err)
			}
		}
	})
}

func TestCloneDecidesForItself(t *testing.T) {
	t.Parallel()
	onKVAPI(t, func(t *testing.T, w *world) {
		original := w.Dial()
		w.put("a", "1")
		must.Get(original.Get(t.Context(), "a"))
		clone := original.Clone(client.WithReconnect(func(client.Replacement) bool { return true }))
		defer clone.Close()
		restore := w.backUp()
		w.bootstrapAgain()
		restore()
		w.await("the clone to move", 10*time.Second, func() bool {
			_, err := clone.Get(t.Context(), "a")
			return err == nil
		})
		if _, err := original.Get(t.Context(), "a"); !errors.Is(err, client.ErrClusterMismatch) {
			t.Errorf("the original: %v", err)
		}
	})
}
