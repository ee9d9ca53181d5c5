package client

import (
	"cmp"

	"kv/client/internal/route"
	kvv1 "kv/proto/kv/v1"
)

// Replacement describes a cluster that has taken the place of a client's own; see WithReconnect.
type Replacement struct {
	// OldID is the ID of the client's cluster, and NewID that of the cluster which answers now.
	OldID, NewID string
	// OldRevision is the highest revision that the client has seen. NewRevision is that of the new cluster, and is
	// always higher. The new cluster may still lack writes that the old one has confirmed.
	OldRevision, NewRevision uint64
}

// ErrReconnecting is the cause of an ErrClusterMismatch that may be temporary: the client has the option WithReconnect,
// and the function of that option has not declined the new cluster.
var ErrReconnecting = route.ErrReconnecting

// WithReconnect lets the client move to the cluster that a restore or kv recover has made of its own. Without it, all
// calls then fail with ErrClusterMismatch.
//
// The client calls accept, on a goroutine of its own, if all of this has been true for 3 s, or for 30 s if some
// addresses are silent:
//
//   - No known address answers for the old cluster, and only one other cluster answers.
//   - That cluster has a leader, and passes the same check of certificates.
//   - Its revision has jumped above all that the client has seen. That of a node which was bootstrapped by mistake has
//     not.
//
// If accept returns true, later calls go to the new cluster, and mirrors and registrations begin again there. Calls in
// progress, watches and sessions end with an error. The client never moves to a cluster that it has left or declined.
// A clone decides for itself.
func WithReconnect(accept func(Replacement) bool) Option {
	return func(c *config) {
		c.Reconnect = nil
		if accept != nil {
			c.Reconnect = func(r route.Replacement) bool { return accept(Replacement(r)) }
		}
	}
}

// bindConditions makes those conditions false in req, the request for t, that are for another cluster than the
// client's. If any condition names a cluster, it sets o.Cluster, because the client may move before it sends req.
func (c *Client) bindConditions(t Txn, req *kvv1.TxnRequest, o *route.Options) {
	for i, condition := range t.If {
		if condition.ClusterID == "" {
			continue
		}
		o.Cluster = cmp.Or(o.Cluster, c.router.ClusterID(), condition.ClusterID)
		if condition.ClusterID != o.Cluster {
			never := Compare{Key: condition.Key, Range: condition.Range, Field: FieldVersion, Relation: Less}
			req.Compare[i] = never.proto()
		}
	}
	bindNested := func(ops []Op, requests []*kvv1.RequestOp) {
		for i := range ops {
			if ops[i].Kind == KindTxn {
				c.bindConditions(ops[i].Txn, requests[i].GetTxn(), o)
			}
		}
	}
	bindNested(t.Then, req.GetSuccess())
	bindNested(t.Else, req.GetFailure())
}
