package explore

import (
	"cmp"
	"context"
	"fmt"
	"regexp"
	"slices"
	"strings"
	"time"

	"kv/internal/eventwords"
	"kv/node/diag"
	kvv1 "kv/proto/kv/v1"
)

// This file holds each event that a node has recorded against what a witness has seen. Computing takes no virtual time,
// so an event has exactly the time of its message.

// eventsOf returns a node's record.
func eventsOf(record *diag.Events) (all []*kvv1.Event) {
	noHeader := func() *kvv1.Header { return nil }
	err := record.Serve(context.Background(), &kvv1.EventsRequest{}, noHeader, nil, func(page *kvv1.EventsResponse) error {
		all = append(all, page.GetEvents()...)
		return nil
	})
	return must(all, err)
}

func timeOf(e *kvv1.Event) time.Time { return time.Unix(0, e.GetWallNs()) }

// checkEvents returns the false sentences in the nodes' records, and what they fail to say.
func (w *witness) checkEvents() (lies []string) {
	w.mu.Lock()
	records := slices.Clone(w.records)
	w.mu.Unlock()
	var all [][]*kvv1.Event
	for _, record := range records {
		all = append(all, eventsOf(record))
	}
	p := w.past() // after the events, so that it has their causes
	for _, events := range all {
		for i, e := range events {
			if why := p.refute(e, events[:i]); why != "" {
				at := timeOf(e).UTC().Format("04:05.0000")
				lies = append(lies, fmt.Sprintf("%s %q, but %s", at, eventwords.Sentence(e), why))
			}
		}
	}
	return append(lies, p.untoldLeaders(slices.Concat(all...))...)
}

// untoldLeaders returns the leaders whose election is not recorded.
func (p past) untoldLeaders(events []*kvv1.Event) (untold []string) {
	told := make(map[string]bool)
	leader := func(member string, term uint64) string { return fmt.Sprintf("%s has led term %d", member, term) }
	for _, e := range events {
		if e.GetRole() == kvv1.Role_ROLE_LEADER {
			told[leader(e.GetMember(), e.GetTerm())] = true
		}
	}
	for _, m := range p.find(query{method: appendEntries}) {
		if text := leader(m.from, m.term); !told[text] && m.sent.Before(time.Now()) && !m.answered.IsZero() {
			told[text], untold = true, append(untold, text+", but no event says so")
		}
	}
	return untold
}

// unless returns an objection unless a claim holds.
func unless(holds bool, format string, args ...any) string {
	if holds {
		return ""
	}
	return fmt.Sprintf(format, args...)
}

// refute returns why an event is false, "" if it is true. earlier are those of the same record.
func (p past) refute(e *kvv1.Event, earlier []*kvv1.Event) string {
	at := timeOf(e)
	switch e.GetKind() {
	case kvv1.Event_KIND_ROLE:
		return p.refuteRole(e, earlier)
	case kvv1.Event_KIND_LEADER:
		heard := p.sent(query{from: e.GetPeer(), to: e.GetMember(), term: e.GetTerm(), until: at})
		return unless(e.GetPeer() == "" || heard && p.led(e.GetPeer(), e.GetTerm()), "it has had no message from such a leader")
	case kvv1.Event_KIND_PEER_LOST:
		return p.refuteSilence(e, e.GetMember(), e.GetPeer())
	case kvv1.Event_KIND_PEER_REGAINED:
		return unless(p.answered(query{from: e.GetMember(), to: e.GetPeer(), term: e.GetTerm(), until: at.Add(1)}), "it has had no answer")
	case kvv1.Event_KIND_VOTE_REQUESTED, kvv1.Event_KIND_VOTE_RECEIVED, kvv1.Event_KIND_VOTE_DENIED, kvv1.Event_KIND_VOTE_UNANSWERED:
		return p.refuteCandidate(e)
	case kvv1.Event_KIND_VOTE_GRANTED, kvv1.Event_KIND_VOTE_REFUSED:
		return p.refuteVoter(e)
	case kvv1.Event_KIND_OVERWRITTEN:
		return unless(p.led(e.GetPeer(), e.GetTerm()) && max(e.GetLogTerm(), e.GetOtherTerm()) != e.GetTerm(), "that is no leader of another term")
	case kvv1.Event_KIND_WRITE_FAILED:
		return p.refuteFailure(e)
	}
	return ""
}

