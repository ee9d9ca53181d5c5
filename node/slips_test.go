package node_test

import (
	"context"
	"errors"
	"log/slog"
	"net"
	"strconv"
	"strings"
	"sync"
	"testing"
	"time"

	"kv/node"
	"kv/node/nodetest/testsched"
	kvv1 "kv/proto/kv/v1"
	"kv/proto/kverr"
)

// seat is a data directory and a pair of ports, from which a test starts a node again and again.
type seat struct {
	*node.Node
	t   *testing.T
	cfg node.Config

	mu  sync.Mutex
	log strings.Builder // guarded by mu
}

// newSeat returns the seat with a number, which has the ports of the README's node with that number.
func newSeat(t *testing.T, number int) *seat {
	s := &seat{t: t, cfg: node.Config{DataDir: t.TempDir(), KVPort: 8079 + number, RaftPort: 9089 + number}}
	s.cfg.Network, s.cfg.Logger = testsched.TCP(t).Network, slog.New(slog.NewTextHandler(s, nil))
	return s
}

func (s *seat) Write(b []byte) (int, error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.log.Write(b)
}

func (s *seat) logged(text string) int {
	s.mu.Lock()
	defer s.mu.Unlock()
	return strings.Count(s.log.String(), text)
}

// open stops the seat's node if one runs, and opens it with a changed configuration.
func (s *seat) open(changes ...func(*node.Config)) *seat {
	s.t.Helper()
	if s.Node != nil {
		s.Stop(s.t.Context())
	}
	cfg := s.cfg
	for _, change := range changes {
		change(&cfg)
	}
	n, err := node.Open(cfg)
	if err != nil {
		s.t.Fatal(err)
	}
	s.Node = n
	s.t.Cleanup(n.Kill)
	return s
}

func (s *seat) bootstrap(secured bool) *seat {
	s.open(func(c *node.Config) { c.Bootstrap, c.Secure = true, secured })
	awaitReady(testContext(s.t), s.t, s.Node)
	return s
}

// join opens a new node, and makes it a voter in the cluster of another one.
func (s *seat) join(member *seat) *seat {
	s.t.Helper()
	ctx, token := testContext(s.t), ""
	if member.CredentialsFile() != "" {
		created, err := api(s.t, member.Node).CreateToken(ctx, new(kvv1.CreateTokenRequest))
		if err != nil {
			s.t.Fatal(err)
		}
		token = created.GetToken()
	}
	s.open(func(c *node.Config) { c.Token = token })
	if err := errors.Join(s.Join(ctx, []string{member.KVAddress()}), s.AwaitVoter(ctx)); err != nil {
		s.t.Fatal(err)
	}
	return s
}

// rejoin restarts a member with -join for some seats.
func (s *seat) rejoin(others ...*seat) error {
	var addresses []string
	for _, other := range others {
		addresses = append(addresses, net.JoinHostPort("localhost", strconv.Itoa(other.cfg.KVPort)))
	}
	return s.open().Join(testContext(s.t), addresses)
}

// expectOther checks after a while that the member serves, and at which address it has found another cluster.
func (s *seat) expectOther(want string) {
	s.t.Helper()
	time.Sleep(25 * time.Second)
	ctx := testContext(s.t)
	status, err := api(s.t, s.Node).Status(ctx, new(kvv1.StatusRequest))
	if got := status.GetOtherClusterAt(); err != nil || got != want {
		s.t.Fatalf("the other cluster is at %q, want %q (%v)", got, want, err)
	}
	if want != "" && (s.AwaitOtherCluster(ctx) != want || s.logged("leads to another cluster") != 1) {
		s.t.Errorf("the member has not warned once of %s", want)
	}
	put(ctx, s.t, s.Node, "still", "serves")
}

// openAndSecured runs a test in virtual time, for an open and for a secured cluster.
func openAndSecured(t *testing.T, test func(t *testing.T, secured bool)) {
	for name, secured := range map[string]bool{"open": false, "secured": true} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			testsched.Virtual(t, func(t *testing.T) { test(t, secured) })
		})
	}
}

func TestJoinRefusesUnusedCluster(t *testing.T) {
	t.Parallel()
	openAndSecured(t, func(t *testing.T, secured bool) {
		n1, n2 := newSeat(t, 1).bootstrap(secured), newSeat(t, 2).bootstrap(false)
		if err := n2.rejoin(n2, n1); !errors.Is(err, kverr.ErrClusterMismatch) {
			t.Errorf("the join ends with %v", err)
		}
	})
}

