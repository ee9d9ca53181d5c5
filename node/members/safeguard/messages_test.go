package safeguard

import (
	"errors"
	"os"
	"strings"
	"testing"

	"kv/node/consensus"
	"kv/node/storage"
)

func openDir(t *testing.T, path string) *storage.Dir {
	t.Helper()
	dir, err := storage.OpenDir(path, nil)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { dir.Close() })
	return dir
}

// An operator searches the manual for the words of a message.
func TestManualQuotesTheMessages(t *testing.T) {
	data, err := os.ReadFile("../../../docs/operate/recovery.md")
	if err != nil {
		t.Fatal(err)
	}
	manual := strings.ReplaceAll(string(data), "\r\n", "\n")
	givenUp := givenUpError("n2", successor{clusterID: "ID", survivor: "n1@1"}).Text
	if !strings.Contains(manual, givenUp) {
		t.Errorf("the manual lacks:\n%s", givenUp)
	}
	conflict := &consensus.Conflict{Leader: consensus.Server{ID: "n2@1"}, Index: 12}
	for _, cause := range []error{conflict, lostChange("n2", 12), ForgotAdmission(12, "n2@1")} {
		found := false
		for _, row := range strings.Split(manual, "\n| `")[1:] {
			beginning, _, _ := strings.Cut(row, "`")
			found = found || strings.HasPrefix(cause.Error(), beginning)
		}
		if !found {
			t.Errorf("no row of the manual has the beginning of: %v", cause)
		}
	}
}

// The mark of a fork is final, even if the member was given up before, or the recovery turns out to be a drill.
func TestForkOutlastsSuccessors(t *testing.T) {
	dir := openDir(t, t.TempDir())
	mark, odd := ReadMark(dir, "n2"), successor{clusterID: "a \"b\"\n", survivor: "n 1@1"}
	if err := mark.setSuccessors([]successor{odd}); err != nil {
		t.Fatal(err)
	}
	read := ReadMark(dir, "n2")
	if got := read.currentSuccessors(); len(got) != 1 || got[0] != odd || read.Stopped() != nil {
		t.Fatalf("the file has %q and %v", got, read.Stopped())
	}
	if err := errors.Join(mark.Stop(consensus.ErrDiverged), mark.setSuccessors(nil)); err != nil {
		t.Fatal(err)
	}
	if err := ReadMark(dir, "n2").Stopped(); !errors.Is(err, consensus.ErrDiverged) {
		t.Errorf("the next start gets %v", err)
	}
}

func TestMarkWithoutACauseStillStopsTheMember(t *testing.T) {
	dir := openDir(t, t.TempDir())
	if err := dir.WriteFile(divergedFile, nil); err != nil {
		t.Fatal(err)
	}
	if err := ReadMark(dir, "n1").Stopped(); !errors.Is(err, consensus.ErrDiverged) {
		t.Errorf("a member whose log may have forked starts with %v", err)
	}
}
