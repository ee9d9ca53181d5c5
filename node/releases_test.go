package node_test

import (
	"archive/tar"
	"cmp"
	"compress/gzip"
	"context"
	"crypto/sha256"
	"encoding/json"
	"errors"
	"flag"
	"fmt"
	"io"
	"io/fs"
	"maps"
	"net"
	"os"
	"path/filepath"
	"reflect"
	"slices"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"google.golang.org/grpc"

	"kv/client"
	"kv/client/backup"
	"kv/node"
	"kv/node/nodetest/testsched"
	"kv/node/storage"
	kvv1 "kv/proto/kv/v1"
)

var releasesDir = flag.String("releases", "testdata/releases", "open the stored clusters in this `folder`")

// storedState is what a member stores, in the form of expected.json.
type storedState struct {
	Cluster      string
	ClusterID    string `json:"cluster_id"`
	Revision     uint64
	Oldest       uint64 `json:"oldest_revision"`
	Keys         []storedKey
	KeysAtOldest []storedKey `json:"keys_at_oldest"`
	History      []storedKey // version 0 is a deletion
	Leases       []storedLease
	Members      []storedMember
}

type storedKey struct {
	Key, Value     string
	Create         uint64 `json:"create_revision"`
	Mod            uint64 `json:"mod_revision"`
	Version, Lease uint64
}

type storedLease struct {
	Lease uint64
	TTL   int64 `json:"ttl_ms"`
	Keys  []string
}

type storedMember struct {
	Name, Incarnation, Address string
	RaftAddress                string `json:"raft_address"`
}

// storedCluster is an unpacked archive of testdata/releases. Its members keep their addresses, but listen on free ports.
type storedCluster struct {
	t     *testing.T
	dir   string
	want  storedState
	ports sync.Map // from the address that a member advertises to that of its listener
}

// releases returns the commits that have an archive in the folder of -releases.
func releases(t *testing.T) (commits []string) {
	archives, _ := filepath.Glob(filepath.Join(*releasesDir, "*.tar.gz"))
	if len(archives) == 0 {
		t.Fatalf("%s has no file COMMIT.tar.gz", *releasesDir)
	}
	for _, archive := range archives {
		commits = append(commits, strings.TrimSuffix(filepath.Base(archive), ".tar.gz"))
	}
	return commits
}

// forEachRelease does not run beside other tests: so many clusters at once would cost them their leaders.
func forEachRelease(t *testing.T, test func(t *testing.T, release string)) {
	for _, release := range releases(t) {
		t.Run(release, func(t *testing.T) { t.Parallel(); test(t, release) })
	}
}

func must[T any](v T, err error) T {
	if err != nil {
		panic(err)
	}
	return v
}

func unpack(t *testing.T, release string) *storedCluster {
	t.Helper()
	c := &storedCluster{t: t, dir: t.TempDir()}
	f, err := os.Open(filepath.Join(*releasesDir, release+".tar.gz"))
	if errors.Is(err, fs.ErrNotExist) { // some tests need a certain release, whatever the folder has
		f, err = os.Open(filepath.Join("testdata/releases", release+".tar.gz"))
	}
	if err != nil {
		t.Fatal(err)
	}
	defer f.Close()
	archive := tar.NewReader(must(gzip.NewReader(f)))
	for h, err := archive.Next(); err != io.EOF; h, err = archive.Next() {
		if path := filepath.Join(c.dir, must(h, err).Name); h.Typeflag == tar.TypeDir {
			err = os.MkdirAll(path, 0o700)
		} else {
			err = os.WriteFile(path, must(io.ReadAll(archive)), 0o600)
		}
		if err != nil {
			t.Fatal(err)
		}
	}
	if err := json.Unmarshal(must(os.ReadFile(filepath.Join(c.dir, "expected.json"))), &c.want); err != nil {
		t.Fatal(err)
	}
	return c
}

