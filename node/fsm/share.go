package fsm

import (
	"cmp"
	"math"
	"slices"
	"sort"
	"strings"
)

// This file adds changes to the archive, and decides which changes the archive loses when it is full.

// These limits are part of the state machine: all members must have the same.
const (
	// maxArchived bounds the number of archived changes, and so the time of a compaction.
	maxArchived = 50_000
	// maxFolderBytes bounds the name of a folder. So it bounds the time to sort folders, the memory for their losses,
	// and the number of folders around a key.
	maxFolderBytes = 512
	// maxLossBytes bounds archive.losses, as maxTombstoneBytes bounds the tombstones of keys.
	maxLossBytes = 1 << 20
	// archiveAtOnce is the number of changes that are added in one step. It bounds the memory of that step.
	archiveAtOnce = 1 << 16
)

// with returns the archive with the changes of some later revisions, in at most limit bytes. replaced is the value of
// history.replaced before those changes.
func (a archive) with(changes []change, replaced, limit uint64) archive {
	bytes := int(min(limit, math.MaxInt/4)) // so that no sum of weights overflows
	t := trimmer{least: max((bytes+maxArchived-1)/maxArchived, Overhead)}
	step := make([]archived, 0, min(len(changes), archiveAtOnce))
	addStep := func() {
		a.runs = t.trim(mergeRuns(a.runs, runsOf(step)), bytes)
		a.losses, step = a.losses.plus(t.losses, maxLossBytes), step[:0]
	}
	for len(changes) > 0 {
		revision, siblings := changes[0].item.ModRevision, 1
		for siblings < len(changes) && changes[siblings].item.ModRevision == revision {
			siblings++
		}
		for _, c := range changes[:siblings] {
			if len(step) == archiveAtOnce {
				addStep()
			}
			// The previous version is not read, because it is seldom in the processor's cache.
			next := archived{Change{Item: c.item}, revision, uint32(c.replaced - replaced), uint32(siblings)}
			if next.size > 0 {
				next.Prev = c.item.older
			}
			step, replaced = append(step, next), c.replaced
		}
		changes = changes[siblings:]
	}
	addStep()
	return a.counted()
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

// trimmer keeps runs within a limit.
type trimmer struct {
	// least is the smallest weight of a change, so that the limit also bounds their number.
	least int
	runs  []run
	// sums has the weight of all runs before each position.
	sums []int
	// kept shares the array of runs. It never gets more runs than were read.
	kept   []run
	losses tombstones
}

// weight returns what a change counts towards the limit, in bytes.
func (t *trimmer) weight(c *archived) int { return max(int(c.size), t.least) }

// trim returns the runs that stay, in the same array, and sets t.losses.
func (t *trimmer) trim(runs []run, limit int) []run {
	t.runs, t.kept, t.losses = runs, runs[:0], t.losses[:0]
	t.sums = append(slices.Grow(t.sums[:0], len(runs)+1), 0)
	sum := 0
	for _, r := range runs {
		for i := range r.changes {
			sum += t.weight(&r.changes[i])
		}
		t.sums = append(t.sums, sum)
	}
	t.share(0, len(runs), 0, limit)
	clear(runs[len(t.kept):])
	return t.kept
}

// share keeps what fits in limit of the runs from begin up to end. Their folders agree in the first n bytes.
//
// The names of the folders form a tree of prefixes. As with tombstones, the branches of each prefix share its bytes
// equally, and a branch that needs less leaves the rest to the others. So a program that writes to many folders under
// its own prefix takes no more from its neighbors than a program with one folder.
func (t *trimmer) share(begin, end, n, limit int) {
	excess := t.sums[end] - t.sums[begin] - limit
	if excess <= 0 {
		t.kept = append(t.kept, t.runs[begin:end]...)
		return
	}
	first, last := t.runs[begin].folder, t.runs[end-1].folder
	if first == last || limit < t.least {
		t.loseOldest(t.runs[begin:end], excess)
		return
	}
	n += len(commonPrefix(first[n:], last[n:]))
	next := func(i int) string { // the byte after the prefix, or "" for the folder that is the prefix itself
		rest := t.runs[i].folder[n:]
		return rest[:min(len(rest), 1)]
	}
	ends, branches := make([]int, 0, 16), make([]branch, 0, 16)
	for i := begin; i < end; {
		b := next(i)
		j := i + sort.Search(end-i, func(k int) bool { return next(i+k) != b })
		ends, branches = append(ends, j), append(branches, branch{size: t.sums[j] - t.sums[i]})
		i = j
	}
	each := fairShare(branches, limit)
	for _, end := range ends {
		t.share(begin, end, n, each)
		begin = end
	}
}

// loseOldest keeps runs without their first changes, which weigh at least excess.
func (t *trimmer) loseOldest(runs []run, excess int) {
	for _, r := range runs {
		lost := 0
		for ; lost < len(r.changes) && excess > 0; lost++ {
			excess -= t.weight(&r.changes[lost])
		}
		if lost > 0 { // the name would keep a whole key in memory
			t.losses = t.losses.add(tombstone{key: strings.Clone(r.folder), deleted: r.changes[lost-1].revision})
		}
		if lost < len(r.changes) {
			t.kept = append(t.kept, r.last(len(r.changes)-lost))
		}
	}
}
