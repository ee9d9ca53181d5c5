package main

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"iter"
	"os"
	"slices"
	"sync/atomic"
	"time"

	clientv3 "go.etcd.io/etcd/client/v3"
	etcdsync "go.etcd.io/etcd/client/v3/concurrency"
	"golang.org/x/sync/errgroup"

	"kv/client"
	"kv/client/concurrency"
	kvv1 "kv/proto/kv/v1"
)

// callCommand as first argument makes this program the client of a row: CLIENT NAME.
const callCommand = "call"

// call is a row for the Go clients. Its size, growth and given are as in row.
type call struct {
	name     string
	size     int
	growth   int
	given    string
	kv, etcd func(c caller) (any, error) // etcd may be nil
	times    int                         // the number of calls at any size of the data; 0 is $N
	atOnce   bool                        // each call has a goroutine; otherwise 64 share the calls
}

// calls has the methods of kv's client. TestEachCallHasARow names those that are missing, and says why.
var calls = []call{
	{name: "Get", kv: func(c caller) (any, error) { return c.Get(c.ctx, c.key) },
		etcd: func(c caller) (any, error) { return c.etcd.Get(c.ctx, c.key) }},
	{name: "List", times: 1, kv: func(c caller) (any, error) { return readAll(c.List(c.ctx, "k/")) },
		etcd: func(c caller) (any, error) { return c.etcd.Get(c.ctx, "k/", clientv3.WithPrefix()) }},
	{name: "Watch", times: 1, kv: watch, etcd: watchOnEtcd},
	{name: "WatchKey", size: 300, kv: func(c caller) (any, error) { return c.WatchKey(c.ctx, c.key) },
		etcd: func(c caller) (any, error) { return <-c.etcd.Watch(c.ctx, c.key, clientv3.WithCreatedNotify()), nil }},
	{name: "Members", times: 300, kv: func(c caller) (any, error) { return c.Members(c.ctx) },
		etcd: func(c caller) (any, error) { return c.etcd.MemberList(c.ctx) }},
	{name: "Status", times: 300, kv: func(c caller) (any, error) { return c.Status(c.ctx, c.leader) },
		etcd: func(c caller) (any, error) { return c.etcd.Status(c.ctx, c.leader) }},
	{name: "Leader", times: 300, kv: func(c caller) (any, error) { return c.Leader(c.ctx) }},
	{name: "Health", times: 300, kv: func(c caller) (any, error) { return c.Health(c.ctx) }},
	{name: "Log", times: 300,
		kv: func(c caller) (any, error) { return c.Log(c.ctx, c.leader, new(kvv1.LogEntriesRequest)) }},
	{name: "StateHash", times: 1, kv: func(c caller) (any, error) { return c.StateHash(c.ctx, c.leader, 0) },
		etcd: func(c caller) (any, error) { return c.etcd.HashKV(c.ctx, c.leader, 0) }},

	{name: "Put", size: 5000, given: nothing, kv: func(c caller) (any, error) { return c.Put(c.ctx, c.key, c.value) },
		etcd: func(c caller) (any, error) { return c.etcd.Put(c.ctx, c.key, string(c.value)) }},
	{name: "Put, one key", size: 5000, given: nothing,
		kv:   func(c caller) (any, error) { return c.Put(c.ctx, "a", c.value) },
		etcd: func(c caller) (any, error) { return c.etcd.Put(c.ctx, "a", string(c.value)) }},
	{name: "Put, one lease", size: 5000, given: "kv lease grant 1h -id 1",
		kv:   func(c caller) (any, error) { return c.Put(c.ctx, c.key, nil, client.WithLease(1)) },
		etcd: func(c caller) (any, error) { return c.etcd.Put(c.ctx, c.key, "", clientv3.WithLease(1)) }},
	{name: "Txn", size: 5000, given: nothing, kv: create, etcd: createOnEtcd},
	{name: "Delete", size: 5000, given: keys, kv: func(c caller) (any, error) { return c.Delete(c.ctx, c.key) },
		etcd: func(c caller) (any, error) { return c.etcd.Delete(c.ctx, c.key) }},
	{name: "DeleteRange", times: 1, given: keys,
		kv:   func(c caller) (any, error) { return c.DeleteRange(c.ctx, client.Prefix("k/")) },
		etcd: func(c caller) (any, error) { return c.etcd.Delete(c.ctx, "k/", clientv3.WithPrefix()) }},
	{name: "History", size: 5000, times: 1, given: versions,
		kv: func(c caller) (any, error) { return readAll(c.History(c.ctx, "a")) }},
	{name: "Revert", size: 1000, given: versions,
		kv: func(c caller) (any, error) { return c.Revert(c.ctx, "a", uint64(c.revision+c.number)) }},
	{name: "GrantID", size: 1000, given: nothing,
		kv:   func(c caller) (any, error) { return c.GrantID(c.ctx, client.LeaseID(c.number), time.Hour) },
		etcd: func(c caller) (any, error) { return c.etcd.Grant(c.ctx, 3600) }},
	// The first renewal of a lease is a write; it removes the checkpoint of the grant.
	{name: "KeepAlive", size: 5000, given: "N=500 " + leases,
		kv:   func(c caller) (any, error) { return c.KeepAlive(c.ctx, client.LeaseID(1+c.number%500)) },
		etcd: func(c caller) (any, error) { return c.etcd.KeepAliveOnce(c.ctx, clientv3.LeaseID(1+c.number%500)) }},
	{name: "TimeToLive", size: 1000, given: leases,
		kv:   func(c caller) (any, error) { return c.TimeToLive(c.ctx, client.LeaseID(c.number)) },
		etcd: func(c caller) (any, error) { return c.etcd.TimeToLive(c.ctx, clientv3.LeaseID(c.number)) }},
	{name: "Revoke", size: 1000, given: leases,
		kv:   func(c caller) (any, error) { return c.Revoke(c.ctx, client.LeaseID(c.number)) },
		etcd: func(c caller) (any, error) { return c.etcd.Revoke(c.ctx, clientv3.LeaseID(c.number)) }},
	{name: "LeaseIDs", size: 1000, times: 10, given: leases,
		kv:   func(c caller) (any, error) { return c.LeaseIDs(c.ctx) },
		etcd: func(c caller) (any, error) { return c.etcd.Leases(c.ctx) }},
	{name: "Lock", size: 200, atOnce: true, given: nothing, kv: lock, etcd: lockOnEtcd},
	{name: "Update", size: 200, times: 1, given: nothing, kv: count, etcd: countOnEtcd},
	{name: "Mirror", size: 1000, growth: 100, times: 1, given: keys, kv: mirrorWith(0)},
	{name: "Mirror, changes", size: 1000, growth: 100, times: 1, given: keys, kv: mirrorWith(mirroredChanges)},
}