func (c *storedCluster) dialer() grpc.DialOption {
	tcp := testsched.TCP(c.t)
	return grpc.WithContextDialer(func(ctx context.Context, address string) (net.Conn, error) {
		listener, ok := c.ports.Load(address)
		if !ok {
			return nil, errors.New("the member has not started")
		}
		return tcp.Dial(ctx, listener.(string), 0)
	})
}

func (c *storedCluster) member(name string) storedMember {
	return c.want.Members[slices.IndexFunc(c.want.Members, func(m storedMember) bool { return m.Name == name })]
}

func (c *storedCluster) open(name string, tune func(*node.Config)) (*node.Node, error) {
	m := c.member(name)
	cfg := node.Config{
		DataDir: filepath.Join(c.dir, name), Advertise: m.Address, AdvertiseRaft: m.RaftAddress, SegmentBytes: 1 << 20,
		HeartbeatTimeout: 300 * time.Millisecond, StallTimeout: time.Minute, DialOptions: []grpc.DialOption{c.dialer()},
	}
	bind(c.t, &cfg)
	if tune != nil {
		tune(&cfg)
	}
	n, err := node.Open(cfg)
	if err != nil {
		return nil, errors.Join(err, cfg.KVListener.Close(), cfg.RaftListener.Close())
	}
	c.ports.Store(m.Address, cfg.KVListener.Addr().String())
	c.ports.Store(m.RaftAddress, cfg.RaftListener.Addr().String())
	c.t.Cleanup(func() { c.kill(n) })
	return n, nil
}

func (c *storedCluster) kill(n *node.Node) {
	c.ports.Delete(n.KVAddress()) // another test may get the port
	c.ports.Delete(n.RaftAddress())
	n.Kill()
}

func (c *storedCluster) client(names ...string) *client.Client {
	var addresses []string
	for _, name := range names {
		addresses = append(addresses, c.member(name).Address)
	}
	cl := must(client.Dial(addresses, client.WithDialOptions(c.dialer()), client.WithTimeout(time.Minute)))
	c.t.Cleanup(func() { cl.Close() })
	return cl
}

// text escapes bytes as Go does. It replaces more than 64 bytes by their hash.
func text(s string) string {
	if len(s) > 64 {
		return fmt.Sprintf("sha256:%x", sha256.Sum256([]byte(s)))
	}
	q := strconv.QuoteToASCII(s)
	return q[1 : len(q)-1]
}

func storedKeyOf(kv client.KeyValue) storedKey {
	return storedKey{text(kv.Key), text(string(kv.Value)), kv.CreateRevision, kv.ModRevision, kv.Version, uint64(kv.Lease)}
}

// dump returns what the member at an address stores.
func dump(ctx context.Context, c *client.Client, at string) (s storedState) {
	list := func(revision uint64) (keys []storedKey) {
		for kv, err := range must(c.List(ctx, "", client.At(at), client.AtRevision(revision))).All() {
			keys = append(keys, storedKeyOf(must(kv, err)))
		}
		return keys
	}
	s.Keys = list(0)
	status := must(c.Status(ctx, at))
	s.Cluster, s.ClusterID, s.Revision, s.Oldest = status.ClusterName, status.ClusterID, status.Revision, status.OldestRevision
	s.KeysAtOldest = list(s.Oldest)
	for changes, err := range must(c.Watch(ctx, client.Prefix(""), client.WatchAt(at), client.FromRevision(s.Oldest))).All() {
		for _, change := range must(changes, err).Changes {
			s.History = append(s.History, storedKeyOf(change.KV))
		}
		if changes.Revision >= s.Revision {
			break
		}
	}
	s.Leases = leasesOf(ctx, c)
	for _, m := range must(c.Members(ctx)).Members {
		s.Members = append(s.Members, storedMember{m.Name, m.Incarnation, m.KVAddress, m.RaftAddress})
	}
	return s
}

