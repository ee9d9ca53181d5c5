package server_test

import (
	"context"
	"errors"
	"fmt"
	"net"
	"testing"
	"testing/synctest"
	"time"

	"google.golang.org/grpc"
	"google.golang.org/grpc/credentials/insecure"

	"kv/node/consensus"
	"kv/node/server"
	kvv1 "kv/proto/kv/v1"
	"kv/proto/kverr"
)

// blocking is a backend whose calls wait until release is closed.
type blocking struct {
	echo
	began   chan struct{}
	release chan struct{}
}

func newBlocking() *blocking {
	return &blocking{began: make(chan struct{}, 100), release: make(chan struct{})}
}

func (c *blocking) wait(ctx context.Context) error {
	c.began <- struct{}{}
	select {
	case <-c.release:
		return nil
	case <-ctx.Done():
		return ctx.Err()
	}
}

func (c *blocking) Put(ctx context.Context, _ *kvv1.PutRequest) (*kvv1.PutResponse, error) {
	return &kvv1.PutResponse{}, c.wait(ctx)
}

func (c *blocking) Watch(_ *kvv1.WatchRequest, to grpc.ServerStreamingServer[kvv1.WatchResponse]) error {
	return c.wait(to.Context())
}

func (c *blocking) KeepAliveLease(ctx context.Context, _ *kvv1.KeepAliveLeaseRequest) (*kvv1.KeepAliveLeaseResponse, error) {
	return &kvv1.KeepAliveLeaseResponse{}, c.wait(ctx)
}

// another opens a second connection to the same server.
func another(t *testing.T, cc *grpc.ClientConn) *grpc.ClientConn {
	return connect(t, cc.Target())
}

func connect(t *testing.T, target string) *grpc.ClientConn {
	t.Helper()
	other, err := grpc.NewClient(target, grpc.WithTransportCredentials(insecure.NewCredentials()))
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { other.Close() })
	return other
}

// hold starts a Put, and returns once the backend has it. ended gets the result.
func (c *blocking) hold(t *testing.T, cc *grpc.ClientConn, value int) (ended chan error) {
	t.Helper()
	ended = make(chan error, 1)
	ctx := newContext(t)
	go func() {
		_, err := kvv1.NewKVClient(cc).Put(ctx, &kvv1.PutRequest{Key: []byte("k"), Value: make([]byte, value)})
		ended <- err
	}()
	select {
	case <-c.began:
	case err := <-ended:
		t.Fatalf("the put was refused: %v", err)
	}
	return ended
}

// refused sends a Put that must not reach the backend.
func refused(t *testing.T, cc *grpc.ClientConn, value int) {
	t.Helper()
	_, err := kvv1.NewKVClient(cc).Put(newContext(t), &kvv1.PutRequest{Key: []byte("k"), Value: make([]byte, value)})
	e := kverr.FromStatus(err)
	if !errors.Is(e, kverr.ErrOverloaded) || e.Outcome != kverr.NotDone || e.RetryAfter < 20*time.Millisecond || e.RetryAfter > 50*time.Millisecond {
		t.Fatalf("a put above the limit: %v, %v", err, e)
	}
}

func TestLimitOfRequests(t *testing.T) {
	t.Parallel()
	b := newBlocking()
	_, cc := newServer(t, config{Backend: b, Admission: server.NewAdmission(server.Bounds{Requests: 3, ConnRequests: 2}, nil)})
	other := another(t, cc)
	ended := []chan error{b.hold(t, cc, 1), b.hold(t, cc, 1)}
	refused(t, cc, 1) // the connection is full
	ended = append(ended, b.hold(t, other, 1))
	refused(t, other, 1) // the node is full
	if e := send(newContext(t), cc, "/kv.v1.Cluster/Status", &kvv1.StatusRequest{}); e.Error() != "Status" {
		t.Errorf("the status of an overloaded member: %v", e)
	}
	close(b.release)
	for _, e := range ended {
		if err := <-e; err != nil {
			t.Errorf("an accepted put: %v", err)
		}
	}
	<-b.hold(t, cc, 1) // below the limit again
}

