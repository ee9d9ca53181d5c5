package page

import (
	"net/http"

	"kv/repl/command"
)

// Handler answers the requests of a page that runs in the same browser tab as its session. Nobody else can reach it, so
// it asks for no token.
func Handler(env *command.Env) http.Handler {
	s := command.Of[server](env.State)
	s.mu.Lock()
	defer s.mu.Unlock()
	s.env, s.jobs = env, make(map[uint64]*job)
	return s.queries()
}
