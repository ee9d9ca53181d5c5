package fsm

import (
	"iter"
	"math"
)

// This file decides which folders have the first claim on the archive. The manual promises, for the default limits:
//
//	A folder is quiet if it has had at most 10,000 revisions in 7 days. Quiet folders keep everything for 7 days, as
//	long as that totals at most 40 MiB, with at least 1 KiB for each revision.
//
// The promise holds for these reasons:
//
//   - A folder is busy only if its archived revisions and its tally prove that it has had more revisions.
//   - No revision of a quiet folder weighs more than the promise counts for it.
//   - Quiet folders lose nothing while they weigh at most four fifths of the archive.

// These limits are part of the state machine: all members must have the same.
const (
	// maxArchived bounds the number of changes of busy folders, and so the time of a compaction.
	maxArchived = 50_000
	// maxLoneChanges does the same for the revisions of quiet folders that have only one change. With the default
	// limits, each then weighs 1 KiB.
	maxLoneChanges = 52_428
	// reserve is the part of some room that a group must leave to the next group, if that needs it: 1/reserve.
	reserve = 5
)

// group is the rank of a folder in the claim on the archive.
type group uint8

const (
	// groupIntact has the quiet folders that have lost nothing.
	groupIntact group = iota
	// groupDamaged has the other quiet folders. They come second, so that the folders that have overflowed the archive
	// do not make further folders lose changes. The two groups differ only when they do not fit together.
	groupDamaged
	// groupBusy has the busy folders, and all folders below cluster version 7.
	groupBusy
	groupCount
)

// scale has the figures that follow from the size of the archive.
type scale struct {
	// bytes is that size.
	bytes int
	// busyChange is the least weight of a change in a busy folder.
	busyChange int
	// loneChange is the least weight of a change in a quiet folder, if its revision has no other change.
	loneChange int
	// quietRevisions is the most revisions of a quiet folder: a fifth of the changes that the archive holds.
	quietRevisions int
}

func scaleOf(limit uint64) scale {
	bytes := int(min(limit, math.MaxInt/4)) // so that no sum of weights overflows
	return scale{
		bytes:          bytes,
		busyChange:     max((bytes+maxArchived-1)/maxArchived, Overhead),
		loneChange:     max(bytes/maxLoneChanges, Overhead),
		quietRevisions: min(bytes/Overhead, maxArchived) / reserve,
	}
}

// weight returns what a change counts towards the size of the archive, in bytes.
func (s scale) weight(c *archived, g group) int {
	switch {
	case g == groupBusy:
		return max(int(c.size), s.busyChange)
	case c.siblings == 1:
		return max(int(c.size), s.loneChange)
	}
	return max(int(c.size), Overhead)
}

// QuietRoom returns the weight up to which quiet folders lose nothing, in an archive of some size.
func QuietRoom(archiveBytes uint64) uint64 { return archiveBytes - archiveBytes/reserve }

// folder is all that the archive has of one folder.
type folder struct {
	runs   []run
	weight int
	// lost is the number of its oldest changes that a trimmer has chosen to drop.
	lost  int32
	group group
}

func (f *folder) name() string { return f.runs[0].folder }

// changes yields the changes of the folder, the oldest first.
func (f *folder) changes() iter.Seq[*archived] {
	return func(yield func(*archived) bool) {
		for _, r := range f.runs {
			for i := range r.changes {
				if !yield(&r.changes[i]) {
					return
				}
			}
		}
	}
}

// revisions returns the number of revisions among those changes.
func (f *folder) revisions() (n int) {
	var last uint64
	for c := range f.changes() {
		if c.revision != last {
			n, last = n+1, c.revision
		}
	}
	return n
}

// firstKept returns the revision of the first change that is not lost, 0 if there is none.
func (f *folder) firstKept() uint64 {
	skipped := int(f.lost)
	for _, r := range f.runs {
		if skipped < len(r.changes) {
			return r.changes[skipped].revision
		}
		skipped -= len(r.changes)
	}
	return 0
}

// folders yields the folders of the archive in the order of their names, with their groups and weights.
func (a *archive) folders(s scale) iter.Seq[folder] {
	return func(yield func(folder) bool) {
		runs, tallies, losses := a.runs, a.tallies, a.losses
		for len(runs) > 0 {
			name, n := runs[0].folder, 1
			for n < len(runs) && runs[n].folder == name {
				n++
			}
			f := folder{runs: runs[:n], group: groupBusy}
			runs = runs[n:]
			if a.hasGroups() && f.revisions()+tallies.seek(name).revisions() <= s.quietRevisions {
				f.group = groupIntact
				if losses.seek(name) {
					f.group = groupDamaged
				}
			}
			for c := range f.changes() {
				f.weight += s.weight(c, f.group)
			}
			if !yield(f) {
				return
			}
		}
	}
}

// hasGroups reports whether the archive has been compacted at cluster version 7 or later.
func (a *archive) hasGroups() bool { return a.limit != 0 }
