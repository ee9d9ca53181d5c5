package backup_test

import (
	"bytes"
	"context"
	"crypto/sha256"
	"errors"
	"fmt"
	"maps"
	"path/filepath"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/credentials"
	"google.golang.org/grpc/status"

	"kv/client"
	"kv/client/backup"
	"kv/node"
	"kv/node/nodetest/testsched"
	"kv/node/playground"
	kvv1 "kv/proto/kv/v1"
)

// lone returns the client of a single node.
func lone(t *testing.T, tune func(*node.Config)) *client.Client {
	t.Helper()
	nodes, err := playground.Open(t.Context(), playground.Config{Nodes: 1, Dir: t.TempDir(), FreePorts: true, Tune: tune})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { nodes.Close() })
	c, err := client.Dial(nodes.Addresses(), client.WithTimeout(20*time.Second))
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { c.Close() })
	return c
}

// filled returns a store with n keys that begin with prefix.
func filled(prefix string, n int, value string) *memory {
	m := newMemory()
	for i := range n {
		key := fmt.Sprintf("%s%05d", prefix, i)
		m.now()[key] = client.KeyValue{Key: key, Value: []byte(value), ModRevision: 1}
	}
	m.past = append(m.past, m.now())
	return m
}

// A backup that fits is restored into a full cluster. One that does not fit changes nothing.
func TestRestoreAtTheLimits(t *testing.T) {
	t.Parallel()
	const keys, each = 300, 7 + 100 + 200
	c := lone(t, func(c *node.Config) { c.QuotaBytes, c.Limits.MaxValueBytes, c.Limits.MaxTxnOps = keys*each, 1000, 20 })
	value := strings.Repeat("v", 100)
	half := filled("z/", keys/2, value)
	for _, m := range []*memory{filled("z/", keys, value), filled("a/", keys, value), half, filled("z/", keys/2, strings.Repeat("v", 100+each)), filled("z/", keys, value)} {
		if restored(t, backup.Of(c), written(t, m, client.Range{})); !maps.Equal(valuesOf(t, c, ""), m.values()) {
			t.Fatal("the keys differ from the backup")
		}
	}
	before, long := valuesOf(t, c, ""), filled("a/", 100, value)
	long.set("a/long", strings.Repeat("v", 1001), 0)
	longKey := filled("a/", 100, value)
	longKey.set("a/"+strings.Repeat("k", 32<<10), "", 0)
	for want, m := range map[error]*memory{
		client.ErrQuota: filled("a/", keys+1, value), client.ErrValueTooLarge: long, client.ErrKeyTooLarge: longKey,
	} {
		r, err := restore(t, backup.Of(c), written(t, m, client.Range{}))
		if !errors.Is(err, want) || client.OutcomeOf(err) != client.NotDone || r.Done() != 0 || !maps.Equal(valuesOf(t, c, ""), before) {
			t.Errorf("%+v, %v; want %v and no change", r, err, want)
		}
	}
}

// backupAt returns a backup of one key at a revision.
func backupAt(t *testing.T, revision int, key string) []byte {
	m := newMemory()
	for range revision {
		m.set(key, "v", 0)
	}
	return written(t, m, client.Range{})
}

// A new cluster continues far above the revision of the backup. One in use keeps its history and its watchers, and
// the result says that it has not advanced.
func TestRevisionsAfterRestore(t *testing.T) {
	t.Parallel()
	fresh := lone(t, nil)
	firstWrite := func() uint64 { return 21 + 1e12 + kvv1.ClockJump(21, time.Now()) + 1 }
	earliest := firstWrite()
	r := restored(t, backup.Of(fresh), backupAt(t, 21, "a"))
	if r.Revision < earliest || r.Revision > firstWrite() || r.NotAdvanced != nil {
		t.Errorf("a new cluster: %+v", r)
	}
	if _, err := fresh.Get(t.Context(), "a", client.AtRevision(21)); !errors.Is(err, client.ErrCompacted) {
		t.Errorf("a revision of the old cluster: %v", err)
	}

	used := lone(t, nil)
	fill(t, used, "old", 1, "v")
	w, err := used.WatchKey(t.Context(), "a", client.FromRevision(2))
	if err != nil {
		t.Fatal(err)
	}
	defer w.Close()
	if r := restored(t, backup.Of(used), backupAt(t, 21, "a")); r.Revision != 3 || r.NotAdvanced == nil {
		t.Errorf("a cluster in use: %+v", r)
	}
	if r, err := used.Get(t.Context(), "old00000", client.AtRevision(2)); err != nil || r.KV == nil {
		t.Errorf("its history: %+v, %v", r, err)
	}
	for changes, err := range w.All() {
		if err != nil || changes.Revision != 3 {
			t.Errorf("its watcher: %+v, %v", changes, err)
		}
		break
	}
	if r := restored(t, backup.Of(used), backupAt(t, 2, "b")); r.NotAdvanced == nil {
		t.Errorf("a cluster that is above the backup, but perhaps not above the last write of the old cluster: %+v", r)
	}
	if r := restored(t, backup.Of(fresh), backupAt(t, 21, "b")); r.NotAdvanced != nil {
		t.Errorf("a cluster that has advanced before: %+v", r)
	}
}

