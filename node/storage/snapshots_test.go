package storage

import (
	"bytes"
	"errors"
	"io"
	"log/slog"
	"math/rand/v2"
	"os"
	"path/filepath"
	"runtime"
	"syscall"
	"testing"

	"github.com/hashicorp/raft"

	"kv/internal/test/must"
	"kv/node/nodetest/testsched"
)

var members = raft.Configuration{Servers: []raft.Server{{ID: "a@1", Address: "127.0.0.1:9090"}}}

func mustOpenSnapshots(t *testing.T, dir string) *SnapshotStore {
	t.Helper()
	d, err := diskAt(filepath.Join(dir, snapshotsDir))
	if err != nil {
		t.Fatal(err)
	}
	s, err := openSnapshots(d, slog.New(slog.DiscardHandler))
	if err != nil {
		t.Fatal(err)
	}
	return s
}

func createSnapshot(t *testing.T, s raft.SnapshotStore, index, term uint64) raft.SnapshotSink {
	t.Helper()
	_, trans := raft.NewInmemTransport("")
	sink, err := s.Create(1, index, term, members, 1, trans)
	if err != nil {
		t.Fatal(err)
	}
	return sink
}

// writeSnapshot makes a snapshot of data, in pieces of random sizes.
func writeSnapshot(t *testing.T, s raft.SnapshotStore, index, term uint64, data []byte) string {
	t.Helper()
	sink := createSnapshot(t, s, index, term)
	for len(data) > 0 {
		n := min(len(data), 1+rand.IntN(2*chunk))
		if _, err := sink.Write(data[:n]); err != nil {
			t.Fatal(err)
		}
		data = data[n:]
	}
	if err := sink.Close(); err != nil {
		t.Fatal(err)
	}
	return sink.ID()
}

func readSnapshot(s raft.SnapshotStore, id string) (raft.SnapshotMeta, []byte, error) {
	meta, r, err := s.Open(id)
	if err != nil {
		return raft.SnapshotMeta{}, nil, err
	}
	defer r.Close()
	data, err := io.ReadAll(r)
	return *meta, data, err
}

func random(n int) []byte {
	b := make([]byte, n)
	for i := range b {
		b[i] = byte(rand.Uint32())
	}
	return b
}

func names(t *testing.T, dir string) []string {
	t.Helper()
	found, err := filepath.Glob(filepath.Join(dir, snapshotsDir, "*"))
	if err != nil {
		t.Fatal(err)
	}
	return found
}

func TestSnapshots(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	s := mustOpenSnapshots(t, dir)
	if _, ok := s.Newest(); ok {
		t.Fatal("a new store has a snapshot")
	}
	for i, n := range []int{0, 1, chunk, chunk + 1, 3*window + 5000} {
		data := random(n)
		id := writeSnapshot(t, s, uint64(10+i), 2, data)
		for _, s := range []*SnapshotStore{s, mustOpenSnapshots(t, dir)} {
			meta, found, err := readSnapshot(s, id)
			if err != nil || !bytes.Equal(found, data) {
				t.Fatalf("%d bytes: %d bytes found, %v", n, len(found), err)
			}
			newest, _ := s.Newest()
			if newest.ID != id || newest.Size != int64(n) || meta.Index != uint64(10+i) || meta.Term != 2 ||
				meta.ConfigurationIndex != 1 || len(meta.Configuration.Servers) != 1 || meta.Configuration.Servers[0] != members.Servers[0] {
				t.Fatalf("newest is %+v, opened was %+v", newest, meta)
			}
		}
	}
	if found := names(t, dir); len(found) != retain {
		t.Errorf("kept %q", found)
	}
}

func flip(t *testing.T, path string, bit int) {
	t.Helper()
	b, err := os.ReadFile(path)
	if err != nil {
		t.Fatal(err)
	}
	b[bit/8] ^= 1 << (bit % 8)
	if err := os.WriteFile(path, b, 0o600); err != nil {
		t.Fatal(err)
	}
}

