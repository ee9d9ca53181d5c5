package trace

import (
	"cmp"
	"maps"
	"slices"
	"sync"
	"time"

	"kv/client"
	kvv1 "kv/proto/kv/v1"
)

// Each member dates its events by its own clock. Two steps bring them into one order. clocks converts the times to
// the clock of this process, which is exact to about a round trip. merge then moves each event behind its cause.

const (
	// notableSkew is how far a clock must be off for a reader to be told.
	notableSkew = time.Second
	clockIsOff  = "The clock of %s is off by %s; the times shown are corrected."
)

// clocks compares the members' clocks with that of this process. It is safe for concurrent use.
type clocks struct {
	mu    sync.Mutex
	known []time.Duration // guarded by mu; the results so far
}

// ahead returns how far the clock of a member is ahead. It showed a time in the answer that has just arrived.
//
// The answer only bounds that. Within the bounds, the clock is taken to agree with this one or with that of another
// member, so that a slow network does not disturb the times of clocks that are synchronized.
func (c *clocks) ahead(asked, shown time.Time) time.Duration {
	least, most := time.Until(shown), shown.Sub(asked)
	c.mu.Lock()
	defer c.mu.Unlock()
	for _, ahead := range append([]time.Duration{0}, c.known...) {
		if least <= ahead && ahead <= most {
			return ahead
		}
	}
	c.known = append(c.known, least) // the request may have waited for a connection, the answer has not
	return least
}

// order compares events by their times.
func order(a, b client.Event) int {
	return cmp.Or(a.Time.Compare(b.Time), cmp.Compare(a.Member, b.Member), cmp.Compare(a.Sequence, b.Sequence))
}

// merge puts the events of several members in the order of their times. But those of one member keep their order,
// and none comes before its cause; such an event gets a later time.
func merge(events []client.Event) []client.Event {
	slices.SortStableFunc(events, func(a, b client.Event) int {
		return cmp.Or(cmp.Compare(a.Since, b.Since), cmp.Compare(a.Sequence, b.Sequence))
	})
	queues := make(map[string][]client.Event)
	toCome := make(map[deed]time.Time) // when each was first done
	for _, e := range events {
		queues[e.Member] = append(queues[e.Member], e)
		for _, d := range deedsOf(e) {
			if first, ok := toCome[d]; !ok || e.Time.Before(first) {
				toCome[d] = e.Time
			}
		}
	}
	waits := func(e client.Event) int {
		cause := causeOf(e)
		// Pre-votes are repeated in one term. If the next request is far off, the one that was answered is not recorded.
		// And a candidate whose disk hangs may show its new term long before it requests votes.
		uncertain := cause.preVote || e.Cause == kvv1.Event_CAUSE_HIGHER_TERM
		if at, ok := toCome[cause]; ok && (!uncertain || at.Sub(e.Time) < notableSkew) {
			return 1
		}
		return 0
	}
	merged := make([]client.Event, 0, len(events))
	for len(queues) > 0 {
		next := slices.MinFunc(slices.Collect(maps.Values(queues)), func(a, b []client.Event) int {
			return cmp.Or(waits(a[0])-waits(b[0]), order(a[0], b[0]))
		})
		e := next[0]
		if queues[e.Member] = next[1:]; len(next) == 1 {
			delete(queues, e.Member)
		}
		for _, d := range deedsOf(e) {
			delete(toCome, d)
		}
		if n := len(merged); n > 0 && order(e, merged[n-1]) < 0 {
			e.Time = merged[n-1].Time.Add(time.Nanosecond)
		}
		merged = append(merged, e)
	}
	return merged
}

// deed is something that a member does, and of which others learn by a message.
type deed struct {
	kind         kvv1.Event_Kind
	member, peer string
	term         uint64
	preVote      bool
}

// deedsOf returns what an event tells that others may learn.
func deedsOf(e client.Event) []deed {
	d := deed{e.Kind, e.Member, e.Peer, e.Term, e.PreVote}
	switch {
	case e.Kind == kvv1.Event_KIND_VOTE_REQUESTED, e.Kind == kvv1.Event_KIND_VOTE_GRANTED, e.Kind == kvv1.Event_KIND_VOTE_REFUSED,
		e.Kind == kvv1.Event_KIND_ROLE && e.Role == client.RoleLeader:
		return []deed{d}
	}
	return nil
}

// causeOf returns the deed of another member that an event follows from, the zero deed for none.
//
// A cause is always a deed of the member that the event names. The first request for votes in a term need not be the
// beginning of that term: n2 raises its term to 3 and is killed before it asks anybody. After its restart it shows that
// term to n1, which steps down. Only later does n3 request votes for term 3.
func causeOf(e client.Event) deed {
	switch {
	case e.Kind == kvv1.Event_KIND_VOTE_GRANTED, e.Kind == kvv1.Event_KIND_VOTE_REFUSED:
		return deed{kvv1.Event_KIND_VOTE_REQUESTED, e.Peer, "", e.Term, e.PreVote}
	case e.Kind == kvv1.Event_KIND_VOTE_RECEIVED:
		return deed{kvv1.Event_KIND_VOTE_GRANTED, e.Peer, e.Member, e.Term, e.PreVote}
	case e.Kind == kvv1.Event_KIND_VOTE_DENIED:
		return deed{kvv1.Event_KIND_VOTE_REFUSED, e.Peer, e.Member, e.Term, e.PreVote}
	case e.Kind == kvv1.Event_KIND_LEADER:
		return deed{kind: kvv1.Event_KIND_ROLE, member: e.Peer, term: e.Term}
	case e.Kind != kvv1.Event_KIND_ROLE:
	case e.Cause == kvv1.Event_CAUSE_HIGHER_TERM:
		return deed{kind: kvv1.Event_KIND_VOTE_REQUESTED, member: e.Peer, term: e.OtherTerm}
	case e.Role == client.RoleCandidate:
		return deed{kind: kvv1.Event_KIND_ROLE, member: e.Peer, term: e.Term - 1}
	}
	return deed{}
}
