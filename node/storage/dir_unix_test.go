//go:build unix

package storage

import (
	"path/filepath"
	"strings"
	"syscall"
	"testing"
)

// Nobody writes to the pipe, so a program that opens it waits for ever.
func TestPipeNamedLogIsNotOpened(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	if err := syscall.Mkfifo(filepath.Join(dir, logDir), 0o600); err != nil {
		t.Fatal(err)
	}
	if _, err := OpenDir(dir, nil); err == nil || !strings.Contains(err.Error(), "not a kv data directory") {
		t.Errorf("the error is %v", err)
	}
}
