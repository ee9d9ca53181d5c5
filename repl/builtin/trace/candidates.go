package trace

import (
	"context"
	"slices"
	"strings"
	"time"

	"kv/internal/quorum"
	kvv1 "kv/proto/kv/v1"
	"kv/repl/builtin/cluster"
	"kv/repl/command"
	"kv/repl/condition"
)

// This file says why no candidate has won. To a candidate, a slow voter looks like one that is cut off. So the events
// cannot tell the two apart, and `why` has the voters measure their disks and links.

// measures are what the voters that answer have measured. The zero value knows nothing.
type measures struct {
	links cluster.Links
	// present is the condition of the cluster, with the round trips of those links.
	present condition.Condition
	// linked is what a playground knows of its network. It is nil elsewhere.
	linked condition.Links
}

// readMeasuredRecord reads the record of all members. If they have no leader, the record also has their measures.
func readMeasuredRecord(ctx context.Context, env *command.Env) (record, error) {
	c := env.Client
	r, err := readRecord(ctx, c, "", 0)
	_, leader := historyOf(r).lastLeaders()
	if err != nil || leader.Term != 0 {
		return r, err
	}
	var m measures
	voters := r.answeringVoters()
	if len(voters) >= quorum.Majority(r.voters) {
		m.links = cluster.CheckLinks(ctx, env, voters, voters)
	}
	present, _ := condition.In(env).Look(ctx, env) // the condition says if no member answers
	m.present = m.links.AddTo(present)
	if time.Since(r.now) > staleAfter {
		r, err = readRecord(ctx, c, "", 0)
	}
	r.measures = m
	return r, err
}

// sayDelays names the slow disks and links of a majority that may be in contact. It reports whether there are any.
func (x *explanation) sayDelays(r record) bool {
	voters := r.answeringVoters()
	mayWork := func(a, b string) bool {
		return !slices.ContainsFunc(r.measures.links.Between(a, b), cluster.Link.Failed)
	}
	delays := r.measures.present.Obstacles()
	// While messages are held, no election runs, so a slow disk is not what delays one.
	isSlow := len(delays) > 0 && !r.measures.present.Held
	if !isSlow || cluster.LinkedGroup(voters, quorum.Majority(r.voters), mayWork) == nil {
		return false
	}
	x.say("Enough voters answer, but elections are slow: %s.", strings.Join(delays, ", and "))
	x.say("%s", r.measures.present.Advise(condition.CauseSlowElection))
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
	case len(r.answeringVoters()) == 0:
		x.say("Only learners have answered, and a learner never starts an election.")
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
		x.say("`health` checks the links. %s", r.measures.present.Advise(condition.CauseBadLinks))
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
