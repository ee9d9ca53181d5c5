package command

import (
	"cmp"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
)

// Host is the machine that the shell runs on. Commands reach its files and programs through
// Env.Host alone, so that an environment without a Host has neither. All methods work on a nil
// Host and return an error then.
type Host struct{}

var errNoHost = errors.New("files and programs are not available here")

// Open opens a file for reading. The caller closes it.
func (h *Host) Open(name string) (*os.File, error) {
	if h == nil {
		return nil, errNoHost
	}
	f, err := os.Open(name)
	return f, plain(err)
}

// ReadFile reads a whole file.
func (h *Host) ReadFile(name string) ([]byte, error) {
	f, err := h.Open(name)
	if err != nil {
		return nil, err
	}
	defer f.Close()
	return io.ReadAll(f)
}

// WriteFile writes a file with mode 0600, all of it or nothing: the new file takes its place
// once write has succeeded and the data is on disk. An existing file is an fs.ErrExist unless
// replace is set.
func (h *Host) WriteFile(name string, replace bool, write func(io.Writer) error) error {
	if h == nil {
		return errNoHost
	}
	if real, err := filepath.EvalSymlinks(name); err == nil {
		name = real
	}
	switch info, err := os.Stat(name); {
	case err != nil: // the file does not exist, or CreateTemp says what is wrong
	case !info.Mode().IsRegular():
		return fmt.Errorf("%q is not a regular file", name)
	case !replace:
		return fmt.Errorf("%s: %w", name, fs.ErrExist)
	}
	f, err := os.CreateTemp(filepath.Dir(name), ".kv-*")
	if errors.Is(err, fs.ErrNotExist) {
		return fmt.Errorf("directory %q does not exist", filepath.Dir(name))
	}
	if err != nil {
		return plain(err)
	}
	defer os.Remove(f.Name())
	err = write(f)
	if err == nil {
		err = f.Sync()
	}
	if err = errors.Join(err, f.Close()); err != nil {
		return err
	}
	if err := os.Rename(f.Name(), name); err != nil {
		return plain(err)
	}
	if dir, err := os.Open(filepath.Dir(name)); err == nil { // a crash must not undo the rename
		_ = dir.Sync() // some file systems cannot, and the file is complete
		dir.Close()
	}
	return nil
}

// Shell returns a call of the operating system's shell, which the caller runs. args are the $1, $2 … of line.
func (h *Host) Shell(line string, args ...string) (*exec.Cmd, error) {
	if h == nil {
		return nil, errNoHost
	}
	return exec.Command("sh", append([]string{"-c", line, "sh"}, args...)...), nil
}

// Paths returns the files and directories whose path begins with part, at most 100.
func (h *Host) Paths(part string) []string {
	if h == nil {
		return nil
	}
	dir, base := filepath.Split(part)
	entries, _ := os.ReadDir(cmp.Or(dir, "."))
	var found []string
	for _, e := range entries {
		name := e.Name()
		if !strings.HasPrefix(name, base) || base == "" && name[0] == '.' {
			continue
		}
		if e.IsDir() {
			name += string(filepath.Separator)
		}
		found = append(found, dir+name)
	}
	return found[:min(len(found), mostWords)]
}

// plain leaves the name of the system call out of an error.
func plain(err error) error {
	var path *fs.PathError
	if errors.As(err, &path) {
		return fmt.Errorf("%s: %w", path.Path, path.Err)
	}
	return err
}
