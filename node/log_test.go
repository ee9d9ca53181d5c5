package node_test

import (
	"context"
	"crypto/rand"
	"fmt"
	"log/slog"
	"net"
	"net/netip"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"syscall"
	"testing"
	"testing/synctest"
	"time"

	"google.golang.org/grpc"
	"google.golang.org/grpc/credentials"
	"google.golang.org/grpc/credentials/insecure"

	"kv/node"
	"kv/node/nodetest/testcluster"
	"kv/node/nodetest/testsched"
	"kv/node/playground/faultnet"
	"kv/node/playground/memnet"
	"kv/node/playground/pause"
	"kv/node/storage"
	kvv1 "kv/proto/kv/v1"
	"kv/proto/kverr"
)

// machine runs a node on a host of its own, and keeps what it logs at the default level.
type machine struct {
	*node.Node
	cfg      node.Config
	host     namedHost
	firewall *faultnet.Network
	process  *pause.Process

	mu    sync.Mutex
	lines []string // guarded by mu
}

// namedHost finds the host nX at 10.0.0.X.
type namedHost struct{ memnet.Host }

func (namedHost) LookupHost(_ context.Context, name string) ([]string, error) {
	return []string{"10.0.0." + name[1:]}, nil
}

// pausedHost dials connections that pause with a process.
type pausedHost struct {
	namedHost
	process *pause.Process
}

func (h pausedHost) Dial(ctx context.Context, address string) (net.Conn, error) {
	return h.process.Dial(ctx, address)
}

func (m *machine) Write(line []byte) (int, error) {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.lines = append(m.lines, string(line))
	return len(line), nil
}

// logged returns the lines since the last call.
func (m *machine) logged(t *testing.T) []string {
	synctest.Wait()
	m.mu.Lock()
	defer m.mu.Unlock()
	lines := m.lines
	m.lines = nil
	t.Logf("%s:\n%s", m.cfg.Name, strings.Join(lines, ""))
	return lines
}

func (m *machine) start(t *testing.T) {
	m.process = pause.New()
	m.process.TCP.Network = m.firewall.Firewall(m.cfg.Name, m.host)
	m.cfg.WrapListener, m.cfg.Network = m.process.Listener, pausedHost{m.host, m.process}
	n, err := node.Open(m.cfg)
	if err != nil {
		t.Fatal(err)
	}
	m.Node = n
	t.Cleanup(n.Kill)
	t.Cleanup(m.process.Resume)
}

// machines are three nodes with host names. Few writes make them take a snapshot, and then keep one entry.
type machines struct {
	all     []*machine
	network *memnet.Network
}

func newMachines(t *testing.T, tune func(*node.Config)) *machines {
	c := &machines{network: memnet.New()}
	firewall := faultnet.New(faultnet.Config{NameAt: func(address string) string {
		if ip, isRaftPort := strings.CutSuffix(address, ":9090"); isRaftPort {
			return "n" + strings.TrimPrefix(ip, "10.0.0.")
		}
		return ""
	}})
	for i := range 3 {
		name, ip := fmt.Sprint("n", i+1), fmt.Sprint("10.0.0.", i+1)
		m := &machine{host: namedHost{c.network.Host(netip.MustParseAddr(ip))}, firewall: firewall}
		m.cfg = node.Config{
			Name: name, DataDir: t.TempDir(), Host: ip, Advertise: name,
			SegmentBytes: 64 << 10, SnapshotBytes: 16 << 10, TrailingEntries: 1, Logger: slog.New(slog.NewTextHandler(m, nil)),
		}
		tune(&m.cfg)
		m.start(t)
		c.all = append(c.all, m)
	}
	return c
}

// initMachines returns a secured cluster, made as with -peers and `kv init`.
func initMachines(t *testing.T, hook storage.DiskHook) *machines {
	file := testcluster.WriteSecret(t.TempDir())
	peers := []string{"n1:8080", "n2:8080", "n3:8080"}
	c := newMachines(t, func(cfg *node.Config) { cfg.Peers, cfg.SecretFile, cfg.DiskHook = peers, file, hook })
	if _, err := (node.Init{Addresses: peers, SecretFile: file, Network: c.all[0].host}).Run(testContext(t)); err != nil {
		t.Fatal(err)
	}
	c.settle(t)
	return c
}

// settle waits until all have caught up, and for what they may log late.
func (c *machines) settle(t *testing.T) {
	ctx := testContext(t)
	for _, m := range c.all {
		await(ctx, t, m.cfg.Name, func() bool { return m.Ready(ctx) == nil && len(m.Voters()) == len(c.all) })
	}
	time.Sleep(3 * time.Second)
}