// refuteSilence checks that no append has got through in the duration before an event.
func (p past) refuteSilence(e *kvv1.Event, from, to string) string {
	at := timeOf(e)
	q := query{method: appendEntries, from: from, to: to, since: at.Add(1 - time.Duration(e.GetDurationNs())), until: at}
	// The library counts its own messages, and does not know those that only tell the commit index.
	q.term, q.heartbeat = e.GetTerm(), e.GetCause() == kvv1.Event_CAUSE_QUORUM_TIMEOUT
	if e.GetRole() == kvv1.Role_ROLE_CANDIDATE {
		q.term, q.accepted = q.term-1, true // an append that does not fit the log does not reset the election timer
	}
	return unless(e.GetDurationNs() > 0 && !p.answered(q), "%s has answered %s in that time", to, from)
}

func (p past) refuteRole(e *kvv1.Event, earlier []*kvv1.Event) string {
	self, peer, term, at := e.GetMember(), e.GetPeer(), e.GetTerm(), timeOf(e)
	var before *kvv1.Event // the last role, or the start
	for _, b := range earlier {
		if b.GetKind() == kvv1.Event_KIND_ROLE || b.GetKind() == kvv1.Event_KIND_STARTED {
			before = b
		}
	}
	if before.GetRole() == e.GetRole() {
		return "it has said so before"
	}
	requestedVotes := p.sent(query{method: vote, from: self, term: term, since: timeOf(before), until: at})
	heardLeader := p.sent(query{method: appendEntries, to: self, term: term, until: at})
	switch e.GetCause() {
	case kvv1.Event_CAUSE_ELECTED:
		return p.refuteVotes(e)
	case kvv1.Event_CAUSE_ONLY_VOTER:
		return unless(!p.sent(query{method: vote, from: self, term: term, since: at, until: at.Add(time.Second / 10)}), "it has requested votes")
	case kvv1.Event_CAUSE_ELECTION_TIMEOUT:
		if !p.led(peer, term-1) || e.GetDurationNs() == 0 { // without a duration, the event names no silence
			return unless(p.led(peer, term-1), "%s has not led term %d", peer, term-1)
		}
		return p.refuteSilence(e, peer, self)
	case kvv1.Event_CAUSE_LEADER_EXITED:
		if e.GetDurationNs() > 0 && p.refuteSilence(e, peer, self) != "" {
			return p.refuteSilence(e, peer, self)
		}
		if p.wasRefused(peer, at.Add(-2*time.Second), at) {
			return ""
		}
		return unless(!p.answered(query{from: peer, since: at, until: at.Add(time.Second)}) || p.startsAfter(peer, at.Add(-time.Second)), "%s has run", peer)
	case kvv1.Event_CAUSE_TRANSFER:
		return unless(p.sent(query{method: timeoutNow, from: peer, to: self, since: timeOf(before).Add(-time.Second), until: at}), "it was not asked")
	case kvv1.Event_CAUSE_ELECTION_LOST:
		return unless(requestedVotes && heardLeader, "it has not run against the leader of term %d", term)
	case kvv1.Event_CAUSE_LEADER_FOUND:
		return unless(heardLeader, "it has not")
	case kvv1.Event_CAUSE_HIGHER_TERM:
		return unless(e.GetOtherTerm() > term && p.showedTerm(peer, self, e.GetOtherTerm(), at), "no message has said so")
	case kvv1.Event_CAUSE_QUORUM_TIMEOUT:
		return p.refuteLostMajority(e)
	}
	return ""
}

func (p past) startsAfter(member string, at time.Time) bool {
	return slices.ContainsFunc(p.starts[member], at.Before)
}

// showedTerm reports whether a member has told another of its term, in a request or an answer.
func (p past) showedTerm(from, to string, term uint64, until time.Time) bool {
	asked := slices.ContainsFunc(p.find(query{from: from, to: to, term: term, until: until}), func(m message) bool { return m.method != preVote })
	return asked || slices.ContainsFunc(p.find(query{from: to, to: from, until: until}), func(m message) bool {
		return m.answerTerm == term && !m.answered.After(until)
	})
}

func (p past) refuteVotes(e *kvv1.Event) string {
	at := timeOf(e)
	for _, voter := range e.GetVotes() {
		requests := p.find(query{method: vote, from: e.GetMember(), to: voter, term: e.GetTerm(), until: at})
		if voter != e.GetMember() && !slices.ContainsFunc(requests, func(m message) bool { return m.granted && !m.answered.After(at) }) {
			return "it did not have the vote of " + voter
		}
	}
	return unless(len(e.GetVotes()) > int(e.GetVoters())/2, "that is no majority")
}

