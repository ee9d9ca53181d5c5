package safefile_test

import (
	"io"
	"os"
	"path/filepath"
	"sync"
	"testing"

	"kv/internal/safefile"
)

// Closing the lock is what the system does for a process that is killed.
func TestLeftoversAreRemoved(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	f, dead, err := safefile.TempFile(dir, ".kv-")
	must(t, err)
	must(t, f.Close(), dead.Lock.Close())
	must(t, os.WriteFile(filepath.Join(dir, ".kv-notes"), nil, 0o600))
	must(t, safefile.WriteFile(dir+"/slow", safefile.WriteOptions{},
		func(io.Writer) error { return write(dir+"/fast", "") }))
	expectNames(t, dir, ".kv-notes", "fast", "slow")
}

func TestLeftoverDirectoriesAreRemoved(t *testing.T) {
	dir := t.TempDir()
	t.Setenv("TMPDIR", dir)
	t.Setenv("TMP", dir) // on Windows
	create := func() *safefile.Temp {
		temp, err := safefile.TempDir("kv-")
		must(t, err)
		must(t, write(temp.Path+"/f", ""))
		return temp
	}
	living, dead := create(), create()
	must(t, dead.Lock.Close(), create().Remove())
	expectNames(t, dir, filepath.Base(living.Path))
	must(t, living.Remove())
	expectNames(t, dir)
}

func TestWritersLeaveEachOtherAlone(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	var writers sync.WaitGroup
	for range 8 {
		writers.Go(func() {
			for range 20 {
				if err := write(dir+"/f", "text"); err != nil {
					t.Error(err)
				}
			}
		})
	}
	writers.Wait()
	expectNames(t, dir, "f")
}
