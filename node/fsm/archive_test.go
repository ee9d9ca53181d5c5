package fsm

import (
	"bytes"
	"errors"
	"fmt"
	"math/rand/v2"
	"runtime"
	"slices"
	"strings"
	"testing"
	"time"

	"kv/node/nodetest/testsched"
	kvv1 "kv/proto/kv/v1"
)

// defaultArchiveBytes is what the archive gets of the default -history-bytes.
const defaultArchiveBytes = 256 << 20 / 5

func archiveCommand(revision, bytes, expired uint64) *kvv1.Command {
	c := &kvv1.ArchiveCommand{Revision: revision, Bytes: bytes, ExpiredRevision: expired}
	return &kvv1.Command{Op: &kvv1.Command_Archive{Archive: c}}
}

func tickCommand(elapsed time.Duration) *kvv1.Command {
	return &kvv1.Command{Op: &kvv1.Command_Tick{Tick: &kvv1.TickCommand{ElapsedMs: uint64(elapsed.Milliseconds())}}}
}

// withArchive returns a machine whose archive has a put, an overwrite and a deletion in quiet/, at revisions 2 to 4. It
// has lost changes of busy/.
func withArchive(t testing.TB) *Machine { return withArchiveAt(t, kvv1.ProtocolVersion) }

func withArchiveAt(t testing.TB, version uint32) *Machine {
	m := New(Options{})
	at(t, m, 1, raiseTo(version))
	at(t, m, 2, putCommand("quiet/k", "first secret"), putCommand("quiet/k", "second secret"), tickCommand(0))
	at(t, m, 3, deleteRange("quiet/", "quiet0"), tickCommand(time.Minute))
	for i := range 10 {
		at(t, m, 4+i, putCommand("busy/k", fmt.Sprint(i)))
	}
	at(t, m, 14, archiveCommand(m.Revision(), 1500, 0))
	return m
}

// readPast reads all that the archive of a machine offers.
func readPast(m *Machine) {
	v := m.View()
	defer v.Release()
	for c := range v.archive.changesFrom(Range{}, 0) {
		r := KeyRange(c.Item.Key)
		_, _, _ = v.Differences(r, v.Reach(r), 0, "", Undoer{})
		_, _ = v.DifferencesOf(c.Item.ModRevision, 0, Undoer{})
		v.History([]byte(c.Item.Key), func(Change) bool { return true })
		v.SpanOf(c.Item.time, c.Item.time)
	}
}

// Every later release must share the archive in the same way, or its members would diverge.
func TestGoldenArchive(t *testing.T) {
	t.Parallel()
	files := map[uint32]string{kvv1.Version6: "hash-archive.hex", kvv1.Version7: "hash-archive-7.hex"}
	for version, file := range files {
		m := withArchiveAt(t, version)
		for round := range 4 {
			for i := range 200 {
				at(t, m, 20+round, putCommand(fmt.Sprint("a/", i%7, "/", i*round%13, "/k"), strings.Repeat("v", i)))
				if version >= kvv1.Version7 {
					at(t, m, 20+round, putCommand(fmt.Sprint("busy/", i%(1+round), "/k"), ""))
				}
			}
			compaction := archiveCommand(m.Revision(), 100_000, 2)
			at(t, m, 20+round, deleteRange("a/1", "a/3"), tickCommand(time.Hour), compaction)
		}
		hash := m.Hash()
		sameAsGolden(t, file, hash[:])
	}
}

func TestSnapshotHasArchivedValuesOnceUntilTheyAreRemoved(t *testing.T) {
	t.Parallel()
	for _, tt := range []struct {
		command              *kvv1.Command
		first, second, names bool
	}{
		{termMarker(), true, true, true},
		{advanceCommand(0), true, true, true},
		{compactCommand(4), false, true, true},
		{compactCommand(5), false, false, false},
		{compactCommand(14), false, false, false},
		{archiveCommand(0, 1500, 3), false, true, true},
		{archiveCommand(0, 1500, 4), false, false, true}, // a tombstone stays
		{archiveCommand(0, 0, 0), false, false, true},
	} {
		m := withArchive(t)
		at(t, m, 20, tt.command)
		file := persisted(t, m)
		first, second := bytes.Count(file, []byte("first secret")), bytes.Count(file, []byte("second secret"))
		names := bytes.Contains(file, []byte("quiet/"))
		if first > 1 || second > 1 || (first == 1) != tt.first || (second == 1) != tt.second || names != tt.names {
			t.Errorf("after {%v}, the snapshot has the values %d and %d times, and the name: %t",
				tt.command, first, second, names)
		}
	}
}

// An automatic compaction must not keep a client from removing the names that it has left.
func TestCompactRemovesTombstonesAfterTheyHaveExpired(t *testing.T) {
	t.Parallel()
	m := withArchive(t)
	at(t, m, 20, archiveCommand(0, 1500, 13), compactCommand(14))
	if bytes.Contains(persisted(t, m), []byte("quiet/")) {
		t.Error("the snapshot has the name of the deleted key")
	}
	if err := do(t, m, must(compactCommand(14))).Err; err != ErrCompacted {
		t.Errorf("a second compaction has the error %v", err)
	}
}

