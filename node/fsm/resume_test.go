package fsm

import (
	"fmt"
	"runtime"
	"strings"
	"testing"
	"time"

	kvv1 "kv/proto/kv/v1"
)

func automaticCompaction(revision uint64) []byte {
	return must(&kvv1.Command{Op: compactCommand(revision).GetOp(), Automatic: true})
}

// A member that restarts from its snapshot after each compaction agrees with one that applies the whole log, also when
// tombstones are merged. So does every later release: the golden hash covers the bound and the way of merging.
func TestGoldenTombstones(t *testing.T) {
	t.Parallel()
	replayed, restarted := atVersion(t, kvv1.Version4), atVersion(t, kvv1.Version4)
	apply := func(data []byte) {
		results(t, replayed, data)
		results(t, restarted, data)
	}
	padding := strings.Repeat("_", maxTombstoneBytes/100)
	for round := range 4 {
		for i := range 40 {
			key := fmt.Sprint(i%3, "/", i*round, padding)
			apply(join(put(key, "v"), del(key), put(fmt.Sprint("short/", i), "v")))
		}
		apply(must(deleteRange("short/1", "short/3")))
		apply(automaticCompaction(replayed.Revision() - 1))
		restarted = restored(t, persisted(t, restarted))
	}
	hash := replayed.Hash()
	if sameAsGolden(t, "hash-tombstones.hex", hash[:]); restarted.Hash() != hash {
		t.Error("the members differ")
	}
	merged := 0
	for _, stone := range replayed.state.tombstones {
		if stone.prefix {
			merged++
		}
	}
	if merged == 0 {
		t.Error("no tombstones were merged")
	}
}

// A migration accepts a store that has had keys if its history begins above the source's revision. That store does not
// jump, and knows nothing of what the watchers of the source have missed.
func TestNoWatchResumesFromBeforeAdvance(t *testing.T) {
	t.Parallel()
	m := atVersion(t, kvv1.Version4)
	results(t, m, join(put("a", "1"), del("a"), put("a", "2"), del("a"), automaticCompaction(5)))
	resumes := func() bool {
		v := m.View()
		defer v.Release()
		_, ok := v.Missed(prefixed("services/"), 3, true, true)
		return ok
	}
	if !resumes() {
		t.Fatal("a quiet watch does not resume")
	}
	do(t, m, must(advanceCommand(2)))
	if s := m.Stats(); resumes() || s.Revision != 5 || s.Oldest != 5 || s.HistoryChanges != 1 {
		t.Errorf("the watch resumes: %t, with %+v", resumes(), s)
	}
}

// A watch resumes at or before a change that is compacted. It gets that change or is refused, but never skips it.
func TestResumedWatchSkipsNoCompactedChange(t *testing.T) {
	t.Parallel()
	m := atVersion(t, kvv1.Version4)
	results(t, m, join(put("gone", "2"), del("gone"), put("kept", "4"), put("other", "5"), put("other", "6")))
	do(t, m, automaticCompaction(6))
	exact := m.View()
	defer exact.Release()
	blurred := restored(t, persisted(t, m)).View() // as after many deletions
	defer blurred.Release()
	blurred.tombstones = tombstones{{key: "g", prefix: true, put: 2, deleted: 3}}
	for _, c := range []struct {
		key      string
		revision uint64
		isPut    bool
	}{{"gone", 2, true}, {"gone", 3, false}, {"kept", 4, true}} {
		for _, v := range []*View{exact, blurred} {
			for _, r := range []Range{prefixed(c.key), {c.key, c.key + "\x00"}} {
				for start := uint64(1); start <= c.revision+1; start++ {
					item, ok := v.Missed(r, start, c.isPut, !c.isPut)
					if quiet := ok && item == nil; quiet != (start > c.revision) {
						t.Errorf("%q changed at revision %d; a watch of %q from %d is said to miss nothing: %t",
							c.key, c.revision, r, start, quiet)
					}
				}
			}
		}
	}
}

