package server_test

import (
	"bytes"
	"context"
	"errors"
	"log/slog"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"go.uber.org/goleak"
	"google.golang.org/grpc"
	"google.golang.org/grpc/credentials/insecure"
	healthpb "google.golang.org/grpc/health/grpc_health_v1"
	reflectionpb "google.golang.org/grpc/reflection/grpc_reflection_v1"
	"google.golang.org/protobuf/proto"

	"kv/node/connlimit"
	"kv/node/nodetest/testsched"
	"kv/node/server"
	kvv1 "kv/proto/kv/v1"
	"kv/proto/kverr"
)

func TestMain(m *testing.M) {
	testsched.Spread()
	testsched.CollectLess()
	goleak.VerifyTestMain(m)
}

// backend is a service KV with the methods that a test needs.
type backend struct {
	kvv1.UnimplementedKVServer
	put  func(context.Context, *kvv1.PutRequest) (*kvv1.PutResponse, error)
	list func(*kvv1.ListRequest, grpc.ServerStreamingServer[kvv1.ListResponse]) error
}

func (b *backend) Put(ctx context.Context, r *kvv1.PutRequest) (*kvv1.PutResponse, error) {
	return b.put(ctx, r)
}

func (b *backend) List(r *kvv1.ListRequest, to grpc.ServerStreamingServer[kvv1.ListResponse]) error {
	return b.list(r, to)
}

func accept(context.Context, *kvv1.PutRequest) (*kvv1.PutResponse, error) {
	return &kvv1.PutResponse{Header: &kvv1.Header{Revision: 1}}, nil
}

// syncBuffer is a log that may be read while it is written.
type syncBuffer struct {
	mu sync.Mutex // guards b
	b  bytes.Buffer
}

func (s *syncBuffer) Write(p []byte) (int, error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.b.Write(p)
}

func (s *syncBuffer) String() string {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.b.String()
}

// config has the settings of a server that a test changes.
type config struct {
	Backend     any                                                                     // has the methods of the services that the test calls
	KV          *server.KVConfig                                                        // instead of Backend
	Forward     func(ctx context.Context, method string, req, resp proto.Message) error // nil if this member leads
	ClusterID   string
	Limits      server.Limits
	Admission   *server.Admission
	SendTimeout time.Duration
	WriteFailed func(error)
	Logger      *slog.Logger
}

func newServer(t *testing.T, cfg config) (*server.Server, *grpc.ClientConn) {
	t.Helper()
	l, err := testsched.TCP(t).Listen("127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	i := &server.Gate{
		ClusterID: func() string { return cfg.ClusterID }, Leads: func() bool { return cfg.Forward == nil }, Forward: cfg.Forward,
		WriteFailed: cfg.WriteFailed, Counts: server.NewCounts(),
		Limits: cfg.Limits.WithDefaults(), Admission: cfg.Admission, Logger: cfg.Logger,
	}
	if i.Admission == nil {
		i.Admission = server.NewAdmission(server.Bounds{}, nil)
	}
	if i.WriteFailed == nil {
		i.WriteFailed = func(error) {}
	}
	if i.Logger == nil {
		i.Logger = slog.Default()
	}
	if cfg.KV != nil {
		cfg.Backend = server.NewKV(*cfg.KV, i)
	}
	backend := func() (any, error) { return cfg.Backend, nil }
	s := server.New(i, []server.Service{
		{Desc: &kvv1.KV_ServiceDesc, Implementation: backend},
		{Desc: &kvv1.Leases_ServiceDesc, Implementation: backend},
		{Desc: &kvv1.Cluster_ServiceDesc, Implementation: backend},
	}, connlimit.Limits{SendTimeout: cfg.SendTimeout})
	served := make(chan error, 1)
	go func() { served <- s.Serve(l) }()
	cc, err := grpc.NewClient("passthrough:///"+l.Addr().String(), grpc.WithTransportCredentials(insecure.NewCredentials()), testsched.DialOption(t))
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		cc.Close()
		ctx, cancel := context.WithTimeout(context.Background(), time.Minute)
		defer cancel()
		if err := s.Shutdown(ctx); err != nil {
			t.Errorf("shutdown: %v", err)
		}
		if err := <-served; err != nil {
			t.Errorf("serve: %v", err)
		}
	})
	return s, cc
}

