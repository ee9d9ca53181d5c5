//go:build unix

package safefile_test

import (
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"syscall"
	"testing"

	"kv/internal/safefile"
	"kv/internal/test/must"
)

// If the test runs as root, the file is another user's.
func TestOwnerAndModeStay(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	file := filepath.Join(dir, "f")
	uid, gid := os.Geteuid(), os.Getegid()
	if uid == 0 {
		uid, gid = 65532, 2000
	}
	must.NoError(t, write(file, "old"), os.Chown(file, uid, gid), os.Chmod(file, 0o644))
	must.NoError(t, safefile.WriteFile(file, safefile.WriteOptions{}, func(w io.Writer) error {
		_, err := io.WriteString(w, "new")
		names, _ := filepath.Glob(filepath.Join(dir, ".kv-*"))
		expectMode(t, names[0], 0o600)
		expectText(t, file, "old")
		return err
	}))
	expectText(t, file, "new")
	expectMode(t, file, 0o644)
	var stat syscall.Stat_t
	if err := syscall.Stat(file, &stat); err != nil || int(stat.Uid) != uid || int(stat.Gid) != gid {
		t.Errorf("the file belongs to %d:%d: %v", stat.Uid, stat.Gid, err)
	}
}

func TestPipeIsWrittenInto(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	pipe, link := filepath.Join(dir, "pipe"), filepath.Join(dir, "link")
	must.NoError(t, syscall.Mkfifo(pipe, 0o600), os.Chmod(pipe, 0o666), os.Symlink(pipe, link))
	written := make(chan error)
	go func() { written <- write(link, "text") }()
	expectText(t, pipe, "text")
	must.NoError(t, <-written)
	expectMode(t, pipe, fs.ModeNamedPipe|0o666)
	expectNames(t, dir, "link", "pipe")
}
