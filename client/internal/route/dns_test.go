package route

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"log/slog"
	"net"
	"net/http/httptest"
	"net/netip"
	"slices"
	"strings"
	"sync"
	"syscall"
	"testing"
	"testing/synctest"
	"time"

	"google.golang.org/grpc"
	"google.golang.org/grpc/credentials"
	"google.golang.org/grpc/metadata"
	"google.golang.org/grpc/test/bufconn"

	"kv/internal/dial"
	kvv1 "kv/proto/kv/v1"
	"kv/proto/kverr"
)

// network is a dial.Network in memory, whose DNS answers after a delay.
type network struct {
	dial.Network
	delay     time.Duration
	listeners map[string]*bufconn.Listener // by IP:PORT
	names     sync.Map                     // of IP addresses
	ended     <-chan struct{}
}

// newNetwork starts a member of cluster "a" at 10.0.0.1 and 10.0.0.2, one of "b" at 10.0.0.3, and another gRPC server at
// 10.0.0.4. A server at 10.0.0.9 is frozen. The names db1 and db2 lead to the first two.
func newNetwork(t *testing.T, delay time.Duration, options ...grpc.ServerOption) *network {
	n := &network{delay: delay, listeners: make(map[string]*bufconn.Listener), ended: t.Context().Done()}
	for i, cluster := range []string{"a", "a", "b", ""} {
		s, l := grpc.NewServer(options...), bufconn.Listen(1<<16)
		if cluster != "" {
			kvv1.RegisterClusterServer(s, statusServer{cluster: cluster})
		}
		n.listeners[fmt.Sprintf("10.0.0.%d:1", i+1)] = l
		go s.Serve(l)
		t.Cleanup(s.Stop)
	}
	frozen := bufconn.Listen(1 << 16)
	n.listeners["10.0.0.9:1"] = frozen
	t.Cleanup(func() { frozen.Close() })
	go func() {
		for {
			if _, err := frozen.Accept(); err != nil {
				return
			}
		}
	}()
	n.names.Store("db1", "10.0.0.1")
	n.names.Store("db2", "10.0.0.2")
	return n
}

func (n *network) LookupHost(ctx context.Context, name string) ([]string, error) {
	select {
	case <-time.After(n.delay):
	case <-ctx.Done():
	case <-n.ended:
	}
	if ip, ok := n.names.Load(name); ok {
		return strings.Fields(ip.(string)), nil
	}
	return nil, &net.DNSError{Err: "no such host", Name: name, IsNotFound: true}
}

func (n *network) Dial(ctx context.Context, address string) (net.Conn, error) {
	if n.listeners[address] == nil {
		return nil, syscall.ECONNREFUSED
	}
	c, err := n.listeners[address].DialContext(ctx)
	return tcpConn{c, net.TCPAddrFromAddrPort(netip.MustParseAddrPort(address))}, err
}

type tcpConn struct {
	net.Conn
	remote net.Addr
}

func (c tcpConn) RemoteAddr() net.Addr { return c.remote }

type statusServer struct {
	kvv1.UnimplementedClusterServer
	cluster string
}

func (s statusServer) Status(ctx context.Context, _ *kvv1.StatusRequest) (*kvv1.StatusResponse, error) {
	if wanted := metadata.ValueFromIncomingContext(ctx, "kv-cluster"); len(wanted) > 0 && wanted[0] != s.cluster {
		return nil, kverr.ToStatus(kverr.ErrClusterMismatch)
	}
	return &kvv1.StatusResponse{Header: &kvv1.Header{ClusterId: s.cluster}, ProtocolVersion: kvv1.ProtocolVersion}, nil
}

