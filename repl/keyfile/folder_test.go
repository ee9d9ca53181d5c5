package keyfile_test

import (
	"errors"
	"maps"
	"os"
	"os/exec"
	"path/filepath"
	"runtime"
	"slices"
	"strings"
	"testing"

	"kv/repl/keyfile"
)

// readFolder makes a folder and reads it. A content "-> TARGET" is a link, "|" a pipe, and "large" has 16 MiB.
func readFolder(t *testing.T, files map[string]string) string {
	t.Helper()
	dir := filepath.Join(t.TempDir(), "folder")
	err := os.Mkdir(dir, 0o700)
	for name, content := range files {
		name = filepath.Join(dir, name)
		err = errors.Join(err, os.MkdirAll(filepath.Dir(name), 0o700))
		switch target, isLink := strings.CutPrefix(content, "-> "); {
		case isLink:
			err = errors.Join(err, os.Symlink(target, name))
		case content == "|":
			err = errors.Join(err, exec.Command("mkfifo", name).Run())
		case content == "large":
			err = errors.Join(err, os.WriteFile(name, nil, 0o600), os.Truncate(name, 16<<20))
		default:
			err = errors.Join(err, os.WriteFile(name, []byte(content), 0o600))
		}
	}
	root, notOpen := os.OpenRoot(dir)
	if err = errors.Join(err, notOpen); err != nil {
		t.Fatal(err)
	}
	defer root.Close()
	return show(func(note func(string)) keyfile.Records { return keyfile.ReadFolder(root, note) })
}

// The user may also name a folder within a mounted ConfigMap.
func TestFolderInMount(t *testing.T) {
	t.Parallel()
	if runtime.GOOS == "windows" {
		t.Skip("a link takes a privilege")
	}
	mount := t.TempDir()
	err := errors.Join(os.MkdirAll(mount+"/..2026_01/sub", 0o700),
		os.WriteFile(mount+"/..2026_01/sub/.env", []byte("1"), 0o600),
		os.Symlink("..2026_01", mount+"/..data"), os.Symlink("..data/sub", mount+"/sub"))
	for name, want := range map[string]string{"sub": ".env=1", "..data": "sub/.env=1"} {
		root, notOpen := os.OpenRoot(filepath.Join(mount, name))
		if err = errors.Join(err, notOpen); err != nil {
			t.Fatal(err)
		}
		defer root.Close()
		if got := show(func(note func(string)) keyfile.Records { return keyfile.ReadFolder(root, note) }); got != want {
			t.Errorf("%s: got %s, want %s", name, got, want)
		}
	}
}

func isSpecial(content string) bool { return content == "|" || strings.HasPrefix(content, "-> ") }

func TestFolder(t *testing.T) {
	t.Parallel()
	for want, files := range map[string]map[string]string{
		"":                                  {},
		"a.json=\ufeff{}\r\n b/c=\xff b/d=": {"a.json": "\ufeff{}\r\n", "b/c": "\xff", "b/d": ""},
		"a=1 b/c=1 d/c=1":                   {"a": "1", "b/c": "-> ../a", "d": "-> b"},
		".env=2 a=1": {
			"..2026_01/a": "1", "..2026_01/.env": "2", "..data": "-> ..2026_01", "a": "-> ..data/a", ".env": "-> ..data/.env",
		},
		"sub/.env=1 sub/in/.b=2": {
			"..2026_01/sub/.env": "1", "..2026_01/sub/in/.b": "2", "..data": "-> ..2026_01", "sub": "-> ..data/sub",
		},
		`m/.a=1 note: Hidden files and folders, such as "n/.b", are left out.`: {
			"m/..2026_01/.a": "1", "m/..data": "-> ..2026_01", "m/.a": "-> ..data/.a", "n/.b": "2",
		},
		`a=1 note: Hidden files and folders, such as ".git", are left out.`: {"a": "1", ".git/HEAD": "x", "b/.DS_Store": "x"},
		`note: Pipes, sockets and devices, such as "a", are left out.`:      {"a": "|"},
		`error: "a/up" is a link to a folder above it…`:                     {"a/up": "-> .."},
		`error: "a" is a link to "../other": path escapes…`:                 {"a": "-> ../other", "../other": "x"},
		`error: "a" is a link to "a": too many levels…`:                     {"a": "-> a"},
		`error: "a" is a link to "b": no such file…`:                        {"a": "-> b"},
		`error: "a" is larger than 16 MiB…`:                                 {"a": "large"},
	} {
		if runtime.GOOS == "windows" && slices.ContainsFunc(slices.Collect(maps.Values(files)), isSpecial) {
			continue // a folder there holds no pipe, and a link takes a privilege
		}
		if got := readFolder(t, files); !matches(got, want) {
			t.Errorf("%q\n got %s\nwant %s", files, got, want)
		}
	}
}
