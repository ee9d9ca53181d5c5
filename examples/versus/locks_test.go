package main

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"math/rand/v2"
	"regexp"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"
	clientv3 "go.etcd.io/etcd/client/v3"
	"go.etcd.io/etcd/client/v3/concurrency"
	"go.etcd.io/etcd/server/v3/etcdserver/api/v3election/v3electionpb"
	"go.etcd.io/etcd/server/v3/etcdserver/api/v3lock/v3lockpb"
	"go.uber.org/zap"
	"google.golang.org/grpc"
	"google.golang.org/grpc/backoff"

	"kv/client"
	"kv/node/playground"
	"kv/repl/builtin/chaos"
	"kv/repl/command"
)

var chaosTime = flag.Duration("chaos", 5*time.Second, "how long TestLocksUnderChaos injects faults")

// TestSameLocks makes the same calls of Lock and Election at etcd and at kv. Responses and errors must be equal.
func TestSameLocks(t *testing.T) {
	ctx, cancel := context.WithTimeout(t.Context(), 2*time.Minute)
	defer cancel()
	conns := startBoth(ctx, t)
	etcd, kv := lockTranscript(ctx, conns[0]), lockTranscript(ctx, conns[1])
	for i := range etcd {
		if etcd[i] != kv[i] {
			t.Errorf("\netcd: %s\nkv:   %s", etcd[i], kv[i])
		}
	}
}

var ownFields = regexp.MustCompile(`(cluster_id|member_id|raft_term):\d+| +`)