// router is that of the shell, which has a connect timeout unless its user has chosen a longer timeout.
func (n *network) router(t *testing.T, timeout time.Duration, addresses ...string) *Router {
	cfg := Config{Addresses: addresses, Timeout: timeout, TCP: &dial.TCP{Network: n}, Logger: slog.New(slog.DiscardHandler)}
	if timeout <= 5*time.Second {
		cfg.ConnectTimeout = 2 * time.Second
	}
	r := New(cfg)
	t.Cleanup(r.Close)
	return r
}

func askStatus(ctx context.Context, r *Router, member string) error {
	o := Options{At: member, Local: true}
	_, err := r.Invoke[kvv1.StatusResponse](ctx, o, kvv1.Cluster_Status_FullMethodName, new(kvv1.StatusRequest))
	return err
}

func TestSlowDNS(t *testing.T) {
	const s = time.Second
	for _, tc := range []struct {
		address        string
		delay, timeout time.Duration
		want           string // in the error
	}{
		{"db1:1", 1500 * time.Millisecond, 5 * s, ""},
		{"db1:1", 4500 * time.Millisecond, 5 * s, ""},
		{"db1:1", 5 * s, 30 * s, ""},
		{"db1:1", 10 * s, 30 * s, ""},
		{"db1:1", 25 * s, 30 * s, ""},
		{"db1:1", 10 * s, s, "waiting for DNS"},
		{"db1:1", 10 * s, 5 * s, "waiting for DNS"},
		{"db1:1", 50 * s, 30 * s, "DNS"},
		{"db9:1", 3 * s, 5 * s, "cannot reach db9:1: DNS lookup failed: no such host"},
		{"db1:2", 3 * s, 5 * s, "cannot reach db1:2: connection refused"},
	} {
		synctest.Test(t, func(t *testing.T) {
			began := time.Now()
			err := askStatus(t.Context(), newNetwork(t, tc.delay).router(t, tc.timeout, tc.address), "")
			if (err == nil) != (tc.want == "") || !strings.Contains(fmt.Sprint(err), tc.want) || time.Since(began) > tc.timeout {
				t.Errorf("%+v: after %s: %v", tc, time.Since(began), err)
			}
		})
	}
}

// electing is a member that has no leader until a time.
type electing struct {
	statusServer
	until time.Time
}

func (s electing) Members(context.Context, *kvv1.MembersRequest) (*kvv1.MembersResponse, error) {
	if time.Now().Before(s.until) {
		return nil, kverr.ToStatus(kverr.ErrNoLeader)
	}
	return &kvv1.MembersResponse{Header: &kvv1.Header{ClusterId: s.cluster}}, nil
}

func TestLookupOfOneMemberDoesNotDelayAnother(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		n, s, l, began := newNetwork(t, time.Minute), grpc.NewServer(), bufconn.Listen(1<<16), time.Now()
		kvv1.RegisterClusterServer(s, electing{statusServer{cluster: "a"}, began.Add(2 * time.Second)})
		n.listeners["10.0.0.5:1"] = l
		go s.Serve(l)
		defer s.Stop()
		r := n.router(t, 30*time.Second, "10.0.0.5:1", "db1:1")
		_, err := r.Invoke[kvv1.MembersResponse](t.Context(), Options{},
			kvv1.Cluster_Members_FullMethodName, new(kvv1.MembersRequest))
		if took := time.Since(began); err != nil || took > 3*time.Second {
			t.Errorf("after %s: %v", took, err)
		}
	})
}

func TestResolve(t *testing.T) {
	for delay, want := range map[time.Duration]time.Duration{10 * time.Second: 10 * time.Second, time.Minute: 15 * time.Second} {
		synctest.Test(t, func(t *testing.T) {
			r, began := newNetwork(t, delay).router(t, 15*time.Second, "db1:1", "db2:1"), time.Now()
			r.Resolve(t.Context())
			r.Resolve(t.Context())
			if took := time.Since(began); took != want {
				t.Errorf("with DNS that takes %s, it took %s", delay, took)
			}
			ctx, cancel := context.WithTimeout(t.Context(), time.Second)
			defer cancel()
			if err := askStatus(ctx, r, "http://db2:1"); (err == nil) != (delay == want) {
				t.Errorf("with DNS that takes %s: %v", delay, err)
			}
		})
	}
}