// A member whose -join leads to another cluster warns, but goes on if anybody may depend on it.
func TestJoinOfOtherClusterStopsNoMemberInUse(t *testing.T) {
	testsched.Slow(t)
	t.Parallel()
	for name, use := range map[string]func(ctx context.Context, t *testing.T, n *seat) error{
		"a deleted key": func(ctx context.Context, t *testing.T, n *seat) error {
			put(ctx, t, n.Node, "k", "v")
			_, err := api(t, n.Node).Delete(ctx, &kvv1.DeleteRequest{Key: []byte("k")})
			return err
		},
		"another member": func(_ context.Context, t *testing.T, n *seat) error {
			newSeat(t, 3).join(n)
			return nil
		},
		"a removed member": func(ctx context.Context, t *testing.T, n *seat) error {
			left := newSeat(t, 3).join(n)
			if _, err := api(t, n.Node).RemoveMember(ctx, &kvv1.RemoveMemberRequest{Name: left.Name()}); err != nil {
				return err
			}
			_, err := api(t, n.Node).Snapshot(ctx, &kvv1.SnapshotRequest{KeepEntries: 1})
			return err
		},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			openAndSecured(t, func(t *testing.T, secured bool) {
				n1, n2 := newSeat(t, 1).bootstrap(secured), newSeat(t, 2).bootstrap(secured)
				if err := errors.Join(use(testContext(t), t, n2), n2.rejoin(n1)); err != nil {
					t.Fatal(err)
				}
				n2.expectOther("localhost:8080")
			})
		})
	}
}

// A member that learns of the other cluster after its start goes on. Its warning ends when the other node has joined
// it.
func TestJoinFindsOtherClusterLater(t *testing.T) {
	testsched.Slow(t)
	t.Parallel()
	openAndSecured(t, func(t *testing.T, secured bool) {
		n1, n2 := newSeat(t, 1), newSeat(t, 2).bootstrap(secured)
		if err := n2.rejoin(n1); err != nil {
			t.Fatal(err)
		}
		n1.open() // a node without a cluster is no answer
		n2.expectOther("")
		n1.bootstrap(false)
		n2.expectOther("localhost:8080")
		n1.Kill()
		newSeat(t, 1).join(n2)
		n2.expectOther("")
	})
}

func TestJoinOfOwnClusterIsQuiet(t *testing.T) {
	t.Parallel()
	openAndSecured(t, func(t *testing.T, secured bool) {
		n1 := newSeat(t, 1).bootstrap(secured)
		n2 := newSeat(t, 2).join(n1)
		if err := n2.rejoin(n1, n2, newSeat(t, 3)); err != nil {
			t.Fatal(err)
		}
		n2.expectOther("")
	})
}

func withPortsOf(other *seat) func(*node.Config) {
	return func(c *node.Config) { c.KVPort, c.RaftPort = other.cfg.KVPort, other.cfg.RaftPort }
}

func withoutPorts(c *node.Config) { c.KVPort, c.RaftPort = 0, 0 }

func (s *seat) expectAddress(want string) {
	s.t.Helper()
	if got := s.open(withoutPorts).KVAddress(); got != want {
		s.t.Errorf("%s remembers %s, want %s", s.Name(), got, want)
	}
}

func TestAddressOfAnotherMember(t *testing.T) {
	testsched.Slow(t)
	t.Parallel()
	openAndSecured(t, func(t *testing.T, secured bool) {
		ctx := testContext(t)
		n1 := newSeat(t, 1).bootstrap(secured)
		n2, n3 := newSeat(t, 2).join(n1), newSeat(t, 3).join(n1)
		n2.Kill()
		n3.Kill()
		for _, slip := range []func(*node.Config){withPortsOf(n2), func(c *node.Config) { c.KVPort = n2.cfg.KVPort }} {
			n1.open(slip)
			time.Sleep(5 * time.Second)
			n1.expectAddress("127.0.0.1:8080")
		}
		if n1.logged("other-member=node-9091") == 0 {
			t.Error("n1 has not warned of the address of n2")
		}

		n1.open(withPortsOf(n2)) // a swap is recorded, and then remembered
		n2.open(withPortsOf(n1))
		n3.open()
		put(ctx, t, n1.Node, "k", "v")
		time.Sleep(5 * time.Second)
		n1.expectAddress("127.0.0.1:8081")
		n2.expectAddress("127.0.0.1:8080")

		n2.Kill() // an address that is nobody's is remembered at once
		n1.open(withPortsOf(newSeat(t, 5))).expectAddress("127.0.0.1:8084")
	})
}

// A node that has waited in the wrong directory leaves neither its name nor its addresses to the right one.
func TestWaitingNodeLeavesNothing(t *testing.T) {
	t.Parallel()
	testsched.Virtual(t, func(t *testing.T) {
		n := newSeat(t, 2).open(func(c *node.Config) {
			c.Advertise, c.AdvertiseRaft = "127.0.0.1:8081", "127.0.0.1:9091"
		})
		n.expectAddress("127.0.0.1:8081")
		n.open(withoutPorts, func(c *node.Config) { c.Bootstrap = true })
		if n.Name() != "node-9090" || n.KVAddress() != "127.0.0.1:8080" || n.RaftAddress() != "127.0.0.1:9090" {
			t.Errorf("the first node is %s at %s and %s", n.Name(), n.KVAddress(), n.RaftAddress())
		}
	})
}
