package client_test

import (
	"context"
	"errors"
	"net"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"google.golang.org/grpc"
	"google.golang.org/grpc/test/bufconn"

	"kv/client"
	"kv/internal/test/must"
	"kv/node/nodetest/testsched"
	kvv1 "kv/proto/kv/v1"
)

// A paused member, which accepts connections but does not answer, causes only a short delay.
func TestFirstOpenConnectionIsUsed(t *testing.T) {
	const never, ms = time.Hour, time.Millisecond
	for name, tt := range map[string]struct {
		opens []time.Duration // how long the connection to each member takes
		asked int             // the member that gets the requests
		after time.Duration
	}{
		"usual":            {[]time.Duration{0, 0, 0}, 0, 0},
		"far away":         {[]time.Duration{20 * ms, 0, 0}, 0, 20 * ms},
		"all are far away": {[]time.Duration{400 * ms, 400 * ms, 400 * ms}, 0, 400 * ms},
		"the first paused": {[]time.Duration{never, 0, 0}, 1, 50 * ms},
		"two paused":       {[]time.Duration{never, never, 0}, 2, 250 * ms},
	} {
		for kind, do := range map[string]func(context.Context, *client.Client) error{
			"get": func(ctx context.Context, c *client.Client) error {
				_, err := c.Get(ctx, "k")
				return err
			},
			"put": func(ctx context.Context, c *client.Client) error {
				_, err := c.Put(ctx, "k", nil)
				return err
			},
			"status": func(ctx context.Context, c *client.Client) error {
				_, err := c.Status(ctx, "")
				return err
			},
		} {
			t.Run(name+"/"+kind, func(t *testing.T) {
				synctest.Test(t, func(t *testing.T) {
					net := newSlowNet(t, tt.opens)
					for _, m := range net.members { // the client asks for them in the background
						m.script(func(m *member) {
							m.members = func() (*kvv1.MembersResponse, error) { return &kvv1.MembersResponse{Header: m.header()}, nil }
						})
					}
					c := newClient(t, net.addresses, withDialer(net.dial), client.WithUnaryCalls())
					began := time.Now()
					if err := do(t.Context(), c); err != nil {
						t.Fatal(err)
					}
					if took := time.Since(began); took != tt.after {
						t.Errorf("took %v, not %v", took, tt.after)
					}
					for i, m := range net.members {
						if calls := m.puts.Load() + m.gets.Load() + m.asked.Load(); calls > 0 && i != tt.asked {
							t.Errorf("%s got %d requests, which were for %s", m.name, calls, net.members[tt.asked].name)
						}
					}
				})
			})
		}
	}
}

// A paused follower causes only a short delay for Health, too.
func TestHealthSkipsPausedFollower(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		net := newSlowNet(t, []time.Duration{time.Hour, 0, 0})
		leader := net.members[1]
		leader.script(func(m *member) {
			m.members = func() (*kvv1.MembersResponse, error) { return table(net.members...), nil }
		})
		for _, given := range [][]string{net.addresses, {leader.address}} {
			c := newClient(t, given, withDialer(net.dial))
			began := time.Now()
			h, err := c.Health(t.Context())
			if err != nil || !h.Quorum || h.Leader.Address != leader.address {
				t.Errorf("%+v, %v", h, err)
			}
			if took := time.Since(began); took != 250*time.Millisecond {
				t.Errorf("took %v", took)
			}
		}
	})
}

// A request for one member opens a new connection at once, whatever the back-off after earlier
// failures.
func TestReconnectAfterRestart(t *testing.T) {
	t.Parallel()
	testsched.Virtual(t, func(t *testing.T) {
		for _, opts := range [][]client.Option{nil, {client.WithUnaryCalls()}} {
			m := newMember(t, "n1")
			c := newClient(t, []string{m.address}, opts...)
			ctx := within(t, 30*time.Second)
			if _, err := c.Get(ctx, "k", client.At(m.address)); err != nil {
				t.Fatal(err)
			}
			m.stop()
			for range 4 { // the back-off grows
				if _, err := c.Get(within(t, 300*time.Millisecond), "k", client.At(m.address)); err == nil {
					t.Fatal("a stopped member answers")
				}
			}
			m = newMemberAt(t, "n1", m.address)
			if _, err := c.Get(ctx, "k", client.At(m.address)); err != nil {
				t.Errorf("a member that has started again: %v", err)
			}
		}
	})
}

func TestConnectTimeout(t *testing.T) {
	t.Parallel()
	c := newClient(t, []string{deadAddress(t), deadAddress(t)}, client.WithConnectTimeout(50*time.Millisecond))
	ctx := within(t, time.Hour)
	_, err := c.Get(ctx, "k")
	if !errors.Is(err, client.ErrUnreachable) || !strings.Contains(err.Error(), "connection refused") || ctx.Err() != nil {
		t.Errorf("get: %v", err)
	}
	if _, err = c.Put(ctx, "k", nil); client.OutcomeOf(err) != client.NotDone {
		t.Errorf("put: %v", err)
	}
}

// A refusal counts as an answer.
func TestConnectTimeoutWithReachableMember(t *testing.T) {
	t.Parallel()
	testsched.Virtual(t, func(t *testing.T) {
		m := newMember(t, "n1")
		m.script(refusing(client.ErrNoLeader))
		c := newClient(t, []string{deadAddress(t), m.address}, client.WithConnectTimeout(time.Nanosecond))
		done := make(chan error, 1)
		go func() {
			_, err := c.Get(within(t, 30*time.Second), "k")
			done <- err
		}()
		must.Eventually(t, "a few rounds", func() bool { return m.gets.Load() > 5 })
		m.script(func(m *member) { m.get = nil })
		if err := <-done; err != nil {
			t.Errorf("get: %v", err)
		}
	})
}

func withDialer(dial func(context.Context, string) (net.Conn, error)) client.Option {
	return client.WithDialOptions(grpc.WithContextDialer(dial))
}

// slowNet has members that a connection reaches after a while, or never.
type slowNet struct {
	addresses []string
	members   []*member
	listeners map[string]*bufconn.Listener
	delays    map[string]time.Duration
}

func newSlowNet(t *testing.T, delays []time.Duration) *slowNet {
	n := &slowNet{listeners: make(map[string]*bufconn.Listener), delays: make(map[string]time.Duration)}
	for i, d := range delays {
		name := string(rune('a' + i))
		address := name + ":1"
		n.addresses = append(n.addresses, address)
		n.listeners[address], n.delays[address] = bufconn.Listen(1<<16), d
		n.members = append(n.members, newMemberOn(t, name, address, n.listeners[address]))
	}
	return n
}

func (n *slowNet) dial(ctx context.Context, address string) (net.Conn, error) {
	select {
	case <-time.After(n.delays[address]):
		return n.listeners[address].DialContext(ctx)
	case <-ctx.Done():
		return nil, ctx.Err()
	}
}
