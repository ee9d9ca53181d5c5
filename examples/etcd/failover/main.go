// Command failover shows what a program that uses etcd's Go client notices when its cluster loses the leader, and then
// the majority. The cluster is a playground in the same process, as it could be in a test.
package main

import (
	"context"
	"fmt"
	"log"
	"time"

	clientv3 "go.etcd.io/etcd/client/v3"
	"go.uber.org/zap"

	"kv/node/playground"
)

func main() {
	ctx, cancel := context.WithTimeout(context.Background(), time.Minute)
	defer cancel()
	if err := run(ctx); err != nil {
		log.Fatal(err)
	}
}

func run(ctx context.Context) error {
	cluster, err := playground.Open(ctx, playground.Config{FreePorts: true})
	if err != nil {
		return err
	}
	defer cluster.Close()
	// The program talks to n3, which stays up. etcd's client fails the writes in flight on a connection that breaks.
	etcd, err := clientv3.New(clientv3.Config{Endpoints: cluster.Addresses()[2:], Logger: zap.NewNop()})
	if err != nil {
		return err
	}
	defer etcd.Close()
	changes := etcd.Watch(clientv3.WithRequireLeader(ctx), "color", clientv3.WithCreatedNotify())
	<-changes

	put := func(color string) error {
		began := time.Now()
		resp, err := etcd.Put(ctx, "color", color)
		if err != nil {
			return err
		}
		fmt.Printf("put %s: revision %d in term %d, after %d ms\n", color, resp.Header.Revision, resp.Header.RaftTerm, time.Since(began).Milliseconds())
		for _, event := range (<-changes).Events {
			fmt.Printf("watch: %s is version %d\n", event.Kv.Value, event.Kv.Version)
		}
		return nil
	}

	if err := put("blue"); err != nil {
		return err
	}
	fmt.Println("> kill n1, the leader")
	if err := cluster.Kill(ctx, "n1"); err != nil {
		return err
	}
	if err := put("red"); err != nil {
		return err
	}
	fmt.Println("> kill n2, which leaves no majority")
	if err := cluster.Kill(ctx, "n2"); err != nil {
		return err
	}
	last := <-changes
	fmt.Println("watch:", last.Err())
	resp, err := etcd.Get(ctx, "color", clientv3.WithSerializable())
	if err != nil {
		return err
	}
	fmt.Printf("serializable get: %s\n", resp.Kvs[0].Value)
	return nil
}