func TestAgeComesOnlyFromTicks(t *testing.T) {
	t.Parallel()
	m := New(Options{})
	at(t, m, 0, raiseTo(kvv1.Version6), putCommand("k", ""), tickCommand(time.Hour))
	at(t, m, 50*365*24*60, putCommand("k", ""), tickCommand(time.Minute))
	m = restored(t, persisted(t, m))
	at(t, m, 2, tickCommand(time.Minute))
	for age, want := range map[time.Duration]uint64{time.Minute: 3, 2 * time.Minute: 2, 3 * time.Minute: 0} {
		if got := m.LastOlderThan(age); got != want {
			t.Errorf("revision %d is older than %s, want %d", got, age, want)
		}
	}
}

// loaded is a machine that compacts as a leader with the default limits does.
type loaded struct {
	*Machine
	t      testing.TB
	entry  []byte
	pauses []time.Duration // of the compactions, in processor time
}

func (l *loaded) add(command []byte) {
	if l.entry = append(l.entry, command...); len(l.entry) > 20_000 {
		l.flush()
	}
}

func (l *loaded) flush() {
	const changes, bytes = 100_000, 4 * defaultArchiveBytes
	results(l.t, l.Machine, l.entry)
	l.entry = l.entry[:0]
	if s := l.Stats(); s.HistoryChanges <= changes+changes/10 && s.HistoryBytes <= bytes+bytes/10 {
		return
	}
	v := l.View()
	first := v.RevisionThatKeeps(changes, bytes)
	v.Release()
	if first == l.Stats().Oldest {
		return
	}
	command := automaticCompaction(first)
	if l.Version() >= kvv1.Version6 {
		command = must(archiveCommand(first, defaultArchiveBytes, 0))
	}
	began := cpu(l.t)
	results(l.t, l.Machine, command)
	l.pauses = append(l.pauses, cpu(l.t)-began)
	l.purge(1 << 30)
}

// The manual promises these cases.
func TestWhatOutlastsBusyKeys(t *testing.T) {
	testsched.Long(t)
	t.Parallel()
	value, large := strings.Repeat("v", 100), strings.Repeat("v", 1<<20)
	puts := func(format string) func(int) []byte {
		return func(i int) []byte { return put(fmt.Sprintf(format, i*7919%100_000), value) }
	}
	for name, tt := range map[string]struct {
		quiet        string
		keys, writes int
		write        func(i int) []byte
		stays        bool
	}{
		"a busy sibling":       {"prod/config/", 60_000, 300_000, puts("prod/metrics/%d"), true},
		"too large":            {"prod/config/", 140_000, 300_000, puts("prod/metrics/%d"), false},
		"a busy parent":        {"prod/config/", 1000, 300_000, puts("prod/%d"), true},
		"keys without a slash": {"shop/", 1000, 300_000, puts("shop%d"), true},
		"many folders":         {"shop/", 1000, 300_000, puts("user%d/x"), true},
		"the same folder":      {"shop/a", 1000, 300_000, puts("shop/m%d"), false},
		"large values":         {"shop/", 1000, 600, func(int) []byte { return put("blob/k", large) }, true},
		"a huge deletion": {"shop/", 1000, 420_000, func(i int) []byte {
			if i == 300_000 {
				return must(deleteRange("tmp/", "tmp0"))
			}
			return put(fmt.Sprint("tmp/", i, "/k"), "v")
		}, true},
	} {
		t.Run(name, func(t *testing.T) {
			l, r := &loaded{Machine: atVersion(t, kvv1.Version7), t: t}, prefixed(tt.quiet)
			for i := range tt.keys {
				l.add(put(fmt.Sprint(tt.quiet, i), value))
			}
			l.flush()
			before := l.Revision()
			do(t, l.Machine, must(compactCommand(before))) // otherwise so many puts would make the folder busy
			l.add(must(deleteRange(r.From, r.To)))
			for i := range tt.writes {
				l.add(tt.write(i))
			}
			v := restored(t, persisted(t, l.Machine)).View()
			keys, err := v.KeysIn(r, before)
			isRefused := errors.Is(err, ErrCompacted)
			if v.oldest <= before+1 || tt.stays == isRefused || (tt.stays && keys.Count(r) != tt.keys) {
				t.Errorf("the history begins at %d, and revision %d has the error %v", v.oldest, before, err)
			}
			a, losses := v.archive, v.archive.losses.bytes()
			const mostChanges = defaultArchiveBytes / Overhead
			if a.changes > mostChanges || a.bytes > defaultArchiveBytes || losses > maxLossBytes {
				t.Errorf("the archive has %d changes, %d bytes, and %d bytes of losses", a.changes, a.bytes, losses)
			}
		})
	}
}

