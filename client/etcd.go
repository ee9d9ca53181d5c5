package client

import (
	"context"

	"kv/client/internal/etcd"
)

// WithEtcd lets the client use an etcd cluster, 3.4 to 3.7, if that is what answers at its addresses. There it logs in
// as user, unless that is "". A kv cluster knows its users by their certificates, so there the client uses neither
// the name nor the password, and makes no further request.
//
// etcd has no request IDs, so a write is never sent again once it may have been executed. A call without a
// counterpart fails with ErrUnsupported. Figures that etcd does not report are 0. docs/use/etcd.md has the details.
func WithEtcd(user, password string) Option {
	return func(c *config) { c.Etcd = etcd.New(user, password, c.Etcd) }
}

// IsEtcd reports whether the cluster is etcd; see WithEtcd. If the client has not reached it yet, it tries once, and
// reports false unless etcd answers.
func (c *Client) IsEtcd(ctx context.Context) bool { return c.router.IsEtcd(ctx) }
