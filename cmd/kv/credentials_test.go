package main

import (
	"context"
	"net"
	"os"
	"os/signal"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"google.golang.org/grpc"

	"kv/client"
	"kv/cmd/kv/internal/target"
	"kv/internal/pki"
	"kv/node"
	"kv/node/nodetest/testcluster"
	"kv/node/nodetest/testsched"
)

func readCredentials(t *testing.T, file string) *pki.Credentials {
	t.Helper()
	c, err := pki.ReadCredentials(file)
	must(t, err)
	return c
}

func TestNewCredentialsFileNamesItsLastDay(t *testing.T) {
	testsched.Slow(t)
	t.Parallel()
	admin := newAccount(t)
	admin.bootstrap(t)
	for _, test := range []struct{ line, want string }{
		{"user add bob", "etcd's, do not"}, {"token bob -valid 8760h", "never renewed"}, {"token bob -o json", ""},
	} {
		file := filepath.Join(t.TempDir(), "bob.pem")
		r := admin.kv(t, test.line, "-out", file)
		lastDay := readCredentials(t, file).Leaf().NotAfter.Local().Format("2 Jan 2006")
		isTold := strings.Contains(r.err, lastDay) && strings.Contains(r.err, test.want)
		if r.code != 0 || strings.Contains(r.out, lastDay) || isTold != (test.want != "") {
			t.Errorf("%s: %+v", test.line, r)
		}
	}
}

// distantNetwork makes each connection take three round trips, for TCP, TLS and HTTP/2, and each call one more.
func distantNetwork(t *testing.T, roundTrip time.Duration) client.Option {
	connect := func(ctx context.Context, address string) (net.Conn, error) {
		time.Sleep(3 * roundTrip)
		return testsched.TCP(t).Dial(ctx, address, 0)
	}
	call := func(
		ctx context.Context, method string, req, reply any, conn *grpc.ClientConn, invoke grpc.UnaryInvoker,
		options ...grpc.CallOption,
	) error {
		time.Sleep(roundTrip)
		return invoke(ctx, method, req, reply, conn, options...)
	}
	t.Cleanup(func() { time.Sleep(3 * roundTrip) })
	return client.WithDialOptions(grpc.WithContextDialer(connect), grpc.WithChainUnaryInterceptor(call))
}

// From 300 ms away, the first attempt at a renewal always times out, and the members always come after the answer.
func TestDistantCommandUpdatesItsCredentials(t *testing.T) {
	t.Parallel()
	_, stop := signal.NotifyContext(t.Context(), os.Interrupt) // Go must not set up its signals inside a bubble
	stop()
	for _, age := range []time.Duration{0, 30 * time.Second} { // only the older certificate needs a renewal
		testsched.Virtual(t, func(t *testing.T) {
			n1, bob := startWithLogin(t)
			file := filepath.Join(t.TempDir(), "bob.pem")
			must(t, bob.Write(file, time.Now()))
			time.Sleep(age)

			s, args := streams{strings.NewReader(""), t.Output(), t.Output()}, []string{"put", "k", "v"}
			session, shared := s.newSession(args[0])
			defer session.Close()
			cluster, err := target.Target{Addr: bob.Addresses[0], Credentials: file}.Resolve(0, s.err)
			must(t, err)
			dialed, err := cluster.Dial(distantNetwork(t, 300*time.Millisecond))
			must(t, err)
			defer dialed.Close()
			shared.cluster, shared.client = cluster, dialed
			code := s.runSingle(t.Context(), session, shared, commandOf(session, args), args)

			saved := readCredentials(t, file)
			isRenewed := saved.Leaf().NotAfter.After(bob.Leaf().NotAfter)
			if code != 0 || isRenewed != (age > 0) || !slices.Contains(saved.Addresses, n1.KVAddress()) {
				t.Errorf("after %v: exit code %d, renewed: %v, addresses: %q", age, code, isRenewed, saved.Addresses)
			}
		})
	}
}

// startWithLogin starts a secured node in virtual time. The credentials last for a minute, and lack the address that
// the node advertises.
func startWithLogin(t *testing.T) (*node.Node, *pki.Credentials) {
	c := testcluster.Start(t, 1, func(cfg *node.Config) {
		cfg.KVPort, cfg.Advertise, cfg.CertificateLifetime = 8080, "127.0.0.1:8080", time.Minute
	})
	bob := c.AddUser("bob", client.Grants{Admin: true})
	bob.Addresses = []string{"localhost:8080"}
	return c.Nodes[0].Node, bob.Credentials
}