func TestRecoversFromWrongDNS(t *testing.T) {
	for _, tc := range []struct {
		name, ip string
		seeds    []string
		member   string
		want     error
	}{
		{"no kv node", "10.0.0.4", []string{"db2:1"}, "", kverr.ErrNotKV},
		{"a seed of another cluster", "10.0.0.3", []string{"db1:1", "db2:1"}, "", kverr.ErrClusterMismatch},
		{"a member of another cluster", "10.0.0.3", []string{"db1:1"}, "db2:1", kverr.ErrClusterMismatch},
	} {
		synctest.Test(t, func(t *testing.T) {
			n := newNetwork(t, time.Millisecond)
			n.names.Store("db2", tc.ip)
			r := n.router(t, 5*time.Second, tc.seeds...)
			_ = askStatus(t.Context(), r, "") // the client learns its cluster, if it can
			if err := askStatus(t.Context(), r, tc.member); !errors.Is(err, tc.want) {
				t.Errorf("%s: %v", tc.name, err)
			}
			n.names.Store("db2", "10.0.0.2")
			if err := askStatus(t.Context(), r, tc.member); err != nil {
				t.Errorf("%s, once DNS is right: %v", tc.name, err)
			}
		})
	}
}

func TestNameOfSeveralMembers(t *testing.T) {
	for ips, want := range map[string]error{
		"10.0.0.9 10.0.0.2": nil, // the first one is frozen
		"10.0.0.4 10.0.0.2": nil, // the first one is no member
		"10.0.0.8 10.0.0.2": nil, // the first one is down
		"10.0.0.1 10.0.0.3": kverr.ErrClusterMismatch,
		"10.0.0.7 10.0.0.8": kverr.ErrUnreachable,
	} {
		synctest.Test(t, func(t *testing.T) {
			n := newNetwork(t, 0)
			n.names.Store("all", ips)
			r, began := n.router(t, 5*time.Second, "all:1"), time.Now()
			err := askStatus(t.Context(), r, "")
			if took := time.Since(began); !errors.Is(err, want) || (err == nil && took > attemptDelay) {
				t.Errorf("%s: got %v after %v, want %v", ips, err, took, want)
			}
			if names := r.Names(); !slices.Equal(names, []string{"all:1"}) {
				t.Errorf("%s: the addresses for others are %v", ips, names)
			}
			n.names.Store("all", "10.0.0.2 10.0.0.1")
			time.Sleep(2 * time.Second)
			_ = askStatus(t.Context(), r, "") // it may still report the old addresses, and begins to ask the new ones
			time.Sleep(2 * time.Second)
			if err := askStatus(t.Context(), r, ""); err != nil {
				t.Errorf("%s: after DNS was corrected: %v", ips, err)
			}
		})
	}
}

func TestAddressesOfANameNeedItsCertificate(t *testing.T) {
	web := httptest.NewTLSServer(nil) // its certificate is for example.com
	web.Close()
	security := &tls.Config{RootCAs: x509.NewCertPool()}
	security.RootCAs.AddCert(web.Certificate())
	for name, want := range map[string]error{"example.com": nil, "other.test": kverr.ErrUntrusted} {
		synctest.Test(t, func(t *testing.T) {
			n := newNetwork(t, 0, grpc.Creds(credentials.NewServerTLSFromCert(&web.TLS.Certificates[0])))
			n.names.Store(name, "10.0.0.9 10.0.0.2")
			r := n.router(t, 5*time.Second, name+":1")
			r.cfg.TLS = security
			if err := askStatus(t.Context(), r, ""); !errors.Is(err, want) {
				t.Errorf("%s: got %v, want %v", name, err, want)
			}
		})
	}
}
