package trace

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	"kv/internal/quorum"
	kvv1 "kv/proto/kv/v1"
	"kv/repl/builtin/cluster"
	"kv/repl/command"
	"kv/repl/condition"
	"kv/repl/print"
)

// This file says why no candidate has won. To a candidate, a slow voter looks like one that is cut off. So the events
// cannot tell the two apart, and `why` has the voters measure their disks and links.

// measures are what the voters that answer have measured. The zero value knows nothing.
type measures struct {
	links cluster.Links
	syncs map[string]time.Duration
	// syncing are the voters whose longest sync has not ended.
	syncing []string
	// linked is what a playground knows of its network. It is nil elsewhere.
	linked condition.Links
}

// readMeasuredRecord reads the record of all members. If enough voters answer to elect a leader, but they have none,
// the record also has their measures.
func readMeasuredRecord(ctx context.Context, env *command.Env) (record, error) {
	c := env.Client
	r, err := readRecord(ctx, c, "", 0)
	_, leader := historyOf(r).lastLeaders()
	voters := r.answeringVoters()
	if err != nil || leader.Term != 0 || len(voters) < quorum.Majority(r.voters) {
		return r, err
	}
	m := measures{links: cluster.CheckLinks(ctx, env, voters, voters), syncs: make(map[string]time.Duration)}
	for _, a := range command.AskMembers(ctx, voters, c.Status) {
		m.syncs[a.Member] = max(a.Value.SlowSync, a.Value.Stalled)
		if a.Value.Stalled >= a.Value.SlowSync {
			m.syncing = append(m.syncing, a.Member)
		}
	}
	if time.Since(r.now) > staleAfter {
		r, err = readRecord(ctx, c, "", 0)
	}
	r.measures = m
	return r, err
}

// delays returns clauses about the slowest disk and the slowest link of some voters, as far as those are slow.
func (m measures) delays(voters []string) (clauses []string) {
	var disk string
	var link cluster.Link
	for i, voter := range voters {
		if m.syncs[voter] > m.syncs[disk] {
			disk = voter
		}
		for _, other := range voters[:i] {
			for _, l := range m.links.Between(voter, other) {
				if l.RoundTrip() > link.RoundTrip() {
					link = l
				}
			}
		}
	}
	if m.syncs[disk] >= condition.SlowSync {
		clause := fmt.Sprintf("a sync of %s took %v", disk, print.Duration(m.syncs[disk]))
		if slices.Contains(m.syncing, disk) {
			clause += " or more"
		}
		clauses = append(clauses, clause)
	}
	if link.RoundTrip() >= condition.SlowRoundTrip {
		clauses = append(clauses, fmt.Sprintf("a round trip between %s and %s took %v",
			link.From, link.GetMember(), print.Duration(link.RoundTrip())))
	}
	return clauses
}

// sayDelays names the slow disks and links of a majority that may be in contact. It reports whether there are any.
func (x *explanation) sayDelays(r record) bool {
	voters := r.answeringVoters()
	mayWork := func(a, b string) bool {
		return !slices.ContainsFunc(r.measures.links.Between(a, b), cluster.Link.Failed)
	}
	delays := r.measures.delays(voters)
	if len(delays) == 0 || r.voters == 1 || cluster.LinkedGroup(voters, quorum.Majority(r.voters), mayWork) == nil {
		return false
	}
	x.say("Enough voters answer, but elections are slow: %s.", strings.Join(delays, ", and "))
	x.say("%s", condition.ElectionAdvice(r.votersOf(r.silent)))
	return true
}

// sayCandidates says why no candidate has won.
func (x *explanation) sayCandidates(r record, h *history) {
	if x.sayDelays(r) {
		return
	}
	needed, running := quorum.Majority(r.voters), r.voters-len(h.halted(r))
	reached := min(mostReached(r, h), running)
	areLinked := cluster.LinkedGroup(r.answeringVoters(), needed, r.measures.links.Work) != nil
	const tooFew = "A candidate needs %d of %d votes but can get only %d, because "
	switch {
	case reached == 0 && len(h.mayRun(r)) > 0:
		x.say("None of the members that answered is a candidate.")
	case reached == 0:
		x.say("No member is a candidate yet.")
	// A candidate whose disk hangs has asked nobody yet, so it only seems to reach all voters.
	case reached >= needed && len(r.answeringVoters()) < needed:
		x.say("There is a candidate, but too few voters answered to tell whether it can win.")
	case reached >= needed && !areLinked && slices.ContainsFunc(r.measures.links, cluster.Link.Failed):
		x.say("There is a candidate, but not all members reach each other. `health` names the links.")
	case reached >= needed, areLinked:
		x.say("An election is under way.")
	case running < needed:
		x.say(tooFew+"the other voters do not answer.", needed, r.voters, reached)
	default:
		x.say(tooFew+"no other answer reaches it in time.", needed, r.voters, reached)
		x.say("`health` checks the links between the members. Very slow links need a longer -heartbeat-timeout.")
	}
}

// mostReached returns how many voters the best connected candidate reaches, including itself; 0 without a candidate.
func mostReached(r record, h *history) (reached int) {
	silent := make(map[string]map[string]bool) // by candidate, the members that did not answer its last request
	for _, member := range r.members {
		if h.now(member).State == candidate {
			silent[member] = make(map[string]bool)
		}
	}
	for _, e := range r.events {
		switch peers := silent[e.Member]; {
		case peers == nil:
		case e.Kind == kvv1.Event_KIND_ROLE:
			clear(peers)
		case e.Kind == kvv1.Event_KIND_VOTE_UNANSWERED:
			peers[e.Peer] = true
		case e.Kind == kvv1.Event_KIND_VOTE_RECEIVED, e.Kind == kvv1.Event_KIND_VOTE_DENIED:
			delete(peers, e.Peer)
		}
	}
	voters := r.votersOf(r.members)
	for member, peers := range silent {
		// While messages are held, no request times out, and so no event tells who is out of reach.
		for _, voter := range without(voters, r.measures.linked.ReachedBy(member, without(voters, h.halted(r)))) {
			peers[voter] = true
		}
		reached = max(reached, 1, r.voters-len(peers))
	}
	return reached
}
