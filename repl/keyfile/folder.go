package keyfile

import (
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path"
	"path/filepath"
	"slices"
	"strings"
	"unicode/utf8"

	"kv/internal/safefile"
)

// ReadFolder yields each file in and below a folder: its path is the key, and its bytes are the value. Hidden and special
// files are yielded as Unread, with a remark to note. Links within the folder are followed.
func ReadFolder(folder *os.Root, note func(text string)) Records {
	return collect(note, func(s *source) error {
		return (&folderReader{source: s, files: folder.FS(), inMount: isInMount(folder.Name())}).entry(".", false)
	})
}

// Kubernetes keeps the keys of a ConfigMap or a Secret, also one such as .env, in a folder to which the link ..data
// leads. Beside ..data, it puts a link to each file or folder in there. Its own names begin with two dots.
const mountLink = "..data"

// isInMount reports whether a folder is at or below the target of a mountLink.
func isInMount(folder string) bool {
	absolute, _ := filepath.Abs(folder)
	resolved, _ := filepath.EvalSymlinks(absolute) // the folder is open, so neither fails
	above, _, found := strings.Cut(filepath.ToSlash(resolved), "/..")
	_, err := os.Lstat(above + "/" + mountLink)
	return found && err == nil
}

type folderReader struct {
	*source
	files               fs.FS
	inMount             bool          // the current folder has the keys of a ConfigMap or a Secret
	open                []fs.FileInfo // the folders from the root to the current one
	linked, linkedBytes int64         // what links have led to
}

// entry reads a file or a folder. linked tells whether its path has a link.
func (f *folderReader) entry(name string, linked bool) error {
	if !utf8.ValidString(name) {
		return fmt.Errorf("%q: the name is not UTF-8; rename the file", name)
	}
	info, err := fs.Stat(f.files, name)
	if err != nil {
		return f.explain(name, err)
	}
	if linked {
		f.linked, f.linkedBytes = f.linked+1, f.linkedBytes+info.Size()
	}
	switch {
	case f.linked > maxAliased || f.linkedBytes > maxAliasedBytes:
		return safefile.OverLimit("%q: the links lead to more than %d files or %d MiB",
			name, maxAliased, maxAliasedBytes>>20)
	case info.IsDir():
		return f.folder(name, info, linked)
	case info.Mode().IsRegular():
		return f.file(name)
	}
	f.note("Pipes, sockets and devices, such as %q, are left out.", name)
	return f.skip(name)
}

func (f *folderReader) folder(name string, info fs.FileInfo, linked bool) error {
	switch {
	case slices.ContainsFunc(f.open, func(above fs.FileInfo) bool { return os.SameFile(above, info) }):
		return fmt.Errorf("%q is a link to a folder above it, so the keys would never end; remove the link", name)
	case len(f.open) == maxDepth:
		return safefile.OverLimit("%q: the nesting is deeper than %d levels", name, maxDepth)
	}
	entries, err := fs.ReadDir(f.files, name)
	if err != nil {
		return f.explain(name, err)
	}
	f.open = append(f.open, info)
	defer func() { f.open = f.open[:len(f.open)-1] }()
	isMount := slices.ContainsFunc(entries, func(e fs.DirEntry) bool { return e.Name() == mountLink })
	if isMount && !f.inMount {
		f.inMount = true
		defer func() { f.inMount = false }()
	}
	for _, e := range entries {
		switch inner := path.Join(name, e.Name()); {
		case isMount && strings.HasPrefix(e.Name(), ".."):
		case !f.inMount && strings.HasPrefix(e.Name(), "."):
			f.note("Hidden files and folders, such as %q, are left out.", inner)
			if err := f.skip(inner); err != nil {
				return err
			}
		default:
			if err := f.entry(inner, linked || e.Type()&fs.ModeSymlink != 0); err != nil {
				return err
			}
		}
	}
	return nil
}

func (f *folderReader) file(name string) error {
	in, err := f.files.Open(name)
	if err != nil {
		return f.explain(name, err)
	}
	defer in.Close()
	value, err := io.ReadAll(io.LimitReader(in, maxValue))
	switch {
	case err != nil:
		return f.explain(name, err)
	case len(name)+len(value) > maxValue:
		return safefile.OverLimit("%q is larger than %d MiB, more than a cluster can store", name, maxValue>>20)
	}
	return f.emit(0, name, value)
}

// explain names the file of an error, and the target of a link.
func (f *folderReader) explain(name string, err error) error {
	if failed, ok := errors.AsType[*fs.PathError](err); ok {
		err = failed.Err
	}
	if target, noLink := fs.ReadLink(f.files, name); noLink == nil && !errors.Is(err, fs.ErrPermission) {
		return fmt.Errorf("%q is a link to %q: %w; a link must be relative, and lead to a file or folder within the imported one", name, target, err)
	}
	return fmt.Errorf("%q: %w", name, err)
}