func newContext(t *testing.T) context.Context {
	ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
	t.Cleanup(cancel)
	return ctx
}

func TestSizes(t *testing.T) {
	t.Parallel()
	_, cc := newServer(t, config{Backend: &backend{put: accept}, Limits: server.Limits{MaxKeyBytes: 8, MaxValueBytes: 16}})
	kv, ctx := kvv1.NewKVClient(cc), newContext(t)
	put := func(key, value int) error {
		_, err := kv.Put(ctx, &kvv1.PutRequest{Key: make([]byte, key), Value: make([]byte, value)})
		if err == nil {
			return nil
		}
		return kverr.FromStatus(err)
	}
	if err := put(8, 16); err != nil {
		t.Errorf("at the limits: %v", err)
	}
	if err := put(1, 0); err != nil {
		t.Errorf("an empty value: %v", err)
	}
	for _, tt := range []struct {
		key, value int
		want       error
		numbers    []string
	}{
		{0, 1, kverr.ErrEmptyKey, nil},
		{9, 0, kverr.ErrKeyTooLarge, []string{"9", "8"}},
		{8, 17, kverr.ErrValueTooLarge, []string{"17", "16"}},
		{8, 3 << 20, kverr.ErrValueTooLarge, []string{"3145728", "16"}},
	} {
		err := put(tt.key, tt.value)
		if !errors.Is(err, tt.want) {
			t.Errorf("key %d, value %d: %v", tt.key, tt.value, err)
			continue
		}
		for _, n := range tt.numbers {
			if !strings.Contains(err.Error(), n) {
				t.Errorf("text %q lacks %s", err, n)
			}
		}
	}
	_, err := kv.Get(ctx, &kvv1.GetRequest{})
	if e := kverr.FromStatus(err); !errors.Is(e, kverr.ErrEmptyKey) {
		t.Errorf("get of the empty key: %v", err)
	}
	_, err = kv.Delete(ctx, &kvv1.DeleteRequest{Key: make([]byte, 9)})
	if e := kverr.FromStatus(err); !errors.Is(e, kverr.ErrKeyTooLarge) {
		t.Errorf("delete of a long key: %v", err)
	}
	stream, err := kv.List(ctx, &kvv1.ListRequest{Range: &kvv1.Range{From: make([]byte, 10)}})
	if err == nil {
		_, err = stream.Recv()
	}
	if e := kverr.FromStatus(err); !errors.Is(e, kverr.ErrKeyTooLarge) {
		t.Errorf("list of a long range: %v", err)
	}
}

func TestDefaultLimitsFitTheMessage(t *testing.T) {
	t.Parallel()
	_, cc := newServer(t, config{Backend: &backend{put: accept}})
	kv, ctx := kvv1.NewKVClient(cc), newContext(t)
	_, err := kv.Put(ctx, &kvv1.PutRequest{Key: make([]byte, server.DefaultLimits.MaxKeyBytes), Value: make([]byte, server.DefaultLimits.MaxValueBytes)})
	if err != nil {
		t.Errorf("at the limits: %v", err)
	}
	big := server.Limits{MaxKeyBytes: 1 << 20, MaxValueBytes: 8 << 20}
	if got := big.MessageBytes(); got < 9<<20 {
		t.Errorf("messages of %d bytes for limits %+v", got, big)
	}
	if got := (server.Limits{MaxValueBytes: 1}).MessageBytes(); got < 8<<20 {
		t.Errorf("messages of only %d bytes: a transaction that is a little too large is refused by gRPC", got)
	}
	if got := (server.Limits{MaxTxnBytes: 16 << 20}).MessageBytes(); got < 16<<20 {
		t.Errorf("a transaction of 16 MiB does not fit into a message of %d bytes", got)
	}
}

