package fsm

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"

	"kv/node/nodetest/testsched"
	kvv1 "kv/proto/kv/v1"
)

// promise has the figures of the manual for some -history-bytes.
type promise struct {
	historyBytes, revisions, room, perRevision int
}

func promiseOf(historyBytes int) promise {
	return promise{historyBytes, min(10_000, historyBytes/5000), historyBytes / 256 * 40, historyBytes >> 18}
}

// writer writes to one folder in the rounds from begin up to end, and otherwise seldom.
type writer struct {
	folder     string
	begin, end int
	// revisions are those of one round, then and otherwise. Each puts some keys.
	revisions, otherwise, keys, valueBytes int
}

// folderWrite is what one revision has done in one folder.
type folderWrite struct {
	revision uint64
	bytes    int
}

// randomStore lives for some weeks. Each round has writes, and then a compaction that archives them.
type randomStore struct {
	promise
	t       *testing.T
	random  *rand.Rand
	m       *Machine
	writers []writer
	// written has the revisions of the last week by folder. It never learns what the archive has lost.
	written map[string][]folderWrite
	// oldest has the result of OldestOf for each folder, after the last round.
	oldest map[string]uint64
	// start is the first revision after the store was filled.
	start uint64
}

const roundsInWeek, weeks = 14, 4

// addWriters chooses quiet folders, busy ones, and some that are busy for a while and then nearly so. Their names share
// prefixes, and some folders are inside of others.
func (s *randomStore) addWriters() {
	limit := s.revisions / roundsInWeek // of a quiet folder in a round
	for range 4 + s.random.IntN(12) {
		w := writer{keys: 1, valueBytes: s.random.IntN(100), otherwise: s.random.IntN(1 + limit/8)}
		for range s.random.IntN(5) {
			w.folder += []string{"a", "b", "c", "a/", "b/"}[s.random.IntN(5)]
		}
		w.folder += "/"
		w.begin = s.random.IntN(2 * roundsInWeek)
		switch s.random.IntN(8) {
		case 0, 1:
			w.end, w.revisions = weeks*roundsInWeek, limit*(3+s.random.IntN(10))
		case 2:
			w.end, w.revisions, w.otherwise = w.begin+3, s.revisions, limit*3/4
		case 3:
			w.keys = 2 + s.random.IntN(5)
		case 4:
			w.valueBytes = s.random.IntN(1500)
		}
		s.writers = append(s.writers, w)
	}
}

func (s *randomStore) write(round int) {
	var batch []byte
	for _, w := range s.writers {
		revisions, value := w.otherwise, strings.Repeat("v", w.valueBytes)
		if round >= w.begin && round < w.end {
			revisions = w.revisions
		}
		for range revisions {
			txn, first := new(kvv1.TxnRequest), s.random.IntN(20)
			for i := range w.keys {
				txn.Success = append(txn.Success, putOp(fmt.Sprint(w.folder, first+i), value))
			}
			batch = append(batch, must(txnCommand(txn))...)
		}
	}
	results(s.t, s.m, append(batch, put("so that the batch is not empty", "")...))
}

// fill puts keys that take up to half of the room when they are deleted. The history forgets these puts.
func (s *randomStore) fill(folder string) {
	for i := range s.random.IntN(s.room / 2 / 330) {
		do(s.t, s.m, put(fmt.Sprint(folder, "old", i), strings.Repeat("v", 100)))
	}
	do(s.t, s.m, put("last", ""))
	do(s.t, s.m, must(compactCommand(s.m.Revision())))
}

