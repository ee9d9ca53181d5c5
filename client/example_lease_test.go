package client_test

import (
	"errors"
	"fmt"
	"log"
	"slices"
	"time"

	"kv/client"
)

// The keys of a lease disappear together, when it ends.
func ExampleClient_Grant() {
	c, ctx, done := exampleClient()
	defer done()
	lease, err := c.Grant(ctx, time.Minute)
	if err != nil {
		log.Fatal(err)
	}
	for _, k := range []string{"grant/a", "grant/b"} {
		if _, err := c.Put(ctx, k, nil, client.WithLease(lease.ID)); err != nil {
			log.Fatal(err)
		}
	}
	kept, err := c.KeepAlive(ctx, lease.ID)
	if err != nil {
		log.Fatal(err)
	}
	info, err := c.LeaseInfo(ctx, lease.ID)
	if err != nil {
		log.Fatal(err)
	}
	gone, err := c.Revoke(ctx, lease.ID)
	if err != nil {
		log.Fatal(err)
	}
	fmt.Println(kept.TTL, info.Keys, gone.Deleted)
	// Output: 1m0s [grant/a grant/b] 2
}

// Whoever may read a key can learn when the key expires.
func ExampleClient_TimeToLive() {
	c, ctx, done := exampleClient()
	defer done()
	put, err := c.Put(ctx, "ttl/token", nil, client.WithTTL(time.Hour))
	if err != nil {
		log.Fatal(err)
	}
	lease, err := c.TimeToLive(ctx, put.Lease)
	if err != nil {
		log.Fatal(err)
	}
	fmt.Println(lease.Remaining.Round(time.Hour))
	// Output: 1h0m0s
}

// A tool that copies a cluster gives each lease its old ID and its time to live.
func ExampleClient_GrantMigrated() {
	c, ctx, done := exampleClient()
	defer done()
	lease, err := c.GrantMigrated(ctx, 0x694d_7a3c, time.Minute)
	if err != nil {
		log.Fatal(err)
	}
	if _, err := c.Revoke(ctx, lease.ID); err != nil {
		log.Fatal(err)
	}
	fmt.Printf("%x\n", uint64(lease.ID))
	// Output: 694d7a3c
}

func ExampleClient_KeepAlive() {
	c, ctx, done := exampleClient()
	defer done()
	lease, err := c.Grant(ctx, time.Minute)
	if err != nil {
		log.Fatal(err)
	}
	if _, err := c.KeepAlive(ctx, lease.ID); err != nil {
		log.Fatal(err)
	}
	if _, err := c.Revoke(ctx, lease.ID); err != nil {
		log.Fatal(err)
	}
	_, err = c.KeepAlive(ctx, lease.ID)
	fmt.Println(errors.Is(err, client.ErrLeaseNotFound))
	// Output: true
}

func ExampleClient_LeaseIDs() {
	c, ctx, done := exampleClient()
	defer done()
	lease, err := c.Grant(ctx, time.Hour)
	if err != nil {
		log.Fatal(err)
	}
	ids, err := c.LeaseIDs(ctx)
	fmt.Println(slices.Contains(ids, lease.ID), err)
	// Output: true <nil>
}

func ExampleClient_Leases() {
	c, ctx, done := exampleClient()
	defer done()
	lease, err := c.Grant(ctx, time.Hour)
	if err != nil {
		log.Fatal(err)
	}
	leases, err := c.Leases(ctx)
	if err != nil {
		log.Fatal(err)
	}
	for _, l := range leases {
		if l.ID == lease.ID {
			fmt.Println(l.TTL, l.KeyCount)
		}
	}
	if _, err := c.Revoke(ctx, lease.ID); err != nil {
		log.Fatal(err)
	}
	// Output: 1h0m0s 0
}

// A put can change the lease without the value, and the value without the lease.
func ExampleKeepLease() {
	c, ctx, done := exampleClient()
	defer done()
	lease, err := c.GrantID(ctx, 1<<63, time.Minute)
	if err != nil {
		log.Fatal(err)
	}
	defer c.Revoke(ctx, lease.ID)
	if _, err := c.Put(ctx, "keep/k", []byte("starting")); err != nil {
		log.Fatal(err)
	}
	if _, err := c.Put(ctx, "keep/k", nil, client.KeepValue(), client.WithLease(lease.ID)); err != nil {
		log.Fatal(err)
	}
	r, err := c.Txn(ctx, client.Txn{Then: []client.Op{
		client.OpPut("keep/k", []byte("ready"), client.KeepLease(), client.Prev()), client.OpGet("keep/k"),
	}})
	if err != nil {
		log.Fatal(err)
	}
	fmt.Println(string(r.Results[0].Prev.Value), r.Results[1].KV.Lease == lease.ID)
	// Output: starting true
}
