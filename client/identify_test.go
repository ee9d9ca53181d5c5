package client_test

import (
	"context"
	"errors"
	"io"
	"log"
	"net"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"google.golang.org/grpc/metadata"

	"kv/client"
	"kv/internal/test/must"
	"kv/node"
	"kv/node/nodetest/testsched"
	"kv/node/playground"
)

// ownCluster is a new cluster of one node on the network of a test.
func ownCluster(t *testing.T) *playground.Cluster {
	t.Helper()
	tune := func(c *node.Config) { c.Network, c.SegmentBytes = testsched.TCP(t).Network, testsched.SegmentBytes }
	other, err := playground.Open(within(t, time.Minute), playground.Config{Nodes: 1, FreePorts: true, Tune: tune})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		if err := other.Close(); err != nil {
			t.Error(err)
		}
	})
	return other
}

// A member that lost its disk and was restarted with -bootstrap founds a second cluster. No client
// may take one for the other.
func TestAddressesOfTwoClusters(t *testing.T) {
	t.Parallel()
	testsched.Virtual(t, testAddressesOfTwoClusters)
}

func testAddressesOfTwoClusters(t *testing.T) {
	first, second := ownCluster(t).Addresses()[0], ownCluster(t).Addresses()[0]
	var ids []string
	for _, a := range []string{first, second} {
		s, err := newClient(t, []string{a}).Status(within(t, time.Minute), "")
		if err != nil {
			t.Fatal(err)
		}
		ids = append(ids, s.ClusterID)
	}
	for name, call := range map[string]func(context.Context, *client.Client) error{
		"get":     func(ctx context.Context, c *client.Client) error { return errorOf(c.Get(ctx, "k")) },
		"stale":   func(ctx context.Context, c *client.Client) error { return errorOf(c.Get(ctx, "k", client.Stale())) },
		"put":     func(ctx context.Context, c *client.Client) error { return errorOf(c.Put(ctx, "two clusters", nil)) },
		"list":    func(ctx context.Context, c *client.Client) error { return closed(c.List(ctx, "")) },
		"watch":   func(ctx context.Context, c *client.Client) error { return closed(c.Watch(ctx, client.Range{})) },
		"members": func(ctx context.Context, c *client.Client) error { return errorOf(c.Members(ctx)) },
		"health":  func(ctx context.Context, c *client.Client) error { return errorOf(c.Health(ctx)) },
	} {
		c := newClient(t, []string{second, first})
		for range 2 { // the error stays
			err := call(within(t, time.Minute), c)
			if !errors.Is(err, client.ErrClusterMismatch) || client.OutcomeOf(err) != client.NotDone {
				t.Errorf("%s: %v", name, err)
				continue
			}
			for _, part := range []string{first + " to " + ids[0], second + " to " + ids[1]} {
				if !strings.Contains(err.Error(), part) {
					t.Errorf("%s: text %q lacks %q", name, err, part)
				}
			}
		}
	}
	one := newClient(t, []string{first})
	if r, err := one.Get(within(t, time.Minute), "two clusters"); err != nil || r.KV != nil {
		t.Errorf("written nevertheless: %+v, %v", r, err)
	}
}

// An address that belongs to another cluster from now on is no longer used.
func TestAddressMovesToOtherCluster(t *testing.T) {
	t.Parallel()
	first, second := exampleAddresses()[0], ownCluster(t).Addresses()[0]
	p := newProxy(t, first)
	c := newClient(t, []string{p.address(), first})
	ctx := within(t, time.Minute)
	if _, err := c.Put(ctx, "moved address", []byte("v")); err != nil {
		t.Fatal(err)
	}
	if _, err := c.Get(ctx, "moved address", client.At(p.address())); err != nil {
		t.Fatal(err)
	}
	p.pointTo(second)
	if r, err := c.Get(ctx, "moved address", client.At(p.address())); !errors.Is(err, client.ErrClusterMismatch) {
		t.Errorf("a read from there: %+v, %v", r, err)
	}
	if r, err := c.Put(ctx, "moved address", nil, client.Via(p.address())); !errors.Is(err, client.ErrClusterMismatch) || client.OutcomeOf(err) != client.NotDone {
		t.Errorf("a write by way of it: %+v, %v", r, err)
	}
	if r, err := c.Get(ctx, "moved address"); err != nil || r.KV == nil {
		t.Errorf("a read from any member: %+v, %v", r, err)
	}
}

// A client that reached only one of its addresses at first finds out later that the others belong
// to another cluster.
func TestOtherClusterAnswersLater(t *testing.T) {
	testsched.Slow(t)
	t.Parallel()
	stray, late := newMember(t, "n1"), deadAddress(t)
	stray.script(func(m *member) { m.cluster = "stray" })
	c := newClient(t, []string{stray.address, late, deadAddress(t)})
	ctx := within(t, time.Minute)
	if _, err := c.Get(ctx, "k"); err != nil {
		t.Fatal(err)
	}
	newMemberAt(t, "n2", late)
	must.Eventually(t, "the error", func() bool {
		_, err := c.Get(ctx, "k")
		return errors.Is(err, client.ErrClusterMismatch) && strings.Contains(err.Error(), late+" to c")
	})
}

