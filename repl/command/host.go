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
	"runtime"
	"strings"

	"kv/internal/safefile"
	"kv/internal/textfile"
	"kv/repl/job"
)

// Host is the machine that the shell runs on. Commands reach its files and programs through
// Env.Host alone, so that an environment without a Host has neither. All methods work on a nil
// Host and return an error then.
type Host struct{}

var errNoHost = func() error {
	if runtime.GOOS == "js" {
		return errors.New("this needs the installed kv, because a browser tab has no files and no programs")
	}
	return errors.New("files and programs are not available here")
}()

// Open opens a file for reading. The caller closes it.
func (h *Host) Open(name string) (*os.File, error) {
	if h == nil {
		return nil, errNoHost
	}
	if err := textfile.CheckInput(name); err != nil {
		return nil, err
	}
	f, err := os.Open(name)
	return f, plain(err)
}

// OpenFolder opens a folder, out of which no name or link leads. The caller closes it.
func (h *Host) OpenFolder(name string) (*os.Root, error) {
	if h == nil {
		return nil, errNoHost
	}
	root, err := os.OpenRoot(name)
	return root, plain(err)
}

// WriteFile writes all of a file or nothing, as safefile.WriteFile does: a new file has mode 0600, and an existing one
// keeps its owner and permissions. An existing file is an fs.ErrExist unless replace is set. A pipe or a device such
// as a terminal holds no data that could be lost, so it needs no replace.
func (h *Host) WriteFile(name string, replace bool, write func(io.Writer) error) error {
	if h == nil {
		return errNoHost
	}
	info, err := os.Stat(name)
	if err == nil && !replace && (info.Mode().IsRegular() || info.Mode().Type() == fs.ModeDevice) { // a disk holds data
		return fmt.Errorf("%s: %w", name, fs.ErrExist)
	}
	return safefile.WriteFile(name, safefile.WriteOptions{}, write)
}

// WriteTemp writes a new file with mode 0600 in the temporary directory, and returns its name once it is on the disk.
// The file outlives the process. pattern is that of os.CreateTemp.
func (h *Host) WriteTemp(pattern string, write func(io.Writer) error) (name string, err error) {
	if h == nil {
		return "", errNoHost
	}
	f, err := os.CreateTemp("", pattern)
	if err != nil {
		return "", plain(err)
	}
	err = write(f)
	if err == nil {
		err = f.Sync()
	}
	if err = cmp.Or(err, f.Close()); err != nil {
		_ = os.Remove(f.Name()) // the first error says why
		return "", plain(err)
	}
	return f.Name(), nil
}

// EnsureDir returns the names of the regular files in a directory, in order. It creates a missing directory, with mode 0700.
func (h *Host) EnsureDir(dir string) (files []string, err error) {
	if h == nil {
		return nil, errNoHost
	}
	if err := os.MkdirAll(dir, 0o700); err != nil {
		return nil, plain(err)
	}
	entries, err := os.ReadDir(dir)
	for _, e := range entries {
		if e.Type().IsRegular() {
			files = append(files, e.Name())
		}
	}
	return files, plain(err)
}

// Remove deletes a file.
func (h *Host) Remove(name string) error {
	if h == nil {
		return errNoHost
	}
	return plain(safefile.Retry(func() error { return os.Remove(name) }))
}

// OpenRegular is Open for a file that must not be a pipe or a device, which may block or lose what is read.
func (h *Host) OpenRegular(name string) (*os.File, error) {
	if info, err := os.Stat(name); h != nil && err == nil && !info.Mode().IsRegular() {
		return nil, fmt.Errorf("%q is not a regular file", name)
	}
	return h.Open(name)
}

// Shell returns a call of the operating system's shell, which the caller runs. args are the $1, $2 … of line.
// On Windows the shell is cmd.exe, which gets no args.
func (h *Host) Shell(line string, args ...string) (*exec.Cmd, error) {
	if h == nil {
		return nil, errNoHost
	}
	return job.ShellCommand(line, args...), nil
}

// Paths returns the files and directories whose path begins with part, at most 100.
func (h *Host) Paths(part string) []string {
	if h == nil {
		return nil
	}
	dir, base := filepath.Split(part)
	path, err := Path(cmp.Or(dir, "."))
	if err != nil {
		return nil
	}
	entries, _ := os.ReadDir(path)
	separator := "/"
	if strings.HasSuffix(dir, `\`) { // only on Windows
		separator = `\`
	}
	var found []string
	for _, e := range entries {
		name := e.Name()
		if !strings.HasPrefix(name, base) || base == "" && name[0] == '.' {
			continue
		}
		if e.IsDir() {
			name += separator
		}
		found = append(found, dir+name)
	}
	return found[:min(len(found), mostWords)]
}

// plain leaves the name of the system call out of an error.
func plain(err error) error {
	if path, ok := errors.AsType[*fs.PathError](err); ok {
		return fmt.Errorf("%s: %w", path.Path, path.Err)
	}
	return err
}
