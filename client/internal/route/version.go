package route

import (
	"context"
	"time"

	"kv/internal/mux"
	kvv1 "kv/proto/kv/v1"
	"kv/proto/kverr"
)

// The client refuses a node below kvv1.OldestProtocol. Such a node would ignore fields that it does not know. The first
// release even has the same routes as ours but other field numbers: it would delete a key whatever its expected
// revision is. It cannot refuse our requests itself, and identify.go does not wait for every address. So the first
// request to each address is for the status, which names the release. Once is enough: an upgraded cluster soon cannot
// go back, and a node of another cluster refuses our requests.

// checkStatus returns ErrVersion if a status is that of a node that is too old.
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
