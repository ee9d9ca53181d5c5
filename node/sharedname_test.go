package node_test

import (
	"context"
	"fmt"
	"io"
	"net"
	"strings"
	"testing"
	"time"

	"google.golang.org/grpc"

	"kv/client"
	"kv/node"
	"kv/node/testsched"
	"kv/proto/dial"
	kvv1 "kv/proto/kv/v1"
)

// sharedName is the network of a site, on which a name such as "n2.n1" has one IP address for each of those machines.
type sharedName struct {
	grpc.EmptyDialOption
	dial.Network
}

func (n sharedName) LookupHost(_ context.Context, name string) (ips []string, _ error) {
	for machine := range strings.SplitSeq(name, ".") {
		ips = append(ips, "192.0.2."+machine[1:])
	}
	return ips, nil
}

func (n sharedName) Dial(ctx context.Context, address string) (net.Conn, error) {
	var number int
	if _, err := fmt.Sscanf(address, "192.0.2.%d:", &number); err == nil {
		address = fmt.Sprint("127.0.0.1:", 8000+number)
	}
	return n.Network.Dial(ctx, address)
}

func (s *site) sharedName() sharedName { return sharedName{Network: testsched.TCP(s.T).Network} }

// listenSilently lets a machine accept connections and say nothing, as a frozen node does.
func (s *site) listenSilently(name string) {
	l, err := testsched.TCP(s.T).Listen(fmt.Sprint("127.0.0.1:", s.config(name).KVPort))
	s.must(err)
	s.Cleanup(func() { l.Close() })
	go func() {
		for conn, err := l.Accept(); err == nil; conn, err = l.Accept() {
			go io.Copy(io.Discard, conn)
		}
	}()
}

// openEmpty starts a node that may join the cluster of n1, and that knows shared names.
func (s *site) openEmpty(name string) *node.Node {
	cfg := s.config(name)
	cfg.Network = s.sharedName()
	if s.secured {
		token, err := whenLed(s.ctx, api(s.T, s.nodes["n1"]).CreateToken, new(kvv1.CreateTokenRequest))
		s.must(err)
		cfg.Token = token.GetToken()
	}
	return s.open(cfg)
}

func TestSharedNameLeadsToAMember(t *testing.T) {
	t.Parallel()
	for _, secured := range []bool{false, true} {
		atSite(t, siteKind{secured: secured}, func(s *site) {
			empty := s.openEmpty("n2")
			s.listenSilently("n3")
			options := []client.Option{
				client.WithDialOptions(s.sharedName()), client.WithConnectTimeout(2 * time.Second), // as the shell has
			}
			if secured {
				options = append(options, client.WithCredentials(s.nodes["n1"].CredentialsFile()))
			}
			for _, name := range []string{"n2.n1", "n3.n1", "n2.n3.n1", "n3.n2.n1"} {
				c, err := client.Dial([]string{name + ":8080"}, options...)
				s.must(err)
				if _, err := c.Put(s.ctx, "k", nil); err != nil {
					s.Errorf("a put at %s: %v", name, err)
				}
				c.Close()
			}
			s.must(empty.Join(s.ctx, []string{"n2.n3.n1:8080"}))
		})
	}
}

// The node itself is among the addresses of the name, but only the silence of n3 says what is wrong.
func TestJoinOfSharedNameReportsTheOtherNode(t *testing.T) {
	t.Parallel()
	for seconds := range 4 { // so that the time ends at different steps
		atSite(t, siteKind{}, func(s *site) {
			empty := s.openEmpty("n2")
			s.listenSilently("n3")
			ctx, cancel := context.WithTimeout(s.ctx, time.Duration(10+3*seconds)*time.Second)
			defer cancel()
			s.expectError(empty.Join(ctx, []string{"n3.n2:8080"}), "no answer in time")
		})
	}
}
