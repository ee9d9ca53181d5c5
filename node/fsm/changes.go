package fsm

import (
	"iter"
	"slices"
)

// This file reads the past of a range or of a revision, from the history and the archive. Each answer is complete, or
// it is ErrCompacted. archive.go has the argument.

// CompactedError is ErrCompacted for a range, and says how far back that range can be read.
type CompactedError struct {
	// Oldest is the first revision from which the reader gets all changes of the range, with their old versions.
	Oldest uint64
	// Since is the first time at which the range can be read, as Unix time in nanoseconds; 0 if none is recorded.
	Since int64
	// Cause is the loss that keeps the range from reaching further back. It is nil if no key reaches further back.
	Cause *Loss
	// IsHidden says that the revision before Oldest is the reader's horizon. IsGrant says that it is the revision of
	// the reader's grant, and that an admin can read further back.
	IsHidden, IsGrant bool
}

func (*CompactedError) Error() string { return ErrCompacted.Error() }
func (*CompactedError) Unwrap() error { return ErrCompacted }

// Compacted returns the error for a read of a range before its reach. user is that of ViewFor.
func (m *Machine) Compacted(user uint64, r Range) *CompactedError {
	s := m.head.Load()
	return s.refusal(s.horizonOf(user), r)
}

func (s *summary) refusal(h horizon, r Range) *CompactedError {
	oldest, first := s.oldestOf(r), h.of(r)
	if s.isBoundByGrant(h, r) {
		return &CompactedError{Oldest: first + 1, IsHidden: true, IsGrant: true}
	}
	if first >= max(oldest, 2) {
		return &CompactedError{Oldest: first + 1, Since: s.firstMoment(first).Time, IsHidden: true}
	}
	err := &CompactedError{Oldest: oldest, Since: s.firstMoment(oldest - 1).Time}
	if oldest > s.archiveStart() {
		err.Cause = &s.lossesAfter(r, oldest-2)[0]
	}
	return err
}

// readableIn is readable for one range, which the archive may let reach further back, and a horizon less far.
func (s *summary) readableIn(h horizon, r Range, revision uint64) (uint64, error) {
	if h.hides(r, revision) {
		return 0, ErrCompacted
	}
	if found, err := s.readable(revision); err != ErrCompacted {
		return found, err
	}
	if revision+1 < s.oldestOf(r) {
		return 0, ErrCompacted
	}
	return revision, nil
}

// readableIn adds the reach of the range to ErrCompacted.
func (v *View) readableIn(r Range, revision uint64) (uint64, error) {
	revision, err := v.summary.readableIn(v.horizon, r, revision)
	if err == ErrCompacted {
		return 0, v.refusal(v.horizon, r)
	}
	return revision, err
}

// Reach returns the revision after which the reader can list all changes of a range. The range can also be read at
// that revision, unless the Horizon is later.
func (v *View) Reach(r Range) uint64 { return max(v.OldestOf(r)-1, 1) }

// IsGone reports whether no reader can read any key at a revision, because that revision is too old.
func (v *View) IsGone(revision uint64) bool { return revision < max(v.archiveStart()-1, v.compacted) }

// OldestOf returns the first revision from which all changes of a range are kept, and are after the reader's grant.
func (v *View) OldestOf(r Range) uint64 {
	if granted := v.horizon.granted(r); granted > 1 { // revision 1 is the empty store
		return max(v.oldestOf(r), granted+1)
	}
	return v.oldestOf(r)
}

// ChangesAfter returns the changes of a range after one revision, up to and including another, in the order of their
// revisions. They may be read until the view is released. Errors: ErrCompacted, ErrFutureRevision.
func (v *View) ChangesAfter(r Range, after, last uint64) ([]Change, error) {
	if _, err := v.readableIn(r, after); err != nil {
		return nil, err
	}
	changes := slices.Collect(v.ChangesBackward(r, after, last))
	slices.Reverse(changes)
	return changes, nil
}

// ChangesOf returns all changes that a revision has made, also before the horizon. Errors: ErrCompacted,
// ErrFutureRevision.
func (v *View) ChangesOf(revision uint64) (changes []Change, err error) {
	switch {
	case revision > v.revision:
		return nil, ErrFutureRevision
	case revision < v.oldest:
		return v.archivedChangesOf(revision)
	}
	for _, c := range from(v.changes, revision) {
		if c.item.ModRevision != revision {
			break
		}
		changes = append(changes, c.item.change())
	}
	return changes, nil
}

// archivedChangesOf is ChangesOf for a revision before the history. The losses cannot tell whether its changes are
// complete, because it is not known in which folders they were. So it counts them.
func (v *View) archivedChangesOf(revision uint64) (changes []Change, err error) {
	kept, isPartial := v.archive.of(revision)
	if isPartial || (len(kept) == 0 && revision < v.oldestOf(Range{})) {
		return nil, v.refusal(v.horizonOf(0), Range{}) // no grant is the cause
	}
	for _, c := range kept { // none for the first revision, or that of a jump
		changes = append(changes, c.Change)
	}
	return changes, nil
}

// KeysIn is Keys for one range, which may be read further back. Keys outside the range must not be read.
func (v *View) KeysIn(r Range, revision uint64) (Keys, error) {
	revision, err := v.readableIn(r, revision)
	if err != nil {
		return nil, err
	}
	return v.keysIn(r, revision, v.at), nil
}

// keysIn returns the keys of a range at a revision at which that range can be read. at returns keys from the history.
func (s *summary) keysIn(r Range, revision uint64, at func(revision uint64) keysAt) Keys {
	if revision+1 >= s.oldest {
		return at(revision)
	}
	keys := archivedKeys{
		overlay: &overlay{base: at(s.oldest - 1), written: make(map[string]*Item)},
		undone:  s.archive.changesFrom(r, revision+1),
	}
	for c := range keys.undone {
		if _, isKnown := keys.written[c.Item.Key]; !isKnown {
			keys.set(c.Item.Key, c.Prev)
		}
	}
	return keys
}

// archivedKeys are the keys right before the history, with archived changes undone.
type archivedKeys struct {
	*overlay
	undone iter.Seq[Change]
}

// Count implements Keys.
func (k archivedKeys) Count(r Range) int {
	n := k.base.Count(r)
	for c := range k.undone {
		switch {
		case !r.Contains(c.Item.Key):
		case c.Item.Deleted():
			n++
		case c.Prev == nil:
			n--
		}
	}
	return n
}