// refuteLostMajority checks that a leader has lost a majority of the voters that it asked for votes. If the members
// have changed since, it checks only that it has lost some.
func (p past) refuteLostMajority(e *kvv1.Event) string {
	voters, followers := make(map[string]bool), make(map[string]bool)
	changed := false
	for _, m := range p.find(query{from: e.GetMember(), term: e.GetTerm(), until: timeOf(e)}) {
		changed = changed || m.configures
		switch m.method {
		case vote:
			voters[m.to] = true
		case appendEntries:
			followers[m.to] = true
		}
	}
	needed := (len(voters) + 1) / 2 // besides the leader
	if changed || len(voters) == 0 {
		voters, needed = followers, len(followers)
	}
	answering := 0
	for voter := range voters {
		if p.refuteSilence(e, e.GetMember(), voter) != "" {
			answering++
		}
	}
	return unless(answering < max(needed, 1), "%d of the %d other voters have answered", answering, len(voters))
}

func methodOf(e *kvv1.Event) string {
	if e.GetPreVote() {
		return preVote
	}
	return vote
}

// refuteCandidate checks an event about a request for votes: there must be one with that result at that time.
func (p past) refuteCandidate(e *kvv1.Event) string {
	at := timeOf(e)
	requests := p.find(query{method: methodOf(e), from: e.GetMember(), to: e.GetPeer(), term: e.GetTerm()})
	round := p.sent(query{method: methodOf(e), from: e.GetMember(), term: e.GetTerm(), since: at, until: at})
	return unless(slices.ContainsFunc(requests, func(m message) bool {
		switch e.GetKind() {
		case kvv1.Event_KIND_VOTE_REQUESTED:
			return m.sent.Equal(at) && m.lastIndex == e.GetIndex() && m.lastTerm == e.GetLogTerm()
		case kvv1.Event_KIND_VOTE_UNANSWERED:
			// The requests of a round have the time of the first. The candidate stores its own vote between two of them.
			return round && m.answered.IsZero() && !m.sent.Before(at) && m.sent.Sub(at) <= time.Second/2
		}
		return m.answered.Equal(at) && m.granted == (e.GetKind() == kvv1.Event_KIND_VOTE_RECEIVED)
	}), "no request had that result at that time")
}

// refuteVoter checks an answer to a request for a vote. The answer may have been lost.
func (p past) refuteVoter(e *kvv1.Event) string {
	self, at := e.GetMember(), timeOf(e)
	requests := p.find(query{method: methodOf(e), from: e.GetPeer(), to: self, term: e.GetTerm(), until: at})
	if !slices.ContainsFunc(requests, func(m message) bool {
		agrees := m.granted == (e.GetKind() == kvv1.Event_KIND_VOTE_GRANTED) && !m.answered.Before(at)
		return m.lastIndex == e.GetIndex() && m.lastTerm == e.GetLogTerm() && (agrees || m.answered.IsZero())
	}) {
		return "no request got that answer at that time"
	}
	switch e.GetCause() {
	case kvv1.Event_CAUSE_HAS_LEADER:
		if e.GetOther() == self {
			elected := slices.ContainsFunc(p.find(query{method: vote, from: self}), func(m message) bool { return m.granted && !m.answered.After(at) })
			led := elected || p.sent(query{method: appendEntries, from: self, until: at}) // the first append waits for the disk
			return unless(led && !strings.Contains(eventwords.Sentence(e), "following"), "it has not led")
		}
		return unless(p.sent(query{method: appendEntries, from: e.GetOther(), to: self, until: at}), "it has never heard from that leader")
	case kvv1.Event_CAUSE_ALREADY_VOTED:
		return unless(e.GetOther() == self || p.sent(query{method: vote, from: e.GetOther(), to: self, term: e.GetTerm(), until: at}), "it was not asked")
	case kvv1.Event_CAUSE_LOG_BEHIND:
		return unless(cmp.Or(cmp.Compare(e.GetOtherTerm(), e.GetLogTerm()), cmp.Compare(e.GetOtherIndex(), e.GetIndex())) > 0, "that is not behind")
	case kvv1.Event_CAUSE_VOTE_NOT_STORED:
		return "a member that cannot store its vote does not answer"
	}
	return ""
}

// aboutWrites matches a sentence that gives the outcome of writes, not of attempts.
var aboutWrites = regexp.MustCompile(`\d+ writes?\b`)

// refuteFailure checks that a client was writing, and that no write is said to have failed while all succeeded.
func (p past) refuteFailure(e *kvv1.Event) string {
	at := timeOf(e)
	open := slices.DeleteFunc(slices.Clone(p.writes), func(w write) bool { return at.Before(w.began) || at.After(w.ended) })
	failed := slices.ContainsFunc(open, func(w write) bool { return !w.acknowledged })
	isAboutWrites := aboutWrites.MatchString(eventwords.Sentence(e))
	return unless(len(open) == 0 || failed || !isAboutWrites, "all writes of that time have succeeded")
}