func lockTranscript(ctx context.Context, conn *grpc.ClientConn) (lines []string) {
	keys, leases, locks, elections := pb.NewKVClient(conn), pb.NewLeaseClient(conn), v3lockpb.NewLockClient(conn), v3electionpb.NewElectionClient(conn)
	describe := func(resp any, err error) string { return ownFields.ReplaceAllString(fmt.Sprint(resp, err), "") }
	note := func(what, answer string) { lines = append(lines, what+": "+answer) }
	name := []byte("n")
	queue := &pb.RangeRequest{Key: []byte("n/"), RangeEnd: []byte("n0")}
	awaitKeys := func(n int64) {
		for must(keys.Range(ctx, queue)).GetCount() != n {
			time.Sleep(time.Millisecond)
		}
	}
	// waiting starts a call, and returns once it is in the queue.
	waiting := func(call func() string) <-chan string {
		before, answer := must(keys.Range(ctx, queue)).GetCount(), make(chan string, 1)
		go func() { answer <- call() }()
		awaitKeys(before + 1)
		return answer
	}
	lock := func(ctx context.Context, lease int64) string {
		return describe(locks.Lock(ctx, &v3lockpb.LockRequest{Name: name, Lease: lease}))
	}
	unlock := func(key string) string { return describe(locks.Unlock(ctx, &v3lockpb.UnlockRequest{Key: []byte(key)})) }
	for _, id := range []int64{1, 2, 3, 255, -7} {
		must(leases.LeaseGrant(ctx, &pb.LeaseGrantRequest{ID: id, TTL: 3600}))
	}

	note("an unknown lease", lock(ctx, 99))
	note("a free lock", lock(ctx, 255))
	note("the same again", lock(ctx, 255))
	second := waiting(func() string { return lock(ctx, -7) })
	abandoned, abandon := context.WithCancel(ctx)
	waiting(func() string { return lock(abandoned, 1) })
	expired := waiting(func() string { return lock(ctx, 3) })
	abandon()
	awaitKeys(3)
	must(leases.LeaseRevoke(ctx, &pb.LeaseRevokeRequest{ID: 3}))
	note("the queue", describe(keys.Range(ctx, queue)))
	note("unlock", unlock("n/ff"))
	note("the second", <-second)
	note("unlock the second", unlock("n/-7"))
	note("a waiter whose lease has ended", <-expired)
	note("unlock twice", unlock("n/-7"))
	note("unlock without a key", unlock(""))

	leader := func() string { return describe(elections.Leader(ctx, &v3electionpb.LeaderRequest{Name: name})) }
	campaign := func(lease int64, value string) (*v3electionpb.CampaignResponse, error) {
		return elections.Campaign(ctx, &v3electionpb.CampaignRequest{Name: name, Lease: lease, Value: []byte(value)})
	}
	proclaim := func(k *v3electionpb.LeaderKey, value string) string {
		return describe(elections.Proclaim(ctx, &v3electionpb.ProclaimRequest{Leader: k, Value: []byte(value)}))
	}
	resign := func(k *v3electionpb.LeaderKey) string {
		return describe(elections.Resign(ctx, &v3electionpb.ResignRequest{Leader: k}))
	}
	note("no leader", leader())
	note("a candidate without a lease", describe(campaign(99, "x")))
	observer := must(elections.Observe(ctx, &v3electionpb.LeaderRequest{Name: name}))
	elected := must(campaign(1, "a"))
	note("campaign", describe(elected, nil))
	note("observed", describe(observer.Recv()))
	note("the same campaign", describe(campaign(1, "a")))
	note("one without a value", describe(campaign(1, "")))
	note("observed", describe(observer.Recv()))
	next := waiting(func() string { return describe(campaign(2, "next")) })
	note("proclaim", proclaim(elected.GetLeader(), "b"))
	note("observed", describe(observer.Recv()))
	note("leader", leader())
	note("resign", resign(elected.GetLeader()))
	note("the next", <-next)
	note("observed", describe(observer.Recv()))
	note("proclaim too late", proclaim(elected.GetLeader(), "c"))
	note("resign twice", resign(elected.GetLeader()))
	note("proclaim without a key", proclaim(nil, "c"))
	note("resign without a key", resign(nil))
	note("resign with an empty key", resign(new(v3electionpb.LeaderKey)))

	name = nil
	note("an empty name", lock(ctx, 1))
	name = []byte("own")
	key := must(locks.Lock(ctx, &v3lockpb.LockRequest{Name: name})).GetKey()
	lease := must(keys.Range(ctx, &pb.RangeRequest{Key: key})).GetKvs()[0].GetLease()
	note("the lease of a call without one", fmt.Sprint(must(leases.LeaseTimeToLive(ctx, &pb.LeaseTimeToLiveRequest{ID: lease})).GetGrantedTTL()))
	return lines
}

// contender takes the lock "l" with a lease, and returns how to release it.
type contender func(ctx context.Context, c *clientv3.Client, lease clientv3.LeaseID) (release func(context.Context) error, err error)

func byLock(ctx context.Context, c *clientv3.Client, lease clientv3.LeaseID) (func(context.Context) error, error) {
	locks := v3lockpb.NewLockClient(c.ActiveConnection())
	resp, err := locks.Lock(ctx, &v3lockpb.LockRequest{Name: []byte("l"), Lease: int64(lease)})
	return func(ctx context.Context) error {
		_, err := locks.Unlock(ctx, &v3lockpb.UnlockRequest{Key: resp.GetKey()})
		return err
	}, err
}

func byCampaign(ctx context.Context, c *clientv3.Client, lease clientv3.LeaseID) (func(context.Context) error, error) {
	elections := v3electionpb.NewElectionClient(c.ActiveConnection())
	resp, err := elections.Campaign(ctx, &v3electionpb.CampaignRequest{Name: []byte("l"), Lease: int64(lease)})
	return func(ctx context.Context) error {
		_, err := elections.Resign(ctx, &v3electionpb.ResignRequest{Leader: resp.GetLeader()})
		return err
	}, err
}

