package main

import (
	"bytes"
	"context"
	"flag"
	"fmt"
	"math/rand/v2"
	"net/url"
	"regexp"
	"testing"
	"time"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"go.etcd.io/etcd/api/v3/mvccpb"
	"go.etcd.io/etcd/server/v3/embed"
	"google.golang.org/grpc"
	"google.golang.org/protobuf/proto"

	"kv/node/playground"
)

var (
	seed     = flag.Uint64("seed", 1, "seed of the requests of TestSameAnswers")
	requests = flag.Int("requests", 3000, "number of requests of TestSameAnswers")
)

// leaseWithoutValue finds the leases in a response to keys_only. kv and etcd 3.6 have them, etcd 3.7 mostly not.
var leaseWithoutValue = regexp.MustCompile(`(version:\d+) +lease:-?\d+`)

// TestSameAnswers sends the same random requests to etcd and to kv. Responses, errors and events must be equal.
func TestSameAnswers(t *testing.T) {
	t.Logf("-seed %d", *seed)
	ctx, cancel := context.WithTimeout(t.Context(), 5*time.Minute)
	defer cancel()
	conns := startBoth(ctx, t)
	var watches [2]pb.Watch_WatchClient
	for i, c := range conns {
		watches[i] = must(pb.NewWatchClient(c).Watch(ctx))
		all := &pb.WatchCreateRequest{RangeEnd: []byte{0}, PrevKv: true}
		_ = watches[i].Send(&pb.WatchRequest{RequestUnion: &pb.WatchRequest_CreateRequest{CreateRequest: all}})
		must(watches[i].Recv())
	}
	g := &generator{Rand: rand.New(rand.NewPCG(*seed, 0)), revision: 1}
	for range *requests {
		method, req, resp := g.request()
		before := g.revision
		var answers [2]string
		for i, c := range conns {
			if err := c.Invoke(ctx, method, req, resp); err != nil {
				answers[i] = err.Error()
				continue
			}
			h := resp.GetHeader()
			h.ClusterId, h.MemberId, h.RaftTerm, g.revision = 0, 0, 0, h.GetRevision()
			var events []*mvccpb.Event
			if h.GetRevision() > before {
				events = must(watches[i].Recv()).GetEvents()
			}
			answers[i] = leaseWithoutValue.ReplaceAllString(fmt.Sprint(resp, events), "$1")
		}
		if answers[0] != answers[1] {
			t.Fatalf("%s %v\netcd: %s\nkv:   %s", method, req, answers[0], answers[1])
		}
	}
	if g.revision < int64(*requests/10) {
		t.Errorf("only %d requests changed something", g.revision)
	}
}

func must[T any](v T, err error) T {
	if err != nil {
		panic(err)
	}
	return v
}

// startBoth returns connections to a member of etcd and to one of kv.
func startBoth(ctx context.Context, t *testing.T) (conns []*grpc.ClientConn) {
	ports := must(freePorts(2))
	client, peer := url.URL{Scheme: "http", Host: loopback(ports[0])}, url.URL{Scheme: "http", Host: loopback(ports[1])}
	cfg := embed.NewConfig()
	cfg.Dir, cfg.LogLevel = t.TempDir(), "error"
	cfg.ListenClientUrls, cfg.AdvertiseClientUrls = []url.URL{client}, []url.URL{client}
	cfg.ListenPeerUrls, cfg.AdvertisePeerUrls = []url.URL{peer}, []url.URL{peer}
	cfg.InitialCluster = cfg.InitialClusterFromName(cfg.Name)
	etcd := must(embed.StartEtcd(cfg))
	t.Cleanup(etcd.Close)
	<-etcd.Server.ReadyNotify()
	kv := must(playground.Open(ctx, playground.Config{Nodes: 1, FreePorts: true}))
	t.Cleanup(func() { kv.Close() })
	for _, endpoint := range []string{client.Host, kv.Addresses()[0]} {
		c := must(dialEtcd(endpoint))
		t.Cleanup(func() { c.Close() })
		conns = append(conns, c.ActiveConnection())
	}
	return conns
}

// generator makes requests about few keys and leases, so that they meet often.
type generator struct {
	*rand.Rand
	revision, compacted int64 // of the store
}

type response interface {
	proto.Message
	GetHeader() *pb.ResponseHeader
}

func (g *generator) request() (string, proto.Message, response) {
	switch n := g.IntN(40); {
	case n < 10:
		return pb.KV_Put_FullMethodName, g.put(), new(pb.PutResponse)
	case n < 20:
		return pb.KV_Range_FullMethodName, g.get(), new(pb.RangeResponse)
	case n < 22:
		return pb.KV_DeleteRange_FullMethodName, g.delete(), new(pb.DeleteRangeResponse)
	case n < 36:
		return pb.KV_Txn_FullMethodName, g.txn(2), new(pb.TxnResponse)
	case n < 37:
		revision := max(g.recent(), 2)
		if revision <= g.revision {
			g.compacted = max(g.compacted, revision)
		}
		return pb.KV_Compact_FullMethodName, &pb.CompactionRequest{Revision: revision}, new(pb.CompactionResponse)
	case n < 39:
		return pb.Lease_LeaseGrant_FullMethodName, &pb.LeaseGrantRequest{ID: g.lease(), TTL: 3600}, new(pb.LeaseGrantResponse)
	default:
		return pb.Lease_LeaseRevoke_FullMethodName, &pb.LeaseRevokeRequest{ID: g.lease()}, new(pb.LeaseRevokeResponse)
	}
}