func leasesOf(ctx context.Context, c *client.Client) (leases []storedLease) {
	for _, l := range must(c.Leases(ctx)) {
		leases = append(leases, storedLease{uint64(l.ID), l.TTL.Milliseconds(), must(c.LeaseInfo(ctx, l.ID)).Keys})
	}
	return leases
}

// commitUndecided adds the write that only n1 has.
func (s *storedState) commitUndecided() {
	s.Revision++
	key := storedKey{"undecided", "maybe", s.Revision, s.Revision, 1, 0}
	s.History = append(s.History, key)
	s.Keys = slices.Insert(s.Keys, slices.IndexFunc(append(s.Keys, storedKey{Key: "v"}), func(k storedKey) bool { return k.Key > key.Key }), key)
}

func (c *storedCluster) check(ctx context.Context, cl *client.Client, names ...string) {
	c.t.Helper()
	for _, name := range names {
		if got := dump(ctx, cl, c.member(name).Address); !reflect.DeepEqual(got, c.want) {
			c.t.Fatalf("%s has\n%+v, want\n%+v", name, got, c.want)
		}
	}
}

func format(dir string) string {
	return strings.TrimSpace(string(must(os.ReadFile(filepath.Join(dir, "FORMAT")))))
}

func TestReleaseOpensWhole(t *testing.T) {
	t.Parallel()
	forEachRelease(t, func(t *testing.T, release string) {
		for _, order := range [][]string{{"n2", "n3", "n1"}, {"n1", "n3", "n2"}} {
			t.Run(order[0]+" leads", func(t *testing.T) {
				t.Parallel()
				testsched.Virtual(t, func(t *testing.T) {
					ctx, c := testContext(t), unpack(t, release)
					if order[0] == "n1" {
						c.want.commitUndecided()
					}
					nodes := []*node.Node{must(c.open(order[0], nil)), must(c.open(order[1], nil))}
					cl := c.client(order[:2]...)
					must(cl.Delete(ctx, "a write that waits for the first leader"))
					c.check(ctx, cl, order[:2]...)
					nodes = append(nodes, must(c.open(order[2], nil)))
					for _, n := range nodes {
						await(ctx, t, "the newest format", func() bool {
							return format(filepath.Join(c.dir, n.Name())) == "kv data format 10"
						})
					}
					c.check(ctx, cl, order...)
					if quota := must(cl.Status(ctx, order[0])).QuotaBytes; quota != 100_000 {
						t.Errorf("the quota is %d", quota)
					}
					for _, n := range nodes {
						must(cl.Snapshot(ctx, n.KVAddress(), 0))
					}
					for _, n := range nodes {
						c.kill(n)
					}
					for _, name := range order {
						must(c.open(name, nil))
					}
					cl = c.client(order...)
					c.check(ctx, cl, order...)
					log := must(cl.Log(ctx, "n2", &kvv1.LogEntriesRequest{From: 3, To: 4})).GetEntries()
					if len(log) != 2 || log[0].GetSummary() != "leader ready" || log[1].GetSummary() != "name the cluster "+c.want.Cluster {
						t.Errorf("the log begins with %v", log)
					}
				})
			})
		}
	})
}

// Nobody raises the version. It stays while a member is down, and rises once all members answer.
func TestReleaseRisesByItself(t *testing.T) {
	t.Parallel()
	for release, stored := range map[string]uint32{"b749f9c": kvv1.Version2, "e9dbe03": kvv1.Version3} {
		t.Run(release, func(t *testing.T) {
			testsched.Virtual(t, func(t *testing.T) {
				ctx, c := testContext(t), unpack(t, release)
				must(c.open("n2", nil))
				must(c.open("n3", nil))
				cl := c.client("n2", "n3")
				c.check(ctx, cl, "n2", "n3")
				time.Sleep(10 * time.Second)
				if got := must(cl.Status(ctx, "n2")).ClusterVersion; got != stored {
					t.Fatalf("without n1, the cluster has version %d, want %d", got, stored)
				}
				must(c.open("n1", nil))
				for _, m := range c.want.Members {
					await(ctx, t, "the newest version at "+m.Name, func() bool {
						status, err := cl.Status(ctx, m.Address)
						return err == nil && status.ClusterVersion == kvv1.ProtocolVersion
					})
				}
				c.check(ctx, cl, "n1", "n2", "n3")
			})
		})
	}
}

