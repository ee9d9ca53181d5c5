// Command config-watch keeps a copy of a configuration up to date. The mirror reads all
// settings once, and then follows their changes, also when a member fails.
package main

import (
	"context"
	"fmt"

	"kv/client"
	"kv/client/mirror"
	"kv/examples/internal/demo"
)

const prefix = "config/"

func main() { demo.Main("config-watch", run) }

func run(ctx context.Context, addresses []string) error {
	c, err := client.Dial(addresses)
	if err != nil {
		return err
	}
	defer c.Close()
	if _, err := c.Put(ctx, prefix+"color", []byte("blue")); err != nil {
		return err
	}
	config, err := mirror.Open(ctx, c, client.Prefix(prefix))
	if err != nil {
		return err
	}
	defer config.Close()
	show("loaded:", config.Snapshot())

	// Change two settings at once, as another program may do. The mirror never shows only one of the changes.
	edit, err := c.Txn(ctx, client.Txn{Then: []client.Op{
		client.OpDelete(prefix + "color"), client.OpPut(prefix+"theme", []byte("dark")),
	}})
	if err != nil {
		return err
	}
	settings, err := config.Wait(ctx, edit.Revision) // to act on each change, range over config.Snapshots(ctx)
	if err != nil {
		return err
	}
	show("now:", settings)
	return nil
}

func show(title string, settings *mirror.Snapshot) {
	fmt.Print(title)
	for kv := range settings.All() {
		fmt.Printf(" %s=%s", kv.Key, kv.Value)
	}
	fmt.Println()
}
