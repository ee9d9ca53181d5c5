package session

import (
	"time"

	"kv/internal/wait"
	"kv/repl/command"
)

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
		if held || wait.IsClosed(holdChanged) {
			held = len(env.Playground.Voters()) > 1 // an only voter waits for no message
		}
		env.State.LastWrite.Store(&command.Write{Command: name, Began: began, Ended: time.Now(), Held: held})
	}
}
