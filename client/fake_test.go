package client_test

import (
	"context"
	"net"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"google.golang.org/grpc"
	"google.golang.org/protobuf/proto"

	"kv/client/internal/worldtest"
	"kv/node/nodetest/testsched"
	kvv1 "kv/proto/kv/v1"
	"kv/proto/kverr"
)

// member is a scripted kv node on a real port. A nil script means that it leads.
type member struct {
	kvv1.UnimplementedKVServer
	kvv1.UnimplementedLeasesServer
	kvv1.UnimplementedClusterServer
	name    string
	address string
	cluster string // its id
	server  *grpc.Server
	served  chan error

	puts, gets, asked           atomic.Int64 // calls that reached a handler
	streams, messages, canceled atomic.Int64 // of streams

	mu      sync.Mutex // guards what follows
	conns   []net.Conn
	put     func(ctx context.Context) (*kvv1.PutResponse, error)
	get     func(ctx context.Context) (*kvv1.GetResponse, error)
	list    func(stream grpc.ServerStreamingServer[kvv1.ListResponse]) error
	members func() (*kvv1.MembersResponse, error)
	status  func() (*kvv1.StatusResponse, error)
	history func(req *kvv1.HistoryRequest, stream grpc.ServerStreamingServer[kvv1.HistoryResponse]) error
	watch   func(req *kvv1.WatchRequest, stream grpc.ServerStreamingServer[kvv1.WatchResponse]) error
	stream  func(stream grpc.BidiStreamingServer[kvv1.StreamRequest, kvv1.StreamResponse]) error
	// hook is around every unary request; it may answer itself.
	hook func(ctx context.Context, req any, handle func() (any, error)) (any, error)
	// store answers puts, gets and watches without a script. Most tests have none.
	store *store
	// listed is the last request for a List.
	listed *kvv1.ListRequest
}

func newMember(t testing.TB, name string) *member {
	t.Helper()
	return newMemberAt(t, name, "127.0.0.1:0")
}

// newMemberAt is a member that listens on an address, as after a restart.
func newMemberAt(t testing.TB, name, address string) *member {
	t.Helper()
	l, err := testsched.TCP(t).Listen(address)
	if err != nil {
		t.Fatal(err)
	}
	return newMemberOn(t, name, l.Addr().String(), l)
}

// newMemberOn is a member that serves a listener.
func newMemberOn(t testing.TB, name, address string, l net.Listener) *member {
	t.Helper()
	m := &member{name: name, address: address, cluster: "c", served: make(chan error, 1)}
	m.server = grpc.NewServer(grpc.UnaryInterceptor(m.unary))
	kvv1.RegisterKVServer(m.server, m)
	kvv1.RegisterLeasesServer(m.server, m)
	kvv1.RegisterClusterServer(m.server, m)
	go func() { m.served <- m.server.Serve(cutListener{l, m}) }()
	t.Cleanup(m.stop)
	return m
}

func (m *member) stop() {
	m.server.Stop()
	select {
	case err := <-m.served:
		m.served <- err
	case <-time.After(10 * time.Second):
		panic("the fake member does not stop")
	}
}

// script changes the member's behaviour while it runs.
func (m *member) script(f func(m *member)) {
	m.mu.Lock()
	defer m.mu.Unlock()
	f(m)
}

// cut breaks all connections, without a word.
func (m *member) cut() {
	m.mu.Lock()
	defer m.mu.Unlock()
	for _, c := range m.conns {
		c.Close()
	}
	m.conns = nil
}

type cutListener struct {
	net.Listener
	m *member
}

func (l cutListener) Accept() (net.Conn, error) {
	c, err := l.Listener.Accept()
	if err == nil {
		l.m.script(func(m *member) { m.conns = append(m.conns, c) })
	}
	return c, err
}

func (m *member) header() *kvv1.Header {
	return &kvv1.Header{ClusterId: m.cluster, Member: m.name, Term: 1, Leader: &kvv1.Leader{Name: m.name, Address: m.address, Term: 1}}
}