// byRole returns the leader and the followers.
func (c *machines) byRole(t *testing.T) (leader, first, second *machine) {
	i := slices.IndexFunc(c.all, func(m *machine) bool { _, leads := m.Leads(); return leads })
	if i < 0 {
		t.Fatal("there is no leader")
	}
	return c.all[i], c.all[(i+1)%3], c.all[(i+2)%3]
}

func (c *machines) forget(t *testing.T) {
	for _, m := range c.all {
		m.logged(t)
	}
}

// connect returns a connection from a machine to its own client port, which the caller must close.
func (m *machine) connect(t *testing.T) *grpc.ClientConn {
	security := insecure.NewCredentials()
	if m.cfg.SecretFile != "" {
		security = credentials.NewTLS(tlsOf(t, m.Node))
	}
	dialer := func(ctx context.Context, _ string) (net.Conn, error) { return m.host.Dial(ctx, m.cfg.Host+":8080") }
	conn, err := grpc.NewClient("passthrough:///"+m.KVAddress(), grpc.WithTransportCredentials(security), grpc.WithContextDialer(dialer))
	if err != nil {
		t.Fatal(err)
	}
	return conn
}

// write writes at a machine twice a second, for a time. Writes may fail.
func (m *machine) write(t *testing.T, d time.Duration) {
	conn := m.connect(t)
	defer conn.Close()
	for end := time.Now().Add(d); time.Now().Before(end); time.Sleep(time.Second / 2) {
		ctx, cancel := context.WithTimeout(context.Background(), time.Second)
		_, _ = kvv1.NewKVClient(conn).Put(ctx, &kvv1.PutRequest{Key: []byte("k"), Value: []byte(strings.Repeat(rand.Text(), 100))})
		cancel()
	}
}

// expectLog fails the test unless a machine has logged at most so many lines since the last look, and each text in
// exactly one of them.
func expectLog(t *testing.T, m *machine, most int, texts ...string) {
	t.Helper()
	lines := m.logged(t)
	if len(lines) > most {
		t.Errorf("%s logged %d lines, want at most %d", m.cfg.Name, len(lines), most)
	}
	for _, text := range texts {
		if n := strings.Count(strings.Join(lines, ""), text); n != 1 {
			t.Errorf("%s logged %q %d times", m.cfg.Name, text, n)
		}
	}
}

func expectNoErrors(t *testing.T, c *machines) {
	t.Helper()
	for _, m := range c.all {
		for _, line := range m.logged(t) {
			if strings.Contains(line, "level=ERROR") || strings.Contains(line, "error=") {
				t.Errorf("%s logged %s", m.cfg.Name, line)
			}
		}
	}
}

func TestLogOfAbsentFollower(t *testing.T) {
	testsched.Slow(t)
	testAbsentFollower(t, 10*time.Second)
}

func TestLogOfFollowerAbsentForAMinute(t *testing.T) {
	testsched.Long(t)
	testAbsentFollower(t, time.Minute)
}

func testAbsentFollower(t *testing.T, absent time.Duration) {
	t.Parallel()
	testsched.Virtual(t, func(t *testing.T) {
		c := initMachines(t, nil)
		expectNoErrors(t, c)
		leader, other, away := c.byRole(t)
		ip := netip.MustParseAddr(away.cfg.Host)
		cut := func(on bool) {
			c.network.Block(func(from, to netip.Addr) bool { return on && (from == ip) != (to == ip) })
		}
		for _, absence := range []struct {
			name       string
			begin, end func()
		}{
			{"stopped", func() { away.Stop(t.Context()) }, func() { away.start(t) }},
			{"killed", func() { away.Kill() }, func() { away.start(t) }},
			{"paused", func() { away.process.Pause() }, func() { away.process.Resume() }},
			{"cut off", func() { cut(true) }, func() { cut(false) }},
		} {
			t.Log(absence.name)
			absence.begin()
			leader.write(t, absent)
			expectLog(t, away, 5)
			absence.end()
			c.settle(t)
			expectLog(t, leader, 5,
				fmt.Sprintf(`level=WARN msg="%s lost contact with %s`, leader.Name(), away.Name()),
				fmt.Sprintf(`level=INFO msg="%s regained contact with %s`, leader.Name(), away.Name()))
			expectLog(t, other, 0)
			expectLog(t, away, 2+5, "event=leader") // each start logs the certificate and the data directory
		}
	})
}

func TestLogWithoutMajority(t *testing.T) {
	testsched.Slow(t)
	t.Parallel()
	testsched.Virtual(t, func(t *testing.T) {
		c := initMachines(t, nil)
		c.forget(t)
		leader, first, second := c.byRole(t)
		first.Kill()
		time.Sleep(3 * time.Second)
		expectLog(t, leader, 1, fmt.Sprintf(`unreachable="%s:9090: connection refused"`, first.Name()))
		second.Kill()
		leader.write(t, time.Minute)
		expectLog(t, leader, 8, "event=quorum-lost", "role=follower", "role=candidate",
			fmt.Sprintf("event=vote-unanswered member=%s term=3 peer=%s", leader.Name(), first.Name()))
	})
}

