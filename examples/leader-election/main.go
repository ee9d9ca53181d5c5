// Command leader-election elects a leader among three programs. When the leader resigns,
// the next one takes over.
package main

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"time"

	"kv/client"
	"kv/client/concurrency"
	"kv/examples/internal/demo"
)

const election = "example/election"

func main() { demo.Main("leader-election", run) }

func run(ctx context.Context, addresses []string) error {
	c, err := client.Dial(addresses)
	if err != nil {
		return err
	}
	defer c.Close()
	var all sync.WaitGroup
	failed := make([]error, 3)
	for i, name := range []string{"ada", "grace", "barbara"} {
		all.Go(func() { failed[i] = serve(ctx, c, name) })
	}
	all.Wait()
	return errors.Join(failed...)
}

// serve waits until it is the leader, writes something, and resigns.
func serve(ctx context.Context, c *client.Client, name string) error {
	session, err := concurrency.NewSession(ctx, c, 10*time.Second)
	if err != nil {
		return err
	}
	defer session.Close(ctx) // ends the leadership, even if ctx has ended
	leadership := concurrency.NewElection(session, election)
	if err := leadership.Campaign(ctx, []byte(name)); err != nil {
		return err
	}
	// The condition fails if another program has become the leader in the meantime.
	done, err := c.Txn(ctx, client.Txn{
		If:   []client.Compare{leadership.Held()},
		Then: []client.Op{client.OpPut("example/last-leader", []byte(name))},
	})
	if err != nil {
		return err
	}
	fmt.Printf("%s is the leader; its write was done: %t\n", name, done.Succeeded)
	return leadership.Resign(ctx)
}
