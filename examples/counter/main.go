// Command counter lets five workers count to 100 together. Each reads the number, and
// writes the next one on the condition that no other worker changed it in between.
package main

import (
	"context"
	"fmt"
	"strconv"

	"golang.org/x/sync/errgroup"

	"kv/client"
	"kv/client/concurrency"
	"kv/examples/internal/demo"
)

const key = "counter/hits"

func main() { demo.Main("counter", run) }

func run(ctx context.Context, addresses []string) error {
	c, err := client.Dial(addresses)
	if err != nil {
		return err
	}
	defer c.Close()
	if _, err := c.Put(ctx, key, []byte("0")); err != nil {
		return err
	}
	var workers errgroup.Group
	for range 5 {
		workers.Go(func() error {
			for range 20 {
				if _, err := concurrency.Update(ctx, c, []string{key}, increment); err != nil {
					return err
				}
			}
			return nil
		})
	}
	if err := workers.Wait(); err != nil {
		return err
	}
	got, err := c.Get(ctx, key)
	if err != nil {
		return err
	}
	fmt.Printf("5 workers counted to %s; no increment was lost\n", got.KV.Value)
	return nil
}

// increment adds 1 to the number. Update calls it again if another worker was faster.
func increment(kvs []client.KeyValue) ([]client.Op, error) {
	n, err := strconv.Atoi(string(kvs[0].Value))
	if err != nil {
		return nil, err
	}
	return []client.Op{client.OpPut(key, []byte(strconv.Itoa(n+1)))}, nil
}
