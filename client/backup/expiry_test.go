package backup_test

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"maps"
	"testing"
	"time"

	"google.golang.org/grpc"

	"kv/client"
	"kv/client/backup"
	"kv/client/concurrency"
	"kv/node/nodetest/testsched"
	kvv1 "kv/proto/kv/v1"
)

// expiring returns the keys of a cluster, each as its value and the minutes that it has left, such as "v 59".
func expiring(t *testing.T, c *client.Client) map[string]string {
	t.Helper()
	all := map[string]string{}
	for kv, err := range must(c.List(t.Context(), "")).All() {
		must(0, err)
		all[kv.Key] = string(kv.Value)
		if kv.Lease != 0 {
			left := must(c.TimeToLive(t.Context(), kv.Lease)).Remaining
			all[kv.Key] += fmt.Sprint(" ", left.Round(time.Minute).Minutes())
		}
	}
	return all
}

// put sets a key, for so many minutes unless that is 0.
func put(t *testing.T, c *client.Client, key, value string, minutes time.Duration) {
	t.Helper()
	var options []client.WriteOption
	if minutes != 0 {
		options = append(options, client.WithTTL(minutes*time.Minute))
	}
	must(c.Put(t.Context(), key, []byte(value), options...))
}

// alone returns the client of a new cluster with one node, in which minutes pass cheaply.
func alone(t *testing.T) *client.Client {
	p := startPeers(t, 1, "", untuned)
	must(0, p.init(nil))
	return p.dial()
}

// A restore two minutes after the backup, for each state of a key in the backup and in the store.
func TestRestoreKeepsExpiry(t *testing.T) {
	t.Parallel()
	const absent, permanent = -1, 0
	cases := []struct {
		then, now time.Duration // minutes to live
		want      string
	}{
		{absent, permanent, ""}, {absent, 30, "new 30"},
		{permanent, absent, "old"}, {permanent, permanent, "old"}, {permanent, 30, "old"},
		{60, absent, "old 58"}, {60, permanent, "old 58"}, {60, 30, "old 58"},
		{1, absent, ""}, {1, permanent, ""}, {1, 30, "new 30"},
	}
	for _, full := range []bool{false, true} {
		testsched.Virtual(t, func(t *testing.T) {
			c, want := alone(t), map[string]string{}
			for _, one := range cases {
				if one.then != absent {
					put(t, c, fmt.Sprint(int(one.then), ",", int(one.now)), "old", one.then)
				}
			}
			file := saved(t, c, full)
			time.Sleep(2 * time.Minute)
			for _, one := range cases {
				key := fmt.Sprint(int(one.then), ",", int(one.now))
				must(c.Delete(t.Context(), key))
				if one.now != absent {
					put(t, c, key, "new", one.now)
				}
				if one.want != "" {
					want[key] = one.want
				}
			}
			p := must(backup.NewPlan(t.Context(), backup.Of(c), bytes.NewReader(file), nil))
			defer p.Close()
			must(p.Apply(t.Context(), backup.Of(c), nil))
			if got := expiring(t, c); !maps.Equal(got, want) || p.Expired != 3 || p.Detached != 2 {
				t.Errorf("full %t: %d expired, %d detached\n%q\ninstead of\n%q", full, p.Expired, p.Detached, got, want)
			}
			if r := restored(t, backup.Of(c), file); r.Done() != 0 {
				t.Errorf("full %t: a second restore has changes: %+v", full, r)
			}
		})
	}
}

// A key whose lease somebody renews returns to that lease, even after its expiry in the backup.
func TestRestoreAndRenewedLease(t *testing.T) {
	t.Parallel()
	testsched.Virtual(t, func(t *testing.T) {
		ctx, c := t.Context(), alone(t)
		session := must(concurrency.NewSession(ctx, c, time.Minute))
		defer session.Close(ctx)
		for _, key := range []string{"changed", "deleted"} {
			must(c.Put(ctx, key, []byte("old"), client.WithLease(session.Lease())))
		}
		file := saved(t, c, false)
		must(c.Delete(ctx, "deleted"))
		restored(t, backup.Of(c), file)
		if kv := must(c.Get(ctx, "deleted")).KV; kv == nil || kv.Lease != session.Lease() {
			t.Errorf("the deleted key is %+v", kv)
		}
		time.Sleep(61 * time.Second)
		must(c.Put(ctx, "changed", []byte("new"), client.KeepLease()))
		restored(t, backup.Of(c), file)
		if got := valuesOf(t, c, ""); len(got) != 2 || got["changed"] != "old" {
			t.Errorf("after the expiry in the backup: %q", got)
		}
		if kv := must(c.Get(ctx, "changed")).KV; kv.Lease != session.Lease() {
			t.Errorf("the changed key has lease %d", kv.Lease)
		}
	})
}