// allRows returns commandRows and a row for each call. Those that share their keys come first.
func allRows() []row {
	rows := slices.Clone(commandRows)
	for _, c := range calls {
		r := row{kv: "call " + c.name, size: c.size, growth: c.growth, given: c.given}
		if c.etcd != nil {
			r.etcd = "etcd_call " + c.name
		}
		rows = append(rows, r)
	}
	slices.SortStableFunc(rows, func(a, b row) int { return cmp.Compare(a.given, b.given) })
	return rows
}

// caller is what one call needs.
type caller struct {
	*client.Client
	etcd           *clientv3.Client
	ctx            context.Context
	leader         string
	size, revision int64 // $N and $REV
	number         int64 // of this call, from 1
	key            string
	value          []byte
}

// runCall makes the calls of a row, with kv's client or with etcd's.
func runCall(ofEtcd bool, name string) (err error) {
	i := slices.IndexFunc(calls, func(c call) bool { return c.name == name })
	if i < 0 {
		return fmt.Errorf("there is no call %q", name)
	}
	c := caller{ctx: context.Background(), leader: os.Getenv("KV_ADDR"), value: []byte(os.Getenv("VALUE"))}
	if _, err := fmt.Sscan(os.Getenv("N")+" "+os.Getenv("REV"), &c.size, &c.revision); err != nil {
		return err
	}
	do, times, format := calls[i].kv, cmp.Or(int64(calls[i].times), c.size), os.Getenv("KEY_FORMAT")
	if ofEtcd {
		do = calls[i].etcd
		c.etcd, err = dialEtcd(c.leader)
	} else { // it also prepares the rows on etcd
		c.Client, err = client.Dial([]string{c.leader}, client.WithEtcd("", ""), client.WithTimeout(awaitLimit))
	}
	if err != nil {
		return err
	}
	goroutines := 64
	if calls[i].atOnce {
		goroutines = int(times)
	}
	return inParallel(times, goroutines, func(number int64) error {
		c := c
		c.number, c.key = number, keyOf(format, number)
		_, err := do(c)
		return err
	})
}

