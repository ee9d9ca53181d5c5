//go:build slow

package kvtest_test

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"maps"
	"math/rand/v2"
	"strconv"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"kv/client"
	"kv/client/backup"
	"kv/client/concurrency"
	"kv/client/mirror"
	"kv/internal/test/must"
	"kv/repl/kvtest"
)

const accounts, opening = 4, 100

// bank is a service that is registered, moves money between accounts, and has a mirror of them.
type bank struct {
	client       *client.Client
	mirror       *mirror.Mirror
	registration *concurrency.Registration
	transfers    atomic.Int64
	// open is locked while the bank must not write: the test reads the history then, or restores a backup.
	open sync.RWMutex

	mu      sync.Mutex
	shown   []*mirror.Snapshot // guarded by mu; those that were not checked yet
	checked uint64             // guarded by mu; the revision of the last check
}

func account(i int) string { return fmt.Sprint("accounts/", i%accounts) }

func startBank(t *testing.T, addresses []string) *bank {
	ctx, b := t.Context(), new(bank)
	b.client = must.Get(client.Dial(addresses, client.WithReconnect(func(client.Replacement) bool { return true })))
	b.mirror = must.Get(mirror.Open(ctx, b.client, client.Prefix("accounts/")))
	b.registration = must.Get(concurrency.Register(ctx, b.client, "services/bank", []byte("here"), 2*time.Second))
	var running sync.WaitGroup
	for range 3 {
		running.Go(func() {
			for ; ctx.Err() == nil; time.Sleep(10 * time.Millisecond) { // a transfer may fail, but never by half
				b.transfer(ctx, rand.N(accounts))
			}
		})
	}
	running.Go(func() {
		for s, err := range b.mirror.Snapshots(ctx) {
			if err != nil {
				return
			}
			b.mu.Lock()
			b.shown = append(b.shown, s)
			b.mu.Unlock()
		}
	})
	t.Cleanup(func() {
		running.Wait()
		b.registration.Close(ctx)
		b.mirror.Close()
		b.client.Close()
	})
	return b
}

func (b *bank) transfer(ctx context.Context, from int) {
	b.open.RLock()
	defer b.open.RUnlock()
	add := func(kv client.KeyValue, amount int) client.Op {
		return client.OpPut(kv.Key, []byte(strconv.Itoa(must.Get(strconv.Atoi(string(kv.Value)))+amount)))
	}
	keys := []string{account(from), account(from + 1)}
	_, err := concurrency.Update(ctx, b.client, keys, func(kvs []client.KeyValue) ([]client.Op, error) {
		return []client.Op{add(kvs[0], -7), add(kvs[1], 7)}, nil
	})
	if err == nil {
		b.transfers.Add(1)
	}
}

func (b *bank) whileClosed(do func()) {
	b.open.Lock()
	defer b.open.Unlock()
	do()
}

// expectService waits until the bank makes transfers, has a current mirror, and is registered.
func (b *bank) expectService(t *testing.T, cluster *kvtest.Cluster, when string) {
	t.Helper()
	goal := b.transfers.Load() + 20
	for end := time.Now().Add(time.Minute); b.transfers.Load() < goal || !b.mirror.Current(); {
		if err := errors.Join(b.mirror.Err(), b.registration.Err()); err != nil || time.Now().After(end) {
			t.Fatalf("%s: %d transfers are missing; the error is %v", when, goal-b.transfers.Load(), err)
		}
		time.Sleep(10 * time.Millisecond)
	}
	cluster.Run("expect get services/bank == here within 1m")
}

// checkShown compares each state that the mirror has shown with the history of the cluster. b.open is locked. It
// returns the revision from which the history is still needed.
func (b *bank) checkShown(t *testing.T, cluster *kvtest.Cluster) uint64 {
	t.Helper()
	ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
	defer cancel()
	now := must.Get(cluster.Client.Get(ctx, account(0))).Revision
	newest := must.Get(b.mirror.Wait(ctx, now))
	b.mu.Lock()
	defer b.mu.Unlock()
	for _, s := range append(b.shown, newest) {
		if s.Revision() < b.checked {
			continue // the mirror had it before the last check, but it was noted later
		}
		got, want, sum := map[string]string{}, map[string]string{}, 0
		for kv := range s.All() {
			got[kv.Key] = fmt.Sprint(kv)
			sum += must.Get(strconv.Atoi(string(kv.Value)))
		}
		listing := must.Get(cluster.Client.List(ctx, "accounts/", client.AtRevision(s.Revision())))
		for kv, err := range listing.All() {
			want[kv.Key] = fmt.Sprint(must.Get(kv, err))
		}
		if !maps.Equal(got, want) || sum != accounts*opening || s.ClusterID() != listing.ClusterID {
			t.Fatalf("revision %d: the mirror had %v, sum %d; the cluster had %v", s.Revision(), got, sum, want)
		}
	}
	b.shown, b.checked = nil, now
	return now
}

func TestServiceSurvives(t *testing.T) {
	t.Parallel()
	cluster := kvtest.Start(t)
	for i := range accounts {
		cluster.Run(fmt.Sprint("put ", account(i), " ", opening))
	}
	b := startBank(t, cluster.Addresses())
	b.expectService(t, cluster, "at the start")
	var saved bytes.Buffer
	must.Get(backup.Write(t.Context(), backup.Of(cluster.Client), &saved, backup.Options{}))
	for _, fault := range []string{
		"kill leader", "start all; kill follower", "start all; isolate leader", "heal; kill all; start all",
		"delete services/bank",
	} {
		cluster.Run(fault)
		b.expectService(t, cluster, "after "+fault)
	}

	b.whileClosed(func() { cluster.Run(fmt.Sprint("compact ", b.checkShown(t, cluster), " -y")) })
	cluster.Run("restart leader")
	b.expectService(t, cluster, "after a compaction")

	b.whileClosed(func() {
		b.checkShown(t, cluster)
		must.Get(0, cluster.Reset(t.Context(), 3))
		cluster.Client.Reconnect()
		plan := must.Get(backup.NewPlan(t.Context(), backup.Of(cluster.Client), &saved, nil))
		defer plan.Close()
		must.Get(plan.Apply(t.Context(), backup.Of(cluster.Client), nil))
	})
	b.expectService(t, cluster, "after a restore")
	b.whileClosed(func() { b.checkShown(t, cluster) })
}
