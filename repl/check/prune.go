package check

import (
	"slices"
	"time"
)

// prune checks the history. If it is linearizable, prune removes the oldest operations; otherwise it keeps
// all for Check, and stops recording.
func (h *History) prune() {
	keys, running, f := h.snapshot()
	all := newOrder(keys, f)
	// Operations that ended before f.at are removed. Nearly all others, and all later ones, began after it.
	// The few that did not are checked less strictly from now on.
	f.at = running
	for _, a := range all.actions {
		if a.end >= running && a.end < Never {
			f.at = min(f.at, a.call)
		}
	}
	for _, a := range all.actions {
		if a.end < f.at {
			f.revision = max(f.revision, a.after())
		}
	}
	h.mu.Lock()
	defer h.mu.Unlock()
	if slices.ContainsFunc(keys, func(k *keyHistory) bool { return h.keys[k.key] != k.original }) {
		return // the history was reset meanwhile
	}
	if h.stopped = all.violation != nil; !h.stopped {
		h.remove(all.timelines, f)
	}
	h.pruneAt = h.held + h.interval
}

// remove removes the operations that ended before a floor. Of the writes without an answer it removes
// those whose value was read by then: which of the others explains a change is only a guess. It also forgets
// keys; see MaxKeys. The caller holds mu.
func (h *History) remove(timelines []*timeline, f floor) {
	h.floor = f
	for _, t := range timelines {
		resolved := map[time.Duration]bool{} // by their calls
		for _, o := range t.ops {
			if o.Unknown && o.Revision > 0 && o.Revision <= f.revision {
				resolved[o.Call] = true
			}
		}
		t.original.ops = slices.DeleteFunc(slices.Clone(t.original.ops), func(o *Operation) bool {
			if o.Return >= f.at && !(o.Unknown && resolved[o.Call]) {
				return false
			}
			if !t.original.pruned {
				h.floor.keys++
			}
			t.original.pruned = true
			h.floor.add(t.original, o)
			h.held--
			return true
		})
		for _, c := range t.changes {
			if c.revision <= f.revision {
				t.original.initial = c
			}
		}
		t.original.initial.by = nil
		if k := t.original; len(timelines)-len(h.owned) >= MaxKeys && k.open && len(k.ops)+len(k.running) == 0 {
			h.floor.forgotten = max(h.floor.forgotten, k.initial.revision)
			delete(h.keys, k.key)
		}
	}
}
