package fsm

import (
	"cmp"
	"slices"
	"strings"
)

// This file adds changes to the archive.

// These limits are part of the state machine: all members must have the same.
const (
	// maxFolderBytes bounds the name of a folder. So it bounds the time to sort folders, the memory for their losses,
	// and the number of folders around a key.
	maxFolderBytes = 512
	// maxLossBytes bounds archive.losses, as maxTombstoneBytes bounds the tombstones of keys.
	maxLossBytes = 1 << 20
	// archiveAtOnce is the number of changes that are added in one step. It bounds the memory of that step.
	archiveAtOnce = 1 << 16
)

// with returns the archive with the changes of some later revisions, in at most limit bytes. replaced is the value of
// history.replaced before those changes. It leaves out the changes of the range erased, which may be nil.
func (a archive) with(changes []change, replaced, limit uint64, erased *Range) archive {
	step := make([]archived, 0, min(len(changes), archiveAtOnce))
	addStep := func() {
		a.runs, step = mergeRuns(a.runs, runsOf(step)), step[:0]
		a.trim(scaleOf(limit))
	}
	for len(changes) > 0 {
		revision, siblings := changes[0].item.ModRevision, 1
		for siblings < len(changes) && changes[siblings].item.ModRevision == revision {
			siblings++
		}
		for _, c := range changes[:siblings] {
			if erased != nil && erased.Contains(c.item.Key) {
				replaced = c.replaced
				continue
			}
			if len(step) == archiveAtOnce {
				addStep()
			}
			// The previous version is not read, because it is seldom in the processor's cache.
			next := archived{Change{Item: c.item}, revision, uint32(c.replaced - replaced), uint32(siblings)}
			if next.size > 0 {
				next.Prev = c.item.older
			}
			a.changes, a.bytes = a.changes+1, a.bytes+uint64(next.size)
			step, replaced = append(step, next), c.replaced
		}
		changes = changes[siblings:]
	}
	addStep()
	return a.indexed()
}

// runsOf returns a run for each folder of some changes, in the order of the folders.
func runsOf(changes []archived) []run {
	// The changes of a large deletion or of a single busy folder are only a few stretches, which leaves little to sort.
	type stretch struct {
		folder     string
		begin, end int32
	}
	stretches := make([]stretch, 0, len(changes))
	for i := range int32(len(changes)) {
		key := changes[i].Item.Key
		if n := len(stretches); n > 0 && isIn(stretches[n-1].folder, key) {
			stretches[n-1].end++
		} else {
			stretches = append(stretches, stretch{folderOf(key), i, i + 1})
		}
	}
	slices.SortFunc(stretches, func(a, b stretch) int {
		return cmp.Or(strings.Compare(a.folder, b.folder), int(a.begin-b.begin))
	})
	runs := make([]run, 0, len(stretches))
	for i, s := range stretches {
		if i == 0 || s.folder != stretches[i-1].folder {
			runs = append(runs, run{})
		}
		r := &runs[len(runs)-1]
		r.changes = append(r.changes, changes[s.begin:s.end]...)
		// The name shares the memory of a key, so it is taken from the change that stays longest.
		r.folder = changes[s.end-1].Item.Key[:len(s.folder)]
	}
	return runs
}

// isIn reports whether a key is in a folder. It is faster than folderOf.
func isIn(folder, key string) bool {
	name, ok := strings.CutPrefix(folderPart(key), folder)
	return ok && !strings.Contains(name, "/")
}

// mergeRuns returns a new slice with the runs of both, in which the added runs of a folder follow the old ones.
func mergeRuns(old, added []run) []run {
	all := make([]run, 0, len(old)+len(added))
	for _, r := range added {
		n := 0
		for n < len(old) && old[n].folder <= r.folder {
			n++
		}
		all, old = append(append(all, old[:n]...), r), old[n:]
	}
	return append(all, old...)
}