// A new member gets the old entries, or an old snapshot, from the leader.
func TestReleaseAcceptsANewMember(t *testing.T) {
	t.Parallel()
	forEachRelease(t, func(t *testing.T, release string) {
		testsched.Virtual(t, func(t *testing.T) {
			ctx, c := testContext(t), unpack(t, release)
			leader := must(c.open("n2", nil))
			must(c.open("n3", nil))
			cl := c.client("n2", "n3")
			must(cl.Leader(ctx))
			c.want.Members = append(c.want.Members, storedMember{Name: "n4", Address: "127.0.0.1:1", RaftAddress: "127.0.0.1:2"})
			n := must(c.open("n4", func(cfg *node.Config) { cfg.Name = "n4" }))
			address, _ := c.ports.Load(leader.KVAddress())
			if err := cmp.Or(n.Join(ctx, []string{address.(string)}), n.AwaitVoter(ctx)); err != nil {
				t.Fatal(err)
			}
			c.want.Members[3].Incarnation = must(cl.Status(ctx, n.KVAddress())).Self.Incarnation
			c.check(ctx, cl, "n4")
		})
	})
}

// Both members fail at the same operation of their disks, and do none after it.
func TestReleaseSurvivesAKillAtEachStep(t *testing.T) {
	testsched.Long(t)
	t.Parallel()
	forEachRelease(t, func(t *testing.T, release string) {
		for steps, killed := int64(0), true; killed; steps++ {
			t.Run(fmt.Sprint(steps), func(t *testing.T) {
				testsched.Virtual(t, func(t *testing.T) {
					ctx, c := testContext(t), unpack(t, release)
					var failed atomic.Bool
					var nodes []*node.Node
					for _, name := range []string{"n2", "n3"} {
						var done atomic.Int64
						n, err := c.open(name, func(cfg *node.Config) {
							cfg.HeartbeatTimeout = 100 * time.Millisecond
							cfg.DiskHook = cfg.DiskHook.Before(func(storage.DiskOp) error {
								if done.Add(1) <= steps {
									return nil
								}
								failed.Store(true)
								return errors.New("killed")
							})
						})
						if err == nil {
							nodes = append(nodes, n)
						}
					}
					await(ctx, t, "the kill or the upgrade", func() bool {
						ctx, cancel := context.WithTimeout(ctx, 2*time.Second) // Ready may wait for a member that is killed meanwhile
						defer cancel()
						return failed.Load() || !slices.ContainsFunc(nodes, func(n *node.Node) bool { return n.Ready(ctx) != nil })
					})
					for _, n := range nodes {
						c.kill(n)
					}
					killed = failed.Load()
					must(c.open("n2", nil))
					must(c.open("n3", nil))
					c.check(ctx, c.client("n2", "n3"), "n2", "n3")
				})
			})
			killed = killed && !t.Failed()
		}
	})
}

