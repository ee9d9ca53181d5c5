package trace

import (
	"cmp"
	"context"
	"errors"
	"slices"
	"strings"
	"sync"
	"time"

	"kv/client"
	"kv/internal/wait"
	kvv1 "kv/proto/kv/v1"
	"kv/proto/kverr"
)

const (
	storySince  = 10 * time.Minute // how much of the past a story has at its beginning
	storyEvents = 4000             // that a story keeps
	storyLines  = 30
)

// Story tells what happens in a cluster as it happens, for a live page. Its methods are safe for concurrent use.
type Story struct {
	client *client.Client
	cancel context.CancelFunc
	done   chan struct{}

	mu      sync.Mutex // guards all below
	record  record
	lines   []Line // in the order of their times
	last    uint64 // the highest ID of a line
	leaders []Term // nil after an event, until somebody asks
	elected uint64 // the highest term that had a leader
}

// Line is a sentence of a Story.
type Line struct {
	ID   uint64
	Time time.Time
	Text string
	// Important lines are about a leader, a majority, or a node that was killed or the like.
	Important bool
	// Fault: the line is about a fault of a playground.
	Fault bool

	elected uint64 // the term, if the line says who became leader
	attempt bool   // it says who became a candidate
	member  string // who recorded its event
	// lostIn is the term whose leader lost its majority, if the line says that.
	lostIn uint64
	// failure is the sentence about one of the attempts to write that failed, and failed their number.
	failure string
	failed  uint64
	// retried: clients repeat those attempts, and succeed once there is a leader.
	retried bool
}

// Term is the time in which a member led.
type Term struct {
	Member string
	Term   uint64
	From   time.Time // zero if it is not known
	To     time.Time // zero while the member leads
}

// Follow begins a story with the last minutes. Close must end it.
func Follow(c *client.Client) *Story {
	ctx, cancel := context.WithCancel(context.Background())
	s := &Story{client: c, cancel: cancel, done: make(chan struct{})}
	go s.run(ctx)
	return s
}

// Close ends the story.
func (s *Story) Close() {
	s.cancel()
	<-s.done
}

func (s *Story) run(ctx context.Context) {
	defer close(s.done)
	for ctx.Err() == nil {
		members, err := s.client.Members(ctx)
		if err != nil {
			wait.Sleep(ctx, askAgain)
			continue
		}
		plainElections := followsPaper(ctx, s.client, members.ClusterName)
		s.mu.Lock()
		s.record.plainElections = plainElections
		s.record.members, s.record.voters = members.Names(), len(members.Voters())
		s.mu.Unlock()
		follow(ctx, s.client, members.Names(), true, storySince, func(e client.Event) bool {
			s.add(e)
			return true
		})
	}
}

// add continues the story with an event. Those of a member that was down come late.
func (s *Story) add(e client.Event) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.leaders = nil
	r := &s.record
	at, _ := slices.BinarySearchFunc(r.events, e, order)
	isLate := at < len(r.events)
	if r.events = slices.Insert(r.events, at, e); len(r.events) > storyEvents {
		r.events = slices.Clone(r.events[storyEvents/4:])
	}
	if e.Kind == kvv1.Event_KIND_MEMBER_JOINED && !slices.Contains(r.members, e.Peer) {
		r.members = append(r.members, e.Peer)
	}
	if e.Kind == kvv1.Event_KIND_ROLE && e.Role == client.RoleLeader {
		s.elected = max(s.elected, e.Term)
	}
	if l, ok := lineOf(e); ok && !s.isExpected(e) && !s.addFailed(l, e) {
		s.last++
		l.ID = s.last
		s.insert(l)
	}
	if e.Kind == kvv1.Event_KIND_VOTE_REQUESTED && e.PreVote {
		s.explainPreVote(e.Member)
	}
	if isLate {
		s.explainElection()
	}
}

// explainPreVote says why a candidate for a term may still show the term before.
func (s *Story) explainPreVote(candidate string) {
	const asks = " It asks for pre-votes before it raises its term."
	for i, l := range s.lines {
		if l.attempt && l.member == candidate {
			s.lines[i].Text = strings.TrimSuffix(l.Text, asks) + asks
		}
	}
}

// isExpected reports whether earlier events say enough: of a candidate that came too late or gave way to another, and
// of what follows directly from what was done to a playground.
func (s *Story) isExpected(e client.Event) bool {
	switch e.Kind {
	case kvv1.Event_KIND_ROLE:
		if e.Role == client.RoleFollower && e.Cause != kvv1.Event_CAUSE_LEADER_FOUND {
			return s.roleBefore(e) == client.RoleCandidate
		}
		return e.Role == client.RoleCandidate && e.Term <= s.elected
	case kvv1.Event_KIND_STOPPED:
		// If a node stops after a lie or after its removal, another event says why. Its error has advice for operators.
		if e.Cause == kvv1.Event_CAUSE_AFTER_LIE || (e.Err != nil && e.Err.Is(kverr.ErrRemoved)) {
			return true
		}
		return e.Err == nil && slices.ContainsFunc(s.record.events, func(done client.Event) bool {
			return takesDown(done) && done.Peer == e.Member && e.Time.Sub(done.Time).Abs() < lateNews
		})
	case kvv1.Event_KIND_PEER_LOST, kvv1.Event_KIND_PEER_REGAINED:
		return slices.ContainsFunc(s.record.events, isPlayground)
	}
	return false
}

// roleBefore returns the role that a member had recorded before an event, "" for none.
func (s *Story) roleBefore(e client.Event) client.Role {
	for _, earlier := range slices.Backward(s.record.events) {
		if earlier.Kind == kvv1.Event_KIND_ROLE && earlier.Member == e.Member && order(earlier, e) < 0 {
			return earlier.Role
		}
	}
	return ""
}