// notAdvancing is a cluster that does not advance its revision.
type notAdvancing struct {
	withLeader
	err error
}

func (m notAdvancing) AdvanceRevision(context.Context, uint64) (client.Header, error) {
	return client.Header{}, m.err
}

// If a new cluster cannot advance, the restore continues and says why. After a temporary error it writes no key,
// because the cluster could never advance afterwards.
func TestRestoreIntoClusterThatDoesNotAdvance(t *testing.T) {
	t.Parallel()
	file := backupAt(t, 21, "a")
	for why, continues := range map[error]bool{
		client.ErrPermissionDenied: true, client.ErrUpgrading: true, client.ErrUnsupported: true,
		client.ErrTimeout: false,
	} {
		m := filled("", 0, "")
		r, err := restore(t, notAdvancing{withLeader{m}, why}, file)
		if continues && (err != nil || len(m.values()) != 1 || !errors.Is(r.NotAdvanced, why)) {
			t.Errorf("after %q, the restore must continue and say why: %+v, %v", why, r, err)
		}
		if !continues && (!errors.Is(err, why) || client.OutcomeOf(err) != client.NotDone || len(m.values()) > 0) {
			t.Errorf("after %q, the restore must fail and change nothing: %+v, %v", why, r, err)
		}
	}
}

// A plan fits the history if its changes do, and the versions that they replace.
func TestPlanFitsHistory(t *testing.T) {
	t.Parallel()
	const changes, replaced = 10, 10 * (6 + 1000 + 200)
	p := plan(t, filled("k", changes, strings.Repeat("v", 1000)), written(t, filled("k", changes, ""), client.Range{}))
	for limits, fits := range map[[2]uint64]bool{
		{changes, replaced}: true, {changes - 1, replaced}: false, {changes, replaced - 1}: false, {0, 0}: true,
	} {
		if p.FitsHistory(client.Status{MaxHistoryChanges: limits[0], MaxHistoryBytes: limits[1]}) != fits {
			t.Errorf("the plan fits into %d changes and %d bytes: %t, want %t", limits[0], limits[1], !fits, fits)
		}
	}
}

// A cluster in use does not know what a watcher of the backup's cluster has missed, such as a deletion.
func TestNoWatchResumesFromBeforeRestore(t *testing.T) {
	t.Parallel()
	testsched.Virtual(t, func(t *testing.T) {
		ctx, p := t.Context(), startPeers(t, 1, "", func(c *node.Config) { c.HistoryRevisions = 10 })
		must(0, p.init(nil))
		used := p.dial()
		for range 40 {
			must(used.Put(ctx, "other", nil))
		}
		for must(used.Status(ctx, "n1")).OldestRevision < 10 {
			time.Sleep(10 * time.Millisecond)
		}
		must(used.WatchKey(ctx, "deleted", client.FromRevision(3))).Close()
		restored(t, backup.Of(used), backupAt(t, 5, "a"))
		if _, err := used.WatchKey(ctx, "deleted", client.FromRevision(3)); !errors.Is(err, client.ErrCompacted) {
			t.Errorf("a watch from before the restore: %v", err)
		}
	})
}

func TestRestoreWithoutTemporaryDirectory(t *testing.T) {
	missing := filepath.Join(t.TempDir(), "missing")
	t.Setenv("TMPDIR", missing)
	t.Setenv("TMP", missing) // on Windows
	from, to := filled("k", 100, strings.Repeat("v", 10_000)), newMemory()
	if restored(t, to, written(t, from, client.Range{})); !maps.Equal(to.values(), from.values()) {
		t.Error("the keys differ from the backup")
	}
}

