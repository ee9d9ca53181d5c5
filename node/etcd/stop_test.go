package etcd_test

import (
	"context"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"google.golang.org/grpc"
	"google.golang.org/grpc/credentials/insecure"
	"google.golang.org/grpc/resolver"
	"google.golang.org/grpc/resolver/manual"

	"kv/node/nodetest/testsched"
)

// etcd's clients spread their writes over all members, and never repeat one. None may fail when a member is stopped.
func TestStopFailsNoWrite(t *testing.T) {
	testsched.Slow(t)
	t.Parallel()
	for role, name := range map[string]string{"leader": "n1", "follower": "n2"} {
		t.Run(role, func(t *testing.T) {
			t.Parallel()
			testsched.Virtual(t, func(t *testing.T) {
				c, ctx := newCluster(t, 3), testContext(t)
				var state resolver.State
				for _, address := range c.Addresses() {
					state.Endpoints = append(state.Endpoints, resolver.Endpoint{Addresses: []resolver.Address{{Addr: address}}})
				}
				members := manual.NewBuilderWithScheme("members")
				members.InitialState(state)
				conn := must(grpc.NewClient("members:///kv", grpc.WithResolvers(members), grpc.WithTransportCredentials(insecure.NewCredentials()),
					grpc.WithDefaultServiceConfig(`{"loadBalancingPolicy": "round_robin"}`), testsched.DialOption(t)))
				defer conn.Close()

				writing, stop := context.WithCancel(ctx)
				var writers sync.WaitGroup
				defer writers.Wait()
				defer stop()
				var writes atomic.Int64
				for range 8 {
					writers.Go(func() {
						for ; writing.Err() == nil; writes.Add(1) {
							if _, err := pb.NewKVClient(conn).Put(ctx, &pb.PutRequest{Key: []byte("k")}, grpc.WaitForReady(true)); err != nil {
								t.Errorf("a put fails: %v", err)
							}
						}
					})
				}
				progress := func() {
					for goal := writes.Load() + 100; writes.Load() < goal && ctx.Err() == nil; {
						time.Sleep(time.Millisecond)
					}
				}
				progress()
				c.Node(name).Stop(ctx)
				progress()
			})
		})
	}
}
