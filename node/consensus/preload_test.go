package consensus

import (
	"os"
	"path/filepath"
	"testing"

	"kv/node/fsm"
	"kv/node/storage"
)

// preloadCopy preloads a copy of the snapshots of a member that runs.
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

func TestPreloadGivesItsOwnSnapshotOnce(t *testing.T) {
	t.Parallel()
	path := t.TempDir()
	m := newMemberIn(t, "n1", path, storage.Options{})
	m.start(t)
	leader := leaderOf(t, m)
	waitUntil(t, "the snapshot", func() bool { leader.install(t, 1, 5, 5); return m.library.applier.applied() == 5 })
	newest, _ := m.cfg.Stores.Snapshots.Newest()
	p := preloadCopy(t, path)
	if p.take("1-9-0") != nil {
		t.Error("it gives its state for another snapshot")
	}
	loaded := p.take(newest.ID)
	if loaded == nil {
		t.Fatal("it has no state")
	}
	machine := fsm.New(fsm.Options{})
	machine.Install(loaded)
	if index, term := machine.Applied(); index != 5 || term != 1 {
		t.Errorf("the state is that of entry %d of term %d", index, term)
	}
	if p.take(newest.ID) != nil {
		t.Error("it gives its state twice")
	}

	unused := preloadCopy(t, path)
	unused.Close()
	if unused.take(newest.ID) != nil {
		t.Error("it keeps its state after Close")
	}
}
