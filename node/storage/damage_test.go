package storage

import (
	"bytes"
	"errors"
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/hashicorp/raft"

	"kv/internal/test/must"
	"kv/node/nodetest/testsched"
)

// sweepLog returns the files of a log with two segments, a truncation and a compaction, and its
// entries. The sweeps damage it.
func sweepLog(t *testing.T) (map[string][]byte, []*raft.Log) {
	t.Helper()
	dir := t.TempDir()
	l := mustOpen(t, dir, small)
	store(t, l, batch(1, 1, 3, 200)...)
	store(t, l, batch(4, 1, 2, 700)...)
	if err := errors.Join(l.DeleteRange(5, 5), l.DeleteRange(1, 1)); err != nil {
		t.Fatal(err)
	}
	store(t, l, batch(5, 2, 3, 300)...)
	store(t, l, entry(8, 2, 0))
	want := contents(t, l)
	if err := l.Close(); err != nil {
		t.Fatal(err)
	}
	return files(t, dir), want
}

func TestEveryFlippedBit(t *testing.T) {
	testsched.Long(t)
	t.Parallel()
	flipBits(t, 1)
}

func TestSomeFlippedBits(t *testing.T) {
	testsched.Slow(t)
	t.Parallel()
	flipBits(t, 37)
}

// flipBits flips every nth bit that was written to a log, and some of the zeros after it:
// the log must refuse to open and change nothing, or have the same entries.
func flipBits(t *testing.T, nth int) {
	image, want := sweepLog(t)
	dir := filepath.Join(t.TempDir(), "log")
	put(t, dir, image)
	refused := map[string]int{}
	for name, data := range image {
		used := len(bytes.TrimRight(data, "\x00"))
		for bit := range len(data) * 8 {
			if bit >= used*8 && bit%251 > 0 || bit%nth > 0 {
				continue // zeros behind the frames are all alike
			}
			if flipLog(t, dir, name, bit, image, want) {
				refused[name]++
			}
		}
	}
	for name, data := range image {
		if n := refused[name]; n == 0 && !allZero(data) {
			t.Errorf("no flip in %s was noticed", name)
		}
	}
}

// flipLog reports whether the log with one bit flipped is refused; at its end the
// files are those of image again.
func flipLog(t *testing.T, dir, name string, bit int, image map[string][]byte, want []*raft.Log) bool {
	t.Helper()
	flipped := bytes.Clone(image[name])
	flipped[bit/8] ^= 1 << (bit % 8)
	path := filepath.Join(dir, name)
	if err := os.WriteFile(path, flipped, 0o600); err != nil {
		t.Fatal(err)
	}
	o := Options{SegmentBytes: 4096, CacheBytes: -1}
	l, err := openLogAt(dir, o)
	if err == nil {
		found := contents(t, l)
		l.Close()
		put(t, dir, image)
		if !equal(found, want) {
			t.Fatalf("bit %d of %s: found %s, expected %s", bit, name, span(found), span(want))
		}
		return false
	}
	if !errors.Is(err, ErrCorrupt) {
		t.Fatalf("bit %d of %s: %v", bit, name, err)
	}
	changed := maps.Clone(image)
	changed[name] = flipped
	if !maps.EqualFunc(files(t, dir), changed, bytes.Equal) {
		t.Fatalf("bit %d of %s: a refused log was changed", bit, name)
	}
	if err := os.WriteFile(path, image[name], 0o600); err != nil {
		t.Fatal(err)
	}
	return true
}

func TestDamageMessage(t *testing.T) {
	t.Parallel()
	image, _ := sweepLog(t)
	dir := filepath.Join(t.TempDir(), "log")
	image["0000000000000001.seg"][700] ^= 1
	put(t, dir, image)
	_, err := openLogAt(dir, small)
	if !errors.Is(err, ErrCorrupt) {
		t.Fatal(err)
	}
	for _, part := range []string{"0000000000000001.seg", "offset 512"} {
		if !strings.Contains(err.Error(), part) {
			t.Errorf("%q has no %q", err, part)
		}
	}
}