// proxy forwards connections to an address that can be changed.
type proxy struct {
	listener net.Listener
	all      sync.WaitGroup

	mu     sync.Mutex // guards what follows
	target string
	conns  []net.Conn
}

func newProxy(t *testing.T, target string) *proxy {
	t.Helper()
	l, err := testsched.TCP(t).Listen("127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	p := &proxy{listener: l, target: target}
	p.all.Go(p.serve)
	t.Cleanup(func() { l.Close(); p.pointTo(""); p.all.Wait() })
	return p
}

func (p *proxy) address() string { return p.listener.Addr().String() }

// pointTo breaks all connections. New ones go to another target.
func (p *proxy) pointTo(target string) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.target = target
	for _, c := range p.conns {
		c.Close()
	}
	p.conns = nil
}

func (p *proxy) serve() {
	for {
		from, err := p.listener.Accept()
		if err != nil {
			return
		}
		p.mu.Lock()
		to, err := net.Dial("tcp", p.target)
		if err != nil {
			log.Print(err)
			from.Close()
		} else {
			p.conns = append(p.conns, from, to)
			p.all.Go(func() { io.Copy(from, to); from.Close() })
			p.all.Go(func() { io.Copy(to, from); to.Close() })
		}
		p.mu.Unlock()
	}
}

// Behind port mapping a member answers at another address than the one that it advertises, and the
// latter may be unreachable.
func TestMemberAnswersAtTheGivenAddress(t *testing.T) {
	t.Parallel()
	cfg := node.Config{Name: "n1", DataDir: t.TempDir(), Bootstrap: true, Advertise: deadAddress(t)}
	for _, l := range []*net.Listener{&cfg.KVListener, &cfg.RaftListener} {
		var err error
		if *l, err = net.Listen("tcp", "127.0.0.1:0"); err != nil {
			t.Fatal(err)
		}
	}
	n, err := node.Open(cfg)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(n.Kill)
	ctx := within(t, time.Minute)
	given := []string{cfg.KVListener.Addr().String()}
	awaitHealth(ctx, given)
	c := newClient(t, given)
	if m, err := c.Members(ctx); err != nil || len(m.Members) != 1 || m.Members[0].KVAddress != cfg.Advertise {
		t.Errorf("members %+v, %v", m, err)
	}
	if l, err := c.Leader(ctx); err != nil || l.Name != "n1" {
		t.Errorf("leader %+v, %v", l, err)
	}
	if h, err := c.Health(ctx); err != nil || !h.Quorum || h.Leader.Name != "n1" {
		t.Errorf("health %+v, %v", h, err)
	}
	if s, err := c.Status(ctx, "n1"); err != nil || s.Member != "n1" {
		t.Errorf("status %+v, %v", s, err)
	}
	if _, err := c.Settings(ctx, "n1"); err != nil {
		t.Errorf("settings: %v", err)
	}
	if _, err := c.Events(ctx, "n1", client.EventsRequest{}); err != nil {
		t.Errorf("events: %v", err)
	}
}

// Without the ID, another cluster at the same address would execute a write before the client notices the change.
func TestEachUnaryWriteNamesItsCluster(t *testing.T) {
	t.Parallel()
	testsched.Virtual(t, func(t *testing.T) {
		m := newMember(t, "n1")
		m.script(func(m *member) {
			m.hook = func(ctx context.Context, _ any, handle func() (any, error)) (any, error) {
				if slices.Contains(metadata.ValueFromIncomingContext(ctx, "kv-cluster"), m.cluster) {
					return nil, client.ErrQuota // any error that tells the test that the ID has arrived
				}
				return handle()
			}
		})
		ctx, c := t.Context(), newClient(t, []string{m.address}, client.WithUnaryCalls())
		for write, err := range map[string]error{
			"Put":          errorOf(c.Put(ctx, "k", nil)),
			"Delete":       errorOf(c.Delete(ctx, "k")),
			"Txn":          errorOf(c.Txn(ctx, client.Txn{Then: []client.Op{client.OpDelete("k")}})),
			"Revert":       errorOf(c.Revert(ctx, "k", 1)),
			"Compact":      errorOf(c.Compact(ctx, 1)),
			"Revoke":       errorOf(c.Revoke(ctx, 1)),
			"RemoveMember": errorOf(c.RemoveMember(ctx, "n2")),
		} {
			if !errors.Is(err, client.ErrQuota) {
				t.Errorf("%s does not name its cluster, so another could execute it: %v", write, err)
			}
		}
	})
}
