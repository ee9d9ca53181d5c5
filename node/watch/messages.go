package watch

import (
	"sync"
	"weak"

	"kv/node/fsm"
	kvv1 "kv/proto/kv/v1"
)

// maxMessages bounds the cache. It is above the number of changes that the history keeps by default.
const maxMessages = 1 << 17

// messages makes the message of a change once for all watchers that send it at about the same time. A watcher that
// waits for its client then holds only pointers.
type messages struct {
	mu sync.Mutex
	// cache is guarded by mu. It is weak, so that it keeps no compacted version in memory.
	cache weak.Pointer[map[messageKey]*kvv1.Change]
}

type messageKey struct {
	change   fsm.Change
	keysOnly bool
}

// of returns changes as a filter lets them through. The messages must not be modified.
func (m *messages) of(f *filter, changes []fsm.Change) []*kvv1.Change {
	if len(changes) == 0 {
		return nil
	}
	out := make([]*kvv1.Change, len(changes))
	m.mu.Lock()
	defer m.mu.Unlock()
	cache := m.cache.Value()
	if cache == nil || len(*cache) >= maxMessages {
		cache = new(make(map[messageKey]*kvv1.Change))
		m.cache = weak.Make(cache)
	}
	for i, c := range changes {
		key := messageKey{f.visible(c), f.keysOnly}
		out[i] = (*cache)[key]
		if out[i] == nil {
			out[i] = key.change.Message(key.keysOnly)
			(*cache)[key] = out[i]
		}
	}
	return out
}
