package fsm

import (
	"container/heap"
	"iter"
	"slices"
)

// This file reads the changes of a range from the newest to the oldest. A reader that stops early pays only for what it
// has read, however long the history and the archive are.

// ChangesBackward yields the kept changes of a range after one revision, up to and including another. The newest
// revision comes first. It checks neither losses nor the horizon. The changes may be read until the view is released.
func (v *View) ChangesBackward(r Range, after, last uint64) iter.Seq[Change] {
	last = min(last, v.revision)
	return func(yield func(Change) bool) {
		for it := range v.historyBackward(r, max(after, v.oldest-1), last) {
			if !yield(it.change()) {
				return
			}
		}
		if after < v.oldest-1 {
			v.archive.backward(r, after, last)(yield)
		}
	}
}

// historyBackward is ChangesBackward for the history, and yields the versions that the changes have made.
//
// There are two ways to find them. To go back through the history is fast for a busy range. To follow the versions of
// each key is fast for a range with few keys. So it begins in the first way, and switches to the second when it has
// passed over as many changes of other keys as the second way may need steps to begin.
func (v *View) historyBackward(r Range, after, last uint64) iter.Seq[*Item] {
	return func(yield func(*Item) bool) {
		changes := from(v.changes, after+1)
		later := len(from(changes, last+1))
		changes = changes[:len(changes)-later]
		patience, yielded := v.at(after).countWithDeleted(r)+later, uint64(0)
		for _, c := range slices.Backward(changes) {
			switch it := c.item; {
			case r.Contains(it.Key):
				if !yield(it) {
					return
				}
				yielded = it.ModRevision
			case patience > 0:
				patience--
			case it.ModRevision != yielded: // not in the middle of a revision, which would then be repeated
				v.versionsBackward(r, after, it.ModRevision)(yield)
				return
			}
		}
	}
}

// versionsBackward is the second way of historyBackward.
func (v *View) versionsBackward(r Range, after, last uint64) iter.Seq[*Item] {
	var changed []*Item
	for page := range v.at(after).pages(r, false) {
		for _, it := range page {
			for it != nil && it.ModRevision > last {
				it = it.older
			}
			if it != nil && it.ModRevision > after {
				changed = append(changed, it)
			}
		}
	}
	revision := func(it *Item) uint64 { return it.ModRevision }
	older := func(it *Item) (*Item, bool) { return it.older, it.older != nil && it.older.ModRevision > after }
	return newestFirst(changed, revision, older)
}

// backward is ChangesBackward for the archive. It visits only the folders of the range.
func (a *archive) backward(r Range, after, last uint64) iter.Seq[Change] {
	var parts [][]archived
	for each := range a.runsAround(r) {
		part, later := each.from(after+1), each.from(last+1)
		if len(part) > len(later) {
			parts = append(parts, part[:len(part)-len(later)])
		}
	}
	revision := func(part []archived) uint64 { return part[len(part)-1].revision }
	older := func(part []archived) ([]archived, bool) { return part[:len(part)-1], len(part) > 1 }
	return func(yield func(Change) bool) {
		for part := range newestFirst(parts, revision, older) {
			if c := part[len(part)-1].Change; r.Contains(c.Item.Key) && !yield(c) {
				return
			}
		}
	}
}

// newestFirst merges chains of changes, each of which goes back in time. heads has the newest link of each chain, and
// is overwritten. older returns the next link of a chain, or false at its end.
func newestFirst[Link any](heads []Link, revision func(Link) uint64, older func(Link) (Link, bool)) iter.Seq[Link] {
	return func(yield func(Link) bool) {
		h := &linkHeap[Link]{heads, revision}
		heap.Init(h)
		for h.Len() > 0 && yield(h.links[0]) {
			if next, ok := older(h.links[0]); ok {
				h.links[0] = next
				heap.Fix(h, 0)
			} else {
				heap.Pop(h)
			}
		}
	}
}

// linkHeap is a heap.Interface with the highest revision on top.
type linkHeap[Link any] struct {
	links    []Link
	revision func(Link) uint64
}

func (h *linkHeap[Link]) Len() int           { return len(h.links) }
func (h *linkHeap[Link]) Less(i, j int) bool { return h.revision(h.links[i]) > h.revision(h.links[j]) }
func (h *linkHeap[Link]) Swap(i, j int)      { h.links[i], h.links[j] = h.links[j], h.links[i] }
func (h *linkHeap[Link]) Push(link any)      { h.links = append(h.links, link.(Link)) }

func (h *linkHeap[Link]) Pop() any {
	last := h.links[len(h.links)-1]
	h.links = h.links[:len(h.links)-1]
	return last
}
