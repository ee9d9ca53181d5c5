package trace

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	"kv/client"
	"kv/internal/quorum"
	kvv1 "kv/proto/kv/v1"
	"kv/proto/kverr"
	"kv/repl/command"
	"kv/repl/condition"
	"kv/repl/print"
	"kv/repl/waiting"
)

const (
	// Events up to so long before an election or a failed write, and after the write, can explain it.
	contextBefore = 15 * time.Second
	contextAfter  = 2 * time.Second
	mostEvents    = 16 // that an explanation shows
)

var why = &command.Command{
	Name: "why", Args: "[election|write]", Help: "Explain the last election or failed write.",
	More: "Without an argument it explains whichever is newer. It knows the writes of this session only.\n" +
		"For a person, it begins with what is wrong with the cluster now.",
	Example:   "why election",
	NotOnEtcd: noRaftLog,
	Run: func(ctx context.Context, env *command.Env, args []string) (any, error) {
		about := command.First(args)
		failed := env.State.FailedWrite.Load()
		switch {
		case about != "" && about != "election" && about != "write":
			return nil, command.Misuse("%q is neither election nor write", about)
		case about == "write" && failed == nil:
			return nil, command.NotFound("no write of this session has failed")
		}
		began, present := time.Now(), presentCondition(ctx, env)
		r, err := readMeasuredRecord(ctx, env)
		r.leaderInDoubt = isLeaderInDoubt(ctx, env.Client, r)
		now := <-present
		if len(r.measures.links) > 0 && time.Since(began) > lateNews { // an election may have ended meanwhile
			now = <-presentCondition(ctx, env)
		}
		r.measures.linked = condition.FaultsOf(env.Playground).Links
		r.refusing = condition.Names(now.Where(condition.Member.Refuses))
		if env.Playground != nil {
			a, isArranged := env.Playground.Arranged()
			r.arranged, r.plainElections = isArranged, a.PaperRules
		} else if followsPaper(ctx, env.Client, r.clusterName) {
			r.arranged, r.plainElections = true, true
		}
		trouble := describePresent(ctx, env, now)
		if err != nil && (failed == nil || about == "election") {
			if trouble != "" { // it needs no grant, unlike the events
				_ = env.Print(print.Prose(trouble)) // the error that follows is the answer
			}
			return nil, err
		}
		x := whyElection(r)
		isNews := x.TermBefore != 0 && isLatestNews(env, r, x.at)
		if failed != nil && about != "election" && (about == "write" || !x.at.After(failed.Ended)) {
			x, isNews = whyWrite(r, failed), isLatestNews(env, r, failed.Ended)
			if strings.Contains(kverr.AdviceOf(failed.Err), condition.CalledAdvice) {
				x.Events = []event{} // a follower records the refusal of its leader as "no leader"
			}
		}
		x.trouble = trouble
		x.summaryFirst = isNews && env.Audience == command.OnPage
		return x.withDamage(r), nil
	},
}

// presentCondition begins to find out what condition the cluster is in now. The channel gets the zero value unless a
// person reads the answer.
func presentCondition(ctx context.Context, env *command.Env) <-chan condition.Condition {
	found := make(chan condition.Condition, 1)
	if !env.Screen || !waiting.Attended(ctx) {
		close(found)
		return found
	}
	go func() {
		c, _ := condition.In(env).Look(ctx, env) // the condition says if no member answers
		condition.Said(env, c)
		found <- c
	}()
	return found
}

// explanation answers why.
type explanation struct {
	About        string   `json:"about" csv:"1"`
	Summary      []string `json:"sentences" csv:"8"`
	Events       []event  `json:"events" csv:"10"`
	Silent       []string `json:"silent" csv:"9"` // members that did not answer
	*succession  `head:"-"`
	*failedWrite `head:"-"`

	at time.Time // when the last leader was elected or lost
	// trouble is the condition of the cluster now, and gap how long there was no leader before the present one. Each
	// may be "".
	trouble, gap string
	gapDated     dating
	// summaryFirst puts the summary before the trouble. The page shows only the first rows of an answer.
	summaryFirst bool
}

// GapBefore returns how long the cluster had no leader before a member became the present one. The news at the prompt
// asks for it, so that it gives the same time as `why`. It is "" unless the whole time is known: a lower bound, such as
// 17 ms, may be far below what the prompt has seen.
func (x explanation) GapBefore(leader string) string {
	if x.succession == nil || x.Leader != leader || x.gapDated == byNotice {
		return ""
	}
	return x.gap
}

