package auth_test

import (
	"context"
	"flag"
	"fmt"
	"math/rand/v2"
	"slices"
	"testing"
	"time"

	"kv/client"
	"kv/client/concurrency"
	"kv/node"
	"kv/node/nodetest/testsched"
	"kv/proto/kverr"
)

var (
	lifeRuns = flag.Uint64("runs", 1, "number of seeds for TestClientsOutliveAllMembers")
	lifeSeed = flag.Uint64("seed", 6, "first seed for TestClientsOutliveAllMembers")
)

// Clients begin with the address of the only member, and are never restarted. They outlive all members that they began
// with, and their own certificates. `make life` runs many seeds.
func TestClientsOutliveAllMembers(t *testing.T) {
	testsched.Slow(t)
	t.Parallel()
	for seed := *lifeSeed; seed < *lifeSeed+*lifeRuns; seed++ {
		t.Run(fmt.Sprint("seed ", seed), func(t *testing.T) {
			t.Parallel()
			testsched.Virtual(t, func(t *testing.T) { liveOneLife(t, seed) })
		})
	}
}

func liveOneLife(t *testing.T, seed uint64) {
	c := &cluster{t: t, tune: func(cfg *node.Config) { cfg.CertificateLifetime = time.Minute }}
	first, ctx := c.open("n1", "").KVAddress(), t.Context()
	writerFile, sharedFile := c.loginFile("writer", first), c.loginFile("script", first)
	writer, watcher := dialFile(t, writerFile), dialFile(t, c.loginFile("watcher", first))
	quietWatch := follow(t, dialFile(t, c.loginFile("quiet", first)), "app/quiet")
	counterWatch := follow(t, watcher, "app/counter")
	firstExpiry := watcher.Credentials().Leaf().NotAfter

	holder := must(concurrency.NewSession(ctx, dialFile(t, c.loginFile("holder", first)), 10*time.Second))
	waiter := must(concurrency.NewSession(ctx, dialFile(t, c.loginFile("waiter", first)), 10*time.Second))
	lock, waiterGotLock := concurrency.NewMutex(holder, "app/lock"), make(chan error, 1)
	expect(t, lock.Lock(ctx), nil)
	go func() { waiterGotLock <- concurrency.NewMutex(waiter, "app/lock").Lock(ctx) }()

	// After each step, the clients work for 10 s.
	counter := 0
	step := func(what string, do func()) {
		t.Log(what)
		do()
		for range 10 {
			counter++
			_, err := writer.Put(ctx, "app/counter", fmt.Append(nil, counter))
			expect(t, err, nil)
			counterWatch.expectNext(fmt.Sprint(counter))
			time.Sleep(time.Second)
		}
		shortLived := dialFile(t, sharedFile)
		expect(t, shortLived.Renew(ctx), nil)
		held, err := shortLived.Txn(ctx, client.Txn{If: []client.Compare{lock.Held()}})
		expect(t, err, nil)
		shortLived.Close()
		if !held.Succeeded || holder.Err() != nil || len(waiterGotLock) > 0 {
			t.Fatalf("the lock or the place in its queue was lost: holder %v, waiter %v", holder.Err(), waiter.Err())
		}
	}

	step("n2 joins", func() { c.join("n2") })
	step("n3 joins", func() { c.join("n3") })

	random := rand.New(rand.NewPCG(seed, 0))
	founders, newKeyAt := slices.Clone(c.members), random.IntN(3)
	random.Shuffle(3, func(i, j int) { founders[i], founders[j] = founders[j], founders[i] })
	for i, old := range founders { // if n1 is the last of them, there is no election until it leaves
		if i == newKeyAt {
			step("the writer gets a new key", func() {
				newFile := c.replaceUser("writer")
				_, err := writer.Put(ctx, "app/counter", []byte("refused"))
				expect(t, err, kverr.ErrUnauthenticated)
				moveFile(t, newFile, writerFile)
			})
		}
		successor, joinsFirst := fmt.Sprint("n", 4+i), random.IntN(2) == 0
		if joinsFirst {
			step(successor+" joins", func() { c.join(successor) })
		}
		if random.IntN(2) == 0 {
			step(old.Name()+" crashes", func() { c.kill(old) })
		}
		step(old.Name()+" is removed", func() { c.removeByClient(old) })
		if !joinsFirst {
			step(successor+" joins", func() { c.join(successor) })
		}
	}

	must(writer.Put(ctx, "app/quiet", []byte("at last")))
	quietWatch.expectNext("at last")
	expect(t, lock.Unlock(ctx), nil)
	await(t, "the waiter to get the lock", func() bool { return len(waiterGotLock) > 0 })
	expect(t, <-waiterGotLock, nil)
	if gained := watcher.Credentials().Leaf().NotAfter.Sub(firstExpiry); gained < time.Minute {
		t.Errorf("the certificate has gained only %v, so it was not renewed several times", gained)
	}
}

// followedKey has the values that a watch has delivered, and then its error.
type followedKey struct {
	t      *testing.T
	values chan string
}

func follow(t *testing.T, c *client.Client, key string) followedKey {
	f, watch := followedKey{t, make(chan string, 1000)}, must(c.WatchKey(context.Background(), key))
	t.Cleanup(watch.Close)
	go func() {
		for changes, err := range watch.All() {
			if err != nil {
				f.values <- kverr.From(err).Reason
			}
			for _, change := range changes.Changes {
				f.values <- string(change.KV.Value)
			}
		}
	}()
	return f
}

func (f followedKey) expectNext(want string) {
	f.t.Helper()
	await(f.t, "the watch to deliver "+want, func() bool { return len(f.values) > 0 })
	if got := <-f.values; got != want {
		f.t.Fatalf("the watch has delivered %q, want %q", got, want)
	}
}
