package auth_test

import (
	"bytes"
	"context"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"log/slog"
	"net"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"google.golang.org/protobuf/proto"

	"kv/internal/pki"
	"kv/node"
	"kv/node/auth"
	"kv/node/nodetest/testcluster"
	"kv/node/nodetest/testsched"

	kvv1 "kv/proto/kv/v1"
	"kv/proto/kverr"
)

func TestMain(m *testing.M) {
	testsched.UseMemoryDir()
	testsched.SkipSyncs()
	testsched.CollectLess()
	m.Run()
}

// timeout bounds each wait. Only a failing test reaches it.
const timeout = time.Minute

// must is for steps that prepare a test.
func must[T any](v T, err error) T {
	if err != nil {
		panic(err)
	}
	return v
}

// expect ends the test unless err is want, which may be nil.
func expect(t *testing.T, err, want error) {
	t.Helper()
	if !errors.Is(err, want) {
		t.Fatalf("got error %v, want %v", err, want)
	}
}

// part runs a part of a test. There are no subtests in virtual time.
func part(t *testing.T, name string, test func(*testing.T)) {
	t.Helper()
	t.Log(name)
	test(t)
}

// dialTLS is tls.Dial on the test's network.
func dialTLS(t *testing.T, address string, cfg *tls.Config) (*tls.Conn, error) {
	conn := tls.Client(must(testsched.TCP(t).Dial(t.Context(), address, 0)), cfg)
	if err := conn.Handshake(); err != nil {
		conn.Close()
		return nil, err
	}
	return conn, nil
}

func testContext(t *testing.T) context.Context {
	ctx, cancel := context.WithTimeout(t.Context(), timeout)
	t.Cleanup(cancel)
	return ctx
}

func await(t *testing.T, what string, cond func() bool) {
	t.Helper()
	for start := time.Now(); !cond(); time.Sleep(5 * time.Millisecond) {
		if time.Since(start) > timeout {
			t.Fatalf("timeout while waiting for %s", what)
		}
	}
}

// cluster is a secured cluster in this process.
type cluster struct {
	t       *testing.T
	tune    func(*node.Config)
	members []*member // that run
	log     logBuffer
	skew    atomic.Int64 // of all members' clocks, in nanoseconds
}

type member struct{ *testcluster.Node }

// newCluster starts n1, n2 and n3. tune may be nil.
func newCluster(t *testing.T, tune func(*node.Config)) *cluster {
	c := &cluster{t: t, tune: tune}
	c.open("n1", "")
	c.join("n2", "n3")
	return c
}

func (c *cluster) open(name, token string) *member {
	m := &member{testcluster.StartNode(c.t, name, token, func(cfg *node.Config) {
		cfg.StallTimeout, cfg.SegmentBytes, cfg.Logger = timeout, 1<<20, c.logger()
		cfg.Now = func() time.Time { return time.Now().Add(time.Duration(c.skew.Load())) }
	}, c.tune)}
	c.members = append(c.members, m)
	return m
}

func (c *cluster) logger() *slog.Logger {
	return slog.New(slog.NewTextHandler(&c.log, &slog.HandlerOptions{Level: slog.LevelDebug}))
}

func listen(t *testing.T) net.Listener {
	l := must(testsched.TCP(t).Listen("127.0.0.1:0"))
	t.Cleanup(func() { l.Close() })
	return l
}

func (c *cluster) start(members ...*member) {
	for _, m := range members {
		m.Restart()
		c.members = append(c.members, m)
	}
}

func (c *cluster) kill(members ...*member) {
	var kills sync.WaitGroup
	for _, m := range members {
		kills.Go(m.Kill)
	}
	kills.Wait()
	c.members = slices.DeleteFunc(slices.Clone(c.members), func(m *member) bool { return slices.Contains(members, m) })
}

// join adds voters and returns the last one.
func (c *cluster) join(names ...string) (last *member) {
	for _, name := range names {
		last = c.open(name, c.token(""))
		expect(c.t, last.Join(testContext(c.t), []string{c.members[0].KVAddress()}), nil)
	}
	for _, m := range c.members {
		expect(c.t, m.AwaitVoter(testContext(c.t)), nil)
	}
	c.catchUp()
	return last
}

// remove removes a member, and waits until all that run know it.
func (c *cluster) remove(m *member) {
	c.kill(m)
	await(c.t, "the removal", func() bool {
		_ = c.leader().admin(c.t).err(&kvv1.RemoveMemberRequest{Name: m.Name()})
		return !slices.ContainsFunc(c.members, func(other *member) bool { return slices.Contains(other.Voters(), m.Name()) })
	})
	c.catchUp()
}