func TestListSendsPagesAndErrors(t *testing.T) {
	t.Parallel()
	b := &backend{list: func(r *kvv1.ListRequest, to grpc.ServerStreamingServer[kvv1.ListResponse]) error {
		for range 3 {
			if err := to.Send(&kvv1.ListResponse{Kvs: []*kvv1.KeyValue{{Key: r.GetRange().GetFrom()}}}); err != nil {
				return err
			}
		}
		return kverr.ErrStopping
	}}
	_, cc := newServer(t, config{Backend: b})
	stream, err := kvv1.NewKVClient(cc).List(newContext(t), &kvv1.ListRequest{Range: &kvv1.Range{From: []byte("p")}})
	if err != nil {
		t.Fatal(err)
	}
	for range 3 {
		if _, err := stream.Recv(); err != nil {
			t.Fatal(err)
		}
	}
	_, err = stream.Recv()
	if e := kverr.FromStatus(err); !errors.Is(e, kverr.ErrStopping) {
		t.Errorf("got %v", err)
	}
}

func TestForwardedMetadata(t *testing.T) {
	t.Parallel()
	seen := make(chan bool, 2)
	b := &backend{put: func(ctx context.Context, r *kvv1.PutRequest) (*kvv1.PutResponse, error) {
		seen <- server.Forwarded(ctx)
		return accept(ctx, r)
	}}
	_, cc := newServer(t, config{Backend: b})
	kv, ctx := kvv1.NewKVClient(cc), newContext(t)
	for _, want := range []bool{false, true} {
		c := ctx
		if want {
			c = server.WithForwarded(ctx)
		}
		if _, err := kv.Put(c, &kvv1.PutRequest{Key: []byte("k")}); err != nil {
			t.Fatal(err)
		}
		if got := <-seen; got != want {
			t.Errorf("forwarded = %v, want %v", got, want)
		}
	}
}

func TestPanicInHandler(t *testing.T) {
	t.Parallel()
	var log syncBuffer
	b := &backend{
		put: func(context.Context, *kvv1.PutRequest) (*kvv1.PutResponse, error) { panic("broken invariant") },
		list: func(*kvv1.ListRequest, grpc.ServerStreamingServer[kvv1.ListResponse]) error {
			panic("broken list")
		},
	}
	_, cc := newServer(t, config{Backend: b, Logger: slog.New(slog.NewTextHandler(&log, nil))})
	kv, ctx := kvv1.NewKVClient(cc), newContext(t)
	_, err := kv.Put(ctx, &kvv1.PutRequest{Key: []byte("k")})
	if e := kverr.FromStatus(err); !errors.Is(e, kverr.ErrInternal) || e.Outcome != kverr.Unknown {
		t.Errorf("put: %v", err)
	}
	stream, err := kv.List(ctx, &kvv1.ListRequest{})
	if err == nil {
		_, err = stream.Recv()
	}
	if e := kverr.FromStatus(err); !errors.Is(e, kverr.ErrInternal) {
		t.Errorf("list: %v", err)
	}
	for _, want := range []string{"broken invariant", "broken list", "rpc_test.go"} {
		if !strings.Contains(log.String(), want) {
			t.Errorf("the log lacks %q", want)
		}
	}
}

