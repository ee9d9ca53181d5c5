package session

import (
	"sync"
	"sync/atomic"

	"kv/repl/check"
	"kv/repl/command"
)

// RunningLoad is true while the command `load` runs a load. It is a value of a command.State.
type RunningLoad struct{ atomic.Bool }

// LoadKeeper lets a load and its history outlast the session that has started the load. Package kvtest has a session
// for each call, and one LoadKeeper for all of them. It is safe for concurrent use. A nil LoadKeeper has no load.
type LoadKeeper struct {
	mu      sync.Mutex     // guards what follows
	load    command.Closer // it may have been stopped; nil if there is none
	history *check.History
}

// attached is the value of a command.State that has the session's LoadKeeper.
type attached struct{ keeper *LoadKeeper }

// LoadKeeperOf returns the LoadKeeper of a session, or nil if its load ends with the session.
func LoadKeeperOf(env *command.Env) *LoadKeeper { return command.Of[attached](env.State).keeper }

// Attach gives a new session the load that is kept, and the history of that load.
func (k *LoadKeeper) Attach(env *command.Env) {
	command.Of[attached](env.State).keeper = k
	k.mu.Lock()
	defer k.mu.Unlock()
	if k.history != nil {
		env.History = k.history
	}
}

// Load returns the load that is kept, or nil.
func (k *LoadKeeper) Load() command.Closer {
	if k == nil {
		return nil
	}
	k.mu.Lock()
	defer k.mu.Unlock()
	return k.load
}

// Keep takes over a load. It ends the load that was kept before, and returns the history of that one, or nil.
func (k *LoadKeeper) Keep(load command.Closer, history *check.History) (former *check.History) {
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
