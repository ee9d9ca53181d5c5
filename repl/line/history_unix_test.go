//go:build unix

package line

import (
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"syscall"
	"testing"
)

// The pipe stands for the null device, whose mode must not change either.
func TestHistoryLeavesASpecialFileAlone(t *testing.T) {
	t.Parallel()
	pipe, link := filepath.Join(t.TempDir(), "pipe"), filepath.Join(t.TempDir(), "history")
	if err := errors.Join(syscall.Mkfifo(pipe, 0o600), os.Chmod(pipe, 0o666), os.Symlink(pipe, link)); err != nil {
		t.Fatal(err)
	}
	h := openHistory(link)
	h.add("get a")
	if !slices.Equal(h.entries, []string{"get a"}) {
		t.Errorf("the history has %q", h.entries)
	}
	if info, err := os.Stat(link); err != nil || info.Mode() != fs.ModeNamedPipe|0o666 {
		t.Errorf("the pipe is %v: %v", info, err)
	}
}