// succession is a part of the explanation of an election: the leader, and the one before.
type succession struct {
	Leader          string    `json:"leader" csv:"2" print:"null"`
	Term            uint64    `json:"term" csv:"3" print:"null"`
	Elected         time.Time `json:"elected" csv:"4" print:"null"`
	LeaderBefore    string    `json:"leader_before" csv:"5" print:"null"`
	TermBefore      uint64    `json:"term_before" csv:"6" print:"null"`
	LeaderlessSince time.Time `json:"leaderless_since" csv:"7" print:"null"`
}

// explanationOf begins an explanation that rests on a record.
func explanationOf(about string, r record) explanation {
	return explanation{About: about, Events: []event{}, Silent: append([]string{}, r.silent...)}
}

// say adds a sentence to the summary.
func (x *explanation) say(format string, args ...any) {
	x.Summary = append(x.Summary, fmt.Sprintf(format, args...))
}

// Draw implements print.Drawer.
func (x explanation) Draw(width int) string {
	x.Events = slices.DeleteFunc(slices.Clone(x.Events), func(e event) bool { return e.undone })
	switch {
	case x.trouble == "":
	case x.summaryFirst:
		x.Summary = append(slices.Clone(x.Summary), x.trouble)
	default:
		return print.Wrap(x.trouble, width, 0) + "\n\n" + x.text(width)
	}
	return x.text(width)
}

// Plain implements print.Plainer. It has all events.
func (x explanation) Plain() string { return print.Uncolored(x.text(0)) }

func (x explanation) text(width int) string {
	var lines []string
	for _, sentence := range x.Summary {
		lines = append(lines, print.Wrap(sentence, width, 0))
	}
	if len(x.Events) > 0 {
		lines = append(lines, "")
	}
	var events []string
	for _, e := range x.Events {
		events = append(events, e.Draw(width))
	}
	if hidden := len(events) - mostEvents; hidden > 0 {
		events = slices.Replace(events, mostEvents/2, mostEvents/2+hidden, print.Dim(fmt.Sprintf("… %d more, see `events`", hidden)))
	}
	lines = append(lines, events...)
	if len(x.Silent) > 0 {
		lines = append(lines, print.Dim(print.Wrap(missing(x.Silent), width, 0)))
	}
	return strings.Join(lines, "\n")
}

// lastLeaders returns the present leader and the one before. Their Term is 0 for none.
func (h *history) lastLeaders() (previous, now span) {
	leaders := h.leaders()
	for _, s := range leaders {
		if outlasted(s, leaders) {
			continue
		}
		if s.Term != now.Term || s.Member != now.Member {
			previous, now = now, s
		}
		s.From = now.From
		now = s
	}
	if !now.To.IsZero() {
		return now, span{}
	}
	return previous, now
}

// whyElection explains how the present leader was elected, or why there is none.
func whyElection(r record) explanation {
	h := historyOf(r)
	previous, now := h.lastLeaders()
	x := explanationOf("election", r)
	x.at = latest(now.From, previous.To)
	x.succession = &succession{Leader: now.Member, Term: now.Term, Elected: now.From, LeaderBefore: previous.Member, TermBefore: previous.Term}
	gap := h.witnesses.gapAfter(previous, now.From)
	isUndated := now.Term == 0 && h.hasUndatedSuccessor(previous)
	if now.Term == 0 && previous.Term != 0 && !isUndated {
		x.LeaderlessSince = gap.From
	}
	if now.Term == 0 {
		now.From = r.now
	}
	ended := howItEnded(r, previous, now)
	switch {
	case now.Term == 0 && previous.Term == 0 && r.arranged:
		x.say("No node has won an election since the logs were arranged.")
		x.sayDelays(r)
	case now.Term == 0 && previous.Term == 0 && mostReached(r, h) > 0 && !h.mayHide(r):
		x.say("No election is recorded as won.")
		x.sayCandidates(r, h)
	case now.Term == 0 && previous.Term == 0:
		x.say("No election is recorded.")
		x.sayDelays(r)
	case isUndated:
		x.say("No leader is known.")
		if !h.mayHide(r) {
			x.sayCandidates(r, h)
		}
	case now.Term == 0 && h.mayHide(r):
		x.say("The members that answered have known no leader for %s, but the others may have one.", gap.length(r.now))
	case now.Term == 0 && gap.unproven:
		x.say("The members that answered have known no leader for %s: %s, the leader of term %d, %s.",
			gap.length(r.now), previous.Member, previous.Term, ended)
		x.sayCandidates(r, h)
	case now.Term == 0:
		x.say("There has been no leader for %s: %s, the leader of term %d, %s.",
			gap.length(r.now), previous.Member, previous.Term, ended)
		x.sayCandidates(r, h)
	case h.rivaled[now.Term], previous.Term == 0 && r.arranged: // withDamage names a rival
		x.say("%s became leader in term %d.", now.Member, now.Term)
	case previous.Term == 0:
		x.say("%s became leader in term %d. No earlier leader is recorded.", now.Member, now.Term)
	case !h.consecutive(previous, now):
		x.say("%s became leader in term %d. The last leader that is recorded before it is %s, in term %d.", now.Member, now.Term, previous.Member, previous.Term)
	case previous.Member == now.Member:
		x.say("%s became leader again in term %d. As leader of term %d, it %s.", now.Member, now.Term, previous.Term, ended)
	default:
		x.say("%s became leader in term %d because %s, the leader of term %d, %s.", now.Member, now.Term, previous.Member, previous.Term, ended)
	}
	if e := deposalOf(r, previous, now); e.Peer != "" {
		x.say("%s had raised its term as a candidate, and a higher term deposes even a leader that a majority follows.",
			e.Peer)
	}
	if now.Term != 0 && previous.Term != 0 && gap.isProven() && h.consecutive(previous, now) && !r.leaderInDoubt {
		x.gap, x.gapDated = gap.length(r.now), gap.dated
		x.say("There was no leader for %s%s.", x.gap, gap.origin())
	}
	if now.Term == 0 && gap.dated == byLastContact && !isUndated {
		x.say("The time without a leader is counted from the last known contact with %s.", previous.Member)
	}
	if r.arranged {
		for _, t := range talliesOf(r, h) {
			x.say("%s", t.sentences(r.voters, h.halted(r)))
		}
	}
	x.Events = electionEvents(r, previous, now)
	return x
}

