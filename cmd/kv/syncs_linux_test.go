package main

import (
	"bytes"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"sync/atomic"
	"testing"
	"time"

	"kv/client"
	"kv/cmd/internal/synctrap"
)

// The other tests skip the system call of a sync. This test runs the real program, and has the kernel hold that call.
func TestProgramSyncsBeforeItConfirms(t *testing.T) {
	t.Parallel()
	program := buildProgram(t, "kv/cmd/kv")
	t.Run("node", func(t *testing.T) {
		n1 := newMember(t, "n1")
		p, syncs := startHoldingSyncs(t, program, append([]string{"node", "-bootstrap"}, n1.flags()...)...)
		p.waitWritten(t, "n1 is a member")
		expectSyncsBeforeConfirmation(t, n1.address(), syncs, 1)
	})
	t.Run("playground", func(t *testing.T) {
		const script = "members; echo listed; watch never"
		p, syncs := startHoldingSyncs(t, program, "playground", "-free-ports", "-timeout", "1m", "-c", script)
		p.waitWritten(t, "listed")
		expectSyncsBeforeConfirmation(t, regexp.MustCompile(`127\.0\.0\.1:\d+`).FindString(p.text()), syncs, 2)
	})
	t.Run("backup", func(t *testing.T) { expectSyncsAroundRename(t, program) })
}

// expectSyncsAroundRename makes a backup. Its content must be synced before it has its name, and its directory
// afterwards. Credentials are written by the same function.
func expectSyncsAroundRename(t *testing.T, program string) {
	dir, err := filepath.EvalSymlinks(t.TempDir())
	must(t, err)
	var hasSyncedContent, hasSyncedName atomic.Bool
	err = synctrap.Set(t.Context(), func(sync synctrap.Sync) {
		defer sync.Release()
		synced, _ := os.Readlink(sync.File)
		switch _, err := os.Stat(filepath.Join(dir, "all.kv")); {
		case err != nil && filepath.Dir(synced) == dir:
			hasSyncedContent.Store(true)
		case err == nil && synced == dir:
			hasSyncedName.Store(true)
		}
	})
	if err != nil {
		t.Skipf("this kernel cannot %v", err)
	}
	const script = "put a 1; backup all.kv"
	cmd := exec.Command(program, "playground", "-nodes", "1", "-free-ports", "-timeout", "1m", "-c", script)
	cmd.Dir, cmd.Env = dir, append(os.Environ(), "TMPDIR="+t.TempDir())
	if out, err := cmd.CombinedOutput(); err != nil || !hasSyncedContent.Load() || !hasSyncedName.Load() {
		t.Errorf("content synced: %v, name synced: %v: %v\n%s", hasSyncedContent.Load(), hasSyncedName.Load(), err, out)
	}
}

// heldValue is the value whose syncs are held.
var heldValue = []byte("a value that has to be on disk")

// expectSyncsBeforeConfirmation puts heldValue, and releases the syncs one by one. The put must succeed, but only after
// the logs of a majority are synced.
func expectSyncsBeforeConfirmation(t *testing.T, address string, syncs <-chan synctrap.Sync, majority int) {
	t.Helper()
	c, err := client.Dial([]string{address}, client.WithTimeout(mostWait))
	must(t, err)
	defer c.Close()
	ended := make(chan error, 1)
	go func() {
		_, err := c.Put(t.Context(), "k", heldValue)
		ended <- err
	}()
	synced := map[string]bool{}
	for {
		select {
		case err := <-ended:
			if err != nil || len(synced) < majority {
				t.Errorf("the put ended with %v after syncs of %d logs, want %d", err, len(synced), majority)
			}
			return
		case held := <-syncs:
			if len(synced) < majority {
				time.Sleep(100 * time.Millisecond) // time for a confirmation that does not wait for this sync
			}
			file, _ := os.Readlink(held.File)
			if len(ended) == 0 && held.Release() {
				synced[file] = true
			}
		}
	}
}

// startHoldingSyncs starts a program. Its syncs of files with heldValue are held, and all other syncs go ahead.
func startHoldingSyncs(t *testing.T, program string, args ...string) (*process, <-chan synctrap.Sync) {
	t.Helper()
	syncs := make(chan synctrap.Sync)
	err := synctrap.Set(t.Context(), func(sync synctrap.Sync) {
		if !hasHeldValue(sync.File) {
			sync.Release()
			return
		}
		select {
		case syncs <- sync:
		case <-t.Context().Done():
		}
	})
	if err != nil {
		t.Skipf("this kernel cannot %v", err)
	}
	cmd := exec.Command(program, args...)
	cmd.Env = append(os.Environ(), "TMPDIR="+t.TempDir())
	return startCommand(t, cmd), syncs
}

// hasHeldValue reports whether heldValue is near the beginning of a file.
func hasHeldValue(path string) bool {
	f, err := os.Open(path)
	if err != nil {
		return false
	}
	defer f.Close()
	beginning, _ := io.ReadAll(io.LimitReader(f, 1<<20)) // a directory cannot be read
	return bytes.Contains(beginning, heldValue)
}
