//go:build slow

package command

import (
	"errors"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"testing"
)

func TestWriteFileReplacesOnlyOnRequest(t *testing.T) {
	t.Parallel()
	file := filepath.Join(t.TempDir(), "keys.json")
	if err := errors.Join(os.WriteFile(file, []byte("old"), 0o600), os.Chmod(file, 0o640)); err != nil {
		t.Fatal(err)
	}
	before, _ := os.Stat(file) // Windows has another mode than 0o640
	nothing := func(io.Writer) error { return nil }
	if err := new(Host).WriteFile(file, false, nothing); !errors.Is(err, fs.ErrExist) {
		t.Errorf("without replace: %v", err)
	}
	if err := new(Host).WriteFile(file, true, nothing); err != nil {
		t.Fatal(err)
	}
	if info, err := os.Stat(file); err != nil || info.Size() != 0 || info.Mode() != before.Mode() {
		t.Errorf("the file is %v: %v", info, err)
	}
}

func TestShellWithoutPath(t *testing.T) {
	t.Setenv("PATH", "")
	cmd, err := new(Host).Shell("exit 0")
	if err == nil {
		err = cmd.Run()
	}
	if err != nil {
		t.Error(err)
	}
}