// mayHide reports whether the members that did not answer may run, and are enough to have a leader.
func (h *history) mayHide(r record) bool {
	return len(r.votersOf(h.mayRun(r))) >= quorum.Majority(r.voters)
}

// mayRun returns the members that did not answer, and are not known to be down or paused.
func (h *history) mayRun(r record) []string {
	return slices.DeleteFunc(slices.Clone(r.silent), func(member string) bool {
		_, isPaused := h.paused[member]
		return isPaused || h.now(member).State == down || slices.Contains(r.refusing, member)
	})
}

// halted returns the voters that are known to be down or paused.
func (h *history) halted(r record) []string { return without(r.votersOf(r.silent), h.mayRun(r)) }

// howItEnded says how a member stopped being the leader, as the end of a sentence about it. If there is no next
// leader, next.From is now.
func howItEnded(r record, leader, next span) string {
	events := slices.DeleteFunc(slices.Clone(r.events), func(e client.Event) bool {
		return e.Time.Before(leader.From) || e.Time.After(next.From)
	})
	if text := recordedEnd(events, leader); text != "" {
		return text
	}
	challenge := challengeOf(events, r.members, leader, next)
	deposal := deposalOf(r, leader, next)
	handedOver := causeOfHandover(events, leader, challenge)
	stillLed := next.Term != 0 && !leader.To.Before(next.From)
	switch {
	case challenge.Cause == kvv1.Event_CAUSE_NO_LEADER && stillLed:
		return "did not reach " + challenge.Member + " in time"
	case deposal.Peer != "":
		return fmt.Sprintf("stepped down when %s came with the higher term %d", deposal.Peer, deposal.OtherTerm)
	case challenge.Peer != leader.Member:
	case handedOver == kvv1.Event_CAUSE_SLOW_DISK:
		return "had a slow disk and asked " + challenge.Member + " to take over"
	case handedOver == kvv1.Event_CAUSE_BLOCKED_LEADER:
		return fmt.Sprintf("asked %[1]s to take over, since %[1]s could not connect to its Raft port", challenge.Member)
	case challenge.Cause == kvv1.Event_CAUSE_TRANSFER && challenge.Member == next.Member:
		return "transferred leadership"
	case challenge.Cause == kvv1.Event_CAUSE_TRANSFER:
		return "asked " + challenge.Member + " to take over"
	case challenge.Cause == kvv1.Event_CAUSE_LEADER_EXITED:
		return "no longer accepted connections"
	case challenge.Cause == kvv1.Event_CAUSE_ELECTION_TIMEOUT:
		return "no longer reached " + challenge.Member
	}
	return "stopped leading"
}