// While a person reads the question of a restore, keys expire in the backup and in the store.
func TestExpiryBetweenPlanAndApply(t *testing.T) {
	t.Parallel()
	testsched.Virtual(t, func(t *testing.T) {
		ctx, c := t.Context(), alone(t)
		then := map[string]time.Duration{"short": 1, "reissued": 1, "long": 60, "both": 60, "cfg": 0}
		for key, minutes := range then {
			put(t, c, key, "old", minutes)
		}
		file := saved(t, c, false)
		must(c.Delete(ctx, "short"))
		must(c.Delete(ctx, "long"))
		for key, minutes := range map[string]time.Duration{"reissued": 30, "both": 1, "cfg": 1} {
			put(t, c, key, "new", minutes)
		}
		p := must(backup.NewPlan(ctx, backup.Of(c), bytes.NewReader(file), nil))
		defer p.Close()
		time.Sleep(2 * time.Minute)
		r := must(p.Apply(ctx, backup.Of(c), nil))
		want := map[string]string{"reissued": "new 28", "long": "old 58", "both": "old 58", "cfg": "old"}
		if got := expiring(t, c); !maps.Equal(got, want) || r.Put != 3 || r.Expired != 2 || r.Changed != 0 {
			t.Errorf("%+v\n%q\ninstead of\n%q", r, got, want)
		}
	})
}

// A clock that is behind gives no key more time than it had at the backup.
func TestBackupFromTheFuture(t *testing.T) {
	t.Parallel()
	testsched.Virtual(t, func(t *testing.T) {
		c := alone(t)
		put(t, c, "token", "v", 5)
		var file bytes.Buffer
		must(backup.Write(t.Context(), backup.Of(c), &file, backup.Options{Time: time.Now().Add(time.Hour)}))
		must(c.Delete(t.Context(), "token"))
		restored(t, backup.Of(c), file.Bytes())
		if got := expiring(t, c)["token"]; got != "v 5" {
			t.Errorf("the key is %q", got)
		}
	})
}

// A program puts its key again between the scan and the question for the lease, which ends that lease.
func TestBackupOfKeyThatIsPutAgain(t *testing.T) {
	t.Parallel()
	testsched.Virtual(t, func(t *testing.T) {
		p := startPeers(t, 1, "", untuned)
		must(0, p.init(nil))
		other, first := p.dial(), true
		put(t, other, "alive", "v", 5)
		before := must(other.Get(t.Context(), "alive")).Revision
		c := p.dial(client.WithDialOptions(grpc.WithChainUnaryInterceptor(func(
			ctx context.Context, method string, req, reply any, conn *grpc.ClientConn, invoke grpc.UnaryInvoker,
			options ...grpc.CallOption,
		) error {
			if method == kvv1.Leases_ListLeases_FullMethodName && first {
				first = false
				put(t, other, "alive", "v", 5)
			}
			return invoke(ctx, method, req, reply, conn, options...)
		})))
		if s := must(backup.Write(t.Context(), backup.Of(c), io.Discard, backup.Options{})); s.Count != 1 || first {
			t.Errorf("the backup has %+v; put again: %t", s, !first)
		}
		past := backup.Options{Revision: before}
		if s := must(backup.Write(t.Context(), backup.Of(c), io.Discard, past)); s.Count != 1 {
			t.Errorf("the backup of a version that was overwritten before its expiry has %+v", s)
		}
		now := must(other.Get(t.Context(), "alive"))
		must(other.Revoke(t.Context(), now.KV.Lease))
		past.Revision = now.Revision
		if s := must(backup.Write(t.Context(), backup.Of(c), io.Discard, past)); s.Count != 0 || s.LeftOut != 1 {
			t.Errorf("the backup of a revision whose lease was revoked has %+v", s)
		}
	})
}

// A backup with many leases lists them, after it has asked for the first ones singly.
func TestBackupOfManyLeases(t *testing.T) {
	t.Parallel()
	testsched.Slow(t)
	testsched.Virtual(t, func(t *testing.T) {
		const keys = 3000
		c := alone(t)
		for at := 0; at < keys; {
			var txn client.Txn
			for ; len(txn.Then) < 100; at++ {
				ttl := client.WithTTL(time.Duration(at+1) * time.Hour)
				txn.Then = append(txn.Then, client.OpPut(fmt.Sprintf("%04d", at), nil, ttl))
			}
			must(c.Txn(t.Context(), txn))
		}
		hours := 0
		for k, err := range must(backup.NewReader(bytes.NewReader(saved(t, c, false)))).Keys() {
			hours++
			if left := time.Until(k.Expires).Round(time.Hour); err != nil || left != time.Duration(hours)*time.Hour {
				t.Fatalf("key %s has %v left: %v", k.Key, left, err)
			}
		}
		if hours != keys {
			t.Errorf("the backup has %d keys", hours)
		}
	})
}

