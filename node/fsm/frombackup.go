package fsm

import (
	"fmt"
	"iter"

	kvv1 "kv/proto/kv/v1"
)

// FromBackup returns the first state of a new cluster with the contents of a full backup, as if the log entry with index
// and term 1 had made it. It has no members and no history, its revision has jumped (see jump), and each lease has its whole
// time to live. Errors: those of parts, and ErrCorruptSnapshot for a state that is not possible.
//
// The cluster version must be at least 3. The keys lose the part of their stamps that it does not record.
func FromBackup(
	cluster *kvv1.SetClusterCommand, head *kvv1.BackupHead, parts iter.Seq2[*kvv1.BackupPart, error],
) (*Machine, error) {
	if head.GetRevision() > MaxJump {
		return nil, fmt.Errorf("%w: revision %d is too high to continue above it", ErrCorruptSnapshot, head.GetRevision())
	}
	l, revision := &loader{in: new(recordReader), state: newState()}, head.GetRevision()+kvv1.RevisionGap
	format, version := (&summary{version: cluster.GetVersion()}).snapshotFormat()
	if err := l.head(&kvv1.SnapshotState{
		Format: format, ClusterVersion: version,
		ClusterId: cluster.GetId(), ClusterName: cluster.GetName(), AppliedIndex: 1, AppliedTerm: 1,
		Revision: revision, OldestRevision: revision, LastLease: revision,
		QuotaBytes: head.GetQuotaBytes(), HistoryLimits: head.GetHistoryLimits(),
	}); err != nil {
		return nil, err
	}
	for part, err := range parts {
		if err == nil {
			err = l.backupPart(part, head.GetRevision())
		}
		if err != nil {
			return nil, err
		}
	}
	if err := l.trailer(&kvv1.SnapshotTrailer{Records: l.in.records - 1}); err != nil {
		return nil, err
	}
	m := New(Options{})
	m.state, m.index, m.term = l.state, l.index, l.term
	m.publish()
	return m, nil
}

// backupPart adds a part of a backup that was made at a revision.
func (l *loader) backupPart(part *kvv1.BackupPart, revision uint64) error {
	l.in.records++                                                                    // errors name the part
	if err := kvv1.CheckKnown(&kvv1.BackupPart{Users: part.GetUsers()}); err != nil { // a snapshot would keep an unknown field
		return l.in.corrupt("%v", err)
	}
	for _, u := range part.GetUsers() {
		if err := l.user(u); err != nil {
			return err
		}
	}
	for _, b := range part.GetLeases() {
		l.state.leases.lastGrant++
		lease := &kvv1.SnapshotLease{Lease: b.GetLease(), TtlMs: b.GetTtlMs(), Ephemeral: b.GetEphemeral(), Owner: b.GetOwner(), Grant: l.state.leases.lastGrant}
		if err := l.lease(lease); err != nil {
			return err
		}
	}
	for _, kv := range part.GetKvs() {
		if kv.GetModRevision() > revision {
			return l.in.corrupt("key %q is newer than the backup", kv.GetKey())
		}
		it := ItemOf(kv)
		it.stamp = it.upTo(l.state.version)
		if err := l.item(it); err != nil {
			return err
		}
	}
	return nil
}
