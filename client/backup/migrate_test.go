package backup_test

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"sync"
	"testing"
	"time"

	"kv/client"
	"kv/client/backup"
	"kv/client/concurrency"
	"kv/node/nodetest/testsched"
	"kv/node/playground"
)

// single returns the client of a new cluster with one node. The source of a migration may be kv, too.
func single(t *testing.T) *client.Client {
	t.Helper()
	nodes, err := playground.Open(t.Context(), playground.Config{Nodes: 1, Dir: t.TempDir(), FreePorts: true})
	succeed(t, nodes, err)
	t.Cleanup(func() { nodes.Close() })
	c, err := client.Dial(nodes.Addresses(), client.WithTimeout(time.Minute))
	succeed(t, c, err)
	t.Cleanup(func() { c.Close() })
	return c
}

func succeed(t *testing.T, _ any, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

type step func(ctx context.Context, source, target *client.Client) error

func putTo(inSource bool, key string) step {
	return func(ctx context.Context, source, target *client.Client) error {
		if inSource {
			target = source
		}
		_, err := target.Put(ctx, key, []byte("other"))
		return err
	}
}

func deleteFrom(inSource bool, key string) step {
	return func(ctx context.Context, source, target *client.Client) error {
		if inSource {
			target = source
		}
		_, err := target.Delete(ctx, key)
		return err
	}
}

func TestMigrate(t *testing.T) {
	testsched.Slow(t)
	t.Parallel()
	const inSource, inTarget = true, false
	revoke := func(ctx context.Context, source, _ *client.Client) error {
		_, err := source.Revoke(ctx, 0xa)
		return err
	}
	grant := func(ctx context.Context, source, _ *client.Client) error {
		_, err := source.GrantID(ctx, 7, time.Hour)
		return err
	}
	grantInTarget := func(id client.LeaseID) step {
		return func(ctx context.Context, _, target *client.Client) error {
			_, err := target.GrantID(ctx, id, time.Minute)
			return err
		}
	}
	attach := func(key string, id client.LeaseID) step {
		return func(ctx context.Context, source, _ *client.Client) error {
			_, err := source.Put(ctx, key, []byte(key), client.WithLease(id))
			return err
		}
	}
	changed, inUse := backup.ErrSourceChanged, backup.ErrTargetInUse
	for name, c := range map[string]struct {
		before, during, between []step
		first, second           error
	}{
		"quiet":               {},
		"lease ends":          {during: []step{revoke}},
		"put":                 {during: []step{putTo(inSource, "a")}, first: changed},
		"delete":              {during: []step{deleteFrom(inSource, "a")}, first: changed},
		"delete leased":       {during: []step{deleteFrom(inSource, "lock/a")}, first: changed},
		"put and delete":      {during: []step{putTo(inSource, "x"), deleteFrom(inSource, "x"), revoke}, first: changed},
		"grant":               {during: []step{grant}, first: changed},
		"target has a key":    {before: []step{putTo(inTarget, "x")}, first: inUse, second: inUse},
		"target had a key":    {before: []step{putTo(inTarget, "x"), deleteFrom(inTarget, "x")}, first: inUse, second: inUse},
		"target written":      {during: []step{putTo(inTarget, "x")}, first: inUse, second: inUse},
		"used after failure":  {during: []step{grant}, between: []step{putTo(inTarget, "a")}, first: changed, second: inUse},
		"foreign lease":       {during: []step{grant}, between: []step{grantInTarget(7)}, first: changed, second: inUse},
		"same lease ID":       {before: []step{grantInTarget(0xa)}, first: inUse, second: inUse},
		"lease added":         {during: []step{attach("a", 0xa)}, first: changed},
		"lease removed":       {during: []step{attach("ttl", 0)}, first: changed},
		"lease changed":       {during: []step{attach("ttl", 0xa)}, first: changed},
		"used after the copy": {between: []step{deleteFrom(inTarget, "a")}, second: inUse},
		"unfinished copy of another source": {
			during: []step{grant}, between: []step{putTo(inTarget, "kv-migrate-unfinished")},
			first: changed, second: inUse,
		},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			ctx, source, target := t.Context(), single(t), single(t)
			do := func(steps []step) {
				for _, s := range steps {
					if err := s(ctx, source, target); err != nil {
						t.Error(err)
					}
				}
			}
			_, err := source.GrantID(ctx, 0xa, time.Hour)
			_, err2 := source.GrantID(ctx, 0xb, time.Hour)
			succeed(t, nil, errors.Join(err, err2))
			for _, kv := range []client.KeyValue{{Key: "a"}, {Key: "\x00\xff"}, {Key: "lock/b", Lease: 0xb}, {Key: "lock/a", Lease: 0xa}, {Key: "ttl", Lease: 0xb}} {
				r, err := source.Put(ctx, kv.Key, []byte(kv.Key), client.WithLease(kv.Lease))
				succeed(t, r, err)
			}
			do(c.before)
			var once sync.Once
			if _, err := backup.Migrate(ctx, source, target, func(string, uint64) { once.Do(func() { do(c.during) }) }); !errors.Is(err, c.first) {
				t.Fatalf("first attempt: %v, want %v", err, c.first)
			}
			do(c.between)
			r, err := backup.Migrate(ctx, source, target, nil)
			if !errors.Is(err, c.second) || r.Started != (c.first == changed && c.second == nil) {
				t.Fatalf("second attempt: %+v, %v, want %v", r, err, c.second)
			}
			if err == nil {
				checkCopy(t, source, target)
			}
		})
	}
}

