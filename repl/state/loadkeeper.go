package state

import (
	"sync"

	"kv/repl/check"
)

// LoadKeeper lets a load and its history outlast the session that has started the load. Package kvtest has a session
// for each call, and one LoadKeeper for all of them. It is safe for concurrent use. A nil LoadKeeper has no load.
type LoadKeeper struct {
	mu      sync.Mutex // guards what follows
	load    Closer     // it may have been stopped; nil if there is none
	history *check.History
}

// History returns the history of the load that is kept, or nil.
func (k *LoadKeeper) History() *check.History {
	k.mu.Lock()
	defer k.mu.Unlock()
	return k.history
}

// Load returns the load that is kept, or nil.
func (k *LoadKeeper) Load() Closer {
	if k == nil {
		return nil
	}
	k.mu.Lock()
	defer k.mu.Unlock()
	return k.load
}

// Keep takes over a load. It ends the load that was kept before, and returns the history of that one, or nil.
func (k *LoadKeeper) Keep(load Closer, history *check.History) (former *check.History) {
	k.mu.Lock()
	replaced, former := k.load, k.history
	k.load, k.history = load, history
	k.mu.Unlock()
	if replaced != nil {
		replaced.Close()
	}
	return former
}

// Discard ends the load that is kept, and empties its history.
func (k *LoadKeeper) Discard() {
	if k != nil {
		k.Keep(nil, nil).Reset()
	}
}