func (g *generator) oneIn(n int) bool { return g.IntN(n) == 0 }
func (g *generator) letter() []byte   { return []byte{'a' + byte(g.IntN(8))} }
func (g *generator) recent() int64    { return g.revision + 1 - g.Int64N(12) }
func (g *generator) lease() int64     { return []int64{1, 2, -7}[g.IntN(3)] }
func (g *generator) end() []byte      { return [][]byte{nil, nil, {0}, g.letter()}[g.IntN(4)] }

// rarely returns n or, mostly, 0.
func (g *generator) rarely(n int64) int64 {
	if g.oneIn(6) {
		return n
	}
	return 0
}

func (g *generator) put() *pb.PutRequest {
	r := &pb.PutRequest{Key: g.letter(), PrevKv: g.oneIn(2), IgnoreValue: g.oneIn(12), IgnoreLease: g.oneIn(12)}
	if !r.IgnoreValue {
		r.Value = g.letter()
	}
	if !r.IgnoreLease {
		r.Lease = g.rarely(g.lease())
	}
	return r
}

func (g *generator) get() *pb.RangeRequest {
	r := &pb.RangeRequest{
		Key: g.letter(), RangeEnd: g.end(), Limit: g.Int64N(4) - 1, Revision: g.rarely(max(g.recent(), 0)),
		KeysOnly: g.oneIn(6), CountOnly: g.oneIn(8), Serializable: g.oneIn(2),
		MinModRevision: g.rarely(g.recent()), MaxModRevision: g.rarely(g.recent()),
		MinCreateRevision: g.rarely(g.recent()), MaxCreateRevision: g.rarely(g.recent()),
	}
	// Without an order, etcd applies the limit before it sorts by a target; kv sorts first.
	if r.SortOrder = pb.RangeRequest_SortOrder(g.IntN(3)); r.SortOrder != pb.RangeRequest_NONE || r.Limit == 0 {
		r.SortTarget = pb.RangeRequest_SortTarget(g.IntN(5))
	}
	return r
}

func (g *generator) delete() *pb.DeleteRangeRequest {
	return &pb.DeleteRangeRequest{Key: g.letter(), RangeEnd: g.end(), PrevKv: g.oneIn(2)}
}

func (g *generator) txn(depth int) *pb.TxnRequest {
	r := &pb.TxnRequest{Success: g.operations(depth), Failure: g.operations(depth)}
	for range g.IntN(3) {
		c := []*pb.Compare{
			{Target: pb.Compare_VERSION, TargetUnion: &pb.Compare_Version{Version: g.Int64N(4) - 1}},
			{Target: pb.Compare_CREATE, TargetUnion: &pb.Compare_CreateRevision{CreateRevision: g.rarely(g.recent())}},
			{Target: pb.Compare_MOD, TargetUnion: &pb.Compare_ModRevision{ModRevision: g.recent()}},
			{Target: pb.Compare_VALUE, TargetUnion: &pb.Compare_Value{Value: g.letter()}},
			{Target: pb.Compare_LEASE, TargetUnion: &pb.Compare_Lease{Lease: g.rarely(g.lease())}},
		}[g.IntN(5)]
		c.Key, c.RangeEnd, c.Result = g.letter(), g.end(), pb.Compare_CompareResult(g.IntN(4))
		if c.Target == pb.Compare_LEASE && c.Result != pb.Compare_NOT_EQUAL { // kv orders negative IDs last
			c.Result = pb.Compare_EQUAL
		}
		r.Compare = append(r.Compare, c)
	}
	return r
}

// operations avoids what kv answers differently on purpose; see examples/etcd/README.md.
func (g *generator) operations(depth int) (ops []*pb.RequestOp) {
	for range g.IntN(4) {
		op := new(pb.RequestOp)
		switch n := g.IntN(8); {
		case n == 0 && depth > 0:
			op.Request = &pb.RequestOp_RequestTxn{RequestTxn: g.txn(depth - 1)}
			depth = 0 // etcd misses some duplicate keys between two nested transactions
		case n == 1:
			r := g.delete()
			r.RangeEnd = bytes.ReplaceAll(r.RangeEnd, []byte{0}, []byte("z")) // and those in a range without an end
			op.Request = &pb.RequestOp_RequestDeleteRange{RequestDeleteRange: r}
		case n < 5:
			op.Request = &pb.RequestOp_RequestPut{RequestPut: g.put()}
		default:
			r := g.get()
			if r.Revision == g.compacted-1 {
				r.Revision = 0
			}
			op.Request = &pb.RequestOp_RequestRange{RequestRange: r}
		}
		ops = append(ops, op)
	}
	return ops
}
