package etcd_test

import (
	"cmp"
	"context"
	"fmt"
	"sync/atomic"
	"testing"
	"time"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"google.golang.org/grpc"
	"google.golang.org/grpc/status"
	"google.golang.org/protobuf/reflect/protoreflect"
	"google.golang.org/protobuf/reflect/protoregistry"

	"kv/node/etcd/internal/lockpb"
	"kv/node/nodetest/testsched"
	kvv1 "kv/proto/kv/v1"
	"kv/proto/kverr"
)

// TestSameLocks and TestLocksUnderChaos in examples/versus have more.

// lock returns the error of the call once it has ended.
func (c etcdClient) lock(ctx context.Context, name string, lease int64) <-chan error {
	ended := make(chan error, 1)
	go func() {
		ended <- c.conn.Invoke(ctx, "/v3lockpb.Lock/Lock", &lockpb.LockRequest{Name: []byte(name), Lease: lease}, new(lockpb.LockResponse))
	}()
	return ended
}

// version returns that of a key, 0 if it does not exist.
func (c etcdClient) version(key string) int64 {
	for _, kv := range must(c.Range(c.ctx, &pb.RangeRequest{Key: []byte(key)})).GetKvs() {
		return kv.GetVersion()
	}
	return 0
}

func (c etcdClient) awaitVersion(key string, version int64) {
	for c.version(key) != version {
		time.Sleep(time.Millisecond)
	}
}

// A client repeats its call before the member has noticed that it gave up the first.
func TestAbandonedCallKeepsTheKeyOfItsRepetition(t *testing.T) {
	t.Parallel()
	testsched.Virtual(t, func(t *testing.T) {
		c := single(t)
		for id := range int64(3) {
			must(c.LeaseGrant(c.ctx, &pb.LeaseGrantRequest{ID: id + 1, TTL: 3600}))
		}
		must(0, <-c.lock(c.ctx, "l", 1))
		first, abandon := context.WithCancel(c.ctx)
		c.lock(first, "l", 2)
		c.awaitVersion("l/2", 1)
		repeated := c.lock(c.ctx, "l", 2)
		c.awaitVersion("l/2", 2)
		c.lock(first, "l", 3)
		for must(kvv1.NewClusterClient(c.conn).Status(c.ctx, new(kvv1.StatusRequest))).GetWatches() < 3 {
			time.Sleep(time.Millisecond)
		}

		abandon()
		c.awaitVersion("l/3", 0)
		must(c.LeaseRevoke(c.ctx, &pb.LeaseRevokeRequest{ID: 1}))
		expect(t, "the repetition", <-repeated, nil)
		expect(t, "the version of its key", c.version("l/2"), 2)
	})
}

// A call at a follower is canceled when the leader has executed its first write, but the answer is still on its way.
func TestCallCanceledDuringItsFirstWriteLeavesTheQueue(t *testing.T) {
	t.Parallel()
	testsched.Virtual(t, func(t *testing.T) {
		var slow atomic.Bool
		delay := func(ctx context.Context, method string, req, resp any, c *grpc.ClientConn,
			invoke grpc.UnaryInvoker, opts ...grpc.CallOption,
		) error {
			err := invoke(ctx, method, req, resp, c, opts...)
			if method == kvv1.KV_Txn_FullMethodName && slow.Load() {
				time.Sleep(500 * time.Millisecond)
			}
			return cmp.Or(err, status.FromContextError(ctx.Err()).Err())
		}
		cluster := newCluster(t, 2, grpc.WithChainUnaryInterceptor(delay))
		leader, follower := connect(t, cluster.Node("n1"), nil), connect(t, cluster.Node("n2"), nil)
		for id := range int64(2) {
			must(leader.LeaseGrant(leader.ctx, &pb.LeaseGrantRequest{ID: id + 1, TTL: 3600}))
		}
		must(0, <-follower.lock(follower.ctx, "l", 1))

		slow.Store(true)
		ctx, cancel := context.WithCancel(follower.ctx)
		follower.lock(ctx, "l", 2)
		leader.awaitVersion("l/2", 1)
		cancel()
		time.Sleep(5 * time.Second)
		expect(t, "the version of the waiter's key", leader.version("l/2"), 0)
		expect(t, "the version of the holder's key", leader.version("l/1"), 1)
	})
}

// unlock deletes the key of a holder or a waiter.
func (c etcdClient) unlock(key string) {
	req := &lockpb.UnlockRequest{Key: []byte(key)}
	must(0, c.conn.Invoke(c.ctx, "/v3lockpb.Lock/Unlock", req, new(lockpb.WriteResponse)))
}

// enqueue is lock for the name l. It returns when the call has ended or waits for its turn.
func (c *scripted) enqueue(lease int64) (ended <-chan error, cancel func()) {
	ctx, cancel := context.WithCancel(c.ctx)
	ended = c.lock(ctx, "l", lease)
	time.Sleep(100 * time.Millisecond)
	return ended, cancel
}

