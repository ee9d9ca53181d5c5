package fsm

import (
	"slices"
	"sort"
	"strings"
)

// This file decides which changes the archive loses when it is full. First the groups of quiet.go divide the archive,
// and then the folders of each group share its part.

// trim drops the changes that do not fit, and records their loss. It reuses the array of a.runs.
func (a *archive) trim(s scale) {
	t := trimmer{scale: s, passesOn: a.hasGroups()}
	t.folders = slices.AppendSeq(make([]folder, 0, len(a.runs)), a.folders(s))
	var weights [groupCount]int
	for _, f := range t.folders {
		weights[f.group] += f.weight
	}
	quietRoom := s.bytes - min(weights[groupBusy], s.bytes/reserve)
	used := t.fit(groupIntact, quietRoom-min(weights[groupDamaged], quietRoom/reserve))
	used += t.fit(groupDamaged, quietRoom-used)
	t.fit(groupBusy, s.bytes-used)

	a.changes, a.bytes, a.quietBytes = a.changes-t.lostChanges, a.bytes-t.lostBytes, uint64(used)
	if a.hasGroups() {
		a.tallies = a.tallies.plus(t.folders, s)
	}
	a.dropLost(t.folders)
}

// dropLost drops the lost changes of all folders, and records their loss. It reuses the array of a.runs.
func (a *archive) dropLost(folders []folder) {
	kept := a.runs[:0] // it never gets more runs than were read
	var losses tombstones
	for _, f := range folders {
		left := int(f.lost)
		for _, r := range f.runs {
			lost := min(left, len(r.changes))
			left -= lost
			if lost > 0 && left == 0 { // without a copy, the name would keep a whole key in memory
				losses = append(losses, tombstone{key: strings.Clone(r.folder), deleted: r.changes[lost-1].revision})
			}
			if lost < len(r.changes) {
				kept = append(kept, r.last(len(r.changes)-lost))
			}
		}
	}
	clear(a.runs[len(kept):])
	a.runs, a.losses = kept, a.losses.plus(losses, maxLossBytes)
}

// trimmer chooses the changes that folders lose, for one group after the other.
type trimmer struct {
	scale
	// passesOn: what a branch cannot use of its share goes to the next branch. It is false below cluster version 7.
	passesOn bool
	folders  []folder
	group    group
	// sums has the weight of all folders of the group before each position.
	sums []int
	// lostChanges and lostBytes are the number and the size of all chosen changes.
	lostChanges int
	lostBytes   uint64
}

// fit makes the folders of a group fit in limit, and returns the weight that they keep.
func (t *trimmer) fit(g group, limit int) int {
	t.group, t.sums = g, append(slices.Grow(t.sums[:0], len(t.folders)+1), 0)
	sum := 0
	for _, f := range t.folders {
		if f.group == g {
			sum += f.weight
		}
		t.sums = append(t.sums, sum)
	}
	return t.share(0, len(t.folders), 0, limit)
}

// share is fit for the folders from begin up to end. Their names agree in the first n bytes.
//
// The names of the folders form a tree of prefixes. As with tombstones, the branches of each prefix share its bytes
// equally, and a branch that needs less leaves the rest to the others. So a program that writes to many folders under
// its own prefix takes no more from its neighbors than a program with one folder.
//
// A share seldom fits a whole number of changes. If ten folders with one change each have room for 9.5 changes, the
// first folder can use nothing of its 0.95. It passes that on, so that the other nine keep their changes.
func (t *trimmer) share(begin, end, n, limit int) (kept int) {
	weight := t.sums[end] - t.sums[begin]
	if weight <= limit {
		return weight
	}
	if end-begin == 1 || limit < Overhead {
		return t.loseOldest(t.folders[begin:end], weight, limit)
	}
	n += len(commonPrefix(t.folders[begin].name()[n:], t.folders[end-1].name()[n:]))
	next := func(i int) string { // the byte after the prefix, or "" for the folder that is the prefix itself
		rest := t.folders[i].name()[n:]
		return rest[:min(len(rest), 1)]
	}
	ends, branches := make([]int, 0, 16), make([]branch, 0, 16)
	for i := begin; i < end; {
		b := next(i)
		j := i + sort.Search(end-i, func(k int) bool { return next(i+k) != b })
		ends, branches = append(ends, j), append(branches, branch{size: t.sums[j] - t.sums[i]})
		i = j
	}
	each, unused := fairShare(branches, limit), 0
	for i, end := range ends {
		used := t.share(begin, end, n, each+unused)
		if t.passesOn && branches[i].size > each { // fairShare has given away what a smaller branch leaves
			unused += each - used
		}
		kept, begin = kept+used, end
	}
	return kept
}

// loseOldest lets folders lose their first changes, until their weight is at most limit. It returns that weight.
func (t *trimmer) loseOldest(folders []folder, weight, limit int) int {
	for i := range folders {
		f := &folders[i]
		if f.group != t.group {
			continue
		}
		for c := range f.changes() {
			if weight <= limit {
				break
			}
			weight -= t.weight(c, f.group)
			f.lost++
			t.lostChanges, t.lostBytes = t.lostChanges+1, t.lostBytes+uint64(c.size)
		}
	}
	return weight
}
