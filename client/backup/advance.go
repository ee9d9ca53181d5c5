package backup

import (
	"context"

	"kv/client"
)

// cannotAdvance are the errors of a cluster that takes the keys of a backup, but cannot continue above its revision:
// its version is too low, the caller is not an admin, the revision is too high, or it is etcd.
var cannotAdvance = []error{client.ErrUpgrading, client.ErrPermissionDenied, client.ErrInvalid, client.ErrUnsupported}

// advance makes a cluster that never had a key continue far above the revision of the backup, which the clients of the
// old cluster may know. It leaves any other cluster as it is.
func (p *Plan) advance(ctx context.Context, st *patient, r *Result) error {
	c, ok := st.store.(fullStore)
	if !ok || p.Present.Revision >= p.Backup.Revision {
		return nil
	}
	done, err := st.repeat(ctx, unsteady, func(ctx context.Context) error {
		h, err := c.AdvanceRevision(ctx, p.Backup.Revision)
		if err == nil {
			r.Header = h
		}
		return err
	})
	done()
	switch {
	case err == nil:
	case !isOneOf(err, cannotAdvance):
		return notDone(err)
	case p.Present.Revision == emptyRevision:
		r.NotAdvanced = err
	}
	return nil
}
