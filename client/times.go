package client

import (
	"context"
	"time"

	"kv/client/internal/route"
	kvv1 "kv/proto/kv/v1"
)

// RevisionAt returns the revision that the store had at a time. If the changes around that time are compacted, it may
// return an earlier revision. Then a read at that revision fails with ErrCompacted unless its keys were still the same.
//
// Errors: ErrCompacted for a time before the recorded history; ErrInvalid for a time in the future, and for one that
// could mean several revisions; ErrUpgrading below cluster version 5; ErrUnsupported on etcd; and those of an
// unavailable cluster.
func (c *Client) RevisionAt(ctx context.Context, t time.Time) (uint64, error) {
	sinceEpoch := t.Sub(time.Unix(0, 0)) // unlike UnixNano, it does not wrap around for a far year
	return c.revisionAt(ctx, &kvv1.RevisionAtRequest{When: &kvv1.RevisionAtRequest_Time{Time: int64(sinceEpoch)}})
}

// RevisionAgo is RevisionAt for the time that lies d before now, by the leader's clock.
func (c *Client) RevisionAgo(ctx context.Context, d time.Duration) (uint64, error) {
	return c.revisionAt(ctx, &kvv1.RevisionAtRequest{When: &kvv1.RevisionAtRequest_Ago{Ago: int64(d)}})
}

func (c *Client) revisionAt(ctx context.Context, req *kvv1.RevisionAtRequest) (uint64, error) {
	resp, err := c.router.Invoke[kvv1.RevisionAtResponse](ctx, route.Options{}, kvv1.KV_RevisionAt_FullMethodName, req)
	return resp.GetRevision(), err
}
