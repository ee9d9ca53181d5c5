package backup

import (
	"context"
	"errors"
	"iter"

	"kv/client"
	kvv1 "kv/proto/kv/v1"
)

// fullAttempts bounds how often a full backup begins.
const fullAttempts = 3

// scanFull reads the limits, users and leases of one log index, and begins to read the keys of that index.
//
// It learns the expiries first. So a lease of that index whose expiry is not known has just been granted.
func scanFull(
	ctx context.Context, st Store, o Options, leases *expiries,
) (h client.Header, state *kvv1.BackupPart, keys iter.Seq2[client.KeyValue, error], err error) {
	c, ok := st.(clientStore)
	switch {
	case !ok:
		return h, nil, nil, client.ErrInvalid.Withf("a full backup needs the Store of a client")
	case o.Keys != client.Range{} || o.Revision != 0 || o.Stale:
		return h, nil, nil, client.ErrInvalid.Withf("a full backup has all keys as they are now: it takes no range, revision or stale read")
	}
	p := newPatient(st)
	for range fullAttempts {
		var done func()
		done, err = p.repeat(ctx, unsteady, func(ctx context.Context) (err error) {
			if err := leases.list(ctx); err != nil {
				return err
			}
			h, state, err = c.BackupState(ctx, client.At(o.At))
			return err
		})
		done()
		if err == nil {
			_, keys, err = p.scan(ctx, client.Range{}, Read{Revision: h.Revision, At: o.At}, true)
		}
		if !errors.Is(err, client.ErrCompacted) { // between the two calls
			break
		}
	}
	return h, state, keys, err
}
