//go:build slow

package backup

import (
	"os"
	"runtime"
	"testing"
)

// countEntries returns how many entries a spool yields before its end or its first error.
func countEntries(s *spool) (count int, _ error) {
	for _, err := range s.all() {
		if err != nil {
			return count, err
		}
		count++
	}
	return count, nil
}

func TestFailedWriteOfATemporaryFileLosesNoKey(t *testing.T) {
	readOnly, err := os.Open(os.DevNull)
	if err != nil {
		t.Fatal(err)
	}
	defer readOnly.Close()
	s := &spool{file: readOnly}
	s.add(entry{key: "a", value: make([]byte, spoolBuffer)})
	s.add(entry{key: "b"})
	if count, err := countEntries(s); count != 2 || err != nil {
		t.Errorf("both keys must stay in memory if the file refuses them: got %d, %v", count, err)
	}
}

func TestPartOfAnEntryIsNotTakenForTheLastKey(t *testing.T) {
	var whole spool
	whole.add(entry{key: "key", value: []byte("value")})
	for size := 1; size < len(whole.tail); size++ {
		if _, err := countEntries(&spool{tail: whole.tail[:size]}); err == nil {
			t.Errorf("an entry that ends after %d bytes must be an error, or a restore would lose keys", size)
		}
	}
}

// The file has the keys in plain text. On Unix it has no name, so even a process that is killed leaves nothing behind.
func TestTemporaryFileIsNotLeftBehind(t *testing.T) {
	dir := t.TempDir()
	t.Setenv("TMPDIR", dir)
	t.Setenv("TMP", dir) // on Windows
	expectEmpty := func(when string) {
		if files, err := os.ReadDir(dir); err != nil || len(files) > 0 {
			t.Errorf("%s, the directory has %v: %v", when, files, err)
		}
	}
	var s spool
	if s.add(entry{key: "a", value: make([]byte, spoolBuffer)}); s.stored == 0 {
		t.Error("the key is not in a file")
	}
	if runtime.GOOS != "windows" {
		expectEmpty("while the spool is open")
	}
	if err := s.close(); err != nil {
		t.Error(err)
	}
	expectEmpty("after the spool is closed")
}
