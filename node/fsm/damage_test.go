package fsm

import (
	"bytes"
	"encoding/binary"
	"errors"
	"math"
	"testing"
	"time"

	"google.golang.org/protobuf/proto"

	"kv/node/nodetest/testsched"
	kvv1 "kv/proto/kv/v1"
)

// rich returns a machine with history, leases, sessions and members.
func rich(t testing.TB) *Machine {
	t.Helper()
	m := New(Options{})
	results(t, m, goldenEntry1(t))
	results(t, m, goldenEntry2(t))
	return m
}

// refuses checks that a machine finds a file corrupt and stays as it is.
func refuses(t *testing.T, m *Machine, file []byte, what string, args ...any) {
	t.Helper()
	before := m.state
	if err := m.Restore(reader(file)); !errors.Is(err, ErrCorruptSnapshot) {
		t.Fatalf("%v, want ErrCorruptSnapshot: "+what, append([]any{err}, args...)...)
	}
	if m.state != before {
		t.Fatalf("the state has changed: "+what, args...)
	}
}

// A snapshot with one flipped bit is refused.
func TestFlippedBits(t *testing.T) { testFlippedBits(t, sampleStride) }

func TestEachFlippedBit(t *testing.T) {
	testsched.Long(t)
	testFlippedBits(t, 1)
}

// sampleStride is the distance between the places that a test damages, unless it is a long one.
const sampleStride = 13

func testFlippedBits(t *testing.T, stride int) {
	t.Parallel()
	m := rich(t)
	file := persisted(t, m)
	for bit := range len(file) * 8 {
		if bit%stride > 0 {
			continue
		}
		bad := bytes.Clone(file)
		bad[bit/8] ^= 1 << (bit % 8)
		refuses(t, m, bad, "bit %d of byte %d flipped", bit%8, bit/8)
	}
}

// A snapshot that is too short or too long is refused.
func TestTruncatedSnapshots(t *testing.T) {
	t.Parallel()
	stride := testsched.Size(t, sampleStride, 1)
	m := rich(t)
	file := persisted(t, m)
	for n := 0; n < len(file); n += stride {
		refuses(t, m, file[:n], "cut to %d of %d bytes", n, len(file))
		if zeroed := append(bytes.Clone(file[:n]), make([]byte, len(file)-n)...); !bytes.Equal(zeroed, file) {
			refuses(t, m, zeroed, "zeros from byte %d on", n)
		}
	}
	for _, tail := range []string{"\x00", "x", string(file)} {
		refuses(t, m, append(bytes.Clone(file), tail...), "with %d bytes more", len(tail))
	}
}

// records returns the records of a snapshot.
func records(t testing.TB, file []byte) (out [][]byte) {
	t.Helper()
	in := newRecordReader(bytes.NewReader(file))
	for in.end() != nil { // reads ahead a byte if there is one
		in.r.UnreadByte()
		b, err := in.next()
		if err != nil {
			t.Fatal(err)
		}
		out = append(out, bytes.Clone(b))
	}
	return out
}

// reframed is a snapshot of records that may be anything, in valid frames.
func reframed(t testing.TB, records [][]byte) []byte {
	t.Helper()
	var file bytes.Buffer
	w := &recordWriter{w: &file}
	for _, part := range records {
		w.end(append(w.begin(), part...))
	}
	if err := w.flush(); err != nil {
		t.Fatal(err)
	}
	return file.Bytes()
}

// A bit that flips before the checksum is computed, as in bad memory, may lead to another state,
// but never to an invalid one. The same is true of records that are missing, repeated or swapped.
func TestInvalidRecordsWithValidChecksums(t *testing.T) {
	testsched.Slow(t)
	testInvalidRecords(t, sampleStride)
}

func TestInvalidRecordsWithValidChecksumsAtEachByte(t *testing.T) {
	testsched.Long(t)
	testInvalidRecords(t, 1)
}

func testInvalidRecords(t *testing.T, stride int) {
	t.Parallel()
	good := records(t, persisted(t, rich(t)))
	if file := reframed(t, good); !bytes.Equal(file, persisted(t, rich(t))) {
		t.Fatal("splitting and joining the records changes the file")
	}
	accepted := 0
	for i, record := range good {
		for place := range record {
			if place%stride > 0 {
				continue
			}
			for _, bit := range []byte{1, 8, 128} {
				good[i] = bytes.Clone(record)
				good[i][place] ^= bit
				if tryRestore(t, reframed(t, good)) {
					accepted++
				}
			}
		}
		good[i] = record
		without := append(append([][]byte(nil), good[:i]...), good[i+1:]...)
		twice := append(append([][]byte(nil), good[:i+1]...), good[i:]...)
		for what, parts := range map[string][][]byte{"missing": without, "repeated": twice} {
			if tryRestore(t, reframed(t, parts)) {
				t.Errorf("record %d is %s", i, what)
			}
		}
		for j := range i {
			good[i], good[j] = good[j], good[i]
			if tryRestore(t, reframed(t, good)) && (revisionOf(t, good[i]) != revisionOf(t, good[j]) || revisionOf(t, good[i]) == 0) {
				t.Errorf("records %d and %d are swapped", i, j)
			}
			good[i], good[j] = good[j], good[i]
		}
	}
	if accepted == 0 {
		t.Error("no flipped bit led to another valid state, so the test checks nothing")
	}
}

