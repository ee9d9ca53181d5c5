package node_test

import (
	"context"
	"fmt"
	"runtime"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"kv/node"
	"kv/node/nodetest/testsched"
	kvv1 "kv/proto/kv/v1"
)

// hashicorp/raft forgets the futures of unapplied entries when it shuts down. A node that is killed must
// answer those writes all the same. The test runs alone, because its load would cause elections in other tests.
func TestKillAnswersAllWrites(t *testing.T) {
	testsched.Slow(t)
	rounds := testsched.Size(t, 10, 40)
	ctx, cancel := context.WithTimeout(context.Background(), time.Minute)
	defer cancel()
	cfg := node.Config{Name: "n1", DataDir: t.TempDir(), Bootstrap: true, HeartbeatTimeout: 100 * time.Millisecond, StallTimeout: time.Minute}
	for round := range rounds {
		bind(t, &cfg)
		n, err := node.Open(cfg)
		if err != nil {
			t.Fatal(err)
		}
		var done atomic.Int64
		var writers sync.WaitGroup
		for w := range 32 {
			writers.Go(func() {
				// The node may refuse some writes before the kill if the disk is slow.
				for i := 0; !isDone(n) && ctx.Err() == nil; i++ {
					req := &kvv1.PutRequest{Key: []byte(fmt.Sprint(round, w, i)), Value: []byte("x")}
					if _, err := api(t, n).Put(context.Background(), req); err == nil {
						done.Add(1)
					} else {
						runtime.Gosched()
					}
				}
			})
		}
		await(ctx, t, "some writes", func() bool { return done.Load() > 200 })
		ended := make(chan struct{})
		go func() { n.Kill(); writers.Wait(); close(ended) }()
		select {
		case <-ended:
		case <-time.After(10 * time.Second):
			t.Fatalf("round %d: the node does not stop, or a write gets no response", round)
		}
	}
}

func isDone(n *node.Node) bool {
	select {
	case <-n.Done():
		return true
	default:
		return false
	}
}
