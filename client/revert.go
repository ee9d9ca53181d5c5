package client

import (
	"context"
	"errors"

	"kv/client/internal/queuekey"
	"kv/client/internal/route"
	kvv1 "kv/proto/kv/v1"
	"kv/proto/kverr"
)

// RevertResult is the result of Revert.
type RevertResult struct {
	Header
	// KV is the key as it is now; nil if it does not exist.
	KV *KeyValue
}

// Revert gives a key the value and the lease that it had at a revision. If the key did not exist then, Revert deletes
// it. It takes each revision that History yields for the key, although the oldest of those may be compacted.
//
// Errors: ErrLeaseNotFound if that lease has ended, ErrInvalid for the key of a lock or an election, ErrCompacted,
// ErrFutureRevision, and those of Put.
func (c *Client) Revert(ctx context.Context, key string, revision uint64) (RevertResult, error) {
	if revision == 0 {
		return RevertResult{}, ErrInvalid.Withf("the revision must not be 0")
	}
	then, err := c.versionAt(ctx, key, revision)
	if err != nil {
		return RevertResult{}, err
	}
	now, err := c.Get(ctx, key)
	switch {
	case err != nil:
		return RevertResult{}, err
	case isQueued(then) || isQueued(now.KV):
		const text = "%.100q belongs to a lock or an election, and a revert would block it or take it from its holder"
		return RevertResult{}, ErrInvalid.Withf(text, key)
	case then != nil && then.Lease != 0: // the request to revert would drop the lease
		return c.putAgain(ctx, *then, now.KV)
	}
	id := new(kvv1.RequestID)
	resp, err := invoke[kvv1.RevertResponse](ctx, c, route.Options{Kind: route.Write, ID: id},
		kvv1.KV_Revert_FullMethodName, &kvv1.RevertRequest{Key: []byte(key), Revision: revision, RequestId: id})
	if errors.Is(err, ErrCompacted) && then != nil {
		return c.putAgain(ctx, *then, now.KV)
	}
	return RevertResult{headerOf(resp.GetHeader()), maybeKeyValue(resp.GetKv())}, err
}

func isQueued(kv *KeyValue) bool {
	if kv == nil {
		return false
	}
	_, ok := queuekey.Parse(kv.Key, kv.Value, uint64(kv.Lease))
	return ok
}

// versionAt returns a key as it was at a revision, or nil. If the revision is compacted, the store still has the state
// right before its history, and the key there may be the version that the revision wrote.
//
// A version from an earlier revision does not count, even if the store knows of no later one. For example, a backup has
// a key from revision 5, revision 9 overwrites the key, and then `kv init -from` makes a cluster of that backup.
func (c *Client) versionAt(ctx context.Context, key string, revision uint64) (*KeyValue, error) {
	kept, refusal := c.Get(ctx, key, AtRevision(revision))
	if !errors.Is(refusal, ErrCompacted) {
		return kept.KV, refusal
	}
	err := refusal
	for at := revision; errors.Is(err, ErrCompacted) && kverr.From(err).Revision > at+1; { // compactions may go on
		at = kverr.From(err).Revision - 1
		kept, err = c.Get(ctx, key, AtRevision(at))
	}
	if err == nil && (kept.KV == nil || kept.KV.ModRevision != revision) {
		return nil, refusal
	}
	return kept.KV, err
}

// putAgain writes an old version of a key over the present one, which may be nil. If the key still has the old lease,
// the caller need not own that lease.
func (c *Client) putAgain(ctx context.Context, old KeyValue, now *KeyValue) (RevertResult, error) {
	t := Txn{Then: []Op{OpPut(old.Key, old.Value, WithLease(old.Lease)), OpGet(old.Key)}}
	if old.Lease != 0 && now != nil && now.Lease == old.Lease {
		t.If = []Compare{{Key: old.Key, Field: FieldLease, Relation: Equal, Number: uint64(old.Lease)}}
		t.Then[0] = OpPut(old.Key, old.Value, KeepLease())
	}
	r, err := c.Txn(ctx, t)
	switch {
	case errors.Is(err, ErrLeaseNotFound):
		const text = "that version of the key had lease %d, which has ended"
		return RevertResult{}, ErrLeaseNotFound.Withf(text, old.Lease)
	case err != nil:
		return RevertResult{}, err
	case !r.Succeeded:
		return c.putAgain(ctx, old, nil)
	}
	return RevertResult{r.Header, r.Results[1].KV}, nil
}
