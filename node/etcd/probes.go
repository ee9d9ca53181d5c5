package etcd

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"slices"
	"strings"

	"google.golang.org/grpc/status"

	kvv1 "kv/proto/kv/v1"
)

// check is a part of /livez or /readyz. The names are etcd's.
type check struct {
	name string
	run  func(context.Context) error
}

// registerProbes adds /livez and /readyz, and a path below them for each check.
func (g *gateway) registerProbes() {
	live := check{"serializable_read", g.checkLive}
	for path, checks := range map[string][]check{
		"/livez": {live},
		// A member that finds its data corrupt stops.
		"/readyz": {{"data_corruption", g.checkLive}, live, {"linearizable_read", g.checkRead}, {"non_learner", g.checkVoter}},
	} {
		g.mux.Handle("GET "+path, g.probe(checks...))
		for _, c := range checks {
			g.mux.Handle("GET "+path+"/"+c.name, g.probe(c))
		}
	}
}

// probe runs the checks that ?exclude does not name. It lists them if one fails, or with ?verbose.
func (g *gateway) probe(checks ...check) http.HandlerFunc {
	return func(w http.ResponseWriter, r *http.Request) {
		var lines strings.Builder
		failed := false
		for _, c := range checks {
			if slices.Contains(r.URL.Query()["exclude"], c.name) {
				continue
			}
			if err := c.run(r.Context()); err != nil {
				failed = true
				fmt.Fprintf(&lines, "[-]%s failed: %s\n", c.name, status.Convert(toEtcd(err)).Message())
			} else {
				fmt.Fprintf(&lines, "[+]%s ok\n", c.name)
			}
		}
		if failed {
			http.Error(w, lines.String(), http.StatusServiceUnavailable)
			return
		}
		if !r.URL.Query().Has("verbose") {
			lines.Reset()
		}
		w.Header().Set("Content-Type", "text/plain; charset=utf-8")
		fmt.Fprintf(w, "%sok\n", &lines)
	}
}

// checkLive returns why the node does not work.
func (g *gateway) checkLive(context.Context) error { return g.Live() }

// checkRead makes a linearizable read, and waits for a leader only briefly.
func (g *gateway) checkRead(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(ctx, g.ElectionTimeout)
	defer cancel()
	return g.awaitReadIndex(ctx)
}

// checkVoter fails while a member is joining. Unlike a learner of etcd, a permanent learner serves all requests.
func (g *gateway) checkVoter(ctx context.Context) error {
	s, err := g.api.call(ctx, kvv1.ClusterServer.Status, new(kvv1.StatusRequest))
	if s.GetRole() == kvv1.Role_ROLE_LEARNER && !s.GetSelf().GetStaysLearner() {
		return errors.New("not supported for learner")
	}
	return err
}
