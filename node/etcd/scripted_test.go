package etcd_test

import (
	"context"
	"log/slog"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/hashicorp/raft"

	"kv/node/connlimit"
	"kv/node/consensus"
	"kv/node/etcd"
	"kv/node/fsm"
	"kv/node/lease"
	"kv/node/nodetest/testsched"
	"kv/node/server"
	"kv/node/watch"
	kvv1 "kv/proto/kv/v1"
)

// scripted is a client of a member that has the real server, state machine and watches, but no Raft. A test can act
// between two steps of one call, where no fault of a playground can stop a member. Leases never expire.
type scripted struct {
	etcdClient
	machine *fsm.Machine
	hub     *watch.Hub

	// Each function in these channels runs once: in place of the next write, before the member starts its next watch
	// for a lock or an election, and before it makes its next header.
	nextWrite             chan func(apply func()) error
	nextWatch, nextHeader chan func()
	// An error in nextListError ends the next list, after its pages.
	nextListError chan error
	// Each value in nextRead is the result of one quorum round for a read. Without one, the round succeeds.
	nextRead chan error
	// While watchesLag is set, the watches are not told of writes.
	watchesLag atomic.Bool

	mu    sync.Mutex
	index uint64 // guarded by mu; of the last log entry
}

// withScripted runs a test in virtual time. The leases 1, 2 and 3 exist.
func withScripted(t *testing.T, test func(t *testing.T, c *scripted)) {
	testsched.Virtual(t, func(t *testing.T) {
		c := &scripted{
			machine:       fsm.New(fsm.Options{}),
			nextWrite:     make(chan func(func()) error, 2),
			nextWatch:     make(chan func(), 1),
			nextListError: make(chan error, 1),
			nextRead:      make(chan error, 2),
			nextHeader:    make(chan func(), 1),
		}
		c.hub = watch.NewHub(watch.Config{
			Machine: c.machine, Header: c.header,
			Fresh: func() bool { return true }, Lags: func() bool { return false },
		})
		go c.hub.Run(t.Context())
		c.etcdClient = connectTo(t, c.serve(t), nil)
		c.grant(1, 2, 3)
		test(t, c)
	})
}

// serve starts the server, and returns its address.
func (c *scripted) serve(t *testing.T) string {
	gate := &server.Gate{
		ClusterID:   func() string { return "" },
		Leads:       func() bool { return true },
		WriteFailed: func(error) {},
		Limits:      server.DefaultLimits,
		Admission:   server.NewAdmission(server.Bounds{}, nil),
		Logger:      slog.Default(),
	}
	kv := server.NewKV(server.KVConfig{
		Machine:        c.machine,
		Propose:        c.propose,
		Header:         c.header,
		AwaitReadIndex: c.awaitReadIndex,
		Watch: func(ctx context.Context, req *kvv1.WatchRequest, send func(*kvv1.WatchResponse) error) error {
			runNext(c.nextWatch)
			return c.hub.Serve(ctx, req, send)
		},
	}, gate)
	implementation := func() (any, error) { return services{KV: kv, script: c}, nil }
	s := server.New(gate, []server.Service{
		{Desc: &kvv1.KV_ServiceDesc, Implementation: implementation},
		{Desc: &kvv1.Leases_ServiceDesc, Implementation: implementation},
	}, connlimit.Limits{})
	member := func() (etcd.Member, error) { return etcd.Member{KVConfig: &kv.KVConfig, Watches: c.hub}, nil }
	etcd.Register(etcd.Config{Server: s, Member: member, ElectionTimeout: time.Second})

	listener := must(testsched.TCP(t).Listen("127.0.0.1:0"))
	go func() { _ = s.Serve(listener) }() // if it fails, so do the calls
	t.Cleanup(func() { must(0, s.Shutdown(context.Background())) })
	return listener.Addr().String()
}

// services are KV and Leases. The Lessor is nil: leases can only be granted and revoked.
type services struct {
	*server.KV
	*lease.Lessor
	script *scripted
}

func (s services) List(req *kvv1.ListRequest, to kvv1.KV_ListServer) error {
	err := s.KV.List(req, to)
	select {
	case err = <-s.script.nextListError:
	default:
	}
	return err
}

func (c *scripted) awaitReadIndex(context.Context) error {
	select {
	case err := <-c.nextRead:
		return err
	default:
		return nil
	}
}

func runNext(functions chan func()) {
	select {
	case run := <-functions:
		run()
	default:
	}
}

func (c *scripted) header(revision uint64) *kvv1.Header {
	runNext(c.nextHeader)
	return &kvv1.Header{Revision: revision}
}

// propose executes a batch. Those of etcd's API have one write.
func (c *scripted) propose(b *consensus.Batch) {
	if !b.Claim(0) {
		b.Done(nil, context.Canceled)
		return
	}
	var results []fsm.Result
	var err error
	select {
	case instead := <-c.nextWrite:
		err = instead(func() { results = c.apply(b.Data) })
	default:
		results = c.apply(b.Data)
	}
	b.Done(results, err)
}

func (c *scripted) apply(data []byte) []fsm.Result {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.index++
	results := c.machine.Apply(&raft.Log{Index: c.index, Term: 1, Data: data}).([]fsm.Result)
	if !c.watchesLag.Load() {
		c.hub.Publish()
	}
	return results
}
