//go:build slow

package target

import (
	"context"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"google.golang.org/grpc"

	"kv/client"
	"kv/node"
	"kv/node/nodetest/testcluster"
	"kv/node/nodetest/testsched"
	kvv1 "kv/proto/kv/v1"
	"kv/repl/print"
)

// startWithDueLogin starts a secured node, and returns it with a credentials file that needs a renewal.
func startWithDueLogin(t *testing.T) (*node.Node, string) {
	c := testcluster.Start(t, 1, func(cfg *node.Config) { cfg.CertificateLifetime = time.Minute })
	bob := c.AddUser("bob", client.Grants{})
	time.Sleep(30 * time.Second)
	return c.Nodes[0].Node, bob.File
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
