package fsm

import (
	"compress/gzip"
	"encoding/gob"
	"errors"
	"os"
	"testing"

	"github.com/hashicorp/raft"

	kvv1 "kv/proto/kv/v1"
)

// oldLog is a log of random commands of release e01555d, with the snapshots that its state machine wrote after
// some of the entries. The first log goes beyond the limit of the results of all sessions, and every third begins
// as one of kv 0.1.0.
type oldLog struct {
	Entries   [][]byte
	Snapshots map[int][]byte // by the number of entries
}

func oldLogs(t testing.TB) (logs []oldLog) {
	t.Helper()
	f, err := os.Open("testdata/e01555d.gob.gz")
	if err != nil {
		t.Fatal(err)
	}
	defer f.Close()
	z, err := gzip.NewReader(f)
	if err == nil {
		err = gob.NewDecoder(z).Decode(&logs)
	}
	if err != nil || len(logs) == 0 {
		t.Fatalf("%d logs: %v", len(logs), err)
	}
	return logs
}

// sessionFigures decide which later commands are refused.
func sessionFigures(m *Machine) [3]uint64 {
	s := &m.state.sessions
	return [3]uint64{uint64(s.recent.Len()), s.bytes, s.forgotten}
}

// Members of e01555d have different snapshots. All must reach the state that e01555d itself had at the end.
func TestFormat1HasTheResultsOfItsRelease(t *testing.T) {
	t.Parallel()
	for i, log := range oldLogs(t) {
		final := restored(t, log.Snapshots[len(log.Entries)])
		sessions := sessionFigures(final)
		do(t, final, must(termMarker()))
		log.Snapshots[0] = nil
		for start, snapshot := range log.Snapshots {
			m := New(Options{Migrated: true})
			if snapshot != nil {
				m = restored(t, snapshot)
			}
			for _, data := range log.Entries[start:] {
				results(t, m, data)
			}
			if _, err := m.Snapshot(); !errors.Is(err, raft.ErrNothingNewToSnapshot) || m.Version() != kvv1.Version1 {
				t.Fatalf("log %d from entry %d: version %d, snapshot: %v", i, start, m.Version(), err)
			}
			if got := sessionFigures(m); got != sessions {
				t.Errorf("log %d from entry %d: sessions, their size and the forgotten index are %v, want %v", i, start, got, sessions)
			}
			do(t, m, must(termMarker()))
			if m.Version() != kvv1.Version3 || m.Hash() != final.Hash() || restored(t, persisted(t, m)).Hash() != final.Hash() {
				t.Errorf("log %d from entry %d: version %d with\n%+v, want\n%+v", i, start, m.Version(), m.Stats(), final.Stats())
			}
		}
	}
}

func TestFormat1FirstRevision(t *testing.T) {
	t.Parallel()
	for writes, want := range []uint64{2, 2, 3} {
		m := New(Options{Migrated: true})
		results(t, m, []byte{0x0a, 0x04, 0x62, 0x02, 0x08, 0x7f}) // a quota, with which the history begins
		for range writes {
			results(t, m, put("old", "1")) // the same bytes in both formats
		}
		do(t, m, must(termMarker()))
		do(t, m, must(setQuota(0)))
		m = restored(t, persisted(t, m))
		if got := do(t, m, put("new", "1")).Revision; got != want || m.Stats().HistoryChanges != writes+1 {
			t.Errorf("after %d writes the next has revision %d, want %d: %+v", writes, got, want, m.Stats())
		}
	}
}

// FuzzFormat1 applies an entry of format 1, and loads a snapshot with a changed record.
func FuzzFormat1(f *testing.F) {
	log := oldLogs(f)[1]
	var records [][]byte
	for in := newRecordReader(reader(log.Snapshots[len(log.Entries)])); ; {
		record, err := in.next()
		if err != nil {
			break
		}
		f.Add(log.Entries[len(records)], uint(len(records)), append([]byte(nil), record...))
		records = append(records, append([]byte(nil), record...))
	}
	f.Fuzz(func(t *testing.T, data []byte, position uint, changed []byte) {
		file := new(sink)
		out := &recordWriter{w: file}
		for i, record := range records {
			if uint(i) == position {
				record = changed
			}
			out.end(append(out.begin(), record...))
		}
		if err := out.flush(); err != nil {
			t.Fatal(err)
		}
		m := New(Options{Migrated: true})
		if err := m.Restore(reader(file.Bytes())); err != nil && !errors.Is(err, ErrCorruptSnapshot) && !errors.Is(err, ErrSnapshotFormat) {
			t.Fatalf("restore: %v", err)
		}
		m.Apply(entry(m.index+1, data))
	})
}
