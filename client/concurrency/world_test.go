package concurrency_test

import (
	"testing"
	"time"

	"kv/client"
	"kv/client/concurrency"
	"kv/client/internal/worldtest"
	"kv/internal/test/must"
	"kv/node"
)

// world is a worldtest.World to which the tests of this package add their methods.
type world struct{ *worldtest.World }

func newWorld(t *testing.T, nodes int, tune func(*node.Config), etcd bool) *world {
	return &world{worldtest.New(t, nodes, tune, etcd)}
}

func onBothAPIs(t *testing.T, nodes int, tune func(*node.Config), test func(t *testing.T, w *world)) {
	worldtest.OnBothAPIs(t, nodes, tune, func(t *testing.T, w *worldtest.World) { test(t, &world{w}) })
}

func onKVAPI(t *testing.T, test func(t *testing.T, w *world)) {
	worldtest.OnKVAPI(t, func(t *testing.T, w *worldtest.World) { test(t, &world{w}) })
}

// session starts a session that outlasts any test.
func (w *world) session(c *client.Client) *concurrency.Session {
	s := must.Get(concurrency.NewSession(w.T.Context(), c, time.Hour))
	w.T.Cleanup(func() { s.Close(w.T.Context()) })
	return s
}
