package node_test

import (
	"cmp"
	"context"
	"errors"
	"net"
	"net/netip"
	"strings"
	"testing"
	"time"

	"google.golang.org/grpc"

	"kv/internal/dial"
	"kv/node"
	"kv/node/nodetest/testsched"
	"kv/node/playground/memnet"
	"kv/proto/kverr"
)

// These tests have machines in memory. `make networks` tries real processes, firewalls and secured clusters.

// tunneled is a machine on which 127.0.0.1 leads to the machine with the IP address to.
type tunneled struct {
	dial.Network
	to string
}

func (h tunneled) Dial(ctx context.Context, address string) (net.Conn, error) {
	return h.Network.Dial(ctx, strings.Replace(address, "127.0.0.1", h.to, 1))
}

// onMachine returns the configuration of an open node with the default name and ports.
func onMachine(t *testing.T, network *memnet.Network, ip string) node.Config {
	return node.Config{
		Network: tunneled{network.Host(netip.MustParseAddr(ip)), ip}, Host: ip, AllowAnyone: true,
		DataDir: t.TempDir(), SegmentBytes: testsched.SegmentBytes, JoinTimeout: 10 * time.Second,
	}
}

func startOnMachine(t *testing.T, cfg node.Config) *node.Node {
	t.Helper()
	n, err := node.Open(cfg)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(n.Kill)
	return n
}

func TestLeaderOnLoopbackNeedsTunnel(t *testing.T) {
	testsched.Virtual(t, func(t *testing.T) {
		network := memnet.New()
		first := onMachine(t, network, "10.0.0.1")
		first.Name, first.Host, first.Bootstrap = "n1", "0.0.0.0", true
		leader := startOnMachine(t, first)

		err := startOnMachine(t, onMachine(t, network, "10.0.0.2")).Join(t.Context(), []string{"10.0.0.1:8080"})
		if !strings.Contains(kverr.AdviceOf(err), "-advertise 10.0.0.1:8080") || leader.Members() != 1 {
			t.Errorf("without a tunnel: %v, with the advice %q; %d members", err, kverr.AdviceOf(err), leader.Members())
		}

		third := onMachine(t, network, "10.0.0.3")
		third.Network = tunneled{third.Network, "10.0.0.1"}
		if err := startOnMachine(t, third).Join(t.Context(), []string{"10.0.0.1:8080"}); err != nil {
			t.Errorf("with a tunnel: %v", err)
		}
	})
}

func TestOtherNameNeedsNamesakeThatAnswers(t *testing.T) {
	testsched.Virtual(t, func(t *testing.T) {
		network := memnet.New()
		first := onMachine(t, network, "10.0.0.1")
		first.Name, first.Bootstrap = "n1", true
		startOnMachine(t, first)
		join := func(ip, name string, want error) (_ *node.Node, otherName string) {
			cfg := onMachine(t, network, ip)
			cfg.Name = name
			n := startOnMachine(t, cfg)
			err := n.Join(t.Context(), []string{"10.0.0.1:8080"})
			if err == nil {
				err = n.AwaitVoter(t.Context())
			}
			if !errors.Is(err, want) {
				t.Fatalf("the join of %s has returned %v, want %v", ip, err, want)
			}
			var offer interface{ OtherName() string }
			if errors.As(err, &offer) {
				return n, offer.OtherName()
			}
			return n, ""
		}
		join("10.0.0.2", "n2", nil)
		namesake, _ := join("10.0.0.3", "", nil)
		if _, name := join("10.0.0.4", "", kverr.ErrNameTaken); name != "node-9090-10.0.0.4" {
			t.Errorf("a node with the default name is offered %q", name)
		}
		if _, name := join("10.0.0.5", "node-9090", kverr.ErrNameTaken); name != "" {
			t.Errorf("a node with a given name is offered %q", name)
		}
		namesake.Kill()
		if _, name := join("10.0.0.6", "", kverr.ErrNameTaken); name != "" {
			t.Errorf("a node that may be the silent member is offered %q", name)
		}
	})
}

func TestOtherNameWhenTwoNodesJoinAtOnce(t *testing.T) {
	testsched.Virtual(t, func(t *testing.T) {
		network, founder := memnet.New(), []string{"10.0.0.1:8080"}
		first := onMachine(t, network, "10.0.0.1")
		first.Name, first.Bootstrap = "n1", true
		startOnMachine(t, first)
		quick := startOnMachine(t, onMachine(t, network, "10.0.0.2"))

		// The quick node joins after the slow one has listed the members, and before the slow one asks to be added.
		overtake := func(
			ctx context.Context, method string, req, resp any, conn *grpc.ClientConn, call grpc.UnaryInvoker,
			options ...grpc.CallOption,
		) error {
			return cmp.Or(quick.Join(t.Context(), founder), call(ctx, method, req, resp, conn, options...))
		}
		slow := onMachine(t, network, "10.0.0.3")
		slow.DialOptions = []grpc.DialOption{grpc.WithChainUnaryInterceptor(overtake)}
		err := startOnMachine(t, slow).Join(t.Context(), founder)
		var offer interface{ OtherName() string }
		if !errors.As(err, &offer) {
			t.Errorf("the slow node is offered no other name: %v", err)
		}
	})
}
