//go:build slow

package keys_test

import (
	"bytes"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"kv/node/nodetest/testsched"
	"kv/repl/print"
	"kv/repl/script"
	"kv/repl/shelltest/transcript"
)

func TestBackupDirectory(t *testing.T) {
	t.Parallel()
	testsched.Virtual(t, func(t *testing.T) {
		dir := filepath.Join(t.TempDir(), "new")
		files := func() []string {
			all, _ := filepath.Glob(filepath.Join(dir, "*"))
			return all
		}
		save := func(s *script.Session) (added string) {
			t.Helper()
			time.Sleep(time.Second)
			before := files()
			must(t, s, "backup -keep 2 -dir "+dir)
			return slices.DeleteFunc(files(), func(name string) bool { return slices.Contains(before, name) })[0]
		}
		expect := func(want ...string) {
			t.Helper()
			if slices.Sort(want); !slices.Equal(files(), want) {
				t.Fatalf("the directory has\n%q, want\n%q", files(), want)
			}
		}
		s, other := transcript.Start(t, table, 3), transcript.Start(t, table, 1)
		must(t, s, "put a 1; put b 2")
		first := save(s)
		for _, member := range []string{"n1", "n2", "n3"} {
			if status, err := s.Env.Client.Status(t.Context(), member); err != nil || time.Since(status.LastBackup) > time.Second {
				t.Errorf("%s has the last backup at %v, %v", member, status.LastBackup, err)
			}
		}
		notes := strings.Replace(first, "-2000", "-1999", 1)
		if err := os.WriteFile(notes, []byte("no backup"), 0o600); err != nil {
			t.Fatal(err)
		}
		save(s)
		third, fourth := save(s), save(s)
		expect(notes, third, fourth)

		if code, text := run(t, other, "backup -keep 1 -dir "+dir); code != print.ExitFailed || !strings.Contains(text, "has 2 keys") {
			t.Errorf("an empty cluster with the same name: exit code %d, %s", code, text)
		}
		must(t, other, "put c 3")
		foreign := save(other)
		expect(notes, third, fourth, foreign)

		ahead := strings.Replace(fourth, "-2000", "-2999", 1) // as if the clock had been wrong then
		if err := os.Rename(fourth, ahead); err != nil {
			t.Fatal(err)
		}
		must(t, s, "put a 3")
		third, fourth = save(s), save(s)
		expect(notes, third, fourth, foreign)

		whole, _ := os.ReadFile(fourth)
		if err := os.WriteFile(fourth, whole[:len(whole)-10], 0o600); err != nil {
			t.Fatal(err)
		}
		fifth := save(s)
		expect(notes, third, fourth, fifth, foreign) // the fourth is damaged, and does not count
		fourth = save(s)
		expect(notes, fifth, fourth, foreign)

		must(t, s, "delete a; delete b")
		save(s)
		sixth, seventh := save(s), save(s)
		expect(notes, foreign, fourth, sixth, seventh) // the fourth is the last one with keys
	})
}

// Keys are deleted by mistake, and then services put a few again.
func TestLastBackupBeforeALossStays(t *testing.T) {
	t.Parallel()
	for _, after := range []string{"put x 1 -ttl 1h", "put x 1", "put x 1 -ttl 1h; put y 1 -ttl 1h; put z 1 -ttl 1h"} {
		testsched.Virtual(t, func(t *testing.T) {
			dir, s := t.TempDir(), transcript.Start(t, table, 1)
			save := func(line string) []string {
				time.Sleep(time.Second)
				must(t, s, line+"; backup -keep 1 -dir "+dir)
				all, _ := filepath.Glob(filepath.Join(dir, "*"))
				return all
			}
			good := save("put a 1; put b 2; put c 3")[0]
			save("delete a; delete b; delete c; " + after)
			if files := save(after); len(files) != 2 || files[0] != good {
				t.Errorf("%s: the directory has %q, want %s and the newest", after, files, good)
			}
			if files := save("put a 1; put b 2; put c 3"); len(files) != 1 {
				t.Errorf("%s: after the keys are back, the directory has %q", after, files)
			}
		})
	}
}