func TestLimitOfBytes(t *testing.T) {
	t.Parallel()
	b := newBlocking()
	_, cc := newServer(t, config{Backend: b, Admission: server.NewAdmission(server.Bounds{Bytes: 3000, ConnBytes: 2000}, nil)})
	other := another(t, cc)
	b.hold(t, cc, 1000)
	refused(t, cc, 1000)
	b.hold(t, cc, 500)
	b.hold(t, other, 1000)
	refused(t, other, 700)
	close(b.release)
}

// A request above the limit is served if there are no others.
func TestRequestAboveLimit(t *testing.T) {
	t.Parallel()
	b := newBlocking()
	_, cc := newServer(t, config{Backend: b, Admission: server.NewAdmission(server.Bounds{ConnBytes: 100}, nil)})
	ended := b.hold(t, cc, 1000)
	refused(t, cc, 1)
	close(b.release)
	if err := <-ended; err != nil {
		t.Error(err)
	}
}

// Watches do not count as requests and have a limit of their own. Keep-alives of leases are accepted when
// puts are not.
func TestWatchesAndKeepAlivesUnderLoad(t *testing.T) {
	t.Parallel()
	b := newBlocking()
	_, cc := newServer(t, config{Backend: b, Admission: server.NewAdmission(server.Bounds{ConnRequests: 1}, nil)})
	ctx := newContext(t)
	if _, err := kvv1.NewKVClient(cc).Watch(ctx, &kvv1.WatchRequest{}); err != nil {
		t.Fatal(err)
	}
	<-b.began
	if e := send(ctx, cc, "/kv.v1.KV/Watch", &kvv1.WatchRequest{}); !errors.Is(e, kverr.ErrOverloaded) {
		t.Errorf("a second watch: %v", e)
	}
	b.hold(t, cc, 1)
	refused(t, cc, 1)
	kept := make(chan error, 1)
	go func() {
		_, err := kvv1.NewLeasesClient(cc).KeepAliveLease(ctx, &kvv1.KeepAliveLeaseRequest{Lease: 1})
		kept <- err
	}()
	<-b.began
	close(b.release)
	if err := <-kept; err != nil {
		t.Errorf("keep alive: %v", err)
	}
}

// raftPort serves the calls that other members forward to a server.
func raftPort(t *testing.T, s *server.Server) *grpc.ClientConn {
	t.Helper()
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	port := grpc.NewServer()
	s.RegisterForwarded(port)
	go port.Serve(l)
	t.Cleanup(port.Stop)
	return connect(t, "passthrough:///"+l.Addr().String())
}

func TestPortsShareLimits(t *testing.T) {
	t.Parallel()
	b := newBlocking()
	s, clients := newServer(t, config{Backend: b, Admission: server.NewAdmission(server.Bounds{Requests: 2}, nil)})
	members := raftPort(t, s)
	ended := []chan error{b.hold(t, clients, 1), b.hold(t, members, 1)}
	refused(t, clients, 1)
	refused(t, members, 1)
	close(b.release)
	if err := errors.Join(<-ended[0], <-ended[1]); err != nil {
		t.Error(err)
	}
}

// The bytes of watches do not count either: a watch may be open for days, and a request above the limit
// would never be the only one.
func TestBytesOfWatches(t *testing.T) {
	t.Parallel()
	b := newBlocking()
	_, cc := newServer(t, config{Backend: b, Admission: server.NewAdmission(server.Bounds{ConnBytes: 1000}, nil)})
	ctx := newContext(t)
	watch := &kvv1.WatchRequest{Key: make([]byte, 600)}
	if _, err := kvv1.NewKVClient(cc).Watch(ctx, watch); err != nil {
		t.Fatal(err)
	}
	<-b.began
	if e := send(ctx, cc, "/kv.v1.KV/Watch", watch); !errors.Is(e, kverr.ErrOverloaded) {
		t.Errorf("a second watch: %v", e)
	}
	ended := b.hold(t, cc, 2000)
	close(b.release)
	if err := <-ended; err != nil {
		t.Error(err)
	}
}

