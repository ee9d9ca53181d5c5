package diag

import (
	"log/slog"

	kvv1 "kv/proto/kv/v1"
	"kv/proto/kverr"
)

// levels gives each event its level: info for a change of the leader or the members, warn for what an operator should
// look at, and debug for single steps, routine, and what only follows from an event that is logged.
type levels struct {
	stopped bool
	// Both are by peer, and begin anew when the member learns of a leader or becomes one.
	lost       map[string]bool // it does not answer this leader
	unanswered map[string]int  // events about requests for its vote
}

func newLevels() *levels {
	return &levels{lost: make(map[string]bool), unanswered: make(map[string]int)}
}

// of returns the level of an event. It must be called with all events, in their order.
func (l *levels) of(e *kvv1.Event) slog.Level {
	if e.GetRole() == kvv1.Role_ROLE_LEADER || e.GetKind() == kvv1.Event_KIND_LEADER && e.GetPeer() != "" {
		clear(l.lost)
		clear(l.unanswered)
	}
	switch e.GetKind() {
	case kvv1.Event_KIND_TRANSFER_REQUESTED:
		if e.GetCause() != kvv1.Event_CAUSE_UNSPECIFIED { // the leader has decided that itself
			return slog.LevelWarn
		}
		return slog.LevelInfo
	case kvv1.Event_KIND_STARTED, kvv1.Event_KIND_QUORUM_REGAINED,
		kvv1.Event_KIND_MEMBER_JOINED, kvv1.Event_KIND_MEMBER_PROMOTED, kvv1.Event_KIND_MEMBER_DEMOTED,
		kvv1.Event_KIND_MEMBER_REMOVED, kvv1.Event_KIND_OVERWRITTEN:
		return slog.LevelInfo
	case kvv1.Event_KIND_LEADER:
		if !l.stopped || e.GetPeer() != "" {
			return slog.LevelInfo
		}
	case kvv1.Event_KIND_STOPPED:
		l.stopped = true
		if e.GetFailure() != nil && !failedWith(e, kverr.ErrRemoved) {
			return slog.LevelError
		}
		return slog.LevelInfo
	case kvv1.Event_KIND_ROLE:
		return ofRole(e)
	case kvv1.Event_KIND_QUORUM_LOST, kvv1.Event_KIND_OFFERED_TO_LEAD:
		return slog.LevelWarn
	case kvv1.Event_KIND_PEER_LOST:
		l.lost[e.GetPeer()] = true
		return slog.LevelWarn
	case kvv1.Event_KIND_PEER_REGAINED:
		delete(l.lost, e.GetPeer())
		return slog.LevelInfo
	case kvv1.Event_KIND_SNAPSHOT_SENT, kvv1.Event_KIND_SNAPSHOT_INSTALLED:
		if e.GetFailure() == nil {
			return slog.LevelInfo
		}
		// A connection may still fail for a moment after the peer is back.
		if !l.lost[e.GetPeer()] && !failedWith(e, kverr.ErrLostConnection) {
			return slog.LevelWarn
		}
	case kvv1.Event_KIND_VOTE_UNANSWERED:
		// The first is normal after a leader has exited. With the second, the election does not end, and the log says
		// once whom it lacks.
		l.unanswered[e.GetPeer()]++
		if l.unanswered[e.GetPeer()] == 2 {
			return slog.LevelWarn
		}
	case kvv1.Event_KIND_WRITE_FAILED:
		if failedWith(e, kverr.ErrQuota) || failedWith(e, kverr.ErrOverloaded) { // no other event tells of these
			return slog.LevelWarn
		}
	}
	return slog.LevelDebug
}

// ofRole returns the level of a new role: a warning if a failure has caused it.
func ofRole(e *kvv1.Event) slog.Level {
	switch e.GetCause() {
	case kvv1.Event_CAUSE_ELECTION_TIMEOUT, kvv1.Event_CAUSE_LEADER_EXITED, kvv1.Event_CAUSE_QUORUM_TIMEOUT, kvv1.Event_CAUSE_DISK_FAILED:
		return slog.LevelWarn
	}
	return slog.LevelInfo
}

func failedWith(e *kvv1.Event, err *kverr.Error) bool {
	return e.GetFailure().GetDetail().GetReason() == err.Reason
}
