package fsm

import (
	"cmp"
	"iter"
	"slices"
	"sort"
	"strings"
	"sync"
)

// The history loses the changes of all keys alike, so busy keys would push out the changes of quiet keys. From cluster
// version 6, an automatic compaction therefore moves changes to the archive, whose room the folders share (quiet.go).
//
//	revisions  ╎ gone ╎ archive, with gaps ╎ history ╎
//	                  archive.start        oldest
//
// A read from the archive is exact, or it is refused. Take a change from archive.start up to the history. Either the
// archive has that change, or a loss has at least its revision: one of its folder or, if it was erased, one of its key.
// So if a range has no loss after a revision, the archive and the history have all changes of the range after that
// revision. To undo those changes gives the keys as they were.

// archive has changes from before the history. It is immutable, so views share it. The zero value is no archive.
type archive struct {
	// start is the first revision that is neither too old nor compacted by a client. It is before the history.
	start uint64
	// timed has the first revision that a time can stand for. It is at least the one before start.
	timed Moment
	// runs are in the order of their folders, and then of their revisions. A folder has its last changes before the
	// history, without a gap. So the version that an archived put has made needs no room of its own: it exists right
	// before the history, or a later archived change has replaced it.
	runs []run
	// index sorts the changes of the runs by their revisions. The first read that needs it does that work, so writes
	// do not pay for it. Code that changes the runs must end with indexed.
	index func() []*archived
	// losses have a tombstone for each folder that has lost changes. Its key is the folder, and its field deleted is
	// the revision of the last of those changes.
	losses tombstones
	// erased has a tombstone for each key whose changes were erased; see erase.go. They are apart from the losses,
	// since a key such as "db/" is not the folder of that name, and an erasure must not change the group of a folder.
	erased tombstones
	// tallies count the revisions that folders have lost, and limit is the size that the last compaction has given the
	// archive. Both are empty below cluster version 7.
	tallies tallies
	limit   uint64
	// quietBytes is the weight of the quiet folders; see quiet.go.
	quietBytes uint64
	// changes is the number of changes, and bytes the size of the versions that they have replaced.
	changes int
	bytes   uint64
}

// run is some consecutive changes of one folder, at least one. A compaction adds new runs, so it need not copy the old
// changes. Members differ in where their runs end, so no result may depend on that.
type run struct {
	folder  string
	changes []archived
}

// archived is a change in the archive. The field older of its versions must not be read: a purge clears it at any time.
type archived struct {
	Change
	revision uint64
	size     uint32 // of Prev
	siblings uint32 // the number of all changes that the revision has made
}

// from returns the changes at or after a revision.
func (r run) from(revision uint64) []archived {
	return r.changes[sort.Search(len(r.changes), func(i int) bool { return r.changes[i].revision >= revision }):]
}

// last returns a run of the last n changes. It copies them, since the old array would keep the others in memory.
func (r run) last(n int) run {
	if n < len(r.changes) {
		r.changes = slices.Clone(r.changes[len(r.changes)-n:])
	}
	return r
}

// folderOf returns a key up to the last slash in its first maxFolderBytes, or "" if there is none.
func folderOf(key string) string { return key[:strings.LastIndexByte(folderPart(key), '/')+1] }

// folderPart returns the beginning of a key, which decides its folder.
func folderPart(key string) string { return key[:min(len(key), maxFolderBytes)] }

// KeyRange returns the range that has only one key.
func KeyRange(key string) Range { return Range{key, key + "\x00"} }

// folders yields ranges of the names of all folders that can have a key of r. Such a name is in r, or r.From begins
// with it. For example, the keys from "a/b/c" up to "a/c" are in "a/b/", in "a/", or in a folder such as "a/b/d/".
func (r Range) folders() iter.Seq[Range] {
	return func(yield func(Range) bool) {
		if !yield(r) {
			return
		}
		// key is the first key from r.From on in each of the folders around r.From, from the innermost outward.
		for key := r.From; r.below(key); {
			folder := folderOf(key)
			if folder != r.From && !yield(KeyRange(folder)) {
				return
			}
			if folder == "" {
				return
			}
			key = folder[:len(folder)-1] + "0" // "0" follows "/"
		}
	}
}

// runsIn returns the runs of the folders whose names are in a range.
func (a *archive) runsIn(names Range) []run {
	runs := a.runs[sort.Search(len(a.runs), func(i int) bool { return a.runs[i].folder >= names.From }):]
	return runs[:sort.Search(len(runs), func(i int) bool { return !names.below(runs[i].folder) })]
}

// runsAround yields the runs of all folders that can have a key of a range.
func (a *archive) runsAround(r Range) iter.Seq[run] {
	return func(yield func(run) bool) {
		for names := range r.folders() {
			for _, run := range a.runsIn(names) {
				if !yield(run) {
					return
				}
			}
		}
	}
}

// changesFrom yields the archived changes of a range from a revision on. Those of each key are in their order. It
// visits only the folders of the range.
func (a *archive) changesFrom(r Range, revision uint64) iter.Seq[Change] {
	return func(yield func(Change) bool) {
		for run := range a.runsAround(r) {
			for _, c := range run.from(revision) {
				if r.Contains(c.Item.Key) && !yield(c.Change) {
					return
				}
			}
		}
	}
}

// indexed returns the archive with an index of its present runs.
func (a archive) indexed() archive {
	runs, changes := a.runs, a.changes
	a.index = sync.OnceValue(func() []*archived {
		all := make([]*archived, 0, changes)
		for _, r := range runs {
			for i := range r.changes {
				all = append(all, &r.changes[i])
			}
		}
		slices.SortFunc(all, func(a, b *archived) int { return cmp.Compare(a.revision, b.revision) })
		return all
	})
	return a
}

// byRevision returns the archived changes from a revision on, in the order of their revisions.
func (a *archive) byRevision(revision uint64) []*archived {
	if len(a.runs) == 0 {
		return nil
	}
	all := a.index()
	return all[sort.Search(len(all), func(i int) bool { return all[i].revision >= revision }):]
}

// of returns the archived changes of one revision, and whether that revision has lost others.
func (a *archive) of(revision uint64) (changes []*archived, isPartial bool) {
	changes = a.byRevision(revision)
	changes = changes[:len(changes)-len(a.byRevision(revision+1))]
	return changes, len(changes) > 0 && len(changes) < int(changes[0].siblings)
}

// from returns the archive without what it has from before a revision. timed is the first moment from there on.
func (a archive) from(revision uint64, timed Moment) archive {
	old := a.runs
	a.start, a.timed, a.runs = revision, timed, nil
	a.losses, a.erased, a.tallies = a.losses.from(revision), a.erased.from(revision), a.tallies.from(revision)
	for _, r := range old {
		if n := len(r.from(revision)); n > 0 {
			a.runs = append(a.runs, r.last(n))
		}
	}
	return a.counted()
}

// counted returns the archive with the figures that follow from its changes.
func (a archive) counted() archive {
	a.changes, a.bytes, a.quietBytes = 0, 0, 0
	for f := range a.folders(scaleOf(a.limit)) {
		for c := range f.changes() {
			a.changes++
			a.bytes += uint64(c.size)
		}
		if f.group != groupBusy {
			a.quietBytes += uint64(f.weight)
		}
	}
	return a.indexed()
}
