package repl

import (
	"context"

	"kv/client"
	"kv/repl/command"
	"kv/repl/condition"
	"kv/repl/lessons/fresh"
	"kv/repl/script"
)

// Switch moves a session to another cluster, and returns the health of that cluster as the prompt would show it. It
// ends what the session has left running, such as a page. If the cluster does not answer, nothing changes, and the
// errors are those of client.Health. The caller closes the clients.
func Switch(ctx context.Context, s *script.Session, to script.Connection) (client.Health, error) {
	h, _, err := new(condition.Lookout).Health(ctx, &command.Env{Client: to.Client})
	if err != nil {
		return h, err
	}
	s.Env.State.Close()
	s.Connect(to)
	fresh.Forget(s.Env)
	return h, nil
}
