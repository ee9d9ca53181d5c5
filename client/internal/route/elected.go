package route

import (
	"cmp"
	"slices"
	"time"

	"kv/proto/kverr"
)

// This file brings a request to a leader that was elected while the request was under way.
//
// For example, n1 freezes, and a put waits at its follower n2. Then n2 wins the election, and ends the put with an error.
// If that error counted against n2, the put would go on to n3, which may still follow n1 and hold the put for seconds.
// So the round begins again for the new leader, and for the member that has named it. The other members have shown
// nothing new, and stay tried: if the client cannot reach n2, it must not return to the frozen n1.
//
// All this only chooses the next address. Whether there is a next attempt is up to decide, and the request keeps its ID
// and the outcomes of its earlier attempts.

// election is the news that the cluster has a leader of a higher term. It never changes.
type election struct {
	// deposedAt is when the news came. It is zero for the first leader that a client hears of, because an open attempt
	// may already be waiting for that leader.
	deposedAt time.Time
	// leader is the address of the new leader.
	leader string
	// witness is the address that has brought the news, or "". The member there can forward a request to the leader.
	witness string
}

// noteElection notes that the member at the address witness has named a leader of a higher term. m.mu is held.
func (m *members) noteElection(l kverr.Leader, witness string) {
	news := &election{leader: cmp.Or(m.reached[l.Name], l.Address), witness: witness}
	if m.term != 0 {
		news.deposedAt = time.Now()
	}
	if m.failed == news.leader || m.failed == witness {
		m.failed = ""
	}
	m.term, m.last, m.sorted = l.Term, cmp.Or(witness, m.last), nil
	m.lookout.election.Store(news)
}

// newElection returns the last election if a request has chosen an address without knowing of it, and otherwise nil.
func (r *Router) newElection(q *request) *election {
	news := r.members.lookout.election.Load()
	if q.At != "" || news == q.election {
		return nil
	}
	return news
}

// isExcused reports whether an election has made the failure of an attempt meaningless. A new leader that has been
// silent is not excused: perhaps only the other members can reach it.
func (r *Router) isExcused(q *request, ended reply, e *kverr.Error) bool {
	news, hasAnswered := r.newElection(q), ended.sent && !isCutShort(e)
	return news != nil && (ended.address == news.witness || (ended.address == news.leader && hasAnswered))
}

// followElection lets a request try the leader and the witness of a new election again.
func (r *Router) followElection(q *request, a *attempts) {
	news := r.newElection(q)
	if news == nil {
		return
	}
	a.tryAgain(news.leader)
	a.tryAgain(news.witness)
	if q.open.count() == 0 { // an open attempt is older than the election, so its failure is to be excused as well
		q.election = news
	}
}

// maxRepeats is how often a round may return to an address that it has tried. It is enough for two elections. Without a
// bound, a member that names ever higher terms would keep a request from pausing.
const maxRepeats = 4

// tryAgain lets this round return to an address.
func (a *attempts) tryAgain(address string) {
	if i := slices.Index(a.tried, address); i >= 0 && a.repeats < maxRepeats {
		a.tried = slices.Delete(a.tried, i, i+1)
		a.repeats++
	}
}