// byMutex uses the lock of etcd's Go client. It ignores the short deadline of ctx: after one it would delete its key, perhaps late.
func byMutex(_ context.Context, c *clientv3.Client, lease clientv3.LeaseID) (func(context.Context) error, error) {
	session, err := concurrency.NewSession(c, concurrency.WithLease(lease))
	if err != nil {
		return nil, err
	}
	session.Orphan()
	m := concurrency.NewMutex(session, "l")
	if err := m.Lock(c.Ctx()); err != nil {
		return nil, errLeaseSpoiled
	}
	return m.Unlock, nil
}

// errLeaseSpoiled says that a deletion of the lease's key may still be on its way.
var errLeaseSpoiled = errors.New("the lease must not be used again")

// TestLocksUnderChaos lets Lock, Campaign and the Mutex of etcd's client compete for one name. Calls time out often, and are repeated
// with the same lease at any member. No lease expires, so no two may ever hold the lock.
func TestLocksUnderChaos(t *testing.T) {
	t.Logf("-seed %d", *seed)
	ctx, cancel := context.WithTimeout(t.Context(), *chaosTime+2*time.Minute)
	defer cancel()
	cluster := must(playground.Open(ctx, playground.Config{FreePorts: true}))
	defer cluster.Close()
	admin := must(client.Dial(cluster.Addresses()))
	defer admin.Close()

	var holders atomic.Int32
	var turns [3]atomic.Int64
	hold := func(kind int) {
		if holders.Add(1) > 1 {
			t.Error("two hold the lock")
		}
		time.Sleep(rand.N(10 * time.Millisecond))
		holders.Add(-1)
		turns[kind].Add(1)
	}
	contending, stop := context.WithCancel(ctx)
	var running sync.WaitGroup
	defer running.Wait()
	defer stop()
	for i := range 6 {
		c := must(clientv3.New(clientv3.Config{Endpoints: cluster.Addresses(), Context: contending, Logger: zap.NewNop(), DialOptions: []grpc.DialOption{
			grpc.WithConnectParams(grpc.ConnectParams{Backoff: backoff.Config{BaseDelay: 50 * time.Millisecond, Multiplier: 1, MaxDelay: time.Second}, MinConnectTimeout: 10 * time.Second}),
		}}))
		running.Go(func() {
			defer c.Close()
			contend(contending, c, []contender{byLock, byCampaign, byMutex}[i%3], func() { hold(i % 3) })
		})
	}

	breaking, enough := context.WithTimeout(ctx, *chaosTime)
	defer enough()
	must(0, chaos.Inject(breaking, &command.Env{Playground: cluster, Client: admin}, *seed))
	must(cluster.Heal())
	for kind := range turns { // no key blocks the queue
		for before := turns[kind].Load(); turns[kind].Load() < before+3; time.Sleep(10 * time.Millisecond) {
			must(0, ctx.Err())
			for _, name := range cluster.Names() {
				_ = cluster.Start(ctx, name) // most run already
			}
		}
	}
	t.Logf("turns of Lock, Campaign and Mutex: %d, %d, %d; %d actions", turns[0].Load(), turns[1].Load(), turns[2].Load(), len(cluster.Actions()))
}

// contend takes and releases the lock until ctx ends.
func contend(ctx context.Context, c *clientv3.Client, take contender, hold func()) {
	for ctx.Err() == nil {
		lease, err := c.Grant(ctx, 3600)
		if err != nil {
			continue
		}
		for !errors.Is(err, errLeaseSpoiled) && ctx.Err() == nil {
			attempt, cancel := context.WithTimeout(ctx, time.Millisecond<<rand.N(11))
			var release func(context.Context) error
			if release, err = take(attempt, c, lease.ID); err == nil {
				if hold(); release(ctx) != nil {
					err = errLeaseSpoiled
				}
			}
			cancel()
		}
		for err != nil && !errors.Is(err, rpctypes.ErrLeaseNotFound) && ctx.Err() == nil {
			_, err = c.Revoke(ctx, lease.ID)
		}
	}
}
