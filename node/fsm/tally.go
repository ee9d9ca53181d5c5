package fsm

import (
	"slices"
	"strings"
)

// A busy folder keeps only its last changes, often fewer than a quiet folder may have. So the archive counts the
// revisions that each folder has lost, until they are too old. A loss alone would prove nothing: a folder that was busy
// once would keep losing changes because it counts as busy, and so count as busy for ever.

// These limits are part of the state machine: all members must have the same.
const (
	// maxTallies bounds the number of tallies. Further folders get none until some have expired.
	maxTallies = 10_000
	// tallyBatches is the number of batches that the revisions of a quiet folder would fill.
	tallyBatches = 10
)

// tally counts the last revisions that a folder has lost. It never counts too many. A batch expires with its first
// revision, so the tally may miss the other revisions of one batch.
type tally struct {
	folder  string
	batches []batch // in ascending order
}

// batch is a number of revisions, and the first of them.
type batch struct {
	first     uint64
	revisions int
}

func (t tally) revisions() (n int) {
	for _, b := range t.batches {
		n += b.revisions
	}
	return n
}

// plus returns the tally of a folder with the revisions of which that folder loses its last change. It leaves out the
// oldest batches if the others suffice to prove that the folder is busy.
func (t tally) plus(f *folder, s scale) tally {
	t.batches = slices.Clone(t.batches)
	firstKept, last := f.firstKept(), uint64(0)
	for c := range f.changes() {
		if c.revision == firstKept {
			break
		}
		if c.revision != last {
			t.count(c.revision, s)
		}
		last = c.revision
	}
	for len(t.batches) > 0 && t.revisions()-t.batches[0].revisions > s.quietRevisions {
		t.batches = t.batches[1:]
	}
	return t
}

// count adds a revision to the last batch, or to a new batch if the last one is full.
func (t *tally) count(revision uint64, s scale) {
	if n := len(t.batches); n > 0 && t.batches[n-1].revisions < s.quietRevisions/tallyBatches {
		t.batches[n-1].revisions++
		return
	}
	t.batches = append(t.batches, batch{revision, 1})
}

// tallies are in the order of their folders. They are immutable, so views share them.
type tallies []tally

// seek skips the tallies before a folder, and returns the tally of that folder, which is empty if there is none.
func (ts *tallies) seek(folder string) tally {
	for len(*ts) > 0 && (*ts)[0].folder < folder {
		*ts = (*ts)[1:]
	}
	if len(*ts) > 0 && (*ts)[0].folder == folder {
		return (*ts)[0]
	}
	return tally{}
}

// plus returns the tallies with the revisions that some folders lose. The folders are in the order of their names.
func (ts tallies) plus(folders []folder, s scale) tallies {
	all, room := make(tallies, 0, len(ts)), maxTallies-len(ts)
	for i := range folders {
		f := &folders[i]
		if f.lost == 0 {
			continue
		}
		for len(ts) > 0 && ts[0].folder < f.name() {
			all, ts = append(all, ts[0]), ts[1:]
		}
		switch {
		case len(ts) > 0 && ts[0].folder == f.name():
			all, ts = append(all, ts[0].plus(f, s)), ts[1:]
		case room > 0: // without a copy, the name would keep a whole key in memory
			if t := (tally{folder: strings.Clone(f.name())}).plus(f, s); len(t.batches) > 0 {
				all, room = append(all, t), room-1
			}
		}
	}
	return append(all, ts...)
}

// from returns the tallies without the batches that begin before a revision.
func (ts tallies) from(revision uint64) (kept tallies) {
	for _, t := range ts {
		if i := slices.IndexFunc(t.batches, func(b batch) bool { return b.first >= revision }); i >= 0 {
			kept = append(kept, tally{t.folder, t.batches[i:]})
		}
	}
	return kept
}
