package route

import (
	"context"

	"kv/internal/mux"
)

// IsEtcd reports whether the cluster is etcd. It asks the seeds once if none has answered yet.
func (r *Router) IsEtcd(ctx context.Context) bool {
	if r.cfg.Etcd != nil && !r.askOnce(ctx) && r.lookupProblem() != nil {
		r.Resolve(ctx)
		r.askOnce(ctx)
	}
	return r.cfg.Etcd.HasCluster(r.members.clusterID())
}

// askOnce asks the seeds unless the cluster is known, and reports whether it is known then.
func (r *Router) askOnce(ctx context.Context) bool {
	if r.members.clusterID() != "" {
		return true
	}
	if i := r.identification(); i != nil {
		select {
		case <-i.done:
		case <-ctx.Done():
		}
	}
	return r.members.clusterID() != ""
}

// calls returns what sends a call over a connection. etcd has no stream for calls.
func (r *Router) calls(c *conn, call *mux.Call) *mux.Conn {
	switch {
	case r.cfg.Etcd.Has(c.address):
		return mux.New(c.grpc, true)
	case call.Renews():
		return c.renewals
	}
	return c.mux
}
