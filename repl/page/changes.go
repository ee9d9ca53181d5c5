package page

import (
	"context"
	"errors"
	"time"

	"kv/client"
	"kv/repl/keyspace"
)

// mostNamed is how many of the keys that a revision has put are named, and how many of those that it has deleted.
const mostNamed = 50

// folderRevision is what one revision has changed in a folder.
type folderRevision struct {
	Revision uint64    `json:"revision"`
	At       string    `json:"modified_at,omitempty"` // RFC 3339, since millis are too coarse to lead back to a version
	By       string    `json:"modified_by,omitempty"`
	Put      namedKeys `json:"put"`
	Deleted  namedKeys `json:"deleted"`
	Partial  bool      `json:"partial,omitempty"` // see client.RangeHistory.IsPartial
}

// namedKeys counts keys, and names the first of them.
type namedKeys struct {
	Count int      `json:"count"`
	First [][]byte `json:"first,omitempty"`
}

func (r *folderRevision) add(c client.Change) {
	r.Revision, r.By = c.KV.ModRevision, c.KV.ModifiedBy
	if !c.KV.ModifiedAt.IsZero() {
		r.At = c.KV.ModifiedAt.Format(time.RFC3339Nano)
	}
	keys := &r.Put
	if c.Deleted {
		keys = &r.Deleted
	}
	keys.Count++
	if keys.Count <= mostNamed {
		keys.First = append(keys.First, []byte(c.KV.Key))
	}
}

// sendChanges sends a head, and then the newest revisions of a prefix. It does not run `history -prefix`, whose lines
// have every key with its value.
func sendChanges(ctx context.Context, c *client.Client, q query, send func(any) error) error {
	keys := client.Prefix(string(q.Word))
	found, err := c.RangeHistory(ctx, keys, client.Limit(q.Limit), client.KeysOnly(), client.WithGaps())
	if errors.Is(err, client.ErrUnsupported) || errors.Is(err, client.ErrUpgrading) {
		return send(headLine{listHead{Unsupported: true}})
	}
	if err != nil {
		return err
	}
	defer found.Close()
	head := listHead{Compacted: found.Compacted}
	if len(found.Losses) > 0 {
		head.Losses = "Older changes are lost " + keyspace.DescribeLosses(found.Losses) + "."
	}
	if err := send(headLine{head}); err != nil {
		return err
	}
	var r folderRevision
	for change, err := range found.All() {
		if err != nil {
			return err
		}
		if r.Revision != 0 && r.Revision != change.KV.ModRevision {
			if err := send(r); err != nil {
				return err
			}
			r = folderRevision{}
		}
		r.add(change)
		r.Partial = found.IsPartial(r.Revision)
	}
	if r.Revision == 0 {
		return nil
	}
	return send(r)
}