func TestHealthFollowsSetServing(t *testing.T) {
	t.Parallel()
	s, cc := newServer(t, config{Backend: &backend{}})
	ctx := newContext(t)
	check := func(want healthpb.HealthCheckResponse_ServingStatus) {
		t.Helper()
		for _, service := range []string{"", "kv.v1.KV", "kv.v1.Leases", "kv.v1.Cluster"} {
			r, err := healthpb.NewHealthClient(cc).Check(ctx, &healthpb.HealthCheckRequest{Service: service})
			if err != nil || r.GetStatus() != want {
				t.Errorf("service %q: %v, %v; want %v", service, r.GetStatus(), err, want)
			}
		}
	}
	check(healthpb.HealthCheckResponse_NOT_SERVING)
	s.SetServing(true)
	check(healthpb.HealthCheckResponse_SERVING)
	s.SetServing(false)
	check(healthpb.HealthCheckResponse_NOT_SERVING)
}

func TestReflectionListsTheServices(t *testing.T) {
	t.Parallel()
	_, cc := newServer(t, config{Backend: &backend{}})
	stream, err := reflectionpb.NewServerReflectionClient(cc).ServerReflectionInfo(newContext(t))
	if err != nil {
		t.Fatal(err)
	}
	req := &reflectionpb.ServerReflectionRequest{MessageRequest: &reflectionpb.ServerReflectionRequest_ListServices{}}
	if err := stream.Send(req); err != nil {
		t.Fatal(err)
	}
	resp, err := stream.Recv()
	if err != nil {
		t.Fatal(err)
	}
	var names []string
	for _, s := range resp.GetListServicesResponse().GetService() {
		names = append(names, s.GetName())
	}
	for _, want := range []string{"kv.v1.KV", "kv.v1.Leases", "kv.v1.Cluster", "grpc.health.v1.Health"} {
		if !slices.Contains(names, want) {
			t.Errorf("services %v lack %s", names, want)
		}
	}
	if err := stream.CloseSend(); err != nil {
		t.Error(err)
	}
}

// held returns a backend whose Put closes began, and waits until release is closed.
func held() (b *backend, began chan struct{}, release chan struct{}) {
	began, release = make(chan struct{}), make(chan struct{})
	b = &backend{put: func(ctx context.Context, r *kvv1.PutRequest) (*kvv1.PutResponse, error) {
		close(began)
		select {
		case <-release:
			return accept(ctx, r)
		case <-ctx.Done():
			return nil, ctx.Err()
		}
	}}
	return b, began, release
}

func TestShutdownWaitsForCalls(t *testing.T) {
	t.Parallel()
	b, began, release := held()
	s, cc := newServer(t, config{Backend: b})
	ctx := newContext(t)
	answered := make(chan error, 1)
	go func() {
		_, err := kvv1.NewKVClient(cc).Put(ctx, &kvv1.PutRequest{Key: []byte("k")})
		answered <- err
	}()
	<-began
	stopped := make(chan error, 1)
	go func() { stopped <- s.Shutdown(ctx) }()
	select {
	case err := <-stopped:
		t.Fatalf("shutdown did not wait: %v", err)
	case err := <-answered:
		t.Fatalf("the call was canceled: %v", err)
	case <-time.After(50 * time.Millisecond): // long enough for a wrong result
	}
	close(release)
	if err := <-answered; err != nil {
		t.Errorf("the call in flight: %v", err)
	}
	if err := <-stopped; err != nil {
		t.Errorf("shutdown: %v", err)
	}
}

func TestShutdownCancelsCalls(t *testing.T) {
	t.Parallel()
	b, began, _ := held()
	s, cc := newServer(t, config{Backend: b})
	answered := make(chan error, 1)
	go func() {
		_, err := kvv1.NewKVClient(cc).Put(newContext(t), &kvv1.PutRequest{Key: []byte("k")})
		answered <- err
	}()
	<-began
	ctx, cancel := context.WithCancel(t.Context())
	cancel()
	if err := s.Shutdown(ctx); !errors.Is(err, context.Canceled) {
		t.Errorf("shutdown: %v", err)
	}
	if e := kverr.FromStatus(<-answered); e == nil || e.Outcome != kverr.Unknown {
		t.Errorf("the canceled write: %v", e)
	}
}
