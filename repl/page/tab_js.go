package page

import (
	"context"
	"net/http"

	"kv/repl/command"
	"kv/repl/session"
)

// Handler answers the requests of a page that runs in the same browser tab as its session. Nobody else can reach it, so
// it asks for no token.
func Handler(env *command.Env) http.Handler {
	s := serverOf(env)
	s.mu.Lock()
	defer s.mu.Unlock()
	s.env, s.jobs = env, make(map[uint64]*job)
	return s.queries()
}

// CountChanges returns a context for a request to the Handler. add gets 1 for each command of the request that may
// change something, and -1 if such a command turns out to have changed nothing.
func CountChanges(ctx context.Context, add func(difference int)) context.Context {
	return session.CountChanges(ctx, add)
}