func TestReleaseIsRecovered(t *testing.T) {
	t.Parallel()
	forEachRelease(t, func(t *testing.T, release string) {
		testsched.Virtual(t, func(t *testing.T) {
			ctx, c := testContext(t), unpack(t, release)
			dir := filepath.Join(c.dir, "n1")
			// Nothing of the old cluster runs, and its ports may be those of others.
			before := format(dir)
			r := must(node.OpenRecovery(canceled(), dir))
			if r.Close(); format(dir) != before {
				t.Errorf("a dry run has changed the directory to %s", format(dir))
			}
			r = must(node.OpenRecovery(canceled(), dir))
			if err := errors.Join(r.Run(), r.Close()); err != nil || format(dir) != "kv data format 10" {
				t.Fatalf("%s: %v", format(dir), err)
			}
			must(c.open("n1", nil))
			if id := must(c.client("n1").Status(ctx, "")).ClusterID; id != r.ClusterID {
				t.Errorf("before its election the member names cluster %s, not %s", id, r.ClusterID)
			}
			c.want.commitUndecided()
			var keys []storedKey
			list := must(c.client("n1").List(ctx, ""))
			for kv, err := range list.All() {
				keys = append(keys, storedKeyOf(must(kv, err)))
			}
			if !slices.Equal(keys, c.want.Keys) || list.Revision != c.want.Revision+kvv1.RevisionGap {
				t.Errorf("at revision %d the keys are\n%+v, want\n%+v", list.Revision, keys, c.want.Keys)
			}
		})
	})
}

func canceled() context.Context {
	ctx, cancel := context.WithCancel(context.Background())
	cancel()
	return ctx
}

func TestReleaseBackupsAreRead(t *testing.T) {
	forEachRelease(t, func(t *testing.T, release string) {
		c := unpack(t, release)
		known := slices.Concat(c.want.Keys, c.want.History, c.want.KeysAtOldest)
		files := make(map[string]int)
		for _, path := range must(filepath.Glob(filepath.Join(c.dir, "backups", "*"))) {
			for kv, err := range must(backup.NewReader(strings.NewReader(string(must(os.ReadFile(path)))))).All() {
				if files[filepath.Base(path)]++; err != nil || !slices.Contains(known, storedKeyOf(kv)) {
					t.Fatalf("%s has %+v: %v", path, storedKeyOf(kv), err)
				}
			}
		}
		permanent := slices.DeleteFunc(c.want.Keys, func(k storedKey) bool { return k.Lease != 0 })
		if files["all.kv"] != len(permanent) || len(files) < 4 {
			t.Errorf("the backups have %v keys, the cluster %d", files, len(permanent))
		}
	})
}

// contents returns the files of a directory.
func contents(dir string) map[string]string {
	files := make(map[string]string)
	_ = filepath.WalkDir(dir, func(path string, d fs.DirEntry, err error) error {
		if !must(d, err).IsDir() {
			files[path] = string(must(os.ReadFile(path)))
		}
		return nil
	})
	return files
}

func TestNewerDirectoryStaysUntouched(t *testing.T) {
	t.Parallel()
	c := unpack(t, "b749f9c")
	dir := filepath.Join(c.dir, "n1")
	if err := os.WriteFile(filepath.Join(dir, "FORMAT"), fmt.Appendf(nil, "kv data format %d\n", storage.DataFormat+1), 0o600); err != nil {
		t.Fatal(err)
	}
	before := contents(dir)
	if _, err := c.open("n1", nil); err == nil || !strings.Contains(err.Error(), "start it with a newer version") || !maps.Equal(contents(dir), before) {
		t.Errorf("got %v", err)
	}
}

// Only member.json says that a log is one of e01555d.
func TestReleaseIsRecoveredWithoutItsIdentity(t *testing.T) {
	t.Parallel()
	c := unpack(t, "e01555d")
	dir := filepath.Join(c.dir, "n2")
	r := must(node.OpenRecovery(canceled(), dir))
	if err := errors.Join(r.Run(), r.Close(), os.WriteFile(filepath.Join(dir, "member.json"), nil, 0o600)); err != nil {
		t.Fatal(err)
	}
	r = must(node.OpenRecovery(canceled(), dir))
	if err := errors.Join(r.Run(), r.Close()); err != nil {
		t.Fatal(err)
	}
	must(c.open("n2", nil))
	if list := must(c.client("n2").List(testContext(t), "", client.CountOnly())); int(list.Count) != len(c.want.Keys) {
		t.Errorf("%d keys", list.Count)
	}
}
