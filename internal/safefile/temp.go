package safefile

import (
	"cmp"
	"crypto/rand"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"strings"

	"kv/internal/words"
)

// A process that is killed cannot remove its temporary files, so the next process does. A process holds a lock on each
// of its temporary files and directories, which the system releases however the process ends. Whoever creates one first
// removes those beside it that have the same prefix and no lock.

// Temp is a temporary file or directory that only the user of the process can read.
type Temp struct {
	// Path is where it is.
	Path string
	// Lock keeps other processes from removing it. A child process that inherits Lock keeps it, too. It is nil if the
	// system has no such locks; then no process removes what another one has left.
	Lock *os.File
}

// errTaken says that another process has taken a new file for a leftover, in the moment before it was locked.
var errTaken = errors.New("another process has removed the temporary file")

// TempFile creates a file whose name begins with a prefix, in dir or, for "", in os.TempDir. The caller closes the
// file, and later calls Remove, also if it has renamed the file.
func TempFile(dir, prefix string) (*os.File, *Temp, error) {
	return createTemp(dir, prefix, func(path string) (*os.File, error) {
		return os.OpenFile(path, os.O_RDWR|os.O_CREATE|os.O_EXCL, 0o600)
	})
}

// TempDir creates a directory in os.TempDir whose name begins with a prefix. The caller calls Remove.
func TempDir(prefix string) (*Temp, error) {
	f, temp, err := createTemp("", prefix, func(path string) (*os.File, error) {
		if err := os.Mkdir(path, 0o700); err != nil {
			return nil, err
		}
		var f *os.File
		err := Retry(func() (err error) {
			f, err = os.Open(path)
			return err
		})
		if errors.Is(err, fs.ErrNotExist) {
			return nil, errTaken
		}
		return f, err
	})
	if err == nil {
		f.Close()
	}
	return temp, err
}

// Remove deletes the file, or the directory with its contents, and releases the lock. It is idempotent.
func (t *Temp) Remove() error {
	err := Retry(func() error { return os.RemoveAll(t.Path) })
	if t.Lock != nil {
		t.Lock.Close()
	}
	return err
}

func createTemp(dir, prefix string, create func(path string) (*os.File, error)) (*os.File, *Temp, error) {
	dir = cmp.Or(dir, os.TempDir())
	if !os.IsPathSeparator(dir[len(dir)-1]) { // filepath.Join would resolve ".." without following links
		dir += string(filepath.Separator)
	}
	removeLeftovers(dir, prefix)
	for {
		temp := &Temp{Path: fmt.Sprintf("%s%s%.16s.tmp", dir, prefix, rand.Text())}
		f, err := create(temp.Path)
		if errors.Is(err, errTaken) {
			continue
		}
		if err != nil {
			return nil, nil, err
		}
		temp.Lock, err = hold(f)
		if err == nil {
			return f, temp, nil
		}
		f.Close()
		_ = os.Remove(temp.Path) // it may be gone
		if !errors.Is(err, errTaken) {
			return nil, nil, err
		}
	}
}

// tempSuffix matches what createTemp appends to a prefix.
var tempSuffix = words.Regexp(`^[A-Z2-7]{16}\.tmp$`)

// removeLeftovers removes what dead processes of this user have left in dir, which ends with a separator. It ignores
// errors: a leftover only takes space.
func removeLeftovers(dir, prefix string) {
	d, err := os.Open(dir)
	if err != nil {
		return
	}
	defer d.Close()
	names, _ := d.Readdirnames(0)
	for _, name := range names {
		suffix, hasPrefix := strings.CutPrefix(name, prefix)
		if !hasPrefix || !tempSuffix.MatchString(suffix) {
			continue
		}
		info, err := os.Lstat(dir + name)
		if err == nil && IsOwn(info) && (info.IsDir() || info.Mode().IsRegular()) {
			removeUnlessHeld(dir + name)
		}
	}
}
