package backup

import (
	"context"
	"errors"
	"time"

	"kv/client"
	kvv1 "kv/proto/kv/v1"
)

// cannotAdvance are the errors of a cluster that takes the keys of a backup, but cannot continue above its revision:
// its version is too low, the caller is not an admin, the revision is too high, or it is etcd.
var cannotAdvance = []error{client.ErrUpgrading, client.ErrPermissionDenied, client.ErrInvalid, client.ErrUnsupported}

// errInUse is why a cluster that could advance has not.
var errInUse = errors.New("the cluster has had keys before")

// withClock returns the revision to give to client.AdvanceRevision for the last known revision of the old cluster, so
// that a later restore continues above an earlier one. The log entry has only the result, so all members agree on it.
func withClock(known uint64) uint64 { return known + kvv1.ClockJump(known, time.Now()) }

// advance makes a cluster that never had a key continue far above the revision of the backup, which the clients of the
// old cluster may know. Any other cluster keeps its revisions. If that may mislead those clients, advance says so. The
// cluster then resumes no watch from before its history, provided that the caller is an admin.
func (p *Plan) advance(ctx context.Context, st *patient, r *Result) error {
	c, ok := st.store.(fullStore)
	if !ok || !p.reusesRevisions(p.Present.Revision) {
		return nil
	}
	why := errInUse
	done, err := st.repeat(ctx, unsteady, func(ctx context.Context) error {
		h, err := c.AdvanceRevision(ctx, withClock(p.Backup.Revision))
		if err == nil {
			r.Header = h
		}
		return err
	})
	done()
	if err != nil && !isOneOf(err, cannotAdvance) {
		return notDone(err)
	}
	if err != nil && p.Present.Revision == emptyRevision {
		why = err
	}
	if p.reusesRevisions(r.Revision) {
		r.NotAdvanced = why
	}
	return nil
}

// reusesRevisions reports whether the cluster, at a revision, may give its changes numbers that the cluster of the backup
// has used. That one went on after the backup. But a range from another cluster is a copy rather than its succession.
func (p *Plan) reusesRevisions(revision uint64) bool {
	b := p.Backup
	succeeds := b.ClusterID != p.Present.ClusterID && p.Keys == client.Range{} && b.Revision > emptyRevision
	return revision < b.Revision || (succeeds && revision-b.Revision < kvv1.RevisionGap)
}
