package storage

import (
	"errors"
	"os"
	"path/filepath"
	"testing"
)

func TestUnfinishedReplacementIsRemoved(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	reopen := func() {
		d, err := OpenDir(dir, nil)
		if err != nil {
			t.Fatal(err)
		}
		d.Close()
	}
	reopen()
	ours, foreign := filepath.Join(dir, formatFile+tmpSuffix), filepath.Join(dir, "notes.tmp")
	if err := errors.Join(os.WriteFile(ours, nil, 0o600), os.WriteFile(foreign, nil, 0o600)); err != nil {
		t.Fatal(err)
	}
	reopen()
	if left, _ := filepath.Glob(filepath.Join(dir, "*.tmp")); len(left) != 1 || left[0] != foreign {
		t.Errorf("the directory has %q", left)
	}
}

func TestHalfRemovedSnapshotIsRemoved(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	s := mustOpenSnapshots(t, dir)
	id := writeSnapshot(t, s, 10, 2, nil)
	if err := os.Remove(filepath.Join(dir, snapshotsDir, id, snapshotMetaFile)); err != nil {
		t.Fatal(err)
	}
	writeSnapshot(t, s, 11, 2, nil)
	writeSnapshot(t, s, 12, 2, nil)
	if found := names(t, dir); len(found) != retain {
		t.Errorf("kept %q", found)
	}
}
