package fsm

import (
	"cmp"
	"iter"
	"slices"
)

// This file reads what the archive has kept of a range although some of its folders have lost changes, and says what
// is lost. changes.go has the reads that are complete or refused.

// Loss says that the archive has dropped the oldest changes of a folder.
type Loss struct {
	// Folder is "" for the keys without a slash.
	Folder string
	// IsPrefix says that the losses of all folders whose names begin with Folder were merged.
	IsPrefix bool
	// Revision is that of the last change that is lost.
	Revision uint64
	// IsErased says that the changes were erased. Folder is then a key, or a prefix of keys.
	IsErased bool
}

// lossesOf yields the losses that may concern a range. It may repeat one.
func (a *archive) lossesOf(r Range) iter.Seq[Loss] {
	return func(yield func(Loss) bool) {
		for _, t := range a.erased.within(r) {
			if !yield(Loss{t.key, t.prefix, t.deleted, true}) {
				return
			}
		}
		for names := range r.folders() {
			for _, t := range a.losses.within(names) {
				if !yield(Loss{t.key, t.prefix, t.deleted, false}) {
					return
				}
			}
		}
	}
}

// LossesAfter returns the losses that may concern a change of a range after a revision. The latest loss comes first.
func (v *View) LossesAfter(r Range, revision uint64) []Loss { return v.lossesAfter(r, revision) }

func (s *summary) lossesAfter(r Range, revision uint64) []Loss {
	if revision+1 >= s.oldest { // only the archive has losses
		return nil
	}
	var losses []Loss
	for loss := range s.archive.lossesOf(r) {
		if loss.Revision > revision {
			losses = append(losses, loss)
		}
	}
	slices.SortFunc(losses, func(a, b Loss) int {
		return cmp.Or(cmp.Compare(b.Revision, a.Revision), cmp.Compare(a.Folder, b.Folder))
	})
	return slices.Compact(losses) // a merged loss can cover several folders around the range
}

// KeptAfter returns the revision up to which no change of any key is kept, or that of a later grant for a range.
func (v *View) KeptAfter(r Range) uint64 { return max(v.archiveStart()-1, v.horizon.granted(r), 1) }

// IsPartlyLost reports whether the archive has some changes of a revision, but not all.
func (v *View) IsPartlyLost(revision uint64) bool {
	if revision >= v.oldest { // without the index of the archive
		return false
	}
	_, isPartial := v.archive.of(revision)
	return isPartial
}
