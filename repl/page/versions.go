package page

import (
	"context"
	"time"

	"kv/client"
	"kv/repl/command"
	"kv/repl/print"
)

// keyVersion is what one revision has done to a key.
type keyVersion struct {
	Revision uint64      `json:"revision"`
	At       time.Time   `json:"modified_at,omitzero"`
	By       string      `json:"modified_by,omitempty"`
	Value    print.Bytes `json:"value"`
	Deleted  bool        `json:"deleted,omitempty"`
	HasLease bool        `json:"has_lease,omitempty"`
}

// sendVersions sends a head, and then the newest versions of a key. It does not run `history`, which always begins with
// the present version.
func sendVersions(ctx context.Context, c *client.Client, q query, send func(any) error) error {
	key, options := string(q.Word), q.source()
	if q.Through == 0 {
		options = append(options, client.Limit(q.Limit))
	}
	history, err := c.History(ctx, key, options...)
	if err != nil {
		return err
	}
	head := listHead{Argument: command.PasteArgument(key), KeptFrom: history.Revision + 1}
	var versions []keyVersion
	for change, err := range history.All() {
		if err != nil {
			return err
		}
		kv := change.KV
		head.Newest, head.KeptFrom = max(head.Newest, kv.ModRevision), kv.ModRevision
		if q.Through == 0 || kv.ModRevision <= q.Through {
			versions = append(versions, keyVersion{
				Revision: kv.ModRevision, At: kv.ModifiedAt, By: kv.ModifiedBy,
				Value: kv.Value, Deleted: change.Deleted, HasLease: kv.Lease != 0,
			})
		}
		if len(versions) == q.Limit { // the key may have older versions
			head.KeptFrom = lastErased(ctx, c, q)
			break
		}
	}
	if err := send(headLine{head}); err != nil {
		return err
	}
	for _, version := range versions {
		if err := send(version); err != nil {
			return err
		}
	}
	return nil
}

// lastErased returns the revision of the last erased change of a key. The value that this change has written may still
// be kept, but no older value is. It returns 0 if the cluster tells of no erasure, as etcd never does.
func lastErased(ctx context.Context, c *client.Client, q query) (revision uint64) {
	only := client.Range{From: string(q.Word), To: string(q.Word) + "\x00"}
	options := append(q.source(), client.AtRevision(1), client.WithGaps()) // all losses, and no change
	found, err := c.RangeHistory(ctx, only, options...)
	if err != nil {
		return 0
	}
	defer found.Close()
	for _, loss := range found.Losses {
		if loss.IsErased {
			revision = max(revision, loss.Revision)
		}
	}
	return revision
}
