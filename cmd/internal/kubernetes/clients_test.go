//go:build kubernetes && linux

package kubernetes

import (
	"context"
	"fmt"
	"sync"
	"testing"
	"time"

	"kv/client"
	"kv/repl/check"
	"kv/repl/load"
)

// clients put load on a cluster, and check its answers. The history of a few busy keys must be linearizable. That misses a
// lost write that is soon overwritten, so one more client writes each of its keys only once.
type clients struct {
	t       *testing.T
	kv      *client.Client
	load    *load.Load
	history *check.History
	stop    func()

	stopWriter   context.CancelFunc
	writer       sync.WaitGroup
	mu           sync.Mutex
	acknowledged []string // the keys of the writer
}

// startClients starts clients whose keys have a prefix.
func startClients(t *testing.T, kv *client.Client, prefix string) *clients {
	c := &clients{t: t, kv: kv, history: check.NewHistory(0)}
	var err error
	c.load, err = load.Start(t.Context(), load.Config{
		KV: []*client.Client{kv}, Clients: 8, Rate: 100, Keys: 20, Prefix: prefix + "busy/", History: c.history,
		Mix: load.Mix{load.Put: 3, load.Get: 3, load.CAS: 1, load.Txn: 2, load.Delete: 1},
	})
	must(t, err)
	var ctx context.Context
	ctx, c.stopWriter = context.WithCancel(t.Context())
	c.writer.Go(func() { c.write(ctx, prefix+"once/") })
	c.stop = sync.OnceFunc(c.end)
	t.Cleanup(c.stop)
	return c
}

func (c *clients) write(ctx context.Context, prefix string) {
	for i := 0; ctx.Err() == nil; i++ {
		key := fmt.Sprint(prefix, i)
		if _, err := c.kv.Put(ctx, key, []byte(key)); err == nil {
			c.mu.Lock()
			c.acknowledged = append(c.acknowledged, key)
			c.mu.Unlock()
		}
		time.Sleep(50 * time.Millisecond)
	}
}

func (c *clients) written() []string {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.acknowledged
}

// verify waits for further operations, and checks all answers so far.
func (c *clients) verify() {
	c.t.Helper()
	keys, done := len(c.written()), c.load.Progress().Done
	await(c.t, func() error {
		if len(c.written()) < keys+20 || c.load.Progress().Done < done+100 {
			return fmt.Errorf("the clients make no progress: %v", c.load.Report().Errors)
		}
		return nil
	})
	written := c.written()
	stored := readAll(c.t, c.kv)
	for _, key := range written {
		if string(stored[key].Value) != key {
			c.t.Fatalf("the acknowledged write of %s is lost", key)
		}
	}
	r := c.history.Check()
	if !r.Linearizable {
		c.t.Fatalf("the history is not linearizable: %s", r.Reason)
	}
	p := c.load.Progress()
	c.t.Logf("    so far %d operations; %d keys written once; longest time without a write: %s",
		r.Operations, len(written), p.LongestWriteGap.Round(time.Millisecond))
}

// end ends the load, and logs its errors. Some reads ask a certain member, so they fail while that one is down.
func (c *clients) end() {
	c.stopWriter()
	c.writer.Wait()
	for _, e := range c.load.Stop().Errors {
		c.t.Logf("    failed: %d × %s, such as: %s", e.Count, e.Kind, e.Example)
	}
}

// readAll returns all keys of the user.
func readAll(t *testing.T, kv *client.Client) map[string]client.KeyValue {
	t.Helper()
	listing, err := kv.List(t.Context(), granted)
	must(t, err)
	all := map[string]client.KeyValue{}
	for pair, err := range listing.All() {
		must(t, err)
		all[pair.Key] = pair
	}
	return all
}