// causeOfHandover returns why a leader has asked a candidate to take over, if the leader has decided that itself. A
// firewall may hide the leader's events from this shell, so the candidate's offer counts, too.
func causeOfHandover(events []client.Event, leader span, candidacy client.Event) kvv1.Event_Cause {
	if candidacy.Cause != kvv1.Event_CAUSE_TRANSFER {
		return kvv1.Event_CAUSE_UNSPECIFIED
	}
	for _, e := range slices.Backward(events) {
		isRequest := e.Kind == kvv1.Event_KIND_TRANSFER_REQUESTED && e.Member == leader.Member
		switch {
		case isRequest && e.Peer == candidacy.Member:
			return e.Cause
		case isRequest:
			return kvv1.Event_CAUSE_UNSPECIFIED
		case e.Kind == kvv1.Event_KIND_OFFERED_TO_LEAD && e.Member == candidacy.Member && e.Term == leader.Term:
			return kvv1.Event_CAUSE_BLOCKED_LEADER
		}
	}
	return kvv1.Event_CAUSE_UNSPECIFIED
}

// recordedEnd says what the leader itself or a playground has recorded about the leader's end, "" for nothing.
func recordedEnd(events []client.Event, leader span) string {
	for _, e := range events {
		atEnd := e.Time.Equal(leader.To) || e.Time.Equal(leader.noticed)
		text := ending(e, leader.Member)
		if text != "" && (atEnd || (shutsDown(e) && e.Time.Before(leader.To))) {
			return text
		}
	}
	return ""
}

// challengeOf returns the candidacy that has ended a leader's term, the zero event for none. A candidacy that names the
// leader is preferred.
func challengeOf(events []client.Event, members []string, leader, next span) (challenge client.Event) {
	candidacies := make(map[string]client.Event) // the last one of each member
	for _, e := range events {
		switch {
		case e.Kind == kvv1.Event_KIND_ROLE && e.Role == client.RoleCandidate:
			candidacies[e.Member] = e
		case challenge.Peer != leader.Member && e.Term > leader.Term && beginsTerm(e):
			challenge = candidacies[e.Member]
		}
	}
	for _, member := range members { // none has got beyond pre-votes
		if next.Term == 0 && challenge.Peer != leader.Member {
			challenge = candidacies[member]
		}
	}
	return challenge
}

// beginsTerm reports whether an event shows that a candidate has raised its term, which a pre-vote does not.
func beginsTerm(e client.Event) bool {
	return e.Kind == kvv1.Event_KIND_VOTE_REQUESTED && !e.PreVote || e.Kind == kvv1.Event_KIND_ROLE && e.Role == client.RoleLeader
}

// ending says how an event ends a member's leadership, "" if it does not tell.
func ending(e client.Event, leader string) string {
	switch {
	case takesDown(e) && e.Peer == leader:
		return verbPhrase(e)
	case e.Kind == kvv1.Event_KIND_FAULT_BEGAN && isPause(e) && e.Fault.Node == leader:
		return "was paused"
	case e.Kind == kvv1.Event_KIND_DIVERGED && e.Peer == leader:
		return "stopped to protect its data"
	case e.Member != leader:
	case e.Kind == kvv1.Event_KIND_STOPPED:
		return predicate(e)
	case e.Kind == kvv1.Event_KIND_QUORUM_LOST, e.Cause == kvv1.Event_CAUSE_QUORUM_TIMEOUT:
		return "lost contact with a majority"
	case e.Cause == kvv1.Event_CAUSE_DISK_FAILED:
		return "had a disk failure"
	}
	return ""
}

// electionEvents returns the events that explain how a leader followed another. If there is no next leader,
// next.From is now.
func electionEvents(r record, previous, next span) []event {
	lost := previous.To
	if previous.Term == 0 {
		lost = next.From
	}
	ran := ranSince(r, previous)
	wanted := func(e client.Event) bool {
		if e.Time.Before(ran[candidateOf(e)]) {
			return false
		}
		switch e.Kind {
		case kvv1.Event_KIND_ROLE:
			return e.Role == client.RoleCandidate && e.Term > previous.Term || e.Role == client.RoleLeader && e.Term == next.Term ||
				e.Role == client.RoleFollower && e.Member == previous.Member && !e.Time.Before(lost)
		case kvv1.Event_KIND_VOTE_REFUSED, kvv1.Event_KIND_VOTE_UNANSWERED:
			return e.Term > previous.Term
		case kvv1.Event_KIND_VOTE_DENIED: // if the voter can say why, it does
			return e.Term > previous.Term && slices.Contains(r.silent, e.Peer)
		case kvv1.Event_KIND_STOPPED:
			return e.Member == previous.Member && e.Err != nil
		case kvv1.Event_KIND_TRANSFER_REQUESTED:
			return e.Member == previous.Member
		case kvv1.Event_KIND_OFFERED_TO_LEAD:
			return e.Term == previous.Term
		}
		return false
	}
	from := lost.Add(-contextBefore)
	first := slices.IndexFunc(r.events, wanted)
	// The first election may take any time, and so may one whose messages a person delivers.
	if (previous.Term == 0 || r.arranged) && first >= 0 && r.events[first].Time.Before(from) {
		from = r.events[first].Time
	}
	events := selectEvents(r, latest(from, previous.From), next.From, wanted)
	for _, e := range r.events { // a majority has won before the others answer
		if e.Time.After(next.From) && e.Term == next.Term && !e.PreVote && candidateOf(e) == next.Member && wanted(e) {
			events = append(events, eventOf(e))
		}
	}
	markUndone(events, r, lost)
	return events
}