// inParallel calls do with the numbers from 1 to n, on some goroutines. It returns one of their errors.
func inParallel(n int64, goroutines int, do func(number int64) error) error {
	var last atomic.Int64
	var group errgroup.Group
	for range goroutines {
		group.Go(func() (err error) {
			for number := last.Add(1); number <= n && err == nil; number = last.Add(1) {
				err = do(number)
			}
			return err
		})
	}
	return group.Wait()
}

func readAll[E any](list interface{ All() iter.Seq2[E, error] }, err error) (any, error) {
	if err != nil {
		return nil, err
	}
	for _, err = range list.All() { // an error comes last
	}
	return nil, err
}

// watch receives the puts of all keys.
func watch(c caller) (any, error) {
	w, err := c.Watch(c.ctx, client.Prefix("k/"), client.FromRevision(uint64(c.revision+1)))
	if err != nil {
		return nil, err
	}
	for changes, err := range w.All() {
		c.size -= int64(len(changes.Changes))
		if err != nil || c.size <= 0 {
			return nil, err
		}
	}
	return nil, errWatchEnded
}

var errWatchEnded = errors.New("the watch has ended too soon")

func watchOnEtcd(c caller) (any, error) {
	for changes := range c.etcd.Watch(c.ctx, "k/", clientv3.WithPrefix(), clientv3.WithRev(c.revision+1)) {
		c.size -= int64(len(changes.Events))
		if c.size <= 0 {
			return nil, nil
		}
	}
	return nil, errWatchEnded
}

func create(c caller) (any, error) {
	put := client.OpPut(c.key, c.value)
	return c.Txn(c.ctx, client.Txn{If: []client.Compare{client.Absent(c.key)}, Then: []client.Op{put}})
}

func createOnEtcd(c caller) (any, error) {
	absent := clientv3.Compare(clientv3.CreateRevision(c.key), "=", 0)
	return c.etcd.Txn(c.ctx).If(absent).Then(clientv3.OpPut(c.key, string(c.value))).Commit()
}

// lock takes one lock with a session of its own, and releases it.
func lock(c caller) (any, error) {
	session, err := concurrency.NewSession(c.ctx, c.Client, time.Hour)
	if err != nil {
		return nil, err
	}
	m := concurrency.NewMutex(session, "job")
	return nil, errors.Join(m.Lock(c.ctx), m.Unlock(c.ctx), session.Close(c.ctx))
}

func lockOnEtcd(c caller) (any, error) {
	session, err := etcdsync.NewSession(c.etcd, etcdsync.WithTTL(3600))
	if err != nil {
		return nil, err
	}
	m := etcdsync.NewMutex(session, "job")
	return nil, errors.Join(m.Lock(c.ctx), m.Unlock(c.ctx), session.Close())
}