func TestHealthyClusterLogsNoError(t *testing.T) {
	testsched.Slow(t)
	t.Parallel()
	testsched.Virtual(t, func(t *testing.T) {
		c := newMachines(t, func(cfg *node.Config) { cfg.Bootstrap, cfg.AllowAnyone = cfg.Name == "n1", true })
		c.all[0].write(t, 5*time.Second) // the others need a snapshot
		for _, m := range c.all[1:] {
			if err := m.Join(testContext(t), []string{"n1:8080"}); err != nil {
				t.Fatal(err)
			}
		}
		c.settle(t)
		for range c.all {
			leader, _, _ := c.byRole(t)
			leader.Stop(t.Context())
			leader.start(t)
			c.settle(t)
		}
		var stops sync.WaitGroup
		for _, m := range c.all {
			stops.Go(func() { m.Stop(t.Context()) })
		}
		stops.Wait()
		expectNoErrors(t, c)
	})
}

// The library logs these at the debug level, as all else.
func TestLogHasFaultsOfTheDisk(t *testing.T) {
	testsched.Slow(t)
	t.Parallel()
	testsched.Virtual(t, func(t *testing.T) {
		var failing atomic.Value // the beginning of the paths that cannot be changed
		failing.Store("none")
		c := initMachines(t, storage.DiskHook(nil).Before(func(op storage.DiskOp) error {
			if strings.HasPrefix(op.Path, failing.Load().(string)) {
				return syscall.EIO
			}
			return nil
		}))
		leader, other, behind := c.byRole(t)
		expect := func(m *machine, texts ...string) {
			t.Helper()
			if !slices.ContainsFunc(m.logged(t), func(line string) bool {
				return !slices.ContainsFunc(texts, func(text string) bool { return !strings.Contains(line, text) })
			}) {
				t.Errorf("%s logged no line with %q", m.cfg.Name, texts)
			}
		}
		behind.Kill()
		failing.Store(filepath.Join(other.cfg.DataDir, "snapshots"))
		leader.write(t, 5*time.Second)
		expect(other, `level=WARN msg="cannot take a snapshot"`, syscall.EIO.Error())

		failing.Store(filepath.Join(behind.cfg.DataDir, "snapshots", "2"))
		behind.start(t)
		time.Sleep(10 * time.Second)
		expect(behind, "level=WARN", "event=snapshot-installed", syscall.EIO.Error())
		expect(leader, "level=WARN", "event=snapshot-sent", syscall.EIO.Error())

		behind.Kill()
		descriptions, _ := filepath.Glob(filepath.Join(leader.cfg.DataDir, "snapshots", "*", "meta.json"))
		for _, file := range descriptions {
			if err := os.Truncate(file, 1); err != nil {
				t.Fatal(err)
			}
		}
		behind.start(t)
		time.Sleep(10 * time.Second)
		expectLog(t, leader, 5, `level=ERROR msg="cannot open a snapshot"`)

		failing.Store(other.cfg.DataDir)
		leader.write(t, time.Second)
		<-other.Done()
		expect(other, "level=ERROR", "event=stopped", syscall.EIO.Error())
	})
}

// blockedLog does not return from logging an event until it is released.
type blockedLog struct {
	slog.Handler
	release chan struct{}
}

func (blockedLog) Enabled(context.Context, slog.Level) bool { return true }

func (b blockedLog) Handle(_ context.Context, r slog.Record) error {
	if strings.HasPrefix(r.Message, "n1 ") {
		<-b.release
	}
	return nil
}

func TestRaftDoesNotWaitForTheLog(t *testing.T) {
	t.Parallel()
	testsched.Virtual(t, func(t *testing.T) {
		log, ctx := blockedLog{slog.DiscardHandler, make(chan struct{})}, testContext(t)
		defer close(log.release)
		n := openNode(ctx, t, func(cfg *node.Config) { cfg.Logger = slog.New(log) })
		put(ctx, t, n, "k", "v")
	})
}

// A call without a connection has no certificate.
func TestSecuredNodeRefusesLogEntriesInItsProcess(t *testing.T) {
	t.Parallel()
	testsched.Virtual(t, func(t *testing.T) {
		ctx := testContext(t)
		_, err := openSecured(ctx, t, nil).LogEntries(ctx, new(kvv1.LogEntriesRequest))
		fails(t, "read the log", err, kverr.ErrUnauthenticated)
	})
}
