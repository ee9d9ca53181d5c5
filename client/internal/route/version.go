package route

import (
	"context"
	"time"

	"kv/internal/mux"
	kvv1 "kv/proto/kv/v1"
	"kv/proto/kverr"
)

// The client refuses a node of a release before 0.5.0. Such a node would ignore fields that it does not know, and the
// first release has the same routes as ours but other field numbers: it would delete a key whatever its expected
// revision is. So the first request to each address is for the status, which names the release. Once is enough: an
// upgraded cluster soon cannot go back, and a node of another cluster refuses our requests.

// checkStatus returns ErrVersion if a status is that of a node before 0.5.0.
func (c *conn) checkStatus(status *kvv1.StatusResponse) error {
	if !status.GetSelf().Supports(kvv1.OldestProtocol) {
		return kverr.OldRelease("the node")
	}
	c.checked.Store(true)
	return nil
}

// check asks for the status in order to check it.
func (c *conn) check(ctx context.Context, timeout time.Duration) error {
	ctx, cancel := context.WithTimeout(mux.ForCluster(ctx, ""), timeout)
	defer cancel()
	return c.invoke(ctx, kvv1.Cluster_Status_FullMethodName, new(kvv1.StatusRequest), new(kvv1.StatusResponse))
}

// isChecked reports whether a request may be sent without a check. An anonymous client may not ask for the status.
func (r *Router) isChecked(c *conn) bool { return c.checked.Load() || r.cfg.Anonymous }