func TestInvalidTombstones(t *testing.T) {
	t.Parallel()
	file := func(format, version uint32, covered uint64, ts ...tombstone) []byte {
		records := []*kvv1.SnapshotRecord{stateRecord(format, 9)}
		records[0].GetState().ClusterVersion, records[0].GetState().CoveredRevisions = version, covered
		for _, stone := range ts {
			record := &kvv1.SnapshotRecord_Tombstone{Tombstone: stone.message()}
			records = append(records, &kvv1.SnapshotRecord{Record: record})
		}
		return framed(t, append(records, trailerRecord(uint64(len(ts)), 0))...)
	}
	a, b := tombstone{"a", true, 5, 4}, tombstone{"b", false, 9, 2}
	m := restored(t, file(7, kvv1.Version4, 5, a, b))
	for name, bad := range map[string][]byte{
		"covered revisions in format 6": file(6, kvv1.Version3, 5),
		"a tombstone in format 6":       file(6, kvv1.Version3, 0, b),
		"revision 0 is covered":         file(7, kvv1.Version4, 10),
		"out of order":                  file(7, kvv1.Version4, 5, b, a),
		"twice":                         file(7, kvv1.Version4, 5, b, b),
		"within a prefix":               file(7, kvv1.Version4, 5, a, tombstone{"ab", false, 5, 4}),
		"before the covered revisions":  file(7, kvv1.Version4, 4, a),
		"in the history":                file(7, kvv1.Version4, 5, tombstone{"a", false, 10, 4}),
		"deleted before its put":        file(7, kvv1.Version4, 5, tombstone{"a", false, 5, 5}),
	} {
		refuses(t, m, bad, "%s", name)
	}
}

// BenchmarkCompactDeletion reports the processor time of a deletion of 300,000 keys, and of the automatic compaction
// that drops it from the history. Requests wait for both. The garbage collector runs before each, and during them.
func BenchmarkCompactDeletion(b *testing.B) {
	const count = 300_000
	for name, key := range map[string]func(int) []byte{
		"numbered": func(i int) []byte { return fmt.Appendf(nil, "jobs/%08d", i) },
		"random":   func(i int) []byte { return fmt.Appendf(nil, "jobs/%x", benchKey(i)) },
		"folders":  func(i int) []byte { return fmt.Appendf(nil, "jobs/%08d/state", i) },
	} {
		measure := func(b *testing.B, version uint32, compaction func(revision uint64) []byte) {
			var deleting, compacting time.Duration
			for b.Loop() {
				m := atVersion(b, version)
				for first := 0; first < count; first += 1000 {
					var data []byte
					for i := range 1000 {
						data = appendPut(data, &kvv1.PutRequest{Key: key(first + i), Value: []byte("value")}, nil)
					}
					results(b, m, data)
				}
				results(b, m, compaction(m.Revision()))
				m.purge(count)
				timed := func(command []byte) time.Duration {
					runtime.GC()
					began := cpu(b)
					do(b, m, command)
					return cpu(b) - began
				}
				deleting += timed(must(deleteRange("jobs/", "jobs0")))
				results(b, m, put("later", "v"))
				compacting += timed(compaction(m.Revision()))
			}
			b.ReportMetric(deleting.Seconds()*1000/float64(b.N), "cpu-ms-delete")
			b.ReportMetric(compacting.Seconds()*1000/float64(b.N), "cpu-ms-compact")
			b.ReportMetric(float64(compacting)/float64(deleting), "compact/delete")
		}
		archive := func(revision uint64) []byte { return must(archiveCommand(revision, defaultArchiveBytes, 0)) }
		b.Run(name, func(b *testing.B) { measure(b, kvv1.Version4, automaticCompaction) })
		b.Run(name+"/archive", func(b *testing.B) { measure(b, kvv1.Version6, archive) })
	}
}