// A key of another client stays, also if an interrupted attempt has gone on writing after it.
func TestMigrateKeepsForeignKey(t *testing.T) {
	testsched.Slow(t)
	t.Parallel()
	ctx, source, target := t.Context(), single(t), single(t)
	for i := range 3 { // too large for one transaction
		r, err := source.Put(ctx, fmt.Sprint(i), make([]byte, 600<<10))
		succeed(t, r, err)
	}
	_, err := source.GrantID(ctx, 0xa, time.Hour)
	_, err2 := source.Put(ctx, "lock/a", nil, client.WithLease(0xa)) // is written last
	succeed(t, nil, errors.Join(err, err2))
	var once sync.Once
	_, err = backup.Migrate(ctx, source, target, func(string, uint64) {
		once.Do(func() { err2 = putTo(false, "x")(ctx, source, target) })
	})
	if !errors.Is(err, backup.ErrTargetInUse) || err2 != nil {
		t.Fatalf("first attempt: %v, %v", err, err2)
	}
	// An attempt that is interrupted before it verifies leaves the marker, whatever verifying does.
	h, err := source.Get(ctx, "x")
	_, err2 = target.Put(ctx, "kv-migrate-unfinished", []byte(h.ClusterID))
	succeed(t, nil, errors.Join(err, err2))
	if _, err := backup.Migrate(ctx, source, target, nil); !errors.Is(err, backup.ErrTargetInUse) {
		t.Errorf("second attempt: %v", err)
	}
	if r, err := target.Delete(ctx, "x"); err != nil || r.Deleted != 1 {
		t.Fatalf("the key is gone: %+v, %v", r, err)
	}
	r, err := backup.Migrate(ctx, source, target, nil)
	succeed(t, r, err)
	checkCopy(t, source, target)
}

// twoClusters returns the clients of two new clusters with one node each, in virtual time.
func twoClusters(t *testing.T) (source, target *client.Client) {
	from, to := startPeers(t, 1, "", untuned), startPeers(t, 1, "", untuned)
	check(t, errors.Join(from.init(nil), to.init(nil)))
	return from.dial(), to.dial()
}

// Neither a cluster itself nor an unfinished copy can be the source. The target is not written to.
func TestMigrateRefusesAWrongSource(t *testing.T) {
	t.Parallel()
	testsched.Virtual(t, func(t *testing.T) {
		ctx := t.Context()
		source, target := twoClusters(t)
		must(source.Put(ctx, "kv-migrate-unfinished", []byte("another cluster")))
		for want, source := range map[string]*client.Client{"an unfinished copy": source, "the same cluster": target} {
			r, err := backup.Migrate(ctx, source, target, nil)
			if err == nil || !strings.Contains(err.Error(), want) || r.Started {
				t.Fatalf("the source is %s: %+v, %v", want, r, err)
			}
		}
	})
}

// A migration takes longer than a lease lasts. The lease stays, and has its whole time to live at the end.
func TestSlowMigrationRenewsTheLeases(t *testing.T) {
	t.Parallel()
	testsched.Virtual(t, func(t *testing.T) {
		const ttl = 3 * time.Second
		ctx := t.Context()
		source, target := twoClusters(t)
		s := must(concurrency.NewSession(ctx, source, ttl))
		defer s.Close(ctx)
		must(source.Put(ctx, "k", nil, client.WithLease(s.Lease())))
		delay := sync.OnceFunc(func() { time.Sleep(2*ttl + ttl/4) }) // ends between two renewals
		if _, err := backup.Migrate(ctx, source, target, func(string, uint64) { delay() }); err != nil {
			t.Fatal(err)
		}
		if l, err := target.LeaseInfo(ctx, s.Lease()); err != nil || l.KeyCount != 1 || l.Remaining < ttl-ttl/10 {
			t.Errorf("the lease in the target is %+v: %v", l, err)
		}
	})
}

// checkCopy compares the keys with their leases, and the order in which those of the lock were created.
func checkCopy(t *testing.T, source, target *client.Client) {
	describe := func(c *client.Client) (text string) {
		for prefix, order := range []client.SortBy{client.SortByKey, client.SortByCreateRevision} {
			l, err := c.List(t.Context(), []string{"", "lock/"}[prefix], client.Sorted(order))
			succeed(t, l, err)
			for kv, err := range l.All() {
				succeed(t, kv, err)
				text += fmt.Sprintf("%q=%q %d\n", kv.Key, kv.Value, kv.Lease)
			}
		}
		leases, err := c.Leases(t.Context())
		succeed(t, leases, err)
		for _, l := range leases {
			text += fmt.Sprintln(l.ID, l.TTL, l.KeyCount)
		}
		return text
	}
	if got, want := describe(target), describe(source); got != want {
		t.Errorf("the target has\n%swant\n%s", got, want)
	}
}
