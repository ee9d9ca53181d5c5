// Command lock guards an account with a lock. A worker that has lost the lock without
// noticing, as after a long pause, cannot write any more: the store checks the fencing token
// of each write.
package main

import (
	"context"
	"errors"
	"fmt"
	"time"

	"kv/client"
	"kv/client/concurrency"
	"kv/examples/internal/demo"
)

func main() { demo.Main("lock", run) }

func run(ctx context.Context, addresses []string) error {
	c, err := client.Dial(addresses)
	if err != nil {
		return err
	}
	defer c.Close()
	slow, fast := new(worker), new(worker)
	if err := slow.lock(ctx, c); err != nil {
		return err
	}
	defer slow.session.Close(ctx)
	fmt.Println("slow: has the lock")
	slowToken := slow.mutex.Token()
	if err := slow.write(ctx, c, "slow was here"); err != nil {
		return err
	}
	// End the session of the slow worker, as if its process had been paused for longer
	// than its lease lasts.
	if _, err := c.Revoke(ctx, slow.session.Lease()); err != nil {
		return err
	}
	if err := fast.lock(ctx, c); err != nil {
		return err
	}
	defer fast.session.Close(ctx)
	fmt.Printf("fast: has the lock, with token %d after %d\n", fast.mutex.Token(), slowToken)
	if err := fast.write(ctx, c, "fast was here"); err != nil {
		return err
	}
	if err := slow.write(ctx, c, "slow again"); err != nil {
		fmt.Println("slow:", err)
	}
	got, err := c.Get(ctx, "lock/account")
	if err != nil {
		return err
	}
	fmt.Printf("the account has: %s\n", got.KV.Value)
	return fast.mutex.Unlock(ctx)
}

type worker struct {
	session *concurrency.Session
	mutex   *concurrency.Mutex
}

func (w *worker) lock(ctx context.Context, c *client.Client) (err error) {
	if w.session, err = concurrency.NewSession(ctx, c, 10*time.Second); err != nil {
		return err
	}
	w.mutex = concurrency.NewMutex(w.session, "lock/mutex")
	if err := w.mutex.Lock(ctx); err != nil {
		return errors.Join(err, w.session.Close(ctx))
	}
	return nil
}

// write changes the account if this worker still holds the lock.
func (w *worker) write(ctx context.Context, c *client.Client, value string) error {
	done, err := c.Txn(ctx, client.Txn{
		If:   []client.Compare{w.mutex.Held()},
		Then: []client.Op{client.OpPut("lock/account", []byte(value))},
	})
	if err == nil && !done.Succeeded {
		err = errors.New("write refused: another worker holds the lock")
	}
	return err
}