// If the losses are merged to prefixes, they still cover each folder that has lost a change.
func TestManyLossesHideNone(t *testing.T) {
	testsched.Slow(t)
	t.Parallel()
	m, padding := atVersion(t, kvv1.Version7), strings.Repeat("_", maxFolderBytes-20)
	key := func(i int) string { return fmt.Sprint("busy/", i, padding, "/k") }
	do(t, m, put("quiet/k", "v"))
	const folders = 3 * maxLossBytes / maxFolderBytes
	for i := range folders {
		do(t, m, put(key(i), "v"))
		if i%20 == 0 {
			do(t, m, must(archiveCommand(m.Revision(), 2000, 0)))
		}
	}
	v := restored(t, persisted(t, m)).View()
	if size := v.archive.losses.bytes(); size > maxLossBytes || v.Reach(prefixed("quiet/")) != 1 {
		t.Errorf("the losses have %d bytes, and quiet/ reaches back to %d", size, v.Reach(prefixed("quiet/")))
	}
	for i := range folders {
		changes, err := v.ChangesAfter(KeyRange(key(i)), 1, v.revision)
		if err == nil && len(changes) != 1 {
			t.Errorf("the change of key %d is missing", i)
		}
	}
}

// A compaction copies the names of the folders that lose changes, and a read visits each folder around the beginning of
// its range. The longest and deepest keys must not make that expensive, and their answers stay exact.
func TestLongKeysHaveShortFolders(t *testing.T) {
	t.Parallel()
	m, deep := atVersion(t, kvv1.Version7), strings.Repeat("a/", 16_000)
	key := func(i int) string { return fmt.Sprint(deep, i, "/k") }
	for i := range 10 { // at the revisions 2 to 11
		do(t, m, put(key(i), "v"))
	}
	do(t, m, must(archiveCommand(m.Revision(), 5*Overhead, 0)))
	for _, m := range []*Machine{m, restored(t, persisted(t, m))} {
		v, r := m.View(), Range{From: deep}
		if n := len(slices.Collect(r.folders())); n > maxFolderBytes {
			t.Errorf("a read visits %d folders", n)
		}
		if size := v.archive.losses.bytes(); size > maxFolderBytes+tombstoneOverhead {
			t.Errorf("the losses have %d bytes", size)
		}
		if _, err := v.KeysIn(KeyRange(key(3)), 4); !errors.Is(err, ErrCompacted) {
			t.Errorf("a read before a lost change has the error %v", err)
		}
		keys, err := v.KeysIn(r, 6)
		if err != nil || keys.Count(r) != 5 || keys.Get([]byte(key(4))) == nil || keys.Get([]byte(key(5))) != nil {
			t.Errorf("the keys at revision 6 are wrong: %v", err)
		}
	}
}

// BenchmarkArchive reports what a change costs with its compaction, and how long a compaction takes. Cluster version 5
// has no archive. The processor time includes that of the garbage collector.
func BenchmarkArchive(b *testing.B) {
	for _, shape := range []struct {
		name, format string
		valueBytes   int
	}{
		{"one-folder", "metrics/%[1]d", 100}, {"100-folders", "metrics/%[2]d/%[1]d", 100},
		{"100000-folders", "metrics/%[1]d/x", 100}, {"churn", "jobs/%[1]d", 100}, {"4KiB", "metrics/%[1]d", 4096},
		{"transactions", "metrics/%[1]d", 100}, {"transactions-in-100000-folders", "metrics/%[1]d/x", 100},
	} {
		for _, version := range []uint32{kvv1.Version5, kvv1.Version6, kvv1.Version7} {
			b.Run(fmt.Sprint(shape.name, "/version=", version), func(b *testing.B) {
				l, random := &loaded{Machine: atVersion(b, version), t: b}, rand.New(rand.NewPCG(1, 2))
				before := heapBytes()
				var data []byte
				value := make([]byte, shape.valueBytes)
				txn, n := new(kvv1.TxnRequest), 0
				change := func() {
					if strings.HasPrefix(shape.name, "transactions") { // of 100 different keys
						n = (n + 1 + random.IntN(1000)) % 100_000
						txn.Success = append(txn.Success, putOp(fmt.Sprintf(shape.format, n), string(value)))
						if len(txn.Success) == 100 {
							l.add(must(&kvv1.Command{Op: &kvv1.Command_Txn{Txn: txn}}))
							txn.Success = txn.Success[:0]
						}
						return
					}
					n = random.IntN(100_000)
					key := fmt.Appendf(nil, shape.format, n, n%100)
					data = appendPut(data[:0], &kvv1.PutRequest{Key: key, Value: value}, nil)
					if shape.name == "churn" && l.state.get(key) != nil {
						data = del(string(key))
					}
					l.add(data)
				}
				for range 400_000 {
					change()
				}
				l.pauses = []time.Duration{0}
				since := cpu(b)
				for b.Loop() {
					change()
				}
				reportCPU(b, since, b.N)
				slices.Sort(l.pauses)
				b.ReportMetric(l.pauses[len(l.pauses)/2].Seconds()*1000, "cpu-ms-median-pause")
				b.ReportMetric(slices.Max(l.pauses).Seconds()*1000, "cpu-ms-longest-pause")
				b.ReportMetric(float64(heapBytes()-before)/(1<<20), "MiB")
				runtime.KeepAlive(l)
			})
		}
	}
}
