package consensus

import (
	"os"
	"path/filepath"
	"testing"

	"github.com/hashicorp/raft"

	"kv/node/fsm"
	"kv/node/storage"
)

// preloadCopy preloads a copy of the snapshots of a member whose directory is in use.
func preloadCopy(t *testing.T, path string) *Preload {
	t.Helper()
	copied := t.TempDir()
	dir, err := storage.OpenDir(copied, nil)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { dir.Close() })
	if err := os.CopyFS(filepath.Join(copied, "snapshots"), os.DirFS(filepath.Join(path, "snapshots"))); err != nil {
		t.Fatal(err)
	}
	p := StartPreload(dir)
	t.Cleanup(p.Close)
	return p
}

// newMemberWithSnapshot returns a member that has not started, and the ID of its snapshot, which ends at entry 5.
func newMemberWithSnapshot(t *testing.T, path string) (*testMember, string) {
	t.Helper()
	m := newMemberIn(t, "n1", path, storage.Options{}, nil)
	source := fsm.New(fsm.Options{})
	source.ApplyBatch([]*raft.Log{{Index: 5, Term: 1, Type: raft.LogCommand, Data: putCommand(t, "k")}})
	state := source.TakeSnapshot()
	defer state.Release()
	members := raft.Configuration{Servers: []raft.Server{{ID: "n9@1", Address: "127.0.0.1:1"}}}
	sink, err := m.cfg.Stores.Snapshots.Create(1, 5, 1, members, 1, nil)
	if err != nil {
		t.Fatal(err)
	}
	if err := state.Persist(sink); err != nil {
		t.Fatal(err)
	}
	return m, sink.ID()
}

func TestStartTakesThePreloadedState(t *testing.T) {
	t.Parallel()
	path := t.TempDir()
	m, id := newMemberWithSnapshot(t, path)
	m.cfg.Preload = preloadCopy(t, path)
	if err := os.Truncate(filepath.Join(path, "snapshots", id, "state.bin"), 0); err != nil {
		t.Fatal(err)
	}
	m.start(t)
	if item, _, applied := m.cfg.Machine.Get([]byte("k")); item == nil || applied != 5 {
		t.Errorf("the key is %v at entry %d", item, applied)
	}
	if servers := m.CommittedServers(); len(servers) != 1 {
		t.Errorf("the committed members are %v", servers)
	}
	if m.cfg.Preload.take(id) != nil {
		t.Error("the state is given twice")
	}
}

func TestPreloadOfAnotherSnapshotIsDropped(t *testing.T) {
	t.Parallel()
	path := t.TempDir()
	_, id := newMemberWithSnapshot(t, path)
	p := preloadCopy(t, path)
	if p.take("1-9-0") != nil {
		t.Error("the state is given for another snapshot")
	}
	if p.take(id) != nil {
		t.Error("the state is still in memory")
	}
}
