package storage

import (
	"cmp"
	"errors"
	"fmt"
	"math"

	"github.com/hashicorp/raft"
)

// Reconcile removes the log if the newest snapshot replaces it: it was installed, and does not end
// with an entry of the log. It refuses a log that does not reach back
// to the snapshot, and a damaged snapshot whose entries are not in the log: right after an
// installation the log is empty, and the member would start with less than it has confirmed.
func (s *Stores) Reconcile() error {
	if err := cmp.Or(s.checkGap(), s.checkUnreadableSnapshot()); err != nil {
		return err
	}
	if replaced, err := s.snapshotReplacesLog(); !replaced {
		return err
	}
	if err := s.Log.DeleteRange(0, math.MaxUint64); err != nil {
		return fmt.Errorf("delete log entries that the snapshot replaces: %w", err)
	}
	return nil
}

// checkGap returns ErrCorrupt if the log does not reach back to the newest snapshot.
func (s *Stores) checkGap() error {
	snapshot, _ := s.Snapshots.Newest()
	first, err := s.Log.FirstIndex()
	if err != nil {
		return fmt.Errorf("read log: %w", err)
	}
	if first > snapshot.Index+1 {
		return fmt.Errorf("%w: log entries are missing: %s begins at index %d, but %s has only the entries up to %d",
			ErrCorrupt, s.Log.disk.path(""), first, s.Snapshots.disk.path(""), snapshot.Index)
	}
	return nil
}

// checkUnreadableSnapshot returns ErrCorrupt if a snapshot without a valid description has entries that nothing else
// has.
func (s *Stores) checkUnreadableSnapshot() error {
	snapshot, _ := s.Snapshots.Newest()
	last, err := s.Log.LastIndex()
	if err != nil {
		return fmt.Errorf("read log: %w", err)
	}
	if damaged := s.Snapshots.unreadable; damaged.index > max(last, snapshot.Index) {
		const text = "%w: the snapshot %s has the entries up to %d, which the log cannot replace"
		return fmt.Errorf(text, damaged.err, s.Snapshots.disk.path(damaged.name), damaged.index)
	}
	return nil
}

// snapshotReplacesLog reports whether the log has entries, but neither has the last entry of the newest snapshot nor
// begins after it.
func (s *Stores) snapshotReplacesLog() (bool, error) {
	snapshot, _ := s.Snapshots.Newest()
	first, err := s.Log.FirstIndex()
	if err != nil || first == 0 || first > snapshot.Index {
		return false, err
	}
	var entry raft.Log
	switch err := s.Log.GetLog(snapshot.Index, &entry); {
	case errors.Is(err, raft.ErrLogNotFound):
		return true, nil
	case err != nil:
		return false, fmt.Errorf("read log: %w", err)
	}
	return entry.Term != snapshot.Term, nil
}