// ranSince returns when each member that has followed a leader became a candidate after it last did so; now if it has
// not. Its earlier candidacies have ended without an effect on that leader.
func ranSince(r record, leader span) map[string]time.Time {
	since := make(map[string]time.Time)
	for _, e := range r.events {
		switch {
		case e.Kind == kvv1.Event_KIND_LEADER && e.Peer == leader.Member && e.Term == leader.Term:
			since[e.Member] = r.now
		case e.Kind == kvv1.Event_KIND_ROLE && e.Role == client.RoleCandidate && e.Time.Before(since[e.Member]):
			since[e.Member] = e.Time
		}
	}
	return since
}

// candidateOf returns the member that an event shows as a candidate that begins, or does not get a vote; "" for none.
func candidateOf(e client.Event) string {
	switch {
	case e.Kind == kvv1.Event_KIND_VOTE_REFUSED:
		return e.Peer
	case e.Kind == kvv1.Event_KIND_VOTE_DENIED, e.Kind == kvv1.Event_KIND_VOTE_UNANSWERED, e.Role == client.RoleCandidate:
		return e.Member
	}
	return ""
}

// markUndone marks what was done to nodes that had been started again by the time of a failure. A node that is
// down now cannot tell that it started, but it did if it was killed or stopped once more.
func markUndone(events []event, r record, failure time.Time) {
	for i, shown := range events {
		events[i].undone = shown.kind == kvv1.Event_KIND_ACTION && slices.ContainsFunc(r.events, func(e client.Event) bool {
			ran := takesDown(e) && e.Peer == shown.Peer || e.Kind == kvv1.Event_KIND_STARTED && e.Member == shown.Peer
			return ran && e.Time.After(shown.Time) && !e.Time.After(failure)
		})
	}
}

// selectEvents returns the wanted events between two times, without repetitions, and what was done to a
// playground. That includes earlier faults that were not healed, and nodes that were not restarted.
func selectEvents(r record, from, to time.Time, wanted func(client.Event) bool) []event {
	type kind struct {
		kind         kvv1.Event_Kind
		role         client.Role
		cause        kvv1.Event_Cause
		member, peer string
		preVote      bool
	}
	seen := make(map[kind]bool)
	var selected []client.Event
	for _, e := range r.events {
		if e.Time.After(to) {
			break
		}
		key := kind{e.Kind, e.Role, e.Cause, e.Member, e.Peer, e.PreVote}
		switch {
		case e.Time.Before(from):
			selected = slices.DeleteFunc(selected, func(earlier client.Event) bool { return ends(e, earlier) })
			if e.Kind == kvv1.Event_KIND_FAULT_BEGAN || takesDown(e) {
				selected = append(selected, e)
			}
		case isPlayground(e):
			selected = append(selected, e)
		case wanted(e) && !seen[key]:
			seen[key] = true
			selected = append(selected, e)
		}
	}
	return eventsOf(selected)
}

func takesDown(e client.Event) bool {
	return e.Action == kvv1.Event_ACTION_KILL || e.Action == kvv1.Event_ACTION_STOP
}

// ends reports whether an event undoes what was done to a playground before.
func ends(e, earlier client.Event) bool {
	if e.Kind == kvv1.Event_KIND_FAULT_ENDED {
		return e.Fault != nil && earlier.Fault != nil && e.Fault.Equal(*earlier.Fault)
	}
	return e.Kind == kvv1.Event_KIND_STARTED && earlier.Kind == kvv1.Event_KIND_ACTION && earlier.Peer == e.Member
}

func latest(a, b time.Time) time.Time {
	if a.After(b) {
		return a
	}
	return b
}
