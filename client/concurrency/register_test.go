package concurrency_test

import (
	"context"
	"errors"
	"testing"
	"time"

	"kv/client"
	"kv/client/concurrency"
)

const service, serviceTTL = "services/web", 3 * time.Second

func (w *world) register(c *client.Client, value string) *concurrency.Registration {
	r := mustGet(concurrency.Register(w.t.Context(), c, service, []byte(value), serviceTTL))
	w.t.Cleanup(func() { r.Close(ended()) })
	return r
}

// await fails unless a condition is true within a time.
func (w *world) await(what string, limit time.Duration, isTrue func() bool) {
	w.t.Helper()
	for end := time.Now().Add(limit); !isTrue(); time.Sleep(20 * time.Millisecond) {
		if time.Now().After(end) {
			w.t.Fatalf("after %v, still waiting for %s", limit, what)
		}
	}
}

func TestRegistrationPutsItsKeyAgain(t *testing.T) {
	t.Parallel()
	onBothAPIs(t, 1, nil, func(t *testing.T, w *world) {
		ctx := t.Context()
		r := w.register(w.dial(), "here")
		for name, mishap := range map[string]func(){
			"deletion":   func() { mustGet(w.other.Delete(ctx, service)) },
			"revocation": func() { mustGet(w.other.Revoke(ctx, w.get(service).Lease)) },
			"edit":       func() { mustGet(w.other.Put(ctx, service, []byte("there"), client.KeepLease())) },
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
		mustDo(r.Close(ended()))
		w.expectValue(service, "")
		if leases := mustGet(w.other.Leases(ctx)); len(leases) > 0 || r.Err() != concurrency.ErrRegistrationClosed {
			t.Errorf("after Close: the leases %v, and the error %v", leases, r.Err())
		}
	})
}

func TestRegistrationKeepsItsKeyThroughAnOutage(t *testing.T) {
	t.Parallel()
	onKVAPI(t, func(t *testing.T, w *world) {
		r := w.register(w.dial(), "here")
		time.Sleep(serviceTTL)
		before := w.get(service)
		mustDo(w.Stop(t.Context(), "n1"))
		time.Sleep(3 * serviceTTL)
		mustDo(w.Start(t.Context(), "n1"))
		time.Sleep(3 * serviceTTL)
		if now := w.get(service); now.ModRevision != before.ModRevision || r.Err() != nil {
			t.Errorf("the key has changed from %+v to %+v: %v", before, now, r.Err())
		}
	})
}

func TestRegisterTakesOnlyTheKeyOfTheDead(t *testing.T) {
	t.Parallel()
	onBothAPIs(t, 1, nil, func(t *testing.T, w *world) {
		first, second := w.dial(), w.dial()
		holder := w.register(first, "first")
		for _, ctx := range []context.Context{within(t, serviceTTL/10), t.Context()} {
			_, err := concurrency.Register(ctx, second, service, []byte("second"), serviceTTL)
			if !errors.Is(err, concurrency.ErrKeyTaken) || client.OutcomeOf(err) != client.NotDone {
				t.Errorf("beside a holder that is alive: %v", err)
			}
		}
		w.expectValue(service, "first")
		if leases := mustGet(w.other.Leases(t.Context())); len(leases) != 1 {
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
		mustGet(w.other.Put(t.Context(), service, []byte("dead"), client.WithTTL(serviceTTL)))
		time.AfterFunc(2*time.Second, func() { mustDo(w.Kill(t.Context(), w.Leader())) })
		w.register(w.dial(client.WithTimeout(time.Minute)), "here")
		w.expectValue(service, "here")
	})
}

func TestRegistrationEndsWhenItsKeyIsTaken(t *testing.T) {
	t.Parallel()
	onKVAPI(t, func(t *testing.T, w *world) {
		rival := mustGet(concurrency.NewSession(t.Context(), w.other, serviceTTL))
		for _, lease := range []client.LeaseID{0, rival.Lease()} {
			r := w.register(w.dial(), "here")
			mustGet(w.other.Put(t.Context(), service, []byte("other"), client.WithLease(lease)))
			w.await("the end", serviceTTL, func() bool { return errors.Is(r.Err(), concurrency.ErrKeyTaken) })
			mustDo(r.Close(t.Context()))
			w.expectValue(service, "other")
			mustGet(w.other.Delete(t.Context(), service))
		}
	})
}
