package safefile_test

import (
	"io"
	"os"
	"path/filepath"
	"sync"
	"testing"

	"kv/internal/safefile"
	"kv/internal/test/must"
)

// Closing the lock is what the system does for a process that is killed.
func TestLeftoversAreRemoved(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	f, dead, err := safefile.TempFile(dir, ".kv-")
	must.NoError(t, err)
	must.NoError(t, f.Close(), dead.Lock.Close())
	must.NoError(t, os.WriteFile(filepath.Join(dir, ".kv-notes"), nil, 0o600))
	must.NoError(t, safefile.WriteFile(dir+"/slow", safefile.WriteOptions{},
		func(io.Writer) error { return write(dir+"/fast", "") }))
	expectNames(t, dir, ".kv-notes", "fast", "slow")
}

func TestLeftoverDirectoriesAreRemoved(t *testing.T) {
	dir := t.TempDir()
	t.Setenv("TMPDIR", dir)
	t.Setenv("TMP", dir) // on Windows
	create := func() *safefile.Temp {
		temp, err := safefile.TempDir("kv-")
		must.NoError(t, err)
		must.NoError(t, write(temp.Path+"/f", ""))
		return temp
	}
	living, dead := create(), create()
	must.NoError(t, dead.Lock.Close(), create().Remove())
	expectNames(t, dir, filepath.Base(living.Path))
	must.NoError(t, living.Remove())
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
