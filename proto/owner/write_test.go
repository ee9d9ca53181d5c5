//go:build unix

package owner_test

import (
	"errors"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"kv/proto/owner"
)

func must(t *testing.T, errs ...error) {
	t.Helper()
	if err := errors.Join(errs...); err != nil {
		t.Fatal(err)
	}
}

func write(name, text string) error {
	return owner.WriteFile(name, owner.WriteOptions{}, func(w io.Writer) error {
		_, err := io.WriteString(w, text)
		return err
	})
}

func expectText(t *testing.T, file, want string) {
	t.Helper()
	if got, err := os.ReadFile(file); err != nil || string(got) != want {
		t.Errorf("%s has %q, want %q: %v", file, got, want, err)
	}
}

func expectMode(t *testing.T, file string, want fs.FileMode) {
	t.Helper()
	info, err := os.Lstat(file)
	must(t, err)
	if info.Mode() != want {
		t.Errorf("%s has the mode %v, want %v", file, info.Mode(), want)
	}
}

func expectNames(t *testing.T, dir string, want ...string) {
	t.Helper()
	if got, err := fs.Glob(os.DirFS(dir), "*"); err != nil || !slices.Equal(got, want) {
		t.Errorf("the directory has %q, want %q: %v", got, want, err)
	}
}

func TestNewFile(t *testing.T) {
	t.Parallel()
	dir, at := t.TempDir(), time.Unix(1e9, 0)
	file := filepath.Join(dir, "f")
	must(t, owner.WriteFile(file, owner.WriteOptions{ModTime: at}, func(w io.Writer) error {
		_, err := io.WriteString(w, "new")
		return err
	}))
	expectText(t, file, "new")
	expectMode(t, file, 0o600)
	expectNames(t, dir, "f")
	if info, _ := os.Stat(file); !info.ModTime().Equal(at) {
		t.Errorf("modified at %v", info.ModTime())
	}
}

// If the test runs as root, the file is another user's.
func TestOwnerAndModeStay(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	file := filepath.Join(dir, "f")
	uid, gid := os.Geteuid(), os.Getegid()
	if uid == 0 {
		uid, gid = 65532, 2000
	}
	must(t, write(file, "old"), os.Chown(file, uid, gid), os.Chmod(file, 0o644))
	must(t, owner.WriteFile(file, owner.WriteOptions{}, func(w io.Writer) error {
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

func TestLinksStay(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	must(t, os.MkdirAll(dir+"/a/b", 0o700), os.Symlink("a/b", dir+"/b"), os.Symlink("../f", dir+"/b/second"), os.Symlink(dir+"/b/second", dir+"/first"))
	for _, text := range []string{"without a target", "with one"} {
		must(t, write(dir+"/first", text))
		expectText(t, dir+"/a/f", text)
		expectNames(t, dir, "a", "b", "first")
	}
}

func TestPipeIsWrittenInto(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	pipe, link := filepath.Join(dir, "pipe"), filepath.Join(dir, "link")
	must(t, syscall.Mkfifo(pipe, 0o600), os.Chmod(pipe, 0o666), os.Symlink(pipe, link))
	written := make(chan error)
	go func() { written <- write(link, "text") }()
	expectText(t, pipe, "text")
	must(t, <-written)
	expectMode(t, pipe, fs.ModeNamedPipe|0o666)
	expectNames(t, dir, "link", "pipe")
}

func TestFailureChangesNothing(t *testing.T) {
	t.Parallel()
	dir, failure := t.TempDir(), errors.New("midway")
	must(t, write(dir+"/old", "old"))
	for _, file := range []string{dir + "/old", dir + "/new"} {
		err := owner.WriteFile(file, owner.WriteOptions{}, func(w io.Writer) error {
			_, _ = io.WriteString(w, "half")
			return failure
		})
		if err != failure {
			t.Errorf("%s: %v", file, err)
		}
	}
	expectText(t, dir+"/old", "old")
	expectNames(t, dir, "old")
}

func TestBadNamesFailBeforeWrite(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	must(t, write(dir+"/f", ""), os.Symlink("loop", dir+"/loop"), os.Mkdir(dir+"/closed", 0o500))
	cases := map[string]string{
		"":              "no such file",
		dir:             "is not a regular file",
		dir + "/none/":  `none" does not exist`,
		dir + "/none/f": `none" does not exist`,
		dir + "/f/g":    "f/g: not a directory",
		dir + "/loop":   "loop: too many levels",
	}
	if os.Geteuid() != 0 {
		cases[dir+"/closed/f"] = "closed/f: cannot create a file in its directory: permission denied"
	}
	for name, want := range cases {
		err := owner.WriteFile(name, owner.WriteOptions{}, func(io.Writer) error { return errors.New("write was called") })
		if err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%q: %v, want %q", name, err, want)
		}
	}
	expectNames(t, dir, "closed", "f", "loop")
}