// compact moves all but the newest revision to the archive, and notes the writes.
func (s *randomStore) compact(expired uint64) {
	v := s.m.View()
	defer v.Release()
	v.Changes(0, func(c Change) bool {
		folder, revision := folderOf(c.Item.Key), c.Item.ModRevision
		if revision == v.Revision() {
			return false
		}
		all := s.written[folder]
		if len(all) == 0 || all[len(all)-1].revision != revision {
			all = append(all, folderWrite{revision: revision})
		}
		all[len(all)-1].bytes += Overhead
		if c.Prev != nil {
			all[len(all)-1].bytes += len(c.Prev.Key) + len(c.Prev.Value)
		}
		s.written[folder] = all
		return true
	})
	for folder, all := range s.written {
		s.written[folder] = slices.DeleteFunc(all, func(w folderWrite) bool { return w.revision <= expired })
	}
	do(s.t, s.m, must(archiveCommand(v.Revision(), uint64(s.historyBytes/5), expired)))
}

// quietFit reports whether the quiet folders fit. It includes the folders that have up to a tenth more revisions, as a
// tally may miss so many.
func (s *randomStore) quietFit() bool {
	total := 0
	for _, all := range s.written {
		if len(all) > s.revisions+s.revisions/tallyBatches {
			continue
		}
		for _, w := range all {
			total += max(w.bytes, s.perRevision)
		}
	}
	return total <= s.room
}

// check fails if the last compaction has broken the promise. It reports whether the promise applied to a full archive.
func (s *randomStore) check(round int, expired uint64) (wasTried bool) {
	v, fit := s.m.View(), s.quietFit()
	defer v.Release()
	for folder, all := range s.written {
		oldest := v.OldestOf(KeyRange(folder + "k"))
		hasLost := oldest > max(s.oldest[folder], expired+1, s.start)
		if hasLost && fit && len(all) <= s.revisions {
			s.t.Fatalf("in round %d, %q has lost revision %d, but it has only %d revisions. The writers are %+v",
				round, folder, oldest-1, len(all), s.writers)
		}
		s.oldest[folder], wasTried = oldest, wasTried || (hasLost && fit)
	}
	return wasTried
}

// While the quiet folders fit, none of them loses a change, whatever it is called and whatever it was before.
func TestQuietFoldersKeepEverything(t *testing.T) {
	testsched.Slow(t)
	t.Parallel()
	sizes := slices.Repeat([]int{512 << 10, 1 << 20}, testsched.Size(t, 10, 50))
	if testsched.IsLong() {
		sizes = append(sizes, 256<<20)
	}
	tried := 0
	for seed, historyBytes := range sizes {
		t.Run(fmt.Sprint("seed ", seed), func(t *testing.T) {
			s := &randomStore{
				promise: promiseOf(historyBytes), t: t, random: rand.New(rand.NewPCG(uint64(seed), 1)),
				m:       atVersion(t, kvv1.Version7),
				written: make(map[string][]folderWrite), oldest: make(map[string]uint64),
			}
			s.addWriters()
			victim, accident := s.writers[0].folder, s.random.IntN(2*roundsInWeek)
			s.fill(victim)
			s.start = s.m.Revision()
			ends := make([]uint64, roundsInWeek) // the last revision of each round, a week later
			for round := range weeks * roundsInWeek {
				if round == accident {
					do(t, s.m, must(deleteRange(victim+"old", victim+"ole")))
				}
				s.write(round)
				s.compact(ends[round])
				if s.check(round, ends[round]) {
					tried++
				}
				ends = append(ends, s.m.Revision()-1)
				if s.random.IntN(20) == 0 {
					s.m = restored(t, persisted(t, s.m))
				}
			}
		})
	}
	if tried < 10*len(sizes) {
		t.Errorf("only %d compactions dropped changes while the quiet folders fitted", tried)
	}
}