// revisionOf is the revision of a change; those of one may stand in any order. It
// is 0 of another record.
func revisionOf(t testing.TB, record []byte) uint64 {
	t.Helper()
	r := new(kvv1.SnapshotRecord)
	if err := proto.Unmarshal(record, r); err != nil {
		t.Fatal(err)
	}
	return r.GetItem().GetModRevision()
}

// FuzzRestore checks that Restore returns a state that it could have written, or one of the
// documented errors.
func FuzzRestore(f *testing.F) {
	f.Add(golden(f, "snapshot.hex"))
	f.Add(persisted(f, small(f)))
	f.Add(persisted(f, New(Options{})))
	f.Add(persisted(f, withArchive(f)))
	f.Add(framed(f, stateRecord(5, 9)))
	f.Add(framed(f, stateRecord(5, 9), itemRecord("a", 2, 3, 2), trailerRecord(1, 0)))
	f.Fuzz(func(t *testing.T, data []byte) {
		tryRestore(t, data)
	})
}

// tryRestore reports whether the file was accepted. If so, it checks that the state survives a
// snapshot and behaves as its copy does.
func tryRestore(t *testing.T, file []byte) bool {
	t.Helper()
	m := New(Options{})
	switch err := m.Restore(reader(file)); {
	case errors.Is(err, ErrCorruptSnapshot) || errors.Is(err, ErrSnapshotFormat):
		return false
	case err != nil:
		t.Fatalf("unexpected error: %v", err)
	}
	back := restored(t, persisted(t, m))
	if back.Hash() != m.Hash() {
		t.Fatal("a restored state does not survive its own snapshot")
	}
	const far = math.MaxUint64 / 2 // no store reaches such numbers, and they would overflow
	if m.index > far || m.Revision() > far || m.state.leases.last > far || m.state.leases.lastGrant > far {
		return true
	}
	readPast(m)
	archive := join(must(tickCommand(time.Minute)), must(archiveCommand(m.Revision(), 1000, 0)))
	for _, data := range [][]byte{goldenEntry2(t), deleteEverything(t), archive} {
		a, b := results(t, m, data), results(t, back, data)
		for i := range a {
			if !sameResult(a[i], b[i]) {
				t.Fatalf("the result of command %d is %s, on the copy %s", i, showResult(a[i]), showResult(b[i]))
			}
		}
		if restored(t, persisted(t, m)).Hash() != back.Hash() {
			t.Fatal("a restored state and its copy differ")
		}
	}
	for _, l := range m.Leases(0, MaxLeases) {
		if l.Keys != 0 {
			t.Fatalf("lease %+v has keys that are deleted", l)
		}
	}
	if leases := uint64(m.Stats().Leases); m.Stats().Keys != 0 || m.Stats().LiveBytes != leases*Overhead {
		t.Fatalf("%d keys and %d leases, %d bytes, are left after all keys were deleted", m.Stats().Keys, leases, m.Stats().LiveBytes)
	}
	return true
}

// deleteEverything returns an entry that deletes all keys and leases of a golden state.
func deleteEverything(t testing.TB) []byte {
	t.Helper()
	data := encoded(t, deleteRange("", ""))
	for id := range uint64(6) {
		data = join(data, encoded(t, revokeCommand(id)))
	}
	return data
}

// FuzzRecords is FuzzRestore behind the checksums, which a fuzzer hardly gets
// past: the input's parts, each behind two bytes of length, get valid frames.
func FuzzRecords(f *testing.F) {
	add := func(records ...[]byte) {
		var parts []byte
		for _, b := range records {
			parts = append(binary.BigEndian.AppendUint16(parts, uint16(len(b))), b...)
		}
		f.Add(parts)
	}
	encode := func(records ...*kvv1.SnapshotRecord) (out [][]byte) {
		for _, r := range records {
			b, err := proto.Marshal(r)
			if err != nil {
				f.Fatal(err)
			}
			out = append(out, b)
		}
		return out
	}
	add(encode(stateRecord(5, 9), memberRecord("n1"), memberRecord("n2"), itemRecord("a", 2, 3, 2), itemRecord("b", 3, 3, 1), trailerRecord(2, 2))...)
	add(encode(stateRecord(5, 1), trailerRecord(0, 0))...)
	add(records(f, persisted(f, withArchive(f)))...)
	m := New(Options{})
	for i, c := range goldenCommands() {
		do(f, m, encoded(f, c))
		if i%3 == 0 {
			add(records(f, persisted(f, m))...)
		}
	}
	f.Fuzz(func(t *testing.T, data []byte) {
		var parts [][]byte
		for len(data) > 2 {
			n := min(int(binary.BigEndian.Uint16(data)), len(data)-2)
			parts = append(parts, data[2:2+n])
			data = data[2+n:]
		}
		tryRestore(t, reframed(t, parts))
	})
}
