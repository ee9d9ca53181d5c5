package main

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"math/rand/v2"
	"net/http"
	"sync/atomic"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	clientv3 "go.etcd.io/etcd/client/v3"
	"google.golang.org/grpc"

	"kv/repl/load"
)

// workload is what programs for etcd do.
type workload struct {
	name       string
	clients    int
	atLeader   bool    // otherwise the clients use all members
	rate       float64 // operations a second; 0 for as many as the clients can make
	keys       int
	valueBytes int
	preload    bool // all keys are put first
	// open returns the operation of the clients for one run. What it starts must end with ctx.
	open func(ctx context.Context, c *clients) (load.Target, error)
}

var workloads = []workload{
	{name: "keepalive", clients: 64, keys: 2000, open: renewals},
	{name: "rewatch", clients: 16, keys: 10_000, open: shortWatches},
	{name: "put-500", clients: 256, rate: 500, keys: 10_000, valueBytes: 256, open: plain},
	{name: "get-500", clients: 256, rate: 500, keys: 10_000, valueBytes: 256, preload: true, open: plain},
	{name: "json-range", clients: 4, atLeader: true, keys: 1000, valueBytes: 1000, preload: true, open: jsonRanges},
	{name: "kubernetes", clients: 32, keys: 3000, valueBytes: 6000, preload: true, open: kubernetes},
	{name: "put-100k", clients: 8, atLeader: true, keys: 10_000, valueBytes: 100_000, open: plain},
	{name: "put", clients: 256, atLeader: true, keys: 10_000, valueBytes: 256, open: plain},
	{name: "get", clients: 256, atLeader: true, keys: 10_000, valueBytes: 256, preload: true, open: plain},
}

func workloadNames() (names []string) {
	for _, w := range workloads {
		names = append(names, w.name)
	}
	return names
}

// plain makes linearizable gets if the keys are preloaded, and otherwise puts.
func plain(_ context.Context, c *clients) (load.Target, error) {
	return func(ctx context.Context, op load.Op) (bool, error) { return etcdTarget{c.of(op)}.do(ctx, op) }, nil
}

// renewals renews a lease for each key, in turn. Each client has a stream.
func renewals(ctx context.Context, c *clients) (load.Target, error) {
	const ttl = 3600
	var streams []pb.Lease_LeaseKeepAliveClient
	for i := range c.clients {
		stream, err := pb.NewLeaseClient(c.of(load.Op{Client: i}).ActiveConnection()).LeaseKeepAlive(ctx)
		if err != nil {
			return nil, err
		}
		streams = append(streams, stream)
	}
	var count atomic.Int64
	renew := func(ctx context.Context, op load.Op) (bool, error) {
		id := 1 + count.Add(1)%int64(c.keys)
		if err := streams[op.Client].Send(&pb.LeaseKeepAliveRequest{ID: id}); err != nil {
			return false, err
		}
		resp, err := streams[op.Client].Recv()
		if err == nil && resp.TTL == 0 {
			leases := pb.NewLeaseClient(c.of(op).ActiveConnection())
			_, err = leases.LeaseGrant(ctx, &pb.LeaseGrantRequest{ID: id, TTL: ttl})
		}
		return false, err
	}
	// The first renewal is not measured. It grants the lease, or removes the checkpoint that kv writes for an idle one.
	return renew, c.forEachKey(ctx, renew)
}

// shortWatches creates a watch, and cancels it once it is confirmed.
func shortWatches(ctx context.Context, c *clients) (load.Target, error) {
	for _, conn := range c.conns {
		conn.Watch(ctx, "keeps the stream open")
	}
	return func(ctx context.Context, op load.Op) (bool, error) {
		ctx, cancel := context.WithTimeout(ctx, opTimeout)
		defer cancel()
		created := <-c.of(op).Watch(ctx, op.Key, clientv3.WithCreatedNotify())
		if !created.Created {
			return false, errors.Join(errors.New("the watch was not created"), created.Err())
		}
		return false, created.Err()
	}, nil
}