// A busy cluster compacts the revision at which the comparison began.
func TestRestoreOutlivesCompaction(t *testing.T) {
	t.Parallel()
	from, to := filled("a", 10, "1"), filled("b", 10, "2")
	to.breakEvery, to.compactAfter = 3, 1
	if restored(t, to, written(t, from, client.Range{})); !maps.Equal(to.values(), from.values()) {
		t.Errorf("%v", to.values())
	}
}

// sluggish is a cluster whose answers take long. It executes a transaction before its answer is on the way.
type sluggish struct {
	*memory
	answer   time.Duration
	leadless bool
	calls    atomic.Int32
}

func (s *sluggish) Txn(ctx context.Context, t client.Txn) (client.TxnResult, error) {
	s.calls.Add(1)
	r, err := s.memory.Txn(ctx, t)
	if deadline, ok := ctx.Deadline(); !ok || time.Until(deadline) < s.answer {
		time.Sleep(max(5*time.Second, time.Until(deadline)))
		return client.TxnResult{}, client.ErrTimeout
	}
	return r, err
}

func (s *sluggish) Leader(context.Context) (client.Leader, error) {
	if s.leadless {
		return client.Leader{}, client.ErrNoLeader
	}
	return client.Leader{Name: "n1"}, nil
}

func (s *sluggish) Status(context.Context, string) (client.Status, error) {
	return client.Status{}, client.ErrTimeout
}

func (s *sluggish) AdvanceRevision(context.Context, uint64) (client.Header, error) {
	return s.header(), nil
}

// A restore waits for a slow cluster as long as that has a leader, and writes no key twice.
func TestRestoreIntoSlowCluster(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		empty := written(t, newMemory(), client.Range{})
		s := &sluggish{memory: filled("k", 10_600, "v"), answer: time.Minute}
		if r := restored(t, s, empty); r.Delete != 10_600 || r.Changed != 0 || r.Revision != 1+11 {
			t.Errorf("%+v", r)
		}
		s = &sluggish{memory: newMemory(), answer: time.Minute}
		if r := restored(t, s, written(t, filled("k", 1000, "v"), client.Range{})); r.Put != 1000 || s.revision() != 1 {
			t.Errorf("%+v, revision %d", r, s.revision())
		}
		for calls, s := range map[int32]*sluggish{1: {answer: time.Minute, leadless: true}, 6: {answer: time.Hour}} {
			s.memory = filled("k", 60, "v")
			if r, err := restore(t, s, empty); client.OutcomeOf(err) != client.Unknown || r.Unknown != 60 || s.calls.Load() != calls {
				t.Errorf("%+v, %v after %d calls, want %d", r, err, s.calls.Load(), calls)
			}
		}
	})
}

// A member that was restarted alone has applied nothing. Its backup must not even begin.
func TestBackupOfRestartedMember(t *testing.T) {
	testsched.Slow(t)
	t.Parallel()
	testsched.Virtual(t, func(t *testing.T) {
		nodes, c := cluster(t)
		fill(t, c, "k/", 10, "v")
		member := nodes.Leader()
		for _, name := range nodes.Names() {
			if err := nodes.Kill(t.Context(), name); err != nil {
				t.Fatal(err)
			}
		}
		start := func(name string) {
			if err := nodes.Start(t.Context(), name); err != nil {
				t.Fatal(err)
			}
		}
		start(member)
		var file bytes.Buffer
		stale := backup.Options{Stale: true}
		if _, err := backup.Write(t.Context(), backup.Of(c), &file, stale); err == nil || !strings.Contains(err.Error(), "has not loaded its keys") || file.Len() > 0 {
			t.Fatalf("%v, %q", err, file.String())
		}
		for _, name := range nodes.Names() {
			if name != member {
				start(name)
			}
		}
		for deadline := time.Now().Add(time.Minute); ; time.Sleep(time.Millisecond) { // the first one that succeeds is whole
			s, err := backup.Write(t.Context(), backup.Of(c), &file, stale)
			if err == nil && s.Count == 10 {
				return
			}
			if err == nil || time.Now().After(deadline) {
				t.Fatalf("%+v, %v", s, err)
			}
		}
	})
}