// The default limits hold 40 MiB of quiet folders, also beside a busy folder.
func TestPromisedSizeFits(t *testing.T) {
	testsched.Slow(t)
	t.Parallel()
	for name, sizes := range map[string][]int{
		"small keys": {250}, "keys of 1 KiB": {1024}, "a large and a small key": {774, 250},
	} {
		m := atVersion(t, kvv1.Version7)
		var batch []byte
		write := func(folder string, sizes ...int) {
			txn := new(kvv1.TxnRequest)
			for i, size := range sizes {
				key := fmt.Sprint(folder, i)
				txn.Success = append(txn.Success, putOp(key, strings.Repeat("v", size-Overhead-len(key))))
			}
			batch = append(batch, must(txnCommand(txn))...)
		}
		for i := range 40 << 10 {
			write(fmt.Sprint("quiet/", i/10_000, "/"), sizes...)
		}
		for range 20_000 {
			write("busy/", 250)
		}
		results(t, m, batch)
		do(t, m, must(archiveCommand(m.Revision(), defaultArchiveBytes, 0)))
		v := m.View()
		if quiet, busy := v.Reach(prefixed("quiet/")), v.Reach(prefixed("busy/")); quiet != 1 || busy == 1 {
			t.Errorf("with %s, quiet/ reaches back to revision %d, and busy/ to %d", name, quiet, busy)
		}
		if got := m.Stats().QuietBytes; got < 39<<20 || got > 40<<20 {
			t.Errorf("with %s, the quiet folders weigh %d bytes", name, got)
		}
	}
}

// However many folders there are, and however they are called, the archive loses little more than it must.
func TestFullArchiveWastesNoRoom(t *testing.T) {
	testsched.Slow(t)
	t.Parallel()
	const room = 1000 // changes
	for seed := range uint64(testsched.Size(t, 30, 300)) {
		random, m := rand.New(rand.NewPCG(seed, 1)), atVersion(t, kvv1.Version7)
		format := []string{"%d/k", "users/%x/k", "%b/k", "%c/k"}[random.IntN(4)]
		folders, busyPart := 1+random.IntN(3*room), random.IntN(3)
		for written := 0; written < 3*room; {
			var batch []byte
			for range 1 + random.IntN(room/2) {
				key := fmt.Sprintf(format, written%folders)
				if random.IntN(3) < busyPart {
					key = "metrics/k"
				}
				batch = append(batch, put(fmt.Sprint(key, written), "")...) // a new key has the least weight
				written++
			}
			results(t, m, batch)
			do(t, m, must(archiveCommand(m.Revision(), room*Overhead, 0)))
			if kept := m.Stats().ArchiveChanges; written > room && kept < room*9/10 {
				t.Fatalf("seed %d: %d folders like %q keep %d changes of %d", seed, folders, format, kept, written)
			}
		}
	}
}

// A revision that a folder loses bit by bit counts once.
func TestLargeRevisionMakesNoFolderBusy(t *testing.T) {
	t.Parallel()
	m, txn := atVersion(t, kvv1.Version7), new(kvv1.TxnRequest)
	for i := range 100 {
		txn.Success = append(txn.Success, putOp(fmt.Sprint("a/", i), ""))
	}
	results(t, m, join(must(txnCommand(txn)), put("a/last", "")))
	for room := uint64(99); room > 10; room-- {
		do(t, m, must(archiveCommand(m.Revision(), room*Overhead, 0)))
		if s := m.Stats(); s.QuietBytes != room*Overhead {
			t.Fatalf("with room for %d changes, the quiet folders weigh %d bytes", room, s.QuietBytes)
		}
	}
}

// Busy folders keep a fifth of the archive, and the tallies stay bounded, beside more quiet folders than fit.
func TestOverflowOfQuietFolders(t *testing.T) {
	t.Parallel()
	const room = 1000 // changes
	m := atVersion(t, kvv1.Version7)
	for round := range 3 {
		var batch []byte
		for i := range maxTallies / 2 {
			batch = append(batch, put(fmt.Sprint("jobs/", round, "-", i, "/k"), "")...)
			batch = append(batch, put(fmt.Sprint("busy/", round, "-", i), "")...)
		}
		results(t, m, batch)
		do(t, m, must(archiveCommand(m.Revision(), room*Overhead, 0)))
	}
	v := restored(t, persisted(t, m)).View()
	busy := slices.Collect(v.archive.changesFrom(prefixed("busy/"), 0))
	if len(busy) < room/5 || len(v.archive.tallies) != maxTallies {
		t.Errorf("the busy folder has %d changes, and there are %d tallies", len(busy), len(v.archive.tallies))
	}
}