// jsonRanges reads all keys in one response over HTTP.
func jsonRanges(ctx context.Context, c *clients) (load.Target, error) {
	transport := &http.Transport{TLSClientConfig: c.cluster.tls, MaxIdleConnsPerHost: c.clients}
	context.AfterFunc(ctx, transport.CloseIdleConnections)
	web := &http.Client{Transport: transport, Timeout: opTimeout}
	end := clientv3.GetPrefixRangeEnd(keyPrefix)
	body, err := json.Marshal(map[string][]byte{"key": []byte(keyPrefix), "range_end": []byte(end)})
	return func(context.Context, load.Op) (bool, error) {
		resp, err := web.Post(c.cluster.url(c.endpoints[0])+"/v3/kv/range", "application/json", bytes.NewReader(body))
		if err != nil {
			return false, err
		}
		defer resp.Body.Close()
		n, err := io.Copy(io.Discard, resp.Body)
		if err == nil && (resp.StatusCode != http.StatusOK || n < int64(c.keys*c.valueBytes)) {
			err = fmt.Errorf("the response has status %d and %d bytes", resp.StatusCode, n)
		}
		return false, err
	}, err
}

// kubernetes reads an object and replaces it with one of 2 to 10 kB, if it is unchanged. An API server at each member
// watches all objects. Every 500th operation also lists a quarter of them, and every 1500th compacts the history.
func kubernetes(ctx context.Context, c *clients) (load.Target, error) {
	for _, endpoint := range c.endpoints {
		if err := watchAll(ctx, c.cluster, endpoint); err != nil {
			return nil, err
		}
	}
	object := make([]byte, 10_000)
	rand.NewChaCha8([32]byte{}).Read(object)
	var count, compactable atomic.Int64
	return func(ctx context.Context, op load.Op) (bool, error) {
		ctx, cancel := context.WithTimeout(ctx, opTimeout)
		defer cancel()
		conn := c.of(op)
		revision, err := update(ctx, conn, op.Key, string(object[:2000+rand.IntN(8000)]))
		switch n := count.Add(1); {
		case err != nil:
		case n%500 == 250:
			err = list(ctx, conn, c.keys/4)
		case n%1500 == 0:
			if before := compactable.Swap(revision); before > 0 {
				_, err = conn.Compact(ctx, before)
			}
		}
		return false, err
	}, nil
}

// update reads a key and replaces its value if it is unchanged. It returns the revision of the store.
func update(ctx context.Context, conn *clientv3.Client, key, value string) (int64, error) {
	old, err := conn.Get(ctx, key)
	if err != nil {
		return 0, err
	}
	if len(old.Kvs) == 0 {
		return 0, fmt.Errorf("key %q is missing", key)
	}
	unchanged := clientv3.Compare(clientv3.ModRevision(key), "=", old.Kvs[0].ModRevision)
	resp, err := conn.Txn(ctx).If(unchanged).Then(clientv3.OpPut(key, value)).Else(clientv3.OpGet(key)).Commit()
	if err != nil {
		return 0, err
	}
	return resp.Header.Revision, nil
}

// list reads the first keys in pages of 500, all at one revision.
func list(ctx context.Context, conn *clientv3.Client, keys int) error {
	for from, revision := keyPrefix, int64(0); keys > 0; keys -= 500 {
		limit := clientv3.WithLimit(int64(min(keys, 500)))
		page, err := conn.Get(ctx, from, clientv3.WithFromKey(), limit, clientv3.WithRev(revision))
		if err != nil || !page.More {
			return err
		}
		from = string(page.Kvs[len(page.Kvs)-1].Key) + "\x00"
		if revision == 0 {
			revision = page.Header.Revision
		}
	}
	return nil
}

// watchAll receives all changes at a member, with the previous values, until ctx ends.
func watchAll(ctx context.Context, c *system, endpoint string) error {
	conn, err := c.dial(endpoint)
	if err != nil {
		return err
	}
	context.AfterFunc(ctx, func() { conn.Close() })
	stream, err := pb.NewWatchClient(conn.ActiveConnection()).Watch(ctx, grpc.MaxCallRecvMsgSize(1<<30))
	if err != nil {
		return err
	}
	all := &pb.WatchCreateRequest{Key: []byte{0}, RangeEnd: []byte{0}, PrevKv: true, ProgressNotify: true}
	create := &pb.WatchRequest_CreateRequest{CreateRequest: all}
	if err := stream.Send(&pb.WatchRequest{RequestUnion: create}); err != nil {
		return err
	}
	go func() {
		resp, err := stream.Recv()
		for err == nil && !resp.Canceled {
			resp, err = stream.Recv()
		}
		if ctx.Err() == nil {
			say("%s: a watch has ended, so this run is too cheap: %v %v", c.name, resp, err)
		}
	}()
	return nil
}