// The keys are older than the status that the member has just reported, as if it had restarted between the two.
func TestBackupOfMemberThatRestartsMeanwhile(t *testing.T) {
	t.Parallel()
	testsched.Virtual(t, func(t *testing.T) {
		p := startPeers(t, 1, "", untuned)
		check(t, p.init(nil))
		c := p.dial(afterAnswer(func(resp any) error {
			if s, ok := resp.(*kvv1.StatusResponse); ok {
				s.Header.Revision++
			}
			return nil
		}))
		must(c.Put(t.Context(), "k", nil))
		var file bytes.Buffer
		_, err := backup.Write(t.Context(), backup.Of(c), &file, backup.Options{Stale: true})
		if err == nil || !strings.Contains(err.Error(), "has just restarted") || file.Len() > 0 {
			t.Errorf("%v, %q", err, file.String())
		}
	})
}

// afterAnswer calls answered after each unary request that has succeeded. An error takes the place of the answer.
func afterAnswer(answered func(resp any) error) client.Option {
	return client.WithDialOptions(grpc.WithUnaryInterceptor(func(
		ctx context.Context, method string, req, resp any, conn *grpc.ClientConn,
		invoke grpc.UnaryInvoker, options ...grpc.CallOption,
	) error {
		if err := invoke(ctx, method, req, resp, conn, options...); err != nil {
			return err
		}
		return answered(resp)
	}))
}

// noKVServices fails the calls of kv's services as etcd does, so that a client takes a kv node for etcd.
type noKVServices struct{}

func (noKVServices) RequireTransportSecurity() bool { return false }

func (noKVServices) GetRequestMetadata(ctx context.Context, _ ...string) (map[string]string, error) {
	if call, _ := credentials.RequestInfoFromContext(ctx); strings.HasPrefix(call.Method, "/kv.") {
		return nil, status.Error(codes.Unimplemented, "unknown service")
	}
	return nil, nil
}

// On etcd, a transaction whose answer is lost is reported as unknown, and is not sent again.
func TestRestoreRepeatsNoWriteOnEtcd(t *testing.T) {
	t.Parallel()
	testsched.Virtual(t, func(t *testing.T) {
		p := startPeers(t, 1, "", untuned)
		check(t, p.init(nil))
		var txns atomic.Int32
		lose := afterAnswer(func(resp any) error {
			if _, ok := resp.(*kvv1.TxnResponse); !ok {
				return nil
			}
			txns.Add(1)
			return client.ErrLostConnection
		})
		c := p.dial(lose, client.WithEtcd("", ""), client.WithDialOptions(grpc.WithPerRPCCredentials(noKVServices{})))
		r, err := restore(t, backup.Of(c), backupAt(t, 1, "a"))
		if txns.Load() != 1 || r.Unknown != 1 || client.OutcomeOf(err) != client.Unknown {
			t.Errorf("%d transactions, %+v, %v", txns.Load(), r, err)
		}
	})
}

// refounded is a member that has lost its data and was started with -bootstrap.
type refounded struct{ *sluggish }

func (refounded) Status(context.Context, string) (client.Status, error) {
	return client.Status{WantedBy: "old"}, nil
}

// Its empty store is not saved. Keys that clients have put there meanwhile are.
func TestBackupOfRefoundedMember(t *testing.T) {
	t.Parallel()
	member := refounded{&sluggish{memory: filled("", 0, "")}}
	var file bytes.Buffer
	if _, err := backup.Write(t.Context(), member, &file, backup.Options{}); err == nil || !strings.Contains(err.Error(), "belonged to cluster old") || file.Len() > 0 {
		t.Errorf("%v, %q", err, file.String())
	}
	_, err := backup.Write(t.Context(), member.sluggish, &file, backup.Options{})
	if !errors.Is(err, client.ErrTimeout) || file.Len() > 0 {
		t.Errorf("an empty member that does not say whether it has lost its data: %v, %q", err, file.String())
	}
	member.set("a", "1", 0)
	if s, err := backup.Write(t.Context(), member, &file, backup.Options{}); err != nil || s.Count != 1 {
		t.Errorf("%+v, %v", s, err)
	}
}

// Release b749f9c wrote a valid, empty backup of a member that had applied nothing.
func TestBackupOfNothingIsRefused(t *testing.T) {
	t.Parallel()
	const head = `{"kv_backup":1,"cluster":"","cluster_id":"","revision":1,"time":"2026-11-30T12:00:00Z","stale_at":"n1"}` + "\n" + `{"keys":0,"leased":0}` + "\n"
	file := fmt.Sprintf(`%s{"sha256":"%x"}`, head, sha256.Sum256([]byte(head)))
	if _, err := restore(t, filled("k", 1, "v"), []byte(file)); !errors.Is(err, backup.ErrDamaged) || !strings.Contains(err.Error(), "n1 had not loaded") {
		t.Error(err)
	}
}