// TestMissingFiles removes, empties or shortens each file that the log needs.
func TestMissingFiles(t *testing.T) {
	t.Parallel()
	whole, want := sweepLog(t)
	for name, data := range whole {
		if allZero(data) {
			continue // prepared for the future
		}
		for _, keep := range []int{-1, 0, len(data) / 3, 2*sector + 10} {
			image := maps.Clone(whole)
			delete(image, name)
			if keep >= 0 {
				image[name] = data[:min(keep, len(data)-1)]
			}
			dir := filepath.Join(t.TempDir(), "log")
			put(t, dir, image)
			if l, err := openLogAt(dir, small); !errors.Is(err, ErrCorrupt) {
				t.Errorf("%s of %d bytes: %v", name, keep, err)
				if err == nil {
					t.Logf("found %s, expected %s", span(contents(t, l)), span(want))
					l.Close()
				}
			}
			if !maps.EqualFunc(files(t, dir), image, bytes.Equal) {
				t.Errorf("%s of %d bytes: a refused log was changed", name, keep)
			}
		}
	}
}

// TestDamageOfOpenLog changes an entry behind the log's back.
func TestDamageOfOpenLog(t *testing.T) {
	t.Parallel()
	var reported []error
	dir := t.TempDir()
	l := mustOpen(t, dir, Options{CacheBytes: -1, OnFatal: func(err error) { reported = append(reported, err) }})
	store(t, l, batch(1, 1, 3, 400)...)
	f, err := os.OpenFile(filepath.Join(dir, segmentName(1)), os.O_RDWR, 0)
	if err != nil {
		t.Fatal(err)
	}
	defer f.Close()
	if _, err := f.WriteAt([]byte{99}, 3*sector-7); err != nil {
		t.Fatal(err)
	}
	var e raft.Log
	if err := l.GetLog(1, &e); err != nil {
		t.Fatalf("the entry beside the damage: %v", err)
	}
	for i := range uint64(3) {
		if err = l.GetLog(3-i, &e); err != nil {
			break
		}
	}
	if !errors.Is(err, ErrCorrupt) {
		t.Fatalf("damage was read: %v", err)
	}
	if again := l.StoreLog(entry(4, 1, 1)); !errors.Is(again, ErrCorrupt) || len(reported) != 1 {
		t.Fatalf("after it: %v, OnFatal called %d times", again, len(reported))
	}
}

// A sector of zeros is the sign of a write that a power cut has torn, but only in the last frame. Before another frame,
// it is damage to entries that were synced.
func TestZeroedSectorInsideTheLogIsNotItsEnd(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	l := mustOpen(t, dir, small)
	store(t, l, entry(1, 1, 10))
	store(t, l, batch(2, 1, 2, 1200)...)
	must.NoError(t, l.DeleteRange(3, 3)) // the last frame of the first segment
	store(t, l, entry(3, 2, 10))
	store(t, l, entry(4, 2, 1200))
	store(t, l, entry(5, 2, 10))
	must.NoError(t, l.Close())
	whole := files(t, dir)
	for _, s := range l.segments {
		end := s.end.Load()
		if s == l.active() {
			end -= sector // the last frame
		}
		for at := int64(0); at < end; at += sector {
			damaged := maps.Clone(whole)
			damaged[s.name] = bytes.Clone(whole[s.name])
			clear(damaged[s.name][at : at+sector])
			expectRefusal(t, fmt.Sprintf("zeros at offset %d of %s", at, s.name), damaged)
		}
	}
}

// expectRefusal checks that a log with these files does not open, and is left as it is.
func expectRefusal(t *testing.T, damage string, image map[string][]byte) {
	t.Helper()
	dir := t.TempDir()
	put(t, dir, image)
	l, err := openLogAt(dir, small)
	switch {
	case err == nil:
		t.Errorf("%s: synced entries are lost without notice; the log opens with %s", damage, span(contents(t, l)))
		must.NoError(t, l.Close())
	case !errors.Is(err, ErrCorrupt):
		t.Errorf("%s: %v", damage, err)
	case !maps.EqualFunc(files(t, dir), image, bytes.Equal):
		t.Errorf("%s: a refused log was changed", damage)
	}
}

