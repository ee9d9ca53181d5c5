package target

import (
	"context"
	"path/filepath"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"google.golang.org/grpc"

	"kv/client"
	"kv/node"
	"kv/node/nodetest/testsched"
	kvv1 "kv/proto/kv/v1"
	"kv/repl/print"
)

// startWithDueLogin starts a secured node, and returns it with a credentials file that needs a renewal.
func startWithDueLogin(t *testing.T) (*node.Node, string) {
	check := func(err error) {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
	}
	tcp, network := testsched.TCP(t), client.WithDialOptions(testsched.DialOption(t))
	kvPort, err := tcp.Listen("127.0.0.1:0")
	check(err)
	raftPort, err := tcp.Listen("127.0.0.1:0")
	check(err)
	n, err := node.Open(node.Config{
		Name: "n1", DataDir: t.TempDir(), Secure: true, Bootstrap: true, CertificateLifetime: time.Minute,
		KVListener: kvPort, RaftListener: raftPort, Network: tcp.Network, SegmentBytes: testsched.SegmentBytes,
	})
	check(err)
	t.Cleanup(n.Kill)
	admin, err := client.Dial([]string{n.KVAddress()}, client.WithCredentials(n.CredentialsFile()), network)
	check(err)
	defer admin.Close()
	check(admin.AddUser(t.Context(), "bob", client.Grants{}))
	token, err := admin.CreateToken(t.Context(), client.TokenRequest{User: "bob"})
	check(err)
	bob, err := client.Login(t.Context(), admin.Addresses(), token, network)
	check(err)
	file := filepath.Join(t.TempDir(), "bob.pem")
	check(bob.Write(file, time.Now()))
	time.Sleep(30 * time.Second)
	return n, file
}

func delayRenewals(delay time.Duration) grpc.DialOption {
	return grpc.WithChainUnaryInterceptor(func(
		ctx context.Context, method string, req, reply any, conn *grpc.ClientConn, invoke grpc.UnaryInvoker,
		options ...grpc.CallOption,
	) error {
		if method == kvv1.Auth_Renew_FullMethodName {
			select {
			case <-time.After(delay):
			case <-ctx.Done():
			}
		}
		return invoke(ctx, method, req, reply, conn, options...)
	})
}

func TestSlowRenewalIsTriedAgainBeforeAWarning(t *testing.T) {
	testsched.SkipSyncs()
	for name, test := range map[string]struct {
		delay                 time.Duration
		format                print.Format
		isDead, renews, warns bool
	}{
		"distant":             {delay: 1200 * time.Millisecond, renews: true},
		"no answer":           {delay: time.Hour, warns: true},
		"no answer, and JSON": {delay: time.Hour, format: print.JSON},
		"dead cluster":        {isDead: true},
	} {
		t.Run(name, func(t *testing.T) {
			testsched.Virtual(t, func(t *testing.T) {
				n, file := startWithDueLogin(t)
				if test.isDead {
					n.Kill()
				}
				var warnings strings.Builder
				c := Cluster{Addresses: []string{n.KVAddress()}, warn: &warnings, renewalTimedOut: new(atomic.Bool)}
				network := client.WithDialOptions(testsched.DialOption(t), delayRenewals(test.delay))
				dialed, err := c.Dial(client.WithCredentials(file), network)
				if err != nil || warnings.Len() > 0 {
					t.Fatalf("Dial: %v, with the warnings %q", err, &warnings)
				}
				defer dialed.Close()
				old := dialed.SavedCredentials().Leaf()
				c.RenewAgain(t.Context(), dialed, test.format)
				renewed := !dialed.SavedCredentials().Leaf().Equal(old)
				if renewed != test.renews || strings.Contains(warnings.String(), "not renewed") != test.warns {
					t.Errorf("renewed: %v, with the warnings %q", renewed, &warnings)
				}
			})
		})
	}
}