// A transaction of many small parts counts by its memory, not by its size.
func TestDenseRequests(t *testing.T) {
	t.Parallel()
	m, cfg, held := holding()
	_, stream := openStream(t, config{KV: cfg, Admission: server.NewAdmission(server.Bounds{ConnBytes: 30_000}, nil)})
	dense := &kvv1.Call_Txn{Txn: txn()}
	for i := range 100 {
		dense.Txn.Failure = append(dense.Txn.Failure, putOp(fmt.Sprint(i), 0))
	}
	sendCalls(t, stream, &kvv1.Call{Id: 1, Request: dense}, &kvv1.Call{Id: 2, Request: dense})
	if e := failure(answers(t, stream, 1)[2]); !errors.Is(e, kverr.ErrOverloaded) {
		t.Errorf("a second one of %d bytes: %v", dense.Txn.SizeVT(), e)
	}
	m.apply(<-held)
}

// Writes with large results take turns, also if their clients give up. Other writes do not wait for them.
func TestScansWaitForEachOther(t *testing.T) {
	t.Parallel()
	m, held := newMember(), make(chan *consensus.Batch, 100)
	cfg := m.config()
	for i := range 128 {
		put(newContext(t), t, server.NewKV(*cfg, new(server.Gate)), fmt.Sprint(i), "")
	}
	cfg.Propose = func(b *consensus.Batch) { held <- b }
	_, stream := openStream(t, config{KV: cfg})
	const fit = 63 // each may return 4 MiB
	scan := &kvv1.Call_Txn{Txn: &kvv1.TxnRequest{Success: []*kvv1.RequestOp{putOp("k", 0), listOp("", "")}}}
	var proposed []*consensus.Batch
	for id := range uint64(fit) {
		sendCalls(t, stream, &kvv1.Call{Id: id + 1, Request: scan})
		proposed = append(proposed, <-held)
		sendCalls(t, stream, &kvv1.Call{Id: id + 1, Request: &kvv1.Call_Cancel{Cancel: true}})
	}
	sendCalls(t, stream, &kvv1.Call{Id: 100, TimeoutMs: 50, Request: scan})
	if e := failure(answers(t, stream, 1)[100]); !errors.Is(e, kverr.ErrTimeout) || len(held) > 0 {
		t.Fatalf("one too many: %v, %d are proposed", e, len(held))
	}
	sendCalls(t, stream, &kvv1.Call{Id: 101, Request: scan}, putCall(102, "other"))
	m.apply(<-held)
	if a := answers(t, stream, 1)[102]; a.GetPut() == nil {
		t.Fatalf("a put: %v", a)
	}
	m.apply(proposed[0])
	m.apply(<-held)
	if a := answers(t, stream, 1)[101]; a.GetTxn() == nil {
		t.Errorf("after another has ended: %v", a)
	}
}

func TestListsDoNotWaitBehindQuestionsAboutThePast(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		gate := new(server.Gate)
		gate.Limits.MaxKeyBytes = 1 << 20 // so that few keys make a large estimate
		kv := server.NewKV(*newMember().config(), gate)
		for i := range 10 {
			put(t.Context(), t, kv, fmt.Sprint(i), "")
		}
		for range 200 { // none of them ends
			go server.BeginScan(kv, t.Context(), new(kvv1.ChangesRequest))
		}
		synctest.Wait()
		ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
		defer cancel()
		if _, err := server.BeginScan(kv, ctx, new(kvv1.ListRequest)); err != nil {
			t.Errorf("a list of 10 keys: %v", err)
		}
	})
}
