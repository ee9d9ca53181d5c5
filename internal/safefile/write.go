package safefile

import (
	"cmp"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"syscall"
	"time"
)

// WriteOptions are the options of WriteFile.
type WriteOptions struct {
	// ModTime is the modification time of the file; zero is the time of writing.
	ModTime time.Time
	// SameOwner makes WriteFile fail if the process may not give the new file to the owner of the old one. Otherwise
	// the file then belongs to the user of the process.
	SameOwner bool
	// LastCheck, unless it is nil, runs after the sync, just before the rename. Its error leaves the old file as it is.
	// Package client uses that to update a file without a lock.
	LastCheck func() error
}

// WriteFile creates or replaces a file with what write writes. After any failure, also of write, the old file is
// unchanged and no other file is left. After a crash, the name has the old contents or the new ones, and the
// next call for a file in that directory removes the temporary file.
//
// Only the user of the process can read the data until it is complete, and a new file stays that way. The replacement
// of a file that the process can read gets what Copy copies. Symbolic links are followed and stay, even if their target
// does not exist yet. A device or a pipe is not replaced or changed: write writes into it. A link to a deleted file,
// such as /dev/fd/3, is refused.
//
// write is called only once the file has been created, so it may do what cannot be repeated. Its error is returned as it is.
func WriteFile(name string, o WriteOptions, write func(io.Writer) error) error {
	old, err := os.Stat(name) // also applies the system's rules for links in shared directories
	switch {
	case errors.Is(err, fs.ErrNotExist) && name != "":
		return replace(name, o, write)
	case err != nil:
		return about(name, err)
	case old.IsDir(), old.Mode()&fs.ModeSocket != 0:
		return fmt.Errorf("%q is not a regular file", name)
	case old.Mode().IsRegular() && isDeleted(name, old):
		return fmt.Errorf("%s: a deleted file cannot be replaced", name)
	case old.Mode().IsRegular():
		return replace(name, o, write)
	}
	f, err := os.OpenFile(name, os.O_WRONLY, 0)
	if err != nil {
		return about(name, err)
	}
	return cmp.Or(write(namedWriter{f, name}), about(name, f.Close()))
}

// isDeleted reports whether name leads to a file that is open, but deleted. On Linux, the link /dev/fd/3 then ends in
// a name such as "app.pem (deleted)", which is another file or none.
func isDeleted(name string, file fs.FileInfo) bool {
	leadsToFile := func(path string) bool {
		info, err := os.Stat(path)
		return err == nil && os.SameFile(info, file)
	}
	return !leadsToFile(followLinks(name)) && leadsToFile(name) // name fails, too, if it was replaced meanwhile
}

// followLinks returns the name that a chain of symbolic links ends in.
func followLinks(name string) string {
	chain := linkChain(name)
	return chain[len(chain)-1]
}

// linkChain returns a name, and the target of each symbolic link that follows from it. It does not clean the paths,
// because ".." after a link to a directory is not the directory of the link.
func linkChain(name string) []string {
	chain := []string{name}
	for range 255 { // more than any system follows
		target, err := os.Readlink(name)
		if err != nil {
			break
		}
		if !filepath.IsAbs(target) {
			dir, _ := filepath.Split(name)
			target = dir + target
		}
		name = target
		chain = append(chain, name)
	}
	return chain
}

// replace writes a temporary file beside the file that a name leads to, and renames it.
func replace(given string, o WriteOptions, write func(io.Writer) error) error {
	name := followLinks(given)
	dir, _ := filepath.Split(name)
	dir = cmp.Or(dir, ".")
	f, temp, err := TempFile(dir, ".kv-")
	if errors.Is(err, fs.ErrNotExist) {
		return fmt.Errorf("directory %q does not exist", filepath.Dir(name))
	}
	if err != nil {
		return fmt.Errorf("%s: cannot create a file in its directory: %w", name, cause(err))
	}
	defer temp.Remove()
	defer f.Close()
	w := &replacement{namedWriter: namedWriter{f, name}, given: given}
	if err := write(w); err != nil {
		return err
	}
	if err := os.Chtimes(f.Name(), o.ModTime, o.ModTime); err != nil {
		return about(name, err)
	}
	if w.keepsOwner {
		if err := keepOwner(f, name); err != nil {
			return err
		}
	} else if err := inherit(f, name, w.isSecret); err != nil && o.SameOwner {
		return fmt.Errorf("%s: cannot keep its owner and permissions: %w", name, cause(err))
	}
	if err := cmp.Or(f.Sync(), f.Close()); err != nil {
		return about(name, err)
	}
	if o.LastCheck != nil {
		if err := o.LastCheck(); err != nil {
			return err
		}
	}
	err = Retry(func() error { return os.Rename(f.Name(), name) })
	if errors.Is(err, syscall.EBUSY) {
		return fmt.Errorf("%w: a file that is mounted by itself cannot be replaced; mount its directory instead", about(name, err))
	}
	if err != nil {
		return about(name, err)
	}
	if d, err := os.Open(dir); err == nil { // a crash must not undo the rename
		_ = d.Sync() // some file systems cannot, and the file is complete
		d.Close()
	}
	return nil
}

// inherit gives f the owner and the permissions of the file that it will replace, if there is one that can be read.
// A secret takes them only from a file that is private.
func inherit(f *os.File, name string, isSecret bool) error {
	old, err := os.Open(name)
	if err != nil {
		return nil
	}
	defer old.Close()
	info, err := old.Stat()
	if err != nil || (isSecret && info.Mode().Perm()&0o077 != 0) {
		return err
	}
	return Copy(f, old)
}

// replacement writes the new contents of a regular file.
type replacement struct {
	namedWriter
	given      string // the name before its links were followed
	isSecret   bool
	keepsOwner bool
}

// KeepPrivate is for the writer of WriteFile. Others cannot read the new file, even if they could read the old one.
func KeepPrivate(w io.Writer) {
	if r, ok := w.(*replacement); ok {
		r.isSecret = true
	}
}

// KeepOwner is for the writer of WriteFile, if a service must go on reading the file. The new file gets the owner and
// the group of the old one, or WriteFile fails. It also gets the old permissions, unless they let all users read; then
// only the owner can read it. KeepOwner refuses another user's file in a directory that all users may write.
func KeepOwner(w io.Writer) error {
	switch w := w.(type) {
	case *replacement:
		w.keepsOwner = true
		return refusePlanted(w.given)
	case namedWriter: // a pipe or a device
		return refusePlanted(w.name)
	}
	return nil
}

// namedWriter writes to a file, and has another name for it in errors.
type namedWriter struct {
	file *os.File
	name string
}

func (w namedWriter) Write(b []byte) (int, error) {
	n, err := w.file.Write(b)
	return n, about(w.name, err)
}

// about returns err with a name in place of those of the system call and the temporary file; nil for nil.
func about(name string, err error) error {
	if err == nil {
		return nil
	}
	return fmt.Errorf("%s: %w", name, cause(err))
}

// cause returns what the system has answered to a function of package os.
func cause(err error) error { return cmp.Or(errors.Unwrap(err), err) }