// Two calls with the same lease wait for a lock, and one is canceled. The member deletes the key of the canceled call,
// but that write is delayed until the other call holds the lock.
func TestLateCleanupReleasesNoLock(t *testing.T) {
	t.Parallel()
	for name, tt := range map[string]struct{ cancelSecond, compact bool }{
		"the first call is canceled":  {},
		"the second call is canceled": {cancelSecond: true},
		"the history is compacted":    {compact: true},
	} {
		t.Run(name, func(t *testing.T) {
			withScripted(t, func(t *testing.T, c *scripted) {
				must(0, <-c.lock(c.ctx, "l", 1))
				first, cancelFirst := c.enqueue(2)
				if tt.compact {
					must(c.Compact(c.ctx, &pb.CompactionRequest{Revision: c.put("other", "v")}))
				}
				second, cancelSecond := c.enqueue(2)
				remaining, cancel := second, cancelFirst
				if tt.cancelSecond {
					remaining, cancel = first, cancelSecond
				}
				c.nextWrite <- func(apply func()) error {
					time.Sleep(time.Second)
					apply()
					return nil
				}
				cancel()
				time.Sleep(100 * time.Millisecond)
				expect(t, "the cleanup has begun", len(c.nextWrite) == 0, true)
				c.unlock("l/1")
				must(0, <-remaining)
				time.Sleep(2 * time.Second)
				if c.version("l/2") == 0 {
					t.Error("a canceled call has deleted the holder's key, so another client can get the lock, too")
				}
			})
		})
	}
}

func TestOnlyTheFirstKeyGetsTheLock(t *testing.T) {
	t.Parallel()
	withScripted(t, func(t *testing.T, c *scripted) {
		must(0, <-c.lock(c.ctx, "l", 3))
		_, giveUp := c.enqueue(2)
		last, _ := c.enqueue(1)
		giveUp()
		time.Sleep(time.Second)
		if len(last) > 0 {
			t.Fatalf("the lock is still held, but a call has stopped waiting when the one before it left: %v", <-last)
		}

		must(c.LeaseRevoke(c.ctx, &pb.LeaseRevokeRequest{ID: 1}))
		c.unlock("l/3")
		refusal := status.Convert(<-last).Message()
		expect(t, "a waiter whose lease has ended must not get the lock", refusal, "mutex: session is expired")
	})
}

func TestWaiterMissesNoUnlock(t *testing.T) {
	t.Parallel()
	withScripted(t, func(t *testing.T, c *scripted) {
		must(0, <-c.lock(c.ctx, "l", 1))
		c.nextWatch <- func() { c.unlock("l/1") }
		expect(t, "a waiter must notice an unlock between its read and its watch", <-c.lock(c.ctx, "l", 2), nil)
	})
}

func TestLocksOverHTTP(t *testing.T) {
	t.Parallel()
	w := web{t: t, base: "http://" + newCluster(t, 1).Addresses()[0]}
	w.expect("POST /v3beta/lease/grant", `{"TTL":3600,"ID":7}`, 200, `"ID":"7"`)
	w.expect("POST /v3/lock/lock", `{"name":"bA==","lease":7}`, 200, `"key":"bC83"`)
	w.expect("POST /v3beta/lock/unlock", `{"key":"bC83"}`, 200, `"revision":"3"`)
	w.expect("POST /v3/election/leader", `{"name":"bA=="}`, 500, "election: no leader")
	w.expect("POST /v3/election/campaign", `{"name":"bA==","lease":7,"value":"YQ=="}`, 200, `"rev":"4"`)
	w.expect("POST /v3/election/proclaim", `{"leader":{"key":"bC83","rev":4,"lease":7},"value":"Yg=="}`, 200, `"revision":"5"`)
	w.expect("POST /v3/election/observe", `{"name":"bA=="}`, 200, `"value":"Yg=="`)
	w.expect("POST /v3/election/resign", `{"leader":{"key":"bC83","rev":4}}`, 200, `"revision":"6"`)
}

func TestReflectionKnowsLocks(t *testing.T) {
	for _, d := range lockpb.Routes() {
		_, err := protoregistry.GlobalFiles.FindDescriptorByName(protoreflect.FullName(d.ServiceName))
		expect(t, fmt.Sprint("the descriptor of ", d.ServiceName), err, nil)
	}
}

// The holder calls Lock again. That call finds the holder's key, and then fails to read the queue.
func TestFailedRepetitionReleasesNoLock(t *testing.T) {
	t.Parallel()
	withScripted(t, func(t *testing.T, c *scripted) {
		must(0, <-c.lock(c.ctx, "l", 1))
		c.nextRead <- nil
		c.nextRead <- kverr.ErrOverloaded
		if err := <-c.lock(c.ctx, "l", 1); err == nil {
			t.Fatal("the second call has not failed")
		}
		if c.version("l/1") == 0 {
			t.Error("a call that has failed has released the lock that an earlier call was given")
		}
	})
}