// The member that a job reads from has lost its data and founded a new cluster, which has got a key since.
func TestGoodBackupIsNotReplaced(t *testing.T) {
	t.Parallel()
	testsched.Virtual(t, func(t *testing.T) {
		name := filepath.Join(t.TempDir(), "nightly.kv")
		old, wiped := transcript.Start(t, table, 1), transcript.Start(t, table, 1)
		must(t, old, "put a 1; put b 2; put c 3; backup "+name)
		good, _ := os.ReadFile(name)
		for _, line := range []string{"backup -force ", "backup -full -force ", "backup -stale -force ", "put x 1; backup -force "} {
			code, text := run(t, wiped, line+name)
			if now, _ := os.ReadFile(name); code != print.ExitFailed || !strings.Contains(text, "has 3 keys") || !bytes.Equal(now, good) {
				t.Errorf("%s: exit code %d, %s", line, code, text)
			}
		}
		must(t, old, "backup -force -rev 3 "+name)
		must(t, wiped, "restore -y "+name+"; backup -force "+name)
		must(t, wiped, "delete a; delete b; backup -force "+name) // on purpose
		must(t, old, "backup -force "+name+" other/")

		prod, _ := os.ReadFile("testdata/other.kv")
		if err := os.WriteFile(name, prod, 0o600); err != nil {
			t.Fatal(err)
		}
		must(t, old, "backup -from x -force "+name) // a cluster with another name
	})
}

// The directory has 12 files, the oldest first, and the next run keeps 10, counting its own.
func TestKeepChecksFewFiles(t *testing.T) {
	t.Parallel()
	damage := func(t *testing.T, names ...string) { // where only the checksum shows it
		for _, name := range names {
			whole, _ := os.ReadFile(name)
			changed := bytes.Replace(whole, []byte(`"value":"`), []byte(`"value":"x`), 1)
			if err := os.WriteFile(name, changed, 0o600); err != nil {
				t.Fatal(err)
			}
		}
	}
	misdate := func(t *testing.T, year string, names []string) {
		for i, name := range names {
			names[i] = filepath.Join(filepath.Dir(name), strings.Replace(filepath.Base(name), "-20000101T", year, 1))
			if err := os.Rename(name, names[i]); err != nil {
				t.Fatal(err)
			}
		}
	}
	for name, c := range map[string]struct {
		spoil             func(t *testing.T, files []string)
		deleted, warnings int
	}{
		"newer files are not read":   {func(t *testing.T, f []string) { damage(t, f[4:]...) }, 3, 0},
		"the oldest kept is damaged": {func(t *testing.T, f []string) { damage(t, f[3]) }, 2, 1},
		"all kept are damaged":       {func(t *testing.T, f []string) { damage(t, f[3:]...) }, 0, 9},
		"a damaged file goes":        {func(t *testing.T, f []string) { damage(t, f[1]) }, 3, 0},
		"the clock was behind":       {func(t *testing.T, f []string) { misdate(t, "-19700101T", f[6:11]) }, 3, 0},
		"the clock was ahead":        {func(t *testing.T, f []string) { misdate(t, "-29990101T", f[:5]) }, 3, 0},
	} {
		testsched.Virtual(t, func(t *testing.T) {
			dir, s := t.TempDir(), transcript.Start(t, table, 1)
			for range 12 {
				must(t, s, "put a 1; backup -dir "+dir)
				time.Sleep(time.Minute)
			}
			files, _ := filepath.Glob(filepath.Join(dir, "*"))
			c.spoil(t, files)
			text := must(t, s, "backup -keep 10 -dir "+dir)
			if warnings := strings.Count(text, "does not count"); warnings != c.warnings {
				t.Errorf("%s: %d warnings, want %d:\n%s", name, warnings, c.warnings, text)
			}
			for i, file := range files {
				if _, err := os.Stat(file); (err != nil) != (i < c.deleted) {
					t.Errorf("%s: file %d: %v; want the oldest %d deleted", name, i, err, c.deleted)
				}
			}
		})
	}
}
