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

	"kv/client"
	"kv/client/backup"
	"kv/node"
	"kv/node/playground"
	"kv/node/testsched"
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
	for want, m := range map[error]*memory{client.ErrQuota: filled("a/", keys+1, value), client.ErrValueTooLarge: long} {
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
		s := &sluggish{memory: filled("k", 600, "v"), answer: time.Minute}
		if r := restored(t, s, empty); r.Delete != 600 || r.Changed != 0 || r.Revision != 1+10 {
			t.Errorf("%+v", r)
		}
		s = &sluggish{memory: newMemory(), answer: time.Minute}
		if r := restored(t, s, written(t, filled("k", 1000, "v"), client.Range{})); r.Put != 1000 || s.revision() != 16 {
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
		stale := backup.Options{Read: backup.Read{Stale: true}}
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
