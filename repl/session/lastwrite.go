package session

import (
	"sync/atomic"
	"time"

	"kv/internal/wait"
	"kv/repl/command"
)

// Write is a command that has written a key.
type Write struct {
	Command      string // its name
	Began, Ended time.Time
	// Held: a playground held messages during the write, as in slow motion. So its time says nothing about the cluster.
	Held bool
}

// lastWrite is the last put or delete of a session, so that `why` can speak of a slow one.
type lastWrite struct{ atomic.Pointer[Write] }

// ForgetLastWrite drops the last write of a session.
func ForgetLastWrite(env *command.Env) { command.Of[lastWrite](env.State).Store(nil) }

// BeginWrite is called before a command runs. It returns a function that records that the command has just succeeded.
// Other commands than put and delete are ignored: those that write also wait for a person, a file or a lock.
func BeginWrite(env *command.Env, name string, began time.Time) (succeeded func()) {
	if name != "put" && name != "delete" {
		return func() {}
	}
	var held bool
	var holdChanged <-chan struct{}
	if env.Playground != nil {
		held, holdChanged = env.Playground.Network().Clock().State()
	}
	return func() {
		held = held || wait.IsClosed(holdChanged)
		command.Of[lastWrite](env.State).Store(&Write{Command: name, Began: began, Ended: time.Now(), Held: held})
	}
}

// LastWrite returns the last write of a session, nil for none.
func LastWrite(env *command.Env) *Write { return command.Of[lastWrite](env.State).Load() }
