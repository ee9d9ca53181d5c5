package explore

import (
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"io"
	"regexp"
	"slices"
	"strings"
	"time"

	"google.golang.org/grpc"

	"kv/client"
	"kv/node"
	"kv/node/playground"
	kvv1 "kv/proto/kv/v1"
	"kv/repl/builtin/trace"
	"kv/repl/command"
	"kv/repl/print"
	"kv/repl/script"
)

// This file holds what the shell and the page make of the events of several members against what a witness has seen.

// skews are how far the clocks of the members are ahead for a client with skewClocks. That of n2 is too little to be
// measured, because a request for events takes skewDelay.
var skews = map[string]time.Duration{"n1": -7 * time.Second, "n2": -30 * time.Millisecond, "n3": 30 * time.Second, "n5": time.Hour}

const (
	skewDelay = 40 * time.Millisecond
	// inexact is how far a corrected time may be from the true one.
	inexact = 2 * skewDelay
)

// skewClocks makes a client see members on machines of their own: each has another clock, and none knows a playground.
func skewClocks() grpc.DialOption {
	return grpc.WithChainStreamInterceptor(func(ctx context.Context, d *grpc.StreamDesc, cc *grpc.ClientConn, method string,
		open grpc.Streamer, opts ...grpc.CallOption,
	) (grpc.ClientStream, error) {
		if method != kvv1.Cluster_Events_FullMethodName {
			return open(ctx, d, cc, method, opts...)
		}
		time.Sleep(skewDelay)
		s, err := open(ctx, d, cc, method, opts...)
		return skewedStream{s}, err
	})
}

type skewedStream struct{ grpc.ClientStream }

func (s skewedStream) RecvMsg(m any) error {
	if err := s.ClientStream.RecvMsg(m); err != nil {
		return err
	}
	page := m.(*kvv1.EventsResponse)
	ahead := skews[page.GetHeader().GetMember()].Nanoseconds()
	page.WallNs += ahead
	page.Events = slices.DeleteFunc(page.Events, func(e *kvv1.Event) bool { return e.GetAction() != 0 || e.GetFault() != nil })
	for _, e := range page.GetEvents() {
		e.WallNs += ahead
	}
	return nil
}

// shell asks a cluster what has happened. Its checks return the false sentences.
type shell struct {
	*script.Session
	witness *witness
}

func newShell(c *client.Client, w *witness) shell {
	out, notes := &print.Printer{Format: print.Table}, &print.Printer{Out: io.Discard, Format: print.Table}
	return shell{script.New(&command.Env{Client: c}, command.Table{{Commands: trace.Commands}}, out, notes), w}
}

// ask runs a command, and reports whether it had an answer.
func (s shell) ask(ctx context.Context, line string, answer any) bool {
	var text strings.Builder
	s.Out.Out = &text
	if code, _ := s.Run(ctx, line+" -o json"); code != print.ExitOK {
		return false
	}
	return must(true, json.Unmarshal([]byte(text.String()), answer))
}

// checkFollow checks `events -follow` until ctx ends.
func (s shell) checkFollow(ctx context.Context) []string {
	var text strings.Builder
	s.Out.Out = &text
	s.Run(ctx, "events -follow -o json")
	var events []told
	for line := range strings.Lines(text.String()) {
		var e told
		err := json.Unmarshal([]byte(line), &e)
		events = append(events, must(e, err))
	}
	if len(events) == 0 {
		return []string{"events -follow prints nothing"}
	}
	return s.witness.past().refuteOrder(events)
}

// checkAll checks `events`, `timeline` and `why`. It does not mind if no member answers.
func (s shell) checkAll(ctx context.Context) (lies []string) {
	var (
		events   []told
		timeline struct {
			Spans   []span
			Leaders []span `json:"led"`
			Gaps    []span `json:"without_quorum"`
		}
		why explanation
	)
	if s.ask(ctx, "events -since 1h", &events) {
		lies = s.witness.past().refuteOrder(events)
		if !slices.IsSortedFunc(events, func(a, b told) int { return a.Time.Compare(b.Time) }) {
			lies = append(lies, "the events are not in the order of their times")
		}
	}
	asked := time.Now()
	if s.ask(ctx, "timeline -since 1h", &timeline) {
		p := s.witness.past()
		lies = slices.Concat(lies, p.refuteLeaders(timeline.Leaders), p.refuteGaps(timeline.Gaps, asked), twoAtOnce(timeline.Spans))
	}
	if s.ask(ctx, "why election", &why) {
		if objection := s.refuteWhy(why); objection != "" {
			lies = append(lies, fmt.Sprintf("why: %q, but %s", why.Summary, objection))
		}
	}
	return lies
}