func (c *cluster) leader() *member   { return c.find(true) }
func (c *cluster) follower() *member { return c.find(false) }

func (c *cluster) find(leader bool) *member {
	var i int
	await(c.t, "a member with the role", func() bool {
		i = slices.IndexFunc(c.members, func(m *member) bool { _, leads := m.Leads(); return leads == leader })
		return i >= 0
	})
	return c.members[i]
}

// catchUp waits until all members have applied all that is committed.
func (c *cluster) catchUp() {
	ctx := testContext(c.t)
	for _, m := range c.members {
		await(c.t, m.Name()+" to catch up", func() bool { return m.Ready(ctx) == nil })
	}
}

// do sends a request with all rights. It accepts the errors of a retry whose first attempt was applied.
func (c *cluster) do(req proto.Message) proto.Message {
	c.t.Helper()
	resp, err := c.leader().admin(c.t).call(req)
	if !errors.Is(err, kverr.ErrUserExists) && !errors.Is(err, kverr.ErrUserNotFound) {
		expect(c.t, err, nil)
	}
	c.catchUp()
	return resp
}

// snapshot truncates the logs of all members.
func (c *cluster) snapshot() {
	c.do(put("snapshot"))
	for _, m := range c.members {
		m.admin(c.t).expect(&kvv1.SnapshotRequest{KeepEntries: 1}, nil)
	}
}

// unchanged fails the test if an attack changes the state, causes an election, or stops a member.
func (c *cluster) unchanged(t *testing.T, attack func()) {
	t.Helper()
	state := func() (term uint64, hashes []string) {
		c.catchUp()
		for _, m := range c.members {
			hash, _ := m.Hash()
			hashes = append(hashes, hash)
		}
		term, _ = c.leader().Leads()
		return term, hashes
	}
	first, before := state()
	attack()
	if last, after := state(); first != last || !slices.Equal(before, after) {
		t.Errorf("the term and the state hashes changed from %d %v to %d %v", first, before, last, after)
	}
}

// token returns a token for a user, or for a member if user is "".
func (c *cluster) token(user string) string {
	return c.do(&kvv1.CreateTokenRequest{User: user}).(*kvv1.CreateTokenResponse).GetToken()
}

// user adds a user and logs in.
func (c *cluster) user(name string, grants *kvv1.Grants) *pki.Credentials {
	c.do(&kvv1.AddUserRequest{Name: name, Grants: grants})
	defer c.catchUp()
	return testcluster.Login(c.t, []string{c.follower().KVAddress()}, c.token(name)).Credentials
}

func readWrite(prefix string) *kvv1.Grants {
	return &kvv1.Grants{Read: [][]byte{[]byte(prefix)}, Write: [][]byte{[]byte(prefix)}}
}

func (m *member) credentials() *pki.Credentials {
	return must(pki.ReadCredentials(m.CredentialsFile()))
}

func (m *member) incarnation() string { return pki.Fingerprint(m.credentials().Key.Public()) }

func (m *member) id() string { return m.Name() + "@" + m.incarnation() }

func (m *member) ca() *auth.CA {
	return must(auth.ParseCA(must(os.ReadFile(filepath.Join(m.Config.DataDir, auth.CAFile)))))
}

// reissue returns the name and key of credentials with a certificate that is valid for an hour after a time.
func reissue(ca *auth.CA, old *pki.Credentials, at time.Time) *pki.Credentials {
	leaf := must(ca.Issue(auth.Subject{Identity: old.Identity(), Key: old.Key.Public(), Lifetime: time.Hour}, at))
	return &pki.Credentials{Chain: []*x509.Certificate{leaf}, Key: old.Key, CAs: []*x509.Certificate{ca.Certificate}}
}

// forge returns what the holder of a CA can make: the victim's name with another key.
func forge(ca *auth.CA, victim *pki.Credentials) *pki.Credentials {
	return reissue(ca, &pki.Credentials{Chain: victim.Chain, Key: pki.NewKey()}, time.Now())
}

func foreignCA() *auth.CA { return must(auth.NewCA(node.DefaultCluster, time.Now())) }

// logBuffer is the log of all members.
type logBuffer struct {
	mu  sync.Mutex
	buf bytes.Buffer
}

func (l *logBuffer) Write(b []byte) (int, error) {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.buf.Write(b)
}

// lines returns the lines that contain all the parts.
func (l *logBuffer) lines(parts ...string) []string {
	l.mu.Lock()
	defer l.mu.Unlock()
	return slices.DeleteFunc(strings.Split(l.buf.String(), "\n"), func(line string) bool {
		return slices.ContainsFunc(parts, func(part string) bool { return !strings.Contains(line, part) })
	})
}
