package kvtest

import (
	"maps"
	"sync"

	"kv/repl/script"
)

// variables are the shell's variables between the calls of Run. They are safe for concurrent use.
type variables struct {
	mu     sync.Mutex
	values map[string]script.Variable // guarded by mu
}

// lend copies the variables to a session. merge takes over only what the session has changed, so that a call does not
// undo the changes of a concurrent call.
func (v *variables) lend(session *script.Session) (merge func()) {
	v.mu.Lock()
	lent := maps.Clone(v.values)
	v.mu.Unlock()
	for name, value := range lent {
		_ = session.Assign(name, value) // another session has accepted the name
	}
	return func() {
		v.mu.Lock()
		defer v.mu.Unlock()
		if v.values == nil {
			v.values = make(map[string]script.Variable)
		}
		for name, value := range session.Export() {
			before, wasLent := lent[name]
			if !wasLent || value != before {
				v.values[name] = value
			}
		}
	}
}
