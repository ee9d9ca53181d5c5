package safefile_test

import (
	"errors"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"runtime"
	"slices"
	"strings"
	"testing"
	"time"

	"kv/internal/safefile"
	"kv/internal/test/must"
)

func write(name, text string) error {
	return safefile.WriteFile(name, safefile.WriteOptions{}, func(w io.Writer) error {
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
	must.NoError(t, err)
	if info.Mode() != want && runtime.GOOS != "windows" { // which has no modes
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
	must.NoError(t, safefile.WriteFile(file, safefile.WriteOptions{ModTime: at}, func(w io.Writer) error {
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

func TestLinksStay(t *testing.T) {
	t.Parallel()
	if runtime.GOOS == "windows" && !canLink(t) {
		t.Skip("this user may not create symbolic links")
	}
	dir := t.TempDir()
	must.NoError(t, os.MkdirAll(dir+"/a/b", 0o700), os.Symlink("a/b", dir+"/b"))
	must.NoError(t, os.Symlink("../f", dir+"/b/second"), os.Symlink(dir+"/b/second", dir+"/first"))
	for _, text := range []string{"without a target", "with one"} {
		must.NoError(t, write(dir+"/first", text))
		expectText(t, dir+"/a/f", text)
		expectNames(t, dir, "a", "b", "first")
	}
}

func TestFailureChangesNothing(t *testing.T) {
	t.Parallel()
	dir, failure := t.TempDir(), errors.New("midway")
	must.NoError(t, write(dir+"/old", "old"))
	for _, file := range []string{dir + "/old", dir + "/new"} {
		err := safefile.WriteFile(file, safefile.WriteOptions{}, func(w io.Writer) error {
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
	must.NoError(t, write(dir+"/f", ""), os.Mkdir(dir+"/closed", 0o500))
	cases := map[string]string{
		dir:             "is not a regular file",
		dir + "/none/":  `none" does not exist`,
		dir + "/none/f": `none" does not exist`,
	}
	names := []string{"closed", "f"}
	if runtime.GOOS != "windows" { // which has other errors, and no modes
		must.NoError(t, os.Symlink("loop", dir+"/loop"))
		names = append(names, "loop")
		cases[""] = "no such file"
		cases[dir+"/f/g"] = "f/g: not a directory"
		cases[dir+"/loop"] = "loop: too many levels"
	}
	if os.Geteuid() > 0 { // it is -1 on Windows
		cases[dir+"/closed/f"] = "closed/f: cannot create a file in its directory: permission denied"
	}
	for name, want := range cases {
		err := safefile.WriteFile(name, safefile.WriteOptions{},
			func(io.Writer) error { return errors.New("write was called") })
		if err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%q: %v, want %q", name, err, want)
		}
	}
	expectNames(t, dir, names...)
}

// canLink reports whether this process can create symbolic links. On Windows, that takes a privilege.
func canLink(t *testing.T) bool {
	link := filepath.Join(t.TempDir(), "link")
	_ = os.Symlink("target", link)
	_, err := os.Readlink(link)
	return err == nil
}