// A stale backup has the time that is left while there is a leader, and otherwise the whole time to live.
func TestStaleBackupHasExpiry(t *testing.T) {
	t.Parallel()
	testsched.Virtual(t, func(t *testing.T) {
		p := startPeers(t, 3, "", untuned)
		must(0, p.init(nil))
		c := p.dial()
		put(t, c, "token", "v", 1)
		left := func() time.Duration {
			var file bytes.Buffer
			o := backup.Options{Stale: true, At: p.Addresses[0]}
			must(backup.Write(t.Context(), backup.Of(c), &file, o))
			for k := range must(backup.NewReader(&file)).Keys() {
				return time.Until(k.Expires).Round(5 * time.Second)
			}
			return 0
		}
		time.Sleep(10 * time.Second)
		if got := left(); got != 50*time.Second {
			t.Errorf("with a leader, %v are left", got)
		}
		p.Nodes[1].Kill()
		p.Nodes[2].Kill()
		for must(c.Status(t.Context(), p.Addresses[0])).Leader.Name != "" {
			time.Sleep(time.Second)
		}
		if got := left(); got != time.Minute {
			t.Errorf("without a leader, %v are left", got)
		}
	})
}

// `kv init -from` two minutes after the backup.
func TestNewClusterKeepsExpiry(t *testing.T) {
	t.Parallel()
	testsched.Virtual(t, func(t *testing.T) {
		ctx, old := t.Context(), alone(t)
		put(t, old, "short", "v", 1)
		put(t, old, "long", "v", 60)
		session := must(concurrency.NewSession(ctx, old, time.Minute))
		must(old.Put(ctx, "granted", []byte("v"), client.WithLease(session.Lease())))
		must(0, concurrency.NewMutex(session, "job").Lock(ctx))
		file := saved(t, old, true)
		must(0, session.Close(ctx))
		time.Sleep(2 * time.Minute)
		p := startPeers(t, 1, "", untuned)
		must(0, p.init(file))
		want := map[string]string{"long": "v 58", "granted": "v 1"}
		if got := expiring(t, p.dial()); !maps.Equal(got, want) {
			t.Errorf("%q instead of %q", got, want)
		}
	})
}

// A copy or a move of a lock's key would block another lock, or take this one from its holder.
func TestTransferLeavesLocksAlone(t *testing.T) {
	t.Parallel()
	testsched.Virtual(t, func(t *testing.T) {
		ctx, c := t.Context(), alone(t)
		session := must(concurrency.NewSession(ctx, c, time.Minute))
		defer session.Close(ctx)
		lock := concurrency.NewMutex(session, "a/job")
		must(0, lock.Lock(ctx))
		fill(t, c, "a/", 200, "v")
		move := backup.Transfer{From: "a/", To: "b/", Prefix: true, Move: true}
		p := must(backup.NewTransferPlan(ctx, backup.Of(c), move, nil))
		defer p.Close()
		r := must(p.Apply(ctx, backup.Of(c), nil))
		held := must(c.Txn(ctx, client.Txn{If: []client.Compare{lock.Held()}})).Succeeded
		if p.Leased != 1 || r.Put != 200 || r.Changed != 0 || !held {
			t.Errorf("%d skipped, %+v, and the lock has %q", p.Leased, r, valuesOf(t, c, "a/"))
		}
	})
}

func TestRangePlanNeedsCover(t *testing.T) {
	t.Parallel()
	m := newMemory()
	file := written(t, m, client.Prefix("app/db/"))
	for prefix, covered := range map[string]bool{
		"app/db/": true, "app/db/x/": true, "app/db/\xff": true, "app/": false, "app/db": false, "b/": false, "": false,
	} {
		reader := must(backup.NewReader(bytes.NewReader(file)))
		p, err := backup.NewRangePlan(t.Context(), m, reader, client.Prefix(prefix), nil)
		if errors.Is(err, backup.ErrNotCovered) == covered || (err == nil) != covered {
			t.Errorf("%q: %v, %v", prefix, p, err)
		}
	}
}
