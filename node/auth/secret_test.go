package auth_test

import (
	"bytes"
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"io/fs"
	"log/slog"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"google.golang.org/grpc"
	"google.golang.org/grpc/credentials"
	"google.golang.org/protobuf/proto"

	"kv/node"
	"kv/node/auth"
	"kv/node/nodetest/testcluster"
	"kv/node/nodetest/testsched"
	"kv/node/transport"
	kvv1 "kv/proto/kv/v1"
	"kv/proto/kverr"
)

// newSecret returns the file of a new secret that keeps the CA of another such file, or of a data directory.
func newSecret(t *testing.T, from string) string {
	file := filepath.Join(t.TempDir(), "kv.secret")
	expect(t, os.WriteFile(file, must(node.NewSecret(from, false)), 0o600), nil)
	return file
}

// peer starts a node with a secret, whose peers are n1 to n3.
func (c *cluster) peer(number int, secretFile, dir string) *member {
	cfg := node.Config{
		Name: fmt.Sprint("n", number), DataDir: dir, KVPort: 8080 + number, RaftPort: 9090 + number,
		Peers: []string{"localhost:8081", "localhost:8082", "localhost:8083"}, SecretFile: secretFile,
		SegmentBytes: 1 << 20, Logger: c.logger(),
	}
	if c.tune != nil {
		c.tune(&cfg)
	}
	return &member{testcluster.Open(c.t, cfg)}
}

// found starts the peers n1 to n3, runs `kv init`, and returns when all three vote.
func (c *cluster) found(secretFile string) {
	for number := 1; number <= 3; number++ {
		c.members = append(c.members, c.peer(number, secretFile, c.t.TempDir()))
	}
	must(c.init(secretFile))
	c.join()
}

func (c *cluster) init(secretFile string) (*node.Initialized, error) {
	ctx, cancel := context.WithTimeout(c.t.Context(), 15*time.Second)
	defer cancel()
	return node.Init{Addresses: []string{"127.0.0.1:8081"}, SecretFile: secretFile, Network: testsched.TCP(c.t).Network}.Run(ctx)
}

// proving connects with the key of a secret, whatever the server presents.
func (m *member) proving(t *testing.T, secretFile string) conn {
	cfg := must(auth.ReadSecret(secretFile)).ClientTLS()
	cfg.VerifyConnection = nil
	c := must(grpc.NewClient("passthrough:///"+m.KVAddress(), grpc.WithTransportCredentials(credentials.NewTLS(cfg)), testsched.DialOption(t)))
	t.Cleanup(func() { c.Close() })
	return conn{c, t, testContext(t)}
}

func TestOnlyTheSecretAdmits(t *testing.T) {
	testsched.Slow(t)
	t.Parallel()
	testsched.Virtual(t, func(t *testing.T) {
		c, old := &cluster{t: t}, testcluster.WriteSecret(t.TempDir())
		for number := 1; number <= 4; number++ {
			c.members = append(c.members, c.peer(number, old, t.TempDir()))
		}
		removed, admit := c.members[3], &kvv1.AdmitRequest{Member: row("n3", "0")}
		fromData := newSecret(t, removed.Config.DataDir) // it has the CA
		_, err := c.init(fromData)
		expect(t, err, kverr.ErrUntrusted)
		c.members[0].proving(t, fromData).expect(new(kvv1.FoundRequest), kverr.ErrUnauthenticated)
		c.members[0].admin(t).expect(new(kvv1.FoundRequest), kverr.ErrPermissionDenied)
		admin := must(must(c.init(old)).Login(testContext(t), "admin"))
		c.join()
		c.remove(removed)

		current := newSecret(t, old)
		for i, m := range c.members {
			m.Kill()
			c.members[i] = c.peer(i+1, current, m.Config.DataDir)
			await(t, "the restart", func() bool { return c.members[i].Ready(testContext(t)) == nil })
		}
		lost := c.members[2]
		c.kill(lost)
		c.members[0].as(t, admin).expect(put("k"), nil)
		other := testcluster.WriteSecret(t.TempDir())
		for name, wrong := range map[string]string{"wrong": other, "replaced": old, "from a removed member": fromData} {
			part(t, name, func(t *testing.T) {
				c.unchanged(t, func() {
					_, err := c.init(wrong)
					expect(t, err, kverr.ErrUntrusted)
					for _, req := range []proto.Message{admit, new(kvv1.DescribeRequest), new(kvv1.CreateTokenRequest), get("k")} {
						c.members[0].proving(t, wrong).expect(req, kverr.ErrUnauthenticated)
						c.members[0].as(t, removed.credentials()).expect(req, kverr.ErrUnauthenticated)
					}
					impostor := c.peer(3, wrong, t.TempDir())
					defer impostor.Kill()
					time.Sleep(3 * time.Second)
					if err := impostor.Ready(t.Context()); !errors.Is(err, kverr.ErrWaiting) || !strings.Contains(err.Error(), "another -secret") {
						t.Errorf("a node with the name and the address of a lost member: %v", err)
					}
				})
			})
		}
		c.members = append(c.members, c.peer(3, current, t.TempDir()))
		c.join()
		c.members[2].as(t, admin).expect(get("k"), nil)

		for _, file := range []string{old, current} {
			_, join, _ := bytes.Cut(bytes.TrimSpace(must(os.ReadFile(file))), []byte("kvs1."))
			if len(c.log.lines(string(join)))+len(c.log.lines("kvu1."))+len(c.log.lines("kvm1.")) > 0 {
				t.Error("the log has a secret or a token")
			}
			for _, m := range append(c.members, removed) {
				synctest.Wait() // the nodes are at rest, so no folder vanishes during the walk
				expect(t, filepath.WalkDir(m.Config.DataDir, func(path string, _ fs.DirEntry, err error) error {
					if data, _ := os.ReadFile(path); bytes.Contains(data, join) {
						t.Errorf("%s has the join secret", path)
					}
					return err
				}), nil)
			}
		}
	})
}

