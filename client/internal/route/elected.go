package route

import (
	"cmp"
	"slices"
	"time"

	"kv/proto/kverr"
)

// This file brings a request to a leader that was elected while the request was under way.
//
// For example, n1 freezes, and a put waits at its follower n2. Then n2 wins the election, and ends the put with an
// error. If that error counted against n2, the put would go on to n3, which may still follow n1 and hold the put for
// seconds. So the round begins again for the new leader, and for the member that has named it. The other members have
// shown nothing new, and stay tried: if the client cannot reach n2, it must not return to the frozen n1.
//
// All this only chooses the next address. Whether there is a next attempt is up to decide, and the request keeps its ID
// and the outcomes of its earlier attempts.

// election is the news that the cluster has a leader of a higher term. It never changes.
type election struct {
	term    uint64
	heardAt time.Time
	// leader is the address of the new leader.
	leader string
	// witness is the address that has brought the news, or "". The member there can forward a request to the leader.
	witness string
}

// noteElection notes that the member at the address witness has named a leader of a higher term. m.mu is held.
func (m *members) noteElection(l kverr.Leader, witness string) {
	news := &election{term: l.Term, heardAt: time.Now(), leader: cmp.Or(m.reached[l.Name], l.Address), witness: witness}
	if news.excuses(m.failed, m.wasSilent) {
		m.failed = ""
	}
	m.term, m.last, m.sorted = l.Term, cmp.Or(witness, m.last), nil
	m.lookout.election.Store(news)
}

// excuses reports whether an election makes an earlier failure of an address meaningless. Silence is excused only at a
// leader that has brought the news itself. Otherwise, perhaps only the other members can reach that address.
func (news *election) excuses(address string, wasSilent bool) bool {
	if wasSilent {
		return address == news.leader && address == news.witness
	}
	return address == news.leader || address == news.witness
}

// unseenElection returns the last election if a request has chosen an address without knowing of it, and otherwise nil.
func (r *Router) unseenElection(q *request) *election {
	news := r.members.lookout.election.Load()
	if q.At != "" || news == q.election {
		return nil
	}
	return news
}

// followElection lets a request return to the addresses that a new election excuses.
func (r *Router) followElection(q *request, a *attempts) {
	news := r.unseenElection(q)
	if news == nil {
		return
	}
	for _, f := range a.failures {
		if news.excuses(f.address, isCutShort(f.err)) {
			a.tryAgain(repeat{f.address, news.term})
		}
	}
	if q.open.count() == 0 { // an open attempt is older than the election, so its failure is to be excused as well
		q.election = news
	}
}

// repeat is a further attempt at an address within a round, because of the election of a term.
type repeat struct {
	address string
	term    uint64
}

// maxRepeats is how many repeats a round may have. It is enough for two elections. Without a bound, a member that names
// ever higher terms would keep a request from pausing.
const maxRepeats = 4

// tryAgain lets this round return to an address, once for each election.
func (a *attempts) tryAgain(next repeat) {
	i := slices.Index(a.tried, next.address)
	if i >= 0 && len(a.repeats) < maxRepeats && !slices.Contains(a.repeats, next) {
		a.tried, a.repeats = slices.Delete(a.tried, i, i+1), append(a.repeats, next)
	}
}
