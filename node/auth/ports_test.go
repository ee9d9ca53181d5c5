//go:build slow

package auth_test

import (
	"crypto/tls"
	"io"
	"net"
	"strings"
	"sync/atomic"
	"testing"

	"golang.org/x/net/http2"
	"google.golang.org/grpc"

	"kv/internal/dial"
	"kv/internal/pki"
	"kv/node"
	"kv/node/auth"
	"kv/node/nodetest/testsched"
	kvv1 "kv/proto/kv/v1"
	"kv/proto/kverr"
)

// exposed is a listener on loopback that reports another address.
type exposed struct{ net.Listener }

func (exposed) Addr() net.Addr { return &net.TCPAddr{IP: net.IPv4(192, 0, 2, 1), Port: 1} }

func TestBeyondLoopback(t *testing.T) {
	start := func(cfg node.Config, kv, raft net.Listener) string {
		cfg.Name, cfg.KVListener, cfg.RaftListener, cfg.SegmentBytes = "n1", kv, raft, 1<<20
		n, err := node.Open(cfg)
		if err != nil {
			return "refused"
		}
		defer n.Kill()
		if n.CredentialsFile() == "" {
			return "open"
		}
		return "secured"
	}
	open, secured := t.TempDir(), t.TempDir()
	for i, step := range [][2]string{
		{"open", start(node.Config{DataDir: open, Bootstrap: true}, listen(t), listen(t))},
		{"refused", start(node.Config{DataDir: open}, exposed{listen(t)}, listen(t))},
		{"refused", start(node.Config{DataDir: open}, listen(t), exposed{listen(t)})},
		{"open", start(node.Config{DataDir: open, AllowAnyone: true}, exposed{listen(t)}, listen(t))},
		{"refused", start(node.Config{DataDir: secured}, exposed{listen(t)}, listen(t))},
		{"secured", start(node.Config{DataDir: secured, Bootstrap: true}, exposed{listen(t)}, listen(t))},
		{"secured", start(node.Config{DataDir: secured, AllowAnyone: true}, listen(t), listen(t))},
	} {
		if want, got := step[0], step[1]; got != want {
			t.Errorf("start %d: got %s, want %s", i, got, want)
		}
	}
}

// The tests of package node bound the memory of abusive calls. These cover what TLS changes.
func TestPorts(t *testing.T) {
	t.Parallel()
	testsched.Virtual(t, func(t *testing.T) {
		c := newCluster(t, nil)
		m := c.follower()
		ports := []string{m.KVAddress(), m.RaftAddress()}

		part(t, "plain text and TLS 1.2", func(t *testing.T) {
			for _, address := range ports {
				plain := must(grpc.NewClient(address, (&dial.Dialer{TCP: testsched.TCP(t)}).Options()...))
				conn{plain, t, testContext(t)}.expect(get("k"), kverr.ErrLostConnection)
				plain.Close()
				for version, want := range map[uint16]bool{tls.VersionTLS12: false, tls.VersionTLS13: true} {
					cfg := presenting(m.credentials())
					cfg.MinVersion, cfg.MaxVersion = version, version
					conn, err := dialTLS(t, address, cfg)
					if err == nil {
						conn.Close()
					}
					if (err == nil) != want {
						t.Errorf("%s: got error %v", tls.VersionName(version), err)
					}
				}
			}
		})
		part(t, "half-open connections", func(t *testing.T) {
			for i := range 40 {
				conn := must(testsched.TCP(t).Dial(t.Context(), ports[i%2], 0))
				t.Cleanup(func() { conn.Close() })
				must(conn.Write([]byte{22, 3, 1, 1, 0, 1})) // the start of a ClientHello
			}
			m.admin(t).expect(put("k"), nil)
			m.raft(t, m.credentials(), m.id()).expect(new(kvv1.IdentifyRequest), nil)
		})
		part(t, "sizes", func(t *testing.T) {
			conn := m.as(t, nil)
			conn.expect(login("short"), kverr.ErrInvalidToken)
			conn.expect(login(strings.Repeat("x", 8<<10)), kverr.ErrInvalid)
			conn.with("large", strings.Repeat("x", 16<<10)).expect(login("short"), kverr.ErrInternal)
		})
		part(t, "unauthenticated connections", func(t *testing.T) {
			watch, resp, err := m.admin(t).open(&kvv1.WatchRequest{Key: []byte("k"), Consistency: kvv1.Consistency_CONSISTENCY_STALE})
			expect(t, err, nil)
			const excess = 5
			for address, own := range map[string]*pki.Credentials{m.KVAddress(): nil, m.RaftAddress(): forge(m.ca(), m.credentials())} {
				var closed atomic.Int32
				for range auth.MaxAnonymous + excess {
					conn := must(dialTLS(t, address, presenting(own)))
					t.Cleanup(func() { conn.Close() })
					must(io.WriteString(conn, http2.ClientPreface))
					expect(t, http2.NewFramer(conn, nil).WriteSettings(), nil)
					go func() {
						_, _ = io.Copy(io.Discard, conn)
						closed.Add(1)
					}()
				}
				await(t, "connections to be closed", func() bool { return closed.Load() >= excess })
			}
			m.as(t, nil).expect(login("guessed"), kverr.ErrInvalidToken)
			c.do(put("k"))
			expect(t, watch.RecvMsg(resp), nil)
		})
	})
}