// Anyone can claim in a handshake that a member belongs to another cluster.
func TestHandshakeCannotStopClusterWithData(t *testing.T) {
	t.Parallel()
	testsched.Virtual(t, func(t *testing.T) {
		m := (&cluster{t: t}).open("n1", "")
		m.admin(t).expect(put("k"), nil)
		cfg := &tls.Config{InsecureSkipVerify: true, NextProtos: []string{"h2"}}
		transport.AddressHello(cfg, "other", "n1@0")
		must(dialTLS(t, m.RaftAddress(), cfg)).Close()
		expect(t, m.Ready(testContext(t)), nil)
	})
}

// The Raft port answers before Raft runs. After a recovery, the old members send such handshakes all the time.
func TestHandshakeWhileMemberStarts(t *testing.T) {
	t.Parallel()
	testsched.Virtual(t, func(t *testing.T) {
		c := &cluster{t: t}
		m := c.open("n1", "")
		m.admin(t).expect(put("k"), nil)
		c.snapshot()
		c.kill(m)
		cfg, address, called := &tls.Config{InsecureSkipVerify: true, NextProtos: []string{"h2"}}, m.RaftAddress(), false
		transport.AddressHello(cfg, "other", "n1@0")
		m.Config.Logger = slog.New(slog.NewTextHandler(&c.log, &slog.HandlerOptions{
			Level: slog.LevelDebug,
			ReplaceAttr: func(_ []string, a slog.Attr) slog.Attr {
				if a.Key == slog.MessageKey && strings.Contains(a.Value.String(), "initial configuration") { // the snapshot is loaded
					must(dialTLS(t, address, cfg)).Close()
					called = true
				}
				return a
			},
		}))
		if c.start(m); !called {
			t.Fatal("no handshake was made during the start")
		}
		await(t, "the restart", func() bool { return m.Ready(testContext(t)) == nil })
	})
}

// A member that is silent may only be cut off.
func TestNamesakeElsewhereReplacesNobody(t *testing.T) {
	testsched.Slow(t)
	t.Parallel()
	testsched.Virtual(t, func(t *testing.T) {
		c, file := &cluster{t: t}, testcluster.WriteSecret(t.TempDir())
		c.found(file)
		cfg := c.members[2].Config
		cfg.DataDir, cfg.KVPort, cfg.RaftPort = t.TempDir(), 8084, 9094
		namesake := testcluster.Open(t, cfg)
		says := func(text string) bool { return strings.Contains(fmt.Sprint(namesake.Ready(t.Context())), text) }
		await(t, "the refusal", func() bool { return says(`another member is named "n3", and runs`) })
		c.kill(c.members[2])
		await(t, "the advice", func() bool { return says("remove that member if its data is lost") })
		c.do(&kvv1.RemoveMemberRequest{Name: "n3"})
		expect(t, namesake.AwaitVoter(testContext(t)), nil)
	})
}

// A gRPC server sends its settings as soon as it has accepted a connection.
func TestSecretDoesNotOpenTheRaftPort(t *testing.T) {
	testsched.Slow(t)
	t.Parallel()
	testsched.Virtual(t, func(t *testing.T) {
		c, file := &cluster{t: t}, testcluster.WriteSecret(t.TempDir())
		c.found(file)
		n1 := c.members[0]
		own := *n1.credentials().TLS()
		proof := must(auth.ReadSecret(file)).ClientTLS().Certificates[0]
		for want, certificate := range map[bool]tls.Certificate{true: own, false: proof} {
			cfg := &tls.Config{InsecureSkipVerify: true, NextProtos: []string{"h2"}}
			cfg.Certificates = []tls.Certificate{certificate}
			conn := must(dialTLS(t, n1.RaftAddress(), cfg))
			_, err := conn.Read(make([]byte, 1))
			conn.Close()
			if accepted := err == nil; accepted != want {
				t.Errorf("the Raft port is only for members: member %t, accepted %t: %v", want, accepted, err)
			}
		}
	})
}