// Each flipped bit of the state is noticed before its end is read, and each one of the description
// when the store is opened.
func TestEveryFlippedBitOfASnapshot(t *testing.T) {
	t.Parallel()
	stride := testsched.Size(t, 7, 1)
	dir := t.TempDir()
	data := random(40)
	id := writeSnapshot(t, mustOpenSnapshots(t, dir), 7, 3, data)
	for _, name := range []string{snapshotStateFile, snapshotMetaFile} {
		path := filepath.Join(dir, snapshotsDir, id, name)
		info, err := os.Stat(path)
		if err != nil {
			t.Fatal(err)
		}
		for bit := 0; bit < int(info.Size())*8; bit += stride {
			flip(t, path, bit)
			s := mustOpenSnapshots(t, dir)
			newest, ok := s.Newest()
			_, found, err := readSnapshot(s, id)
			flip(t, path, bit)
			if err == nil && bytes.Equal(found, data) && newest.Index == 7 && newest.Term == 3 && newest.Size == 40 {
				continue // the spaces around it, or the case of a name
			}
			if !errors.Is(err, ErrCorrupt) || ok != (name == snapshotStateFile) {
				t.Fatalf("bit %d of %s: newest %v, %d bytes found, %v", bit, name, ok, len(found), err)
			}
		}
	}
}

func TestShortAndLongStates(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	s := mustOpenSnapshots(t, dir)
	data := random(3000)
	id := writeSnapshot(t, s, 7, 3, data)
	for _, state := range [][]byte{nil, data[:1], data[:2999], append(bytes.Clone(data), 0)} {
		if err := os.WriteFile(filepath.Join(dir, snapshotsDir, id, snapshotStateFile), state, 0o600); err != nil {
			t.Fatal(err)
		}
		if _, _, err := readSnapshot(s, id); !errors.Is(err, ErrCorrupt) {
			t.Errorf("%d bytes of %d were read: %v", len(state), len(data), err)
		}
	}
}

func TestUnfinishedSnapshots(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	s := mustOpenSnapshots(t, dir)
	id := writeSnapshot(t, s, 7, 3, random(10))
	canceled, left := createSnapshot(t, s, 8, 3), createSnapshot(t, s, 9, 3)
	if _, err := left.Write(random(2 * chunk)); err != nil {
		t.Fatal(err)
	}
	if err := errors.Join(canceled.Cancel(), canceled.Close()); err != nil {
		t.Fatal(err)
	}
	if found := names(t, dir); len(found) != 2 {
		t.Errorf("with an unfinished one: %q", found)
	}
	if runtime.GOOS == "windows" { // which may keep a removed file until it is closed, as a crash closes it
		w := left.(*snapshotWriter)
		w.file.Close()
		w.closed = true
	}
	s = mustOpenSnapshots(t, dir) // as after a crash
	if newest, _ := s.Newest(); newest.ID != id {
		t.Errorf("newest is %q, expected %q", newest.ID, id)
	}
	if found := names(t, dir); len(found) != 1 {
		t.Errorf("after a start: %q", found)
	}
	if err := left.Cancel(); err != nil {
		t.Fatal(err)
	}
}

// TestFailedSnapshot closes the file of a snapshot that is being written.
func TestFailedSnapshot(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	s := mustOpenSnapshots(t, dir)
	sk := createSnapshot(t, s, 7, 3)
	sk.(*snapshotWriter).file.Close()
	if _, err := sk.Write(random(chunk)); err == nil {
		t.Error("a write to a closed file was taken")
	}
	if err := sk.Close(); err == nil {
		t.Error("a failed snapshot was published")
	}
	if _, ok := s.Newest(); ok || len(names(t, dir)) > 0 {
		t.Errorf("left %q", names(t, dir))
	}
}

// A member may finish a snapshot of its own after it has installed a newer one, which has replaced its log.
func TestLateSnapshotDoesNotHideANewerOne(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	s := mustOpenSnapshots(t, dir)
	for _, index := range []uint64{10, 8, 9} {
		writeSnapshot(t, s, index, 1, random(10))
	}
	for _, s := range []*SnapshotStore{s, mustOpenSnapshots(t, dir)} {
		if newest, _ := s.Newest(); newest.Index != 10 {
			t.Errorf("the newest snapshot has gone back from entry 10 to entry %d", newest.Index)
		}
	}
}

// The log is cut as soon as a snapshot has been closed without an error.
func TestSnapshotFailsIfAnyOfItsStepsFails(t *testing.T) {
	t.Parallel()
	for failing := 1; ; failing++ {
		countdown, failed := 0, DiskOp{}
		s := mustOpenSnapshots(t, t.TempDir())
		s.disk.hook = check(func(op DiskOp) error {
			countdown--
			if countdown != 0 {
				return nil
			}
			failed = op
			return syscall.EIO
		})
		sink := createSnapshot(t, s, 7, 3)
		countdown = failing
		err := sink.Close()
		if countdown > 0 { // each step has had its turn
			must.NoError(t, err)
			return
		}
		if _, published := s.Newest(); published || !errors.Is(err, syscall.EIO) {
			t.Errorf("the %s of %s has failed, but the snapshot counts: %v", failed.Kind, failed.Path, err)
		}
	}
}