// checkLeader checks that `why` knows the leader of a cluster without faults.
func (s shell) checkLeader(ctx context.Context, leader *node.Node) []string {
	var why explanation
	term, _ := leader.Leads()
	answered := s.ask(ctx, "why election", &why)
	if now, leads := leader.Leads(); leads && now == term && (!answered || why.Leader != leader.Name() || why.Term != term) {
		return []string{fmt.Sprintf("why: %q, but %s leads term %d", why.Summary, leader.Name(), term)}
	}
	return nil
}

// told is an event as the shell shows it.
type told struct {
	Time                           time.Time
	Member, Kind, Role, Peer, Text string
	Term                           uint64
	PreVote                        bool `json:"pre_vote"`
}

// refuteOrder checks that no step of an election precedes the one before it, and that an
// election has its true time.
func (p past) refuteOrder(events []told) (lies []string) {
	steps := []string{"vote-requested", "vote-granted", "vote-received", "role", "leader"}
	type step struct {
		number           int
		candidate, voter string
		term             uint64
	}
	seen := make(map[step]told)
	for _, e := range events {
		s := step{slices.Index(steps, e.Kind), e.Member, e.Peer, e.Term}
		if s.number < 0 || e.PreVote || e.Kind == "role" && e.Role != "leader" {
			continue
		}
		if e.Kind == "vote-granted" || e.Kind == "leader" {
			s.candidate, s.voter = e.Peer, e.Member
		}
		// A candidate repeats its request to a slow voter, which may grant a second copy after the first has counted.
		if _, isRepeat := seen[s]; isRepeat && e.Kind == "vote-granted" {
			continue
		}
		for earlier, first := range seen {
			follows := earlier.number > s.number && (s.voter == "" || s.voter == earlier.voter && earlier.number == s.number+1)
			if follows && earlier.candidate == s.candidate && earlier.term == s.term {
				lies = append(lies, fmt.Sprintf("%q comes before %q", first.Text, e.Text))
			}
		}
		seen[s] = e
		if e.Kind == "role" && !p.wasElected(e.Member, e.Term, e.Time) {
			lies = append(lies, fmt.Sprintf("%q, but not at %s", e.Text, e.Time))
		}
	}
	return lies
}

// wasElected reports whether a time lies between a member's first request for votes and its first append.
func (p past) wasElected(member string, term uint64, at time.Time) bool {
	votes, appends := p.find(query{method: vote, from: member, term: term}), p.find(query{method: appendEntries, from: member, term: term})
	return (len(votes) == 0 || !at.Before(votes[0].sent.Add(-inexact))) && (len(appends) == 0 || !at.After(appends[0].sent.Add(inexact)))
}

// span is a time in which a member was in a state, or in which there was no leader.
type span struct {
	Member, State string
	Term          uint64
	From, To      time.Time // To is zero while it lasts
}

// refuteLeaders checks who is said to have led, and that each term begins after the last.
func (p past) refuteLeaders(leaders []span) (lies []string) {
	for i, s := range leaders {
		if !p.mayHaveLed(s.Member, s.Term) {
			lies = append(lies, fmt.Sprintf("%s is said to have led term %d", s.Member, s.Term))
		}
		if i > 0 && (leaders[i-1].To.IsZero() || leaders[i-1].To.After(s.From) || leaders[i-1].Term > s.Term) {
			lies = append(lies, fmt.Sprintf("the leaders %v and %v overlap", leaders[i-1], s))
		}
	}
	return lies
}