// addFailed adds writes that failed to the line about the same failure, if there is one since the last important line.
// A load without a majority would else displace the lines that explain it.
func (s *Story) addFailed(l Line, e client.Event) (added bool) {
	for i, earlier := range slices.Backward(s.lines) {
		switch {
		case earlier.Time.After(l.Time):
		case earlier.Important || l.failure == "":
			return false
		case earlier.failure == l.failure:
			e.Count = earlier.failed + l.failed
			s.lines[i].Text, s.lines[i].failed = sentence(e)+".", e.Count
			return true
		}
	}
	return false
}

// insert adds a line.
func (s *Story) insert(l Line) {
	if l.elected != 0 || l.attempt { // the last attempt is enough, and none if there is a leader
		s.lines = slices.DeleteFunc(s.lines, func(earlier Line) bool { return earlier.attempt && !earlier.Time.After(l.Time) })
	}
	at, _ := slices.BinarySearchFunc(s.lines, l, func(a, b Line) int { return cmp.Or(a.Time.Compare(b.Time), cmp.Compare(a.ID, b.ID)) })
	s.lines = slices.Insert(s.lines, at, l)
	if n := len(s.lines) - storyLines; n > 0 {
		s.lines = slices.Clone(s.lines[n:])
	}
	if l.elected != 0 {
		s.explainElection()
	}
}

// explainElection says why the last leader was elected, as far as it is known by now.
func (s *Story) explainElection() {
	for i, l := range slices.Backward(s.lines) {
		if l.elected != 0 {
			r := s.record
			later := slices.IndexFunc(r.events, func(e client.Event) bool { return e.Time.After(l.Time) })
			if r.now = l.Time; later >= 0 {
				r.events = r.events[:later]
			}
			if x := whyElection(r); x.Term == l.elected && x.Leader == l.member { // the votes may have come late
				s.lines[i].Text = strings.Join(x.Summary, " ")
			}
			return
		}
	}
}

// lineOf returns what a story says of an event, except of an election, and whether it mentions it.
func lineOf(e client.Event) (l Line, ok bool) {
	l = Line{Time: e.Time, Text: sentence(e) + ".", member: e.Member}
	switch e.Kind {
	case kvv1.Event_KIND_TWO_LEADERS, kvv1.Event_KIND_COMMITTED_LOST, kvv1.Event_KIND_DIVERGED:
		l.Important = true
	case kvv1.Event_KIND_ROLE:
		if e.Role == client.RoleLeader {
			l.elected, l.Important = e.Term, true
		}
		l.attempt = e.Role == client.RoleCandidate
	case kvv1.Event_KIND_QUORUM_LOST:
		l.Important, l.lostIn = true, e.Term
	case kvv1.Event_KIND_QUORUM_REGAINED, kvv1.Event_KIND_ACTION:
		if e.Action == kvv1.Event_ACTION_ELECT { // in slow motion, nobody has told it
			l.Text = "The election timer of " + e.Peer + " ran out."
		}
		l.Important = true
	case kvv1.Event_KIND_FAULT_BEGAN, kvv1.Event_KIND_FAULT_ENDED:
		l.Text, l.Fault = strings.ToUpper(l.Text[:1])+l.Text[1:], true
	case kvv1.Event_KIND_WRITE_FAILED:
		l.failed, e.Count = max(e.Count, 1), 1
		l.failure = sentence(e)
		l.retried = e.Err != nil && !errors.Is(e.Err, kverr.ErrQuota) && !errors.Is(e.Err, kverr.ErrOverloaded)
	case kvv1.Event_KIND_STARTED, kvv1.Event_KIND_STOPPED, kvv1.Event_KIND_PEER_LOST,
		kvv1.Event_KIND_PEER_REGAINED, kvv1.Event_KIND_SNAPSHOT_TAKEN, kvv1.Event_KIND_SNAPSHOT_INSTALLED, kvv1.Event_KIND_MEMBER_JOINED,
		kvv1.Event_KIND_MEMBER_PROMOTED, kvv1.Event_KIND_MEMBER_DEMOTED, kvv1.Event_KIND_MEMBER_REMOVED,
		kvv1.Event_KIND_TRANSFER_REQUESTED, kvv1.Event_KIND_OFFERED_TO_LEAD,
		kvv1.Event_KIND_OVERWRITTEN:
	default: // votes, and which leader a member follows
		return l, false
	}
	return l, true
}

// Lines returns the newest lines, the oldest first. Attempts to write that failed for want of a leader are among them
// only until there is one.
func (s *Story) Lines() []Line {
	s.mu.Lock()
	defer s.mu.Unlock()
	led := s.terms()
	lines := slices.DeleteFunc(slices.Clone(s.lines), func(l Line) bool {
		return l.retried && slices.ContainsFunc(led, func(t Term) bool { return t.To.IsZero() || t.To.After(l.Time) })
	})
	for i, l := range lines {
		if l.lostIn != 0 && l.lostIn < s.elected { // a leader may notice that only after it was replaced
			lines[i].Important = false
		}
	}
	return lines
}

// Leaders returns who led with contact to a majority, in the order of the terms.
func (s *Story) Leaders() []Term {
	s.mu.Lock()
	defer s.mu.Unlock()
	return slices.Clone(s.terms())
}

// terms returns the result of Leaders, which must not be changed. s.mu is held.
func (s *Story) terms() []Term {
	if s.leaders == nil {
		for _, led := range historyOf(s.record).leaders() {
			s.leaders = append(s.leaders, Term{led.Member, led.Term, led.From, led.To})
		}
	}
	return s.leaders
}
