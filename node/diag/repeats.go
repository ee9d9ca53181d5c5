package diag

import (
	"cmp"
	"slices"
	"time"

	kvv1 "kv/proto/kv/v1"
	"kv/proto/kverr"
)

// Some events repeat: a candidate that is cut off requests votes every second, and an
// overloaded member turns away a thousand writes a second. They would displace all others. So
// the first one is recorded at once, and repeats are counted and recorded after 1, 2, 4 …
// 60 seconds, with the time of the last one. An event that cannot repeat marks a change: the
// repeats are recorded before it, and counting begins anew.
const (
	firstWindow = time.Second
	maxWindow   = time.Minute
	maxWindows  = 128
)

func mayRepeat(ev *kvv1.Event) bool {
	switch ev.GetKind() {
	case kvv1.Event_KIND_WRITE_FAILED, kvv1.Event_KIND_VOTE_REQUESTED, kvv1.Event_KIND_VOTE_RECEIVED,
		kvv1.Event_KIND_VOTE_DENIED, kvv1.Event_KIND_VOTE_UNANSWERED, kvv1.Event_KIND_VOTE_GRANTED, kvv1.Event_KIND_VOTE_REFUSED:
		return true
	case kvv1.Event_KIND_SNAPSHOT_SENT, kvv1.Event_KIND_SNAPSHOT_INSTALLED:
		return ev.GetFailure() != nil
	case kvv1.Event_KIND_TRANSFER_REQUESTED: // a client repeats its request while a transfer is under way
		return ev.GetCause() == kvv1.Event_CAUSE_UNSPECIFIED
	default:
		return false
	}
}

// repeated is what equal events have in common.
type repeated struct {
	kind    kvv1.Event_Kind
	term    uint64
	peer    string
	cause   kvv1.Event_Cause
	reason  string // of the failure
	outcome kvv1.Outcome
	preVote bool
}

// window is the time in which repeats are only counted.
type window struct {
	end    time.Time
	length time.Duration
	count  uint64
	last   *kvv1.Event // nil if there was no repeat
	at     time.Time   // of last
}

// addOrCount records an event that may repeat, or counts it. e.mu is held.
func (e *Events) addOrCount(at time.Time, ev *kvv1.Event) {
	ev.Count = max(ev.GetCount(), 1)
	failure := ev.GetFailure().GetDetail()
	key := repeated{ev.GetKind(), ev.GetTerm(), ev.GetPeer(), ev.GetCause(), failure.GetReason(), failure.GetOutcome(), ev.GetPreVote()}
	now, w := time.Now(), e.repeats[key]
	if w != nil && !now.Before(w.end) {
		e.addRepeats(now)
	}
	if w != nil && now.Before(w.end) {
		w.count, w.last, w.at = w.count+ev.GetCount(), ev, at
		return
	}
	if w == nil || now.Sub(w.end) > maxWindow {
		if len(e.repeats) == maxWindows {
			e.endRepeats()
		}
		w = &window{}
		e.repeats[key] = w
	}
	w.restart(now)
	e.add(at, ev)
}

func (w *window) restart(from time.Time) {
	w.length = min(max(2*w.length, firstWindow), maxWindow)
	w.end, w.count, w.last = from.Add(w.length), 0, nil
}

// addRepeats records the repeats whose window has ended by a time. e.mu is held.
func (e *Events) addRepeats(now time.Time) {
	var ended []*window
	for _, w := range e.repeats {
		if w.last != nil && !now.Before(w.end) {
			ended = append(ended, w)
		}
	}
	slices.SortFunc(ended, func(a, b *window) int {
		return cmp.Or(a.at.Compare(b.at), cmp.Compare(a.last.GetKind(), b.last.GetKind()))
	})
	for _, w := range ended {
		w.last.Count = w.count
		e.add(w.at, w.last)
		w.restart(w.end)
	}
}

// endRepeats records all repeats, and forgets their windows. e.mu is held.
func (e *Events) endRepeats() {
	e.addRepeats(time.Now().Add(maxWindow))
	clear(e.repeats)
}

// aboutCluster are the errors of writes that are due to the state of the cluster, not to the
// request.
var aboutCluster = map[string]bool{
	kverr.ErrNoLeader.Reason: true, kverr.ErrNoQuorum.Reason: true, kverr.ErrTransferring.Reason: true,
	kverr.ErrOverloaded.Reason: true, kverr.ErrUnreachable.Reason: true, kverr.ErrQuota.Reason: true,
	kverr.ErrLostLeadership.Reason: true, kverr.ErrLostConnection.Reason: true,
	kverr.ErrShutdown.Reason: true, kverr.ErrTimeout.Reason: true,
}

// AddFailedWrites records that clients' attempts to write failed because of the state of the cluster.
// Other errors, and nil, are ignored. term may be 0.
func (e *Events) AddFailedWrites(err error, term uint64, count int) {
	if err == nil || count == 0 {
		return
	}
	if known := kverr.From(err); aboutCluster[known.Reason] {
		e.Add(&kvv1.Event{Kind: kvv1.Event_KIND_WRITE_FAILED, Term: term, Failure: kverr.ToFailure(known), Count: uint64(count)})
	}
}