// refuteGaps checks that no write was made while there was no leader.
func (p past) refuteGaps(gaps []span, asked time.Time) (lies []string) {
	for _, gap := range gaps {
		for _, w := range p.writes {
			if w.acknowledged && w.began.After(gap.From.Add(inexact)) && w.ended.Before(cmp.Or(gap.To, asked).Add(-inexact)) {
				lies = append(lies, fmt.Sprintf("no leader from %s to %s, but %s was written at %s", gap.From, gap.To, w.key, w.ended))
				break
			}
		}
	}
	return lies
}

// twoAtOnce checks that a drawing never has two leaders.
func twoAtOnce(spans []span) (lies []string) {
	for _, a := range spans {
		for _, b := range spans {
			if a.State == "leader" && b.State == "leader" && a.Term < b.Term && (a.To.IsZero() || a.To.After(b.From)) {
				lies = append(lies, fmt.Sprintf("the timeline has both %v and %v", a, b))
			}
		}
	}
	return lies
}

// explanation is the answer of `why election`.
type explanation struct {
	Summary      []string `json:"sentences"`
	Leader       string
	Term         uint64
	LeaderBefore string `json:"leader_before"`
	TermBefore   uint64 `json:"term_before"`
}

// refuteWhy checks the two leaders, and the reason that is given for the change.
func (s shell) refuteWhy(why explanation) string {
	p, old, says := s.witness.past(), why.LeaderBefore, func(text string) bool { return strings.Contains(why.Summary[0], text) }
	if why.Term != 0 && !p.mayHaveLed(why.Leader, why.Term) || why.TermBefore != 0 && !p.mayHaveLed(old, why.TermBefore) {
		return "another has led that term"
	}
	led := p.find(query{method: appendEntries, from: old, term: why.TermBefore})
	if why.TermBefore == 0 || len(led) == 0 {
		return ""
	}
	began, ended := led[0].sent, led[len(led)-1].sent
	_, unreached, _ := strings.Cut(strings.TrimSuffix(why.Summary[0], "."), "no longer reached ")
	switch {
	case says("transferred leadership"):
		return unless(p.sent(query{method: timeoutNow, from: old, to: why.Leader, since: began}), "it has not")
	case says("was killed"):
		return unless(s.wasDone("kill "+old, began), "it was not")
	case says("was stopped"):
		return unless(s.wasDone("stop "+old, began), "it was not")
	case says("was paused"):
		return unless(s.wasDone("pause "+old, began), "it was not")
	case says("no longer accepted connections"):
		if p.wasRefused(old, began, time.Now()) {
			return ""
		}
		return unless(p.startsAfter(old, ended) || !p.answered(query{to: old, since: ended.Add(time.Second), until: time.Now()}), "it has run")
	case unreached != "":
		raised := p.find(query{method: vote, from: unreached, since: began})
		if len(raised) == 0 || why.Term == 0 {
			return ""
		}
		last := raised[len(raised)-1].sent
		silent := query{method: appendEntries, from: old, to: unreached, term: why.TermBefore, since: last.Add(-time.Second / 2), until: last}
		silent.accepted = true
		return unless(!p.answered(silent), "it has")
	}
	return ""
}

// wasDone reports whether something was done to the playground since a time.
func (s shell) wasDone(action string, since time.Time) bool {
	return s.Env.Playground != nil && slices.ContainsFunc(s.Env.Playground.Actions(), func(a playground.Action) bool {
		return a.Text == action && !a.Time.Before(since)
	})
}

var failedWrite = regexp.MustCompile(`\d+ (write|attempt)`)

// refutePage checks the story of the page in a cluster that has just acknowledged a write.
func (p past) refutePage(story *trace.Story) (lies []string) {
	var leaders []span
	for _, t := range story.Leaders() {
		leaders = append(leaders, span{Member: t.Member, Term: t.Term, From: t.From, To: t.To})
		if p.sent(query{method: vote, from: t.Member, term: t.Term, since: t.From.Add(time.Second)}) || t.From.After(time.Now()) {
			lies = append(lies, fmt.Sprintf("the page dates term %d at %s", t.Term, t.From))
		}
	}
	for _, l := range story.Lines() {
		if failedWrite.MatchString(l.Text) {
			lies = append(lies, fmt.Sprintf("the page still says %q", l.Text))
		}
	}
	return slices.Concat(lies, p.refuteLeaders(leaders))
}
