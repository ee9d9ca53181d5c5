package fsm

import (
	"context"
	"runtime"
	"slices"
)

// A compaction only moves the oldest revision. This file frees the memory afterwards, in steps
// between which others get the lock. Nothing here changes the state that members agree on.

const (
	// purgeStep is the number of changes or slots that one step visits.
	purgeStep = 256
	// purgeSlice is the number of steps that a request may have to wait for. A batch of entries
	// also frees as many changes as it has added, so that writers cannot outrun Machine.Purge.
	purgeSlice = 16
)

// Purge frees the memory of compacted history until ctx ends, and sleeps while there is none. Each
// batch of entries and each release of a view frees only a bounded part, so without Purge an idle
// machine keeps the rest.
func (m *Machine) Purge(ctx context.Context) {
	for ctx.Err() == nil {
		select {
		case <-m.backlog:
			m.purge(1)
			runtime.Gosched() // a mutex prefers the running goroutine to one that waits for it
		case <-ctx.Done():
		}
	}
}

// purge does up to a number of steps, and leaves the rest to Purge.
func (m *Machine) purge(steps int) {
	for range steps {
		m.mu.Lock()
		more := m.state.purge()
		m.mu.Unlock()
		if !more {
			return
		}
	}
	select {
	case m.backlog <- struct{}{}:
	default:
	}
}

// purge does one step, and reports whether there may be more to do.
func (s *state) purge() (more bool) { return s.purgeChanges() || s.table.shrink() }

// purgeChanges frees up to purgeStep compacted changes that no view needs, with the versions that
// they replaced, and reports whether more may be left.
func (s *state) purgeChanges() (more bool) {
	h := &s.history
	needed := s.oldest
	for oldest := range s.views {
		needed = min(needed, oldest)
	}
	for range purgeStep {
		if h.begin == 0 || h.changes[0].item.ModRevision >= needed {
			h.shrink()
			return false
		}
		it := h.changes[0].item
		h.changes[0] = change{}
		h.changes, h.begin, h.purged = h.changes[1:], h.begin-1, h.purged+1
		it.older = nil
		if it.Deleted() {
			s.table.forget(it)
		}
	}
	return true
}

// shrink moves the changes to a new array if most of theirs was purged. Views keep the old one.
func (h *history) shrink() {
	if oversized(len(h.changes), h.purged) {
		h.changes, h.purged = slices.Clone(h.changes), 0
	}
}
