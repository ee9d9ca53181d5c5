package backup_test

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"maps"
	"strings"
	"sync"
	"testing"
	"time"

	"kv/client"
	"kv/client/backup"
	"kv/client/concurrency"
	"kv/node/nodetest/testcluster"
	"kv/node/nodetest/testsched"
)

// Two services share three secured nodes. One is damaged, and its own user restores it from the backup of all keys,
// while the other service writes. The backup is made by a user who may only read, and so owns no lease.
func TestDrill(t *testing.T) {
	t.Parallel()
	testsched.Virtual(t, func(t *testing.T) {
		ctx, nodes := t.Context(), startPeers(t, 3, testcluster.WriteSecret(t.TempDir()), untuned)
		must(0, nodes.init(nil))
		admin := nodes.admin()
		user := func(name string, grants client.Grants) *client.Client {
			return nodes.dial(client.WithCredentials(nodes.AddUser(name, grants).File))
		}
		shop := user("shop", client.Grants{Read: []string{"shop/"}, Write: []string{"shop/"}})
		billing := user("billing", client.Grants{Read: []string{"billing/"}, Write: []string{"billing/"}})
		nightly := user("nightly", client.Grants{Read: []string{""}})

		session := must(concurrency.NewSession(ctx, shop, time.Minute))
		defer session.Close(ctx)
		locks := map[string]*concurrency.Mutex{}
		for _, name := range []string{"held", "released", "later"} {
			locks[name] = concurrency.NewMutex(session, "shop/lock/"+name)
		}
		must(0, errors.Join(locks["held"].Lock(ctx), locks["released"].Lock(ctx)))
		fill(t, shop, "shop/item/", 200, "good")
		put(t, shop, "shop/cfg", "good", 0)
		put(t, shop, "shop/long", "token", 60)
		must(shop.Put(ctx, "shop/short", []byte("token"), client.WithTTL(2*time.Second)))
		put(t, billing, "billing/token", "old", 60)
		lease := must(billing.Get(ctx, "billing/token")).KV.Lease
		for _, options := range [][]client.ReadOption{nil, {client.Stale()}} {
			if l := must(shop.TimeToLive(ctx, lease, options...)); l.Remaining == 0 || l.KeyCount != 0 {
				t.Errorf("another user may learn the time that is left, and nothing else: %+v", l)
			}
		}
		want := expiring(t, admin)
		files := [][]byte{saved(t, nightly, false), saved(t, admin, true)}

		must(0, errors.Join(locks["released"].Unlock(ctx), locks["later"].Lock(ctx)))
		must(billing.Delete(ctx, "billing/token"))
		time.Sleep(3 * time.Second)
		delete(want, "shop/short")
		delete(want, "billing/token")
		for _, file := range files {
			must(shop.DeleteRange(ctx, client.Prefix("shop/item/")))
			must(shop.Delete(ctx, "shop/long"))
			put(t, shop, "shop/cfg", "bad", 1)
			put(t, shop, "shop/junk", "bad", 0)

			stop := keepWriting(t, billing, want)
			reader := must(backup.NewReader(bytes.NewReader(file)))
			p := must(backup.NewRangePlan(ctx, backup.Of(shop), reader, client.Prefix("shop/"), nil))
			r := must(p.Apply(ctx, backup.Of(shop), nil))
			must(0, p.Close())
			stop()
			if r.Put != 202 || r.Delete != 1 || r.NotAdvanced != nil ||
				p.Expired != 1 || p.Leased != 2 || p.Backup.Locks != 2 {
				t.Errorf("%+v; %d expired, %d skipped, %d locks", r, p.Expired, p.Leased, p.Backup.Locks)
			}
			got := expiring(t, admin)
			for _, keys := range []map[string]string{got, want} {
				maps.DeleteFunc(keys, func(key, _ string) bool { return strings.HasPrefix(key, "shop/lock/") })
			}
			if !maps.Equal(got, want) {
				t.Errorf("%q\ninstead of\n%q", got, want)
			}
			held := []client.Compare{locks["held"].Held(), locks["later"].Held()}
			if !must(shop.Txn(ctx, client.Txn{If: held})).Succeeded {
				t.Error("a holder has lost its lock")
			}
			next := concurrency.NewMutex(session, "shop/lock/released")
			if err := errors.Join(next.TryLock(ctx), next.Unlock(ctx)); err != nil {
				t.Errorf("the released lock: %v", err)
			}
		}
	})
}

// keepWriting puts keys of the service billing, and notes them in written, until stop is called.
func keepWriting(t *testing.T, c *client.Client, written map[string]string) (stop func()) {
	ctx, cancel := context.WithCancel(t.Context())
	var writer sync.WaitGroup
	writer.Go(func() {
		for more := true; more; more = ctx.Err() == nil {
			key := fmt.Sprint("billing/", len(written))
			put(t, c, key, "paid", 0)
			written[key] = "paid"
			time.Sleep(time.Millisecond)
		}
	})
	return func() {
		cancel()
		writer.Wait()
	}
}