// unary lets the hook at the request.
func (m *member) unary(ctx context.Context, req any, _ *grpc.UnaryServerInfo, handler grpc.UnaryHandler) (any, error) {
	m.mu.Lock()
	hook := m.hook
	m.mu.Unlock()
	if hook == nil {
		return handler(ctx, req)
	}
	resp, err := hook(ctx, req, func() (any, error) { return handler(ctx, req) })
	return resp, kverr.ToStatus(err)
}

func (m *member) Put(ctx context.Context, r *kvv1.PutRequest) (*kvv1.PutResponse, error) {
	m.puts.Add(1)
	m.mu.Lock()
	f, st := m.put, m.store
	m.mu.Unlock()
	if f == nil && st != nil {
		return st.put(m, r)
	}
	if f == nil {
		return &kvv1.PutResponse{Header: m.header()}, nil
	}
	resp, err := f(ctx)
	return resp, kverr.ToStatus(err)
}

func (m *member) Get(ctx context.Context, r *kvv1.GetRequest) (*kvv1.GetResponse, error) {
	m.gets.Add(1)
	m.mu.Lock()
	f, st := m.get, m.store
	m.mu.Unlock()
	if f == nil && st != nil {
		return st.get(m, r)
	}
	if f == nil {
		return &kvv1.GetResponse{Header: m.header(), Kv: &kvv1.KeyValue{Key: r.Key, Value: []byte(m.name), ModRevision: 1}}, nil
	}
	resp, err := f(ctx)
	return resp, kverr.ToStatus(err)
}

func (m *member) List(r *kvv1.ListRequest, stream grpc.ServerStreamingServer[kvv1.ListResponse]) error {
	m.mu.Lock()
	f := m.list
	m.listed = r
	m.mu.Unlock()
	return kverr.ToStatus(f(stream))
}

func (m *member) History(r *kvv1.HistoryRequest, stream grpc.ServerStreamingServer[kvv1.HistoryResponse]) error {
	m.mu.Lock()
	f := m.history
	m.mu.Unlock()
	return kverr.ToStatus(f(r, stream))
}

func (m *member) Watch(r *kvv1.WatchRequest, stream grpc.ServerStreamingServer[kvv1.WatchResponse]) error {
	m.mu.Lock()
	f, st := m.watch, m.store
	m.mu.Unlock()
	if f == nil && st != nil {
		return kverr.ToStatus(st.watch(m, r, stream))
	}
	return kverr.ToStatus(f(r, stream))
}

func (m *member) Members(context.Context, *kvv1.MembersRequest) (*kvv1.MembersResponse, error) {
	m.asked.Add(1)
	m.mu.Lock()
	f := m.members
	m.mu.Unlock()
	if f == nil {
		return nil, kverr.ToStatus(kverr.ErrStopping)
	}
	r, err := f()
	return r, kverr.ToStatus(err)
}

func (m *member) Status(context.Context, *kvv1.StatusRequest) (*kvv1.StatusResponse, error) {
	m.mu.Lock()
	f := m.status
	m.mu.Unlock()
	if f == nil {
		return &kvv1.StatusResponse{Header: m.header(), Self: &kvv1.Member{Name: m.name, KvAddress: m.address}, Role: kvv1.Role_ROLE_LEADER, ClusterName: "test"}, nil
	}
	r, err := f()
	return r, kverr.ToStatus(err)
}

// refusing scripts a member that answers reads and writes by err.
func refusing(err error) func(*member) {
	return func(m *member) {
		m.put = func(context.Context) (*kvv1.PutResponse, error) { return nil, err }
		m.get = func(context.Context) (*kvv1.GetResponse, error) { return nil, err }
	}
}

// pointingAt scripts a follower of the leader at an address.
func pointingAt(name, address string) func(*member) {
	return refusing(kverr.ErrNotLeader.WithLeader(kverr.Leader{Name: name, Address: address, Term: 1}))
}

func table(ms ...*member) *kvv1.MembersResponse {
	r := &kvv1.MembersResponse{Header: ms[0].header(), FromLeader: true, ClusterName: "test"}
	for _, m := range ms {
		r.Members = append(r.Members, &kvv1.MemberStatus{
			Member: &kvv1.Member{Name: m.name, KvAddress: m.address}, Voter: true, Reachable: true, Role: kvv1.Role_ROLE_FOLLOWER})
	}
	return r
}

