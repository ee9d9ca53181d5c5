package trace

import (
	"slices"
	"time"

	"kv/client"
	"kv/proto/fault"
	kvv1 "kv/proto/kv/v1"
)

// The members whose events are missing may have had a leader. Suppose that n3 is cut off for a minute, and that n1 and
// n2 then restart and lose their events. The record shows a minute in which n3 had no leader, but n1 led all that time.
// So a time without a leader counts only from the moment at which the members without a record are no majority.

// witnesses knows since when the record tells what each member has done.
type witnesses struct {
	record
	// since is zero for a member whose whole past is known. A member of which nothing is known has no entry.
	since map[string]time.Time
}

func witnessesOf(r record) witnesses {
	w := witnesses{r, make(map[string]time.Time)}
	hasEvents := make(map[string]bool)
	for _, member := range r.members {
		if !slices.Contains(r.silent, member) {
			w.since[member] = time.Time{}
		}
	}
	for _, e := range r.events {
		switch halted := haltedBy(e); {
		case slices.Contains(r.silent, halted): // only its own events would tell whether it has run before
			w.since[halted] = e.Time
		case isPause(e) && slices.Contains(r.silent, e.Fault.Node): // it was resumed
			delete(w.since, e.Fault.Node)
		case !isPlayground(e) && !hasEvents[e.Member]:
			hasEvents[e.Member] = true
			if e.Kind == kvv1.Event_KIND_STARTED || r.dropped > 0 {
				w.since[e.Member] = e.Time
			}
		}
	}
	return w
}

func isPause(e client.Event) bool { return e.Fault != nil && e.Fault.Kind == fault.Pause }

// haltedBy returns the node of a playground that an event kills, stops or pauses; "" for none.
func haltedBy(e client.Event) string {
	switch {
	case takesDown(e):
		return e.Peer
	case isPause(e) && e.Kind == kvv1.Event_KIND_FAULT_BEGAN:
		return e.Fault.Node
	}
	return ""
}

// enoughSince returns since when the voters without a record have been no majority. The member except, unless it is "",
// counts as one of those.
func (w witnesses) enoughSince(except string) (_ time.Time, found bool) {
	var times []time.Time
	for _, member := range w.votersOf(w.members) {
		since, isKnown := w.since[member]
		if isKnown && member != except {
			times = append(times, since)
		}
	}
	needed := max(1, w.voters-w.voters/2)
	if len(times) < needed {
		return time.Time{}, false
	}
	slices.SortFunc(times, time.Time.Compare)
	return times[needed-1], true
}

// goneBy returns a time by which a leader has certainly ended: it had exited by then, or too few voters can have
// followed it.
func (w witnesses) goneBy(leader span) (gone time.Time, found bool) {
	if !leader.byHearsay || leader.dated == byEvent {
		return leader.To, true
	}
	gone, found = w.enoughSince(leader.Member)
	for _, e := range w.events {
		if !e.Time.Before(leader.To) && showsExit(e, leader.Member) && (!found || e.Time.Before(gone)) {
			return e.Time, true
		}
	}
	return gone, found
}

// showsExit reports whether an event proves that an earlier leadership of a member is over.
func showsExit(e client.Event, member string) bool {
	isOwn := e.Member == member && (e.Kind == kvv1.Event_KIND_STARTED || e.Kind == kvv1.Event_KIND_ROLE)
	return isOwn || haltedBy(e) == member || (e.Cause == kvv1.Event_CAUSE_LEADER_EXITED && e.Peer == member)
}

// gapAfter returns the time without a leader that follows a leader. to is zero if it has no end yet. Otherwise the
// caller must check that no other member has led in between; see consecutive.
func (w witnesses) gapAfter(leader span, to time.Time) span {
	gap := span{State: leaderless, From: leader.To, To: to, dated: leader.dated, after: leader.Member}
	proven, found := w.goneBy(leader)
	if found && to.IsZero() {
		var since time.Time
		since, found = w.enoughSince("")
		proven = latest(proven, since)
	}
	switch {
	case !found:
		gap.unproven = true
	case proven.Sub(gap.From) > lateNews:
		gap.From, gap.dated = proven, byNotice
	}
	return gap
}

// isProven reports whether a time without a leader that has ended is known to have had some length.
func (s span) isProven() bool { return !s.unproven && s.To.After(s.From) }
