package storage

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"runtime"
	"strings"
	"testing"
)

func TestDirIsLocked(t *testing.T) {
	t.Parallel()
	path := filepath.Join(t.TempDir(), "a", "data")
	d, err := OpenDir(path, nil)
	if err != nil || d.Path() != path {
		t.Fatal(d, err)
	}
	if _, err := OpenDir(path, nil); !errors.Is(err, ErrLocked) || !strings.Contains(err.Error(), path) {
		t.Fatalf("second: %v", err)
	}
	if err := errors.Join(d.Close(), d.Close()); err != nil {
		t.Fatal(err)
	}
	if d, err = OpenDir(path, nil); err != nil {
		t.Fatalf("after Close: %v", err)
	}
	if err := d.Close(); err != nil {
		t.Fatal(err)
	}
}

func TestOpenDirRefuses(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct{ file, text, want string }{
		"older":   {"FORMAT", formatText(4), "has data format 4, which no release"},
		"newer":   {"FORMAT", formatText(DataFormat + 1), fmt.Sprintf("has data format %d", DataFormat+1)},
		"foreign": {"letter.txt", "dear", "not a kv data directory"},
		"damaged": {"FORMAT", "kv dat", "damaged"},
		"empty":   {"FORMAT", "", "damaged"},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			dir := t.TempDir()
			if err := os.WriteFile(filepath.Join(dir, c.file), []byte(c.text), 0o644); err != nil {
				t.Fatal(err)
			}
			if _, err := OpenDir(dir, nil); err == nil || !strings.Contains(err.Error(), c.want) {
				t.Fatalf("error %v, expected %q", err, c.want)
			}
			if got := files(t, dir); len(got) != 1 || string(got[c.file]) != c.text {
				t.Fatalf("a refused directory was changed: %q", got)
			}
		})
	}
}

func TestDirMayBeAFileSystem(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	if err := os.Mkdir(filepath.Join(dir, "lost+found"), 0o700); err != nil {
		t.Fatal(err)
	}
	d, err := OpenDir(dir, nil)
	if err != nil {
		t.Fatal(err)
	}
	d.Close()
	if _, err := OpenDir(filepath.Join(dir, "FORMAT"), nil); err == nil {
		t.Fatal("a file was taken for a directory")
	}
}

func TestOnlyTheOwnerMayRead(t *testing.T) {
	t.Parallel()
	dir := t.TempDir() // open to others
	d, err := OpenDir(dir, nil)
	if err != nil {
		t.Fatal(err)
	}
	defer d.Close()
	s := newStores(t, d, small)
	store(t, s.Log, batch(1, 1, 10, 900)...)
	writeSnapshot(t, s.Snapshots, 7, 1, random(10))
	err = filepath.WalkDir(dir, func(path string, e fs.DirEntry, err error) error {
		if err != nil {
			return err
		}
		info, err := e.Info()
		want := fs.FileMode(0o600)
		if e.IsDir() {
			want = 0o700
		}
		if err == nil && runtime.GOOS != "windows" && info.Mode().Perm() != want { // Windows has no modes
			t.Errorf("%s has mode %v", path, info.Mode())
		}
		return err
	})
	if err != nil {
		t.Fatal(err)
	}
}

func TestReplaceFile(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	d, err := diskAt(dir)
	if err != nil {
		t.Fatal(err)
	}
	for _, text := range []string{"a long text", "short", ""} {
		if err := d.replace("f", []byte(text)); err != nil {
			t.Fatal(err)
		}
		if got, err := os.ReadFile(filepath.Join(dir, "f")); string(got) != text || err != nil {
			t.Fatalf("%q, %v", got, err)
		}
	}
}

// Another user may have prepared the data directory of a node that runs as root: no symbolic link in it
// makes the node change, or show, a file elsewhere.
func TestSymbolicLinksOut(t *testing.T) {
	t.Parallel()
	if runtime.GOOS == "windows" && !canLink(t) {
		t.Skip("this user may not create symbolic links")
	}
	for _, name := range []string{
		LockFile, formatFile, formatFile + tmpSuffix, identityFile, identityFile + tmpSuffix, voteFile, voteFile +
			tmpSuffix,
		logDir, "log/meta", "log/meta" + tmpSuffix, "log/" + segmentName(1), "log/" + segmentName(2), snapshotsDir,
	} {
		dir, outside := t.TempDir(), t.TempDir()
		victim := filepath.Join(outside, "victim")
		if err := os.WriteFile(victim, []byte("secret"), 0o600); err != nil {
			t.Fatal(err)
		}
		target := victim
		if name == logDir || name == snapshotsDir {
			target = outside
		}
		if strings.HasPrefix(name, "log/") {
			if err := os.Mkdir(filepath.Join(dir, logDir), 0o700); err != nil {
				t.Fatal(err)
			}
		}
		if err := os.WriteFile(filepath.Join(dir, formatFile), []byte(formatText(DataFormat)), 0o600); err != nil {
			t.Fatal(err)
		}
		os.Remove(filepath.Join(dir, name))
		if err := os.Symlink(target, filepath.Join(dir, name)); err != nil {
			t.Fatal(err)
		}
		err := useDir(dir)
		if err != nil && strings.Contains(err.Error(), "secret") {
			t.Errorf("%s: the error shows the file: %v", name, err)
		}
		if got := files(t, outside); len(got) != 1 || string(got["victim"]) != "secret" {
			t.Errorf("%s: the files outside are %q, error %v", name, got, err)
		}
	}
}

// useDir does all that a node does to its data directory.
func useDir(path string) error {
	d, err := OpenDir(path, nil)
	if err != nil {
		return err
	}
	defer d.Close()
	if err := d.SaveIdentity(someone); err != nil {
		return err
	}
	if err := d.CreateStores(small); err != nil {
		return err
	}
	s, err := d.OpenStores(small)
	if err != nil {
		return err
	}
	defer s.Close()
	if err := s.Log.StoreLogs(batch(1, 1, 20, 900)); err != nil {
		return err
	}
	sink, err := s.Snapshots.Create(1, 5, 1, members, 1, nil)
	if err != nil {
		return err
	}
	return sink.Close()
}

// canLink reports whether this process can create symbolic links. On Windows, that takes a privilege.
func canLink(t *testing.T) bool {
	link := filepath.Join(t.TempDir(), "link")
	_ = os.Symlink("target", link)
	_, err := os.Readlink(link)
	return err == nil
}

// rm without -r leaves the folders, and with them all keys. Other programs have a folder named log, too.
func TestFolderOfTheLogIsRecognized(t *testing.T) {
	t.Parallel()
	for file, want := range map[string]string{
		segmentName(1): "FORMAT is missing", "1.seg": "not a kv data directory", "meta": "not a kv data directory",
	} {
		dir := t.TempDir()
		log := filepath.Join(dir, logDir)
		if err := errors.Join(os.Mkdir(log, 0o700), os.WriteFile(filepath.Join(log, file), nil, 0o600)); err != nil {
			t.Fatal(err)
		}
		if _, err := OpenDir(dir, nil); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("with %s: error %v, expected %q", file, err, want)
		}
		if left, _ := os.ReadDir(dir); len(left) != 1 {
			t.Errorf("with %s: the refused directory has %v", file, left)
		}
	}
}
