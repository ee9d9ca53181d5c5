package storage

import (
	"os"
	"path/filepath"
	"testing"
	"time"
)

// A virus scanner opens a file as os.Open does: while it is open, nobody can replace or remove it.
func TestFileThatAnotherProgramHasOpen(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	d, err := diskAt(dir)
	if err != nil {
		t.Fatal(err)
	}
	replace := func() error { return d.replace("meta", []byte("new")) }
	if err := replace(); err != nil {
		t.Fatal(err)
	}
	for _, change := range []func() error{replace, func() error { return d.remove("meta") }} {
		scanned, err := os.Open(filepath.Join(dir, "meta"))
		if err != nil {
			t.Fatal(err)
		}
		time.AfterFunc(700*time.Millisecond, func() { scanned.Close() })
		if err := change(); err != nil {
			t.Error(err)
		}
	}
}
