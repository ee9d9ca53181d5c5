package concurrency_test

import (
	"context"
	"errors"
	"testing"
	"time"

	"kv/client"
	"kv/client/concurrency"
	"kv/internal/test/must"
)

const service, serviceTTL = "services/web", 3 * time.Second

func (w *world) register(c *client.Client, value string) *concurrency.Registration {
	r := must.Get(concurrency.Register(w.T.Context(), c, service, []byte(value), serviceTTL))
	w.T.Cleanup(func() { r.Close(ended()) })
	return r
}

// await fails unless a condition is true within a time.
func (w *world) await(what string, limit time.Duration, isTrue func() bool) {
	w.T.Helper()
	for end := time.Now().Add(limit); !isTrue(); time.Sleep(20 * time.Millisecond) {
		if time.Now().After(end) {
			w.T.Fatalf("after %v, still waiting for %s", limit, what)
		}
	}
}

func TestRegistrationPutsItsKeyAgain(t *testing.T) {
	t.Parallel()
	onBothAPIs(t, 1, nil, func(t *testing.T, w *world) {
		ctx := t.Context()
		r := w.register(w.Dial(), "here")
		for name, mishap := range map[string]func(){
			"deletion":   func() { must.Get(w.Other.Delete(ctx, service)) },
			"revocation": func() { must.Get(w.Other.Revoke(ctx, w.get(service).Lease)) },
			"edit":       func() { must.Get(w.Other.Put(ctx, service, []byte("there"), client.KeepLease())) },
		} {
			mishap()
			isBack := func() bool { return string(w.get(service).Value) == "here" }
			w.await("the key after its "+name, time.Second, isBack)
		}
		before := w.get(service)
		time.Sleep(3 * serviceTTL)
		if now := w.get(service); now.ModRevision != before.ModRevision || r.Err() != nil {
			t.Errorf("the key has changed from %+v to %+v: %v", before, now, r.Err())
		}
		must.Do(r.Close(ended()))
		w.expectValue(service, "")
		if leases := must.Get(w.Other.Leases(ctx)); len(leases) > 0 || r.Err() != concurrency.ErrRegistrationClosed {
			t.Errorf("after Close: the leases %v, and the error %v", leases, r.Err())
		}
	})
}

func TestRegistrationKeepsItsKeyThroughAnOutage(t *testing.T) {
	t.Parallel()
	onKVAPI(t, func(t *testing.T, w *world) {
		r := w.register(w.Dial(), "here")
		time.Sleep(serviceTTL)
		before := w.get(service)
		must.Do(w.Stop(t.Context(), "n1"))
		time.Sleep(3 * serviceTTL)
		must.Do(w.Start(t.Context(), "n1"))
		time.Sleep(3 * serviceTTL)
		if now := w.get(service); now.ModRevision != before.ModRevision || r.Err() != nil {
			t.Errorf("the key has changed from %+v to %+v: %v", before, now, r.Err())
		}
	})
}

func TestRegisterTakesOnlyTheKeyOfTheDead(t *testing.T) {
	t.Parallel()
	onBothAPIs(t, 1, nil, func(t *testing.T, w *world) {
		first, second := w.Dial(), w.Dial()
		holder := w.register(first, "first")
		for _, ctx := range []context.Context{within(t, serviceTTL/10), t.Context()} {
			_, err := concurrency.Register(ctx, second, service, []byte("second"), serviceTTL)
			if !errors.Is(err, concurrency.ErrKeyTaken) || client.OutcomeOf(err) != client.NotDone {
				t.Errorf("beside a holder that is alive: %v", err)
			}
		}
		w.expectValue(service, "first")
		if leases := must.Get(w.Other.Leases(t.Context())); len(leases) != 1 {
			t.Errorf("the leases are %v", leases)
		}

		first.Close()
		<-holder.Done()
		if !errors.Is(holder.Err(), client.ErrClosed) {
			t.Errorf("after its client was closed: %v", holder.Err())
		}
		w.register(second, "second")
		w.expectValue(service, "second")
	})
}

func TestElectionDoesNotReviveADeadHolder(t *testing.T) {
	t.Parallel()
	onBothAPIs(t, 3, nil, func(t *testing.T, w *world) {
		must.Get(w.Other.Put(t.Context(), service, []byte("dead"), client.WithTTL(serviceTTL)))
		time.AfterFunc(2*time.Second, func() { must.Do(w.Kill(t.Context(), w.Leader())) })
		w.register(w.Dial(client.WithTimeout(time.Minute)), "here")
		w.expectValue(service, "here")
	})
}

func TestRegistrationEndsWhenItsKeyIsTaken(t *testing.T) {
	t.Parallel()
	onKVAPI(t, func(t *testing.T, w *world) {
		rival := must.Get(concurrency.NewSession(t.Context(), w.Other, serviceTTL))
		for _, lease := range []client.LeaseID{0, rival.Lease()} {
			r := w.register(w.Dial(), "here")
			must.Get(w.Other.Put(t.Context(), service, []byte("other"), client.WithLease(lease)))
			w.await("the end", serviceTTL, func() bool { return errors.Is(r.Err(), concurrency.ErrKeyTaken) })
			must.Do(r.Close(t.Context()))
			w.expectValue(service, "other")
			must.Get(w.Other.Delete(t.Context(), service))
		}
	})
}
