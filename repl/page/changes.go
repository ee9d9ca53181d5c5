package page

import (
	"context"
	"errors"
	"slices"
	"time"

	"kv/client"
	"kv/client/backup"
	"kv/internal/words"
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
	// These three are the fields of client.Scope.
	Outside uint64 `json:"outside,omitempty"`
	Denied  bool   `json:"denied,omitempty"`
	Lost    bool   `json:"lost,omitempty"`
	// LeaseEnded: each of its changes in the folder is a deletion by the end of a lease.
	LeaseEnded bool `json:"lease_ended,omitempty"`
	// Lock: it has only changed the key of a lock or an election.
	Lock bool `json:"lock,omitempty"`
}

// namedKeys counts keys, and names the first of them.
type namedKeys struct {
	Count int      `json:"count"`
	First [][]byte `json:"first,omitempty"`
}

func (r *folderRevision) add(c client.Change) {
	isFirst := r.Revision == 0
	r.LeaseEnded = c.LeaseEnded && (isFirst || r.LeaseEnded)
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

// endsWithLease matches the keys of locks and elections, which are named after their leases, and some others.
var endsWithLease = words.Regexp(`/[0-9a-f]+(-[0-9]+)?$`)

// isOfLock reports whether `undo` would refuse a revision because its only key belongs to a lock or an election. A
// deletion does not tell the lease that its key had, so the plan of the undo decides, which takes a request.
func (r *folderRevision) isOfLock(ctx context.Context, c *client.Client) bool {
	keys := slices.Concat(r.Put.First, r.Deleted.First)
	if len(keys) != 1 || r.Outside > 0 || r.Denied || r.LeaseEnded || !endsWithLease().Match(keys[0]) {
		return false
	}
	plan, err := backup.NewUndoPlan(ctx, c, r.Revision, nil)
	if err == nil {
		_ = plan.Close() // the plan has changed nothing
	}
	return errors.Is(err, backup.ErrNothingToUndo)
}

// readHistory reads the changes of a prefix, without values. If the user may read only parts of the prefix, it reads
// the first part, and returns the prefixes of all parts.
func readHistory(
	ctx context.Context, c *client.Client, prefix string, options ...client.ReadOption,
) (_ *client.RangeHistory, readable []string, _ error) {
	options = append(options, client.KeysOnly(), client.WithGaps())
	found, err := c.RangeHistory(ctx, client.Prefix(prefix), options...)
	if errors.Is(err, client.ErrPermissionDenied) {
		readable = keyspace.Readable(ctx, c, client.Prefix(prefix))
	}
	if len(readable) > 0 {
		found, err = c.RangeHistory(ctx, client.Prefix(readable[0]), options...)
	}
	return found, readable, err
}

// sendChanges sends a head, and then the newest revisions of a prefix. It does not run `history -prefix`, whose lines
// have every key with its value.
func sendChanges(ctx context.Context, c *client.Client, q query, send func(any) error) error {
	var head listHead
	found, readable, err := readHistory(ctx, c, string(q.Word),
		client.Limit(q.Limit), client.AtRevision(q.Through), client.WithScopes())
	for _, prefix := range readable {
		head.Readable = append(head.Readable, []byte(prefix))
	}
	if errors.Is(err, client.ErrUnsupported) || errors.Is(err, client.ErrUpgrading) {
		return send(headLine{listHead{Unsupported: true}})
	}
	if err != nil {
		return err
	}
	defer found.Close()
	head.Compacted, head.BeginsAtGrant = found.Compacted, found.BeginsAtGrant
	if len(found.Losses) > 0 {
		head.Losses = "Older changes are lost " + keyspace.DescribeLosses(found.Losses) + "."
	}
	if err := send(headLine{head}); err != nil {
		return err
	}
	var r folderRevision
	sendRevision := func() error {
		r.Lock = r.isOfLock(ctx, c)
		return send(r)
	}
	for change, err := range found.All() {
		if err != nil {
			return err
		}
		if r.Revision != 0 && r.Revision != change.KV.ModRevision {
			if err := sendRevision(); err != nil {
				return err
			}
			r = folderRevision{}
		}
		r.add(change)
		r.Partial = found.IsPartial(r.Revision)
		scope := found.Scope(r.Revision)
		r.Outside, r.Denied, r.Lost = scope.KeysOutside, scope.Denied, scope.Lost
	}
	if r.Revision == 0 {
		return nil
	}
	return sendRevision()
}
