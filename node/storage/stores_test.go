package storage

import (
	"errors"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"kv/internal/test/must"
)

// After the installation of a snapshot the log is empty. If that snapshot is then damaged,
// the member must not start with the one before it, or with none.
func TestDamagedSnapshotMeta(t *testing.T) {
	t.Parallel()
	for name, test := range map[string]struct {
		older, last uint64 // 0: none
		refused     bool
	}{
		"no log":                       {refused: true},
		"no log, but an older one":     {older: 5, refused: true},
		"the log has all of it":        {older: 5, last: 25},
		"the log was being replaced":   {older: 5, last: 15, refused: true},
		"there is a newer one":         {older: 30},
		"the log has all from 1 up to": {last: 20},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			d := openDir(t, t.TempDir())
			if err := d.CreateStores(small); err != nil {
				t.Fatal(err)
			}
			s, err := d.OpenStores(small)
			if err != nil {
				t.Fatal(err)
			}
			if test.older > 0 {
				writeSnapshot(t, s.Snapshots, test.older, 1, random(100))
			}
			meta := filepath.Join(d.Path(), snapshotsDir, writeSnapshot(t, s.Snapshots, 20, 1, random(100)), snapshotMetaFile)
			for i := range test.last {
				store(t, s.Log, entry(1+i, 1, 10))
			}
			if err := s.Close(); err != nil {
				t.Fatal(err)
			}
			if err := os.WriteFile(meta, []byte("{"), 0o600); err != nil {
				t.Fatal(err)
			}
			s, err = d.OpenStores(small)
			if !test.refused {
				if err != nil {
					t.Fatal(err)
				}
				s.Close()
			} else if !errors.Is(err, ErrCorrupt) || !strings.Contains(err.Error(), meta) {
				t.Errorf("the member starts: %v", err)
			}
		})
	}
}

func newStores(t *testing.T, d *Dir, o Options) *Stores {
	t.Helper()
	must.NoError(t, d.CreateStores(o))
	s, err := d.OpenStores(o)
	must.NoError(t, err)
	t.Cleanup(func() { s.Close() })
	return s
}

// A member that started with an empty store in place of a lost one would forget its vote, or confirmed entries.
func TestMemberDoesNotStartWithoutOneOfItsStores(t *testing.T) {
	t.Parallel()
	for _, lost := range []string{voteFile, logDir, snapshotsDir} {
		d := openDir(t, t.TempDir())
		s := newStores(t, d, small)
		must.NoError(t, ballot{1, 1, "n1"}.store(s.Vote))
		must.NoError(t, storeSnapshot(t, s, 5))
		store(t, s.Log, entry(6, 1, 10))
		must.NoError(t, s.Close())
		must.NoError(t, d.RemoveFile(lost))
		s, err := d.OpenStores(small)
		if !errors.Is(err, ErrCorrupt) {
			t.Errorf("a member that has lost its %s is not refused: %v", lost, err)
		}
		if err == nil {
			s.Close()
		}
	}
}

// The snapshot ends with entry 5 of term 1, and the log has three entries.
func TestLogIsKeptOnlyIfItContinuesTheSnapshot(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct {
		first, term uint64
		kept        int
		err         error
	}{
		"the log ends before the snapshot":    {first: 2, term: 1},
		"the log ends with the snapshot":      {first: 3, term: 1, kept: 3},
		"the log goes beyond the snapshot":    {first: 4, term: 1, kept: 3},
		"the log has another entry 5":         {first: 4, term: 2},
		"the log begins with another entry 5": {first: 5, term: 2},
		"the log begins after the snapshot":   {first: 6, term: 2, kept: 3},
		"entry 6 is missing":                  {first: 7, term: 1, kept: 3, err: ErrCorrupt},
	} {
		s := newStores(t, openDir(t, t.TempDir()), small)
		store(t, s.Log, batch(c.first, c.term, 3, 10)...)
		must.NoError(t, storeSnapshot(t, s, 5))
		err := s.Reconcile()
		if kept := len(contents(t, s.Log)); kept != c.kept || !errors.Is(err, c.err) {
			t.Errorf("%s: %d entries are kept, with the error %v; want %d and %v", name, kept, err, c.kept, c.err)
		}
	}
}
