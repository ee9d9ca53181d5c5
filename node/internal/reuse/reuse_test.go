package reuse

import (
	"context"
	"errors"
	"net"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/credentials/insecure"
	"google.golang.org/grpc/status"
	"google.golang.org/grpc/test/bufconn"

	kvv1 "kv/proto/kv/v1"
	"kv/proto/kverr"
)

const (
	method = kvv1.Leases_KeepAliveLease_FullMethodName
	// The server does not know the lease unknown, answers for slow after a second, and ends the stream at broken.
	unknown, slow, broken = 1001, 1002, 1003
)

type echo struct{ kvv1.UnimplementedLeasesServer }

func (echo) KeepAliveLease(ctx context.Context, r *kvv1.KeepAliveLeaseRequest) (*kvv1.KeepAliveLeaseResponse, error) {
	switch r.GetLease() {
	case unknown:
		return nil, kverr.ToStatus(kverr.ErrLeaseNotFound)
	case broken:
		return nil, status.Error(codes.Unavailable, "broken")
	case slow:
		select {
		case <-time.After(time.Second):
		case <-ctx.Done():
		}
	}
	return &kvv1.KeepAliveLeaseResponse{TtlMs: r.GetLease()}, nil
}

// start returns a pool to a new server, which has a Registrar if reuses is true.
func start(t *testing.T, reuses bool) *Pool {
	l, s := bufconn.Listen(1<<16), grpc.NewServer()
	var r grpc.ServiceRegistrar = s
	if reuses {
		r = Registrar{s, method, new(kvv1.KeepAliveLeaseRequest)}
	}
	kvv1.RegisterLeasesServer(r, echo{})
	go s.Serve(l)
	conn, err := grpc.NewClient("passthrough:server", grpc.WithTransportCredentials(insecure.NewCredentials()),
		grpc.WithContextDialer(func(ctx context.Context, _ string) (net.Conn, error) { return l.DialContext(ctx) }))
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { conn.Close(); s.Stop() })
	return &Pool{Conn: conn, Method: method}
}

func renew(ctx context.Context, t *testing.T, p *Pool, lease uint64) error {
	resp := new(kvv1.KeepAliveLeaseResponse)
	_, err := p.Call(ctx, &kvv1.KeepAliveLeaseRequest{Lease: lease}, resp)
	if err == nil && resp.GetTtlMs() != lease {
		t.Errorf("lease %d got the response for lease %d", lease, resp.GetTtlMs())
	}
	return err
}

// opened checks that a pool has no stream, and that it has one for the next call.
func opened(t *testing.T, p *Pool) {
	t.Helper()
	if err := renew(t.Context(), t, p, 1); err != ErrNoStream {
		t.Fatalf("without a stream: %v", err)
	}
	synctest.Wait()
	if err := renew(t.Context(), t, p, 2); err != nil {
		t.Fatal(err)
	}
}

func TestEndsOfStreams(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		p := start(t, true)
		opened(t, p)
		if err := renew(t.Context(), t, p, unknown); !errors.Is(kverr.FromStatus(err), kverr.ErrLeaseNotFound) {
			t.Errorf("an unknown lease: %v", err)
		}
		opened(t, p)
		if err := renew(t.Context(), t, p, broken); err != ErrNoStream {
			t.Errorf("a broken stream: %v", err)
		}
		opened(t, p)
		if err := renew(t.Context(), t, p, slow); err != nil {
			t.Errorf("a call that lasts longer than a rest: %v", err)
		}
		ctx, cancel := context.WithTimeout(t.Context(), time.Millisecond)
		defer cancel()
		if err := renew(ctx, t, p, slow); status.Code(err) != codes.DeadlineExceeded {
			t.Errorf("a timeout: %v", err)
		}
		opened(t, p) // not the stream on which a response is outstanding
		time.Sleep(2 * maxRest)
		opened(t, p)
	})
}

func TestConcurrentCalls(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		p := start(t, true)
		opened(t, p)
		var all sync.WaitGroup
		for caller := range uint64(20) {
			all.Go(func() {
				for i := range uint64(50) {
					if err := renew(t.Context(), t, p, 50*caller+i); err != nil && err != ErrNoStream {
						t.Error(err)
					}
				}
			})
		}
		all.Wait()
	})
}

func TestUnaryCaller(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		leases := kvv1.NewLeasesClient(start(t, true).Conn)
		timed, cancel := context.WithTimeout(t.Context(), time.Second)
		defer cancel()
		for _, ctx := range []context.Context{t.Context(), timed} {
			if resp, err := leases.KeepAliveLease(ctx, &kvv1.KeepAliveLeaseRequest{Lease: 7}); resp.GetTtlMs() != 7 {
				t.Errorf("%v, %v", resp, err)
			}
			_, err := leases.KeepAliveLease(ctx, &kvv1.KeepAliveLeaseRequest{Lease: unknown})
			if !errors.Is(kverr.FromStatus(err), kverr.ErrLeaseNotFound) {
				t.Errorf("an unknown lease: %v", err)
			}
		}
	})
}

func TestUnaryServer(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		p := start(t, false)
		for range 10 {
			if err := renew(t.Context(), t, p, 1); err != ErrNoStream {
				t.Fatal(err)
			}
			time.Sleep(maxRest / 3)
		}
	})
}
