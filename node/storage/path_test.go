package storage

import (
	"os"
	"path/filepath"
	"runtime"
	"strings"
	"testing"
)

func TestMistypedPath(t *testing.T) {
	t.Parallel()
	for name, want := range map[string]string{
		"data\r": "Windows", "data ": "white space", " data": "white space", "data /n1": "white space", "data\u00a0": "white space",
		"\ufeffdata": "invisible", `"data"`: "quotation", `'/var/lib/kv'`: "quotation", "“data”": "quotation", "~/data": "home",
		"$HOME/data": "variable", "data/n${ID}": "variable", "data/kv-$(POD_NAME)": "variable", "data # the volume": "comment", "-bootstrap": "flag",
	} {
		parent := t.TempDir()
		path := filepath.Join(parent, name)
		if _, err := OpenDir(path, nil); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%q: %v, expected %q", name, err, want)
		}
		if made, _ := os.ReadDir(parent); len(made) > 0 {
			t.Errorf("%q: %v was created", name, made)
		}
		if runtime.GOOS == "windows" && (strings.ContainsAny(name, "\r\"") || strings.Contains(name+"/", " /")) {
			continue // such a name cannot exist there
		}
		if err := os.MkdirAll(path, 0o700); err != nil {
			t.Fatal(err)
		}
		if err := useDir(path); err != nil {
			t.Errorf("%q exists: %v", name, err)
		}
	}
	for _, name := range []string{"my data/node 1", "O'Brien/données", "a~b#1$", ".kv/data-1"} {
		if err := useDir(filepath.Join(t.TempDir(), name)); err != nil {
			t.Errorf("%q: %v", name, err)
		}
	}
}

func TestEntriesOfAVolume(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	for _, name := range []string{".snapshot", ".zfs", "~snapshot", "#recycle", "@eaDir", "lost+found"} {
		if err := os.Mkdir(filepath.Join(dir, name), 0o500); err != nil {
			t.Fatal(err)
		}
	}
	if err := useDir(dir); err != nil {
		t.Fatal(err)
	}
}
