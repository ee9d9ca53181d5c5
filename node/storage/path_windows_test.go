package storage

import (
	"errors"
	"io/fs"
	"os"
	"testing"
)

func TestDirectoryOnAMissingDrive(t *testing.T) {
	t.Parallel()
	for letter := 'Y'; letter > 'C'; letter-- {
		drive := string(letter) + `:\`
		if _, err := os.Stat(drive); !errors.Is(err, fs.ErrNotExist) {
			continue
		}
		if err := makeDir(drive + `kv\node1`); !errors.Is(err, fs.ErrNotExist) {
			t.Errorf("got %v, want the error that %s does not exist", err, drive)
		}
		return
	}
	t.Skip("every letter has a drive")
}

func TestRightToAddDirectoriesAllowsASync(t *testing.T) {
	t.Parallel()
	f, err := openToAddDirectories(t.TempDir())
	if err != nil {
		t.Fatal(err)
	}
	if err := errors.Join(f.Sync(), f.Close()); err != nil {
		t.Error(err)
	}
}