// newClient has a short name, because most tests call it.
var newClient = worldtest.NewClient

// deadAddress returns an address without a listener.
func deadAddress(t *testing.T) string {
	t.Helper()
	l, err := testsched.TCP(t).Listen("127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	defer l.Close()
	return l.Addr().String()
}

func within(t *testing.T, d time.Duration) context.Context {
	t.Helper()
	ctx, cancel := context.WithTimeout(t.Context(), d)
	t.Cleanup(cancel)
	return ctx
}

// Stream answers each call as if it had come by itself, on a goroutine of its own.
func (m *member) Stream(stream grpc.BidiStreamingServer[kvv1.StreamRequest, kvv1.StreamResponse]) error {
	m.streams.Add(1)
	m.mu.Lock()
	f := m.stream
	m.mu.Unlock()
	if f != nil {
		return f(stream)
	}
	var calls sync.WaitGroup
	defer calls.Wait()
	ctx, end := context.WithCancel(stream.Context())
	defer end()
	cancels := map[uint64]func(){}
	var sending sync.Mutex
	for {
		message, err := stream.Recv()
		if err != nil {
			return err
		}
		m.messages.Add(1)
		for _, c := range message.GetCalls() {
			if _, ok := c.GetRequest().(*kvv1.Call_Cancel); ok {
				m.canceled.Add(1)
				cancels[c.GetId()]()
				continue
			}
			ctx, cancel := context.WithTimeout(ctx, time.Duration(c.GetTimeoutMs())*time.Millisecond)
			cancels[c.GetId()] = cancel
			calls.Go(func() {
				defer cancel()
				a := m.answer(ctx, c)
				sending.Lock()
				defer sending.Unlock()
				stream.Send(&kvv1.StreamResponse{Header: m.header(), Answers: []*kvv1.Answer{a}})
			})
		}
	}
}

// answer passes a call of a stream to the script of its kind.
func (m *member) answer(ctx context.Context, c *kvv1.Call) *kvv1.Answer {
	a := &kvv1.Answer{Id: c.GetId()}
	var err error
	switch r := c.GetRequest().(type) {
	case *kvv1.Call_Put:
		var resp *kvv1.PutResponse
		resp, err = through(ctx, m, r.Put, m.Put)
		a.Result = &kvv1.Answer_Put{Put: resp}
	case *kvv1.Call_Get:
		var resp *kvv1.GetResponse
		resp, err = through(ctx, m, r.Get, m.Get)
		a.Result = &kvv1.Answer_Get{Get: resp}
	case *kvv1.Call_Delete:
		var resp *kvv1.DeleteResponse
		resp, err = through(ctx, m, r.Delete, m.Delete)
		a.Result = &kvv1.Answer_Delete{Delete: resp}
	case *kvv1.Call_Txn:
		var resp *kvv1.TxnResponse
		resp, err = through(ctx, m, r.Txn, m.Txn)
		a.Result = &kvv1.Answer_Txn{Txn: resp}
	case *kvv1.Call_KeepAlive:
		var resp *kvv1.KeepAliveLeaseResponse
		resp, err = through(ctx, m, &kvv1.KeepAliveLeaseRequest{Lease: r.KeepAlive}, m.KeepAliveLease)
		a.Result = &kvv1.Answer_TtlMs{TtlMs: resp.GetTtlMs()}
	}
	if err != nil {
		a.Result = &kvv1.Answer_Failure{Failure: kverr.ToFailure(err)}
	}
	return a
}

// through lets the hook at a request, as an interceptor does.
func through[Req, Resp proto.Message](ctx context.Context, m *member, req Req, do func(context.Context, Req) (Resp, error)) (Resp, error) {
	got, err := m.unary(ctx, req, nil, func(ctx context.Context, _ any) (any, error) { return do(ctx, req) })
	resp, _ := got.(Resp)
	return resp, err
}

func ended() context.Context {
	ctx, cancel := context.WithCancel(context.Background())
	cancel()
	return ctx
}