func TestOnlyTheLastSegmentMayBeTorn(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	l := mustOpen(t, dir, small)
	store(t, l, entry(1, 1, 3000))
	store(t, l, entry(2, 1, 3000))
	must.NoError(t, l.Close())
	image := files(t, dir)
	clear(image[segmentName(1)][2*sector : 3*sector])
	expectRefusal(t, "zeros in the only entry of the first segment", image)
}

// All checksums are right in these logs.
func TestLogWithAMissingFrameIsRefused(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	l := mustOpen(t, dir, small)
	for _, e := range batch(1, 1, 4, 10) { // entry n is in sector n
		store(t, l, e)
	}
	must.NoError(t, l.DeleteRange(1, 1))
	must.NoError(t, l.Close())

	image := files(t, dir)
	data := image[segmentName(1)]
	copy(data[3*sector:4*sector], data[2*sector:])
	expectRefusal(t, "entry 2 in place of entry 3", image)
	clear(data[2*sector:])
	expectRefusal(t, "the segment ends before the first entry", image)
}

func TestSegmentUnderAnotherNameIsRefused(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	l := mustOpen(t, dir, roomy)
	store(t, l, entry(1, 1, 10))
	old := files(t, dir)[segmentName(1)]
	must.NoError(t, l.DeleteRange(1, 1))
	store(t, l, entry(1, 2, 10))
	must.NoError(t, l.Close())
	image := files(t, dir)
	image[segmentName(2)] = old
	expectRefusal(t, "an old segment in place of the last one", image)
}

// The rest of a torn frame must not stay behind a shorter frame, where the next start would take it for damage.
func TestTornFrameIsClearedAtTheStart(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	l := mustOpen(t, dir, small)
	store(t, l, entry(1, 1, 1200))
	must.NoError(t, l.Close())
	image := files(t, dir)
	clear(image[segmentName(1)][sector : 2*sector])
	put(t, dir, image)

	l = mustOpen(t, dir, small)
	want := batch(1, 2, 1, 10)
	store(t, l, want...)
	must.NoError(t, l.Close())
	if found := contents(t, mustOpen(t, dir, small)); !equal(found, want) {
		t.Errorf("the log has %s, but %s was synced", span(found), span(want))
	}
}

// A first start that was interrupted also leaves one segment and no meta file, but that segment has no entries.
func TestLogWithoutItsMetaFileIsNotTakenForANewOne(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	l := mustOpen(t, dir, small)
	store(t, l, entry(1, 1, 10))
	must.NoError(t, l.Close())
	first := segmentName(1)
	expectRefusal(t, "only the first segment is left", map[string][]byte{first: files(t, dir)[first]})
}

// The process ended right after it had begun a segment, so no later entry shows that one is missing.
func TestLostEntryBeforeAnEmptySegmentIsNoticed(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	l := mustOpen(t, dir, small)
	store(t, l, entry(1, 1, 10))
	store(t, l, entry(2, 1, 10))
	_, err := l.startSegment(func(*logMeta) {}, 3)
	must.NoError(t, errors.Join(err, l.Close()))
	damaged := files(t, dir)
	clear(damaged[segmentName(1)][l.entries[1].frame:])
	expectRefusal(t, "zeros in place of entry 2", damaged)
}

// While the log is open, the disk puts the sector of entry 1 in the place of entry 2. Its checksums are right.
func TestMisplacedEntryIsNotReturnedForAnother(t *testing.T) {
	t.Parallel()
	for name, get := range map[string]func(*Log, uint64, *raft.Log) error{
		"GetLog": (*Log).GetLog, "GetOutline": (*Log).GetOutline,
	} {
		l := mustOpen(t, t.TempDir(), small)
		store(t, l, entry(1, 1, 10))
		store(t, l, entry(2, 1, 10))
		l.cache.keep(0)
		misplaced := make([]byte, sector)
		_, err := l.active().file.ReadAt(misplaced, l.entries[0].frame)
		must.NoError(t, err)
		_, err = l.active().file.WriteAt(misplaced, l.entries[1].frame)
		must.NoError(t, err)

		var got raft.Log
		if err := get(l, 2, &got); !errors.Is(err, ErrCorrupt) {
			t.Errorf("%s returns entry %d for entry 2, with the error %v", name, got.Index, err)
		}
		l.Close()
	}
}
