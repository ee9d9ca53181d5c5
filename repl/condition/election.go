package condition

import (
	"context"
	"fmt"
	"slices"
	"sync"
	"time"

	"kv/client"
	"kv/internal/words"
	kvv1 "kv/proto/kv/v1"
)

// This file explains why a majority that is in contact has no leader.

// SlowRoundTrip is the time from which a round trip is slow. A leader reports its slow links from the same limit.
const SlowRoundTrip = 250 * time.Millisecond

// link is the way between two members.
type link struct {
	a, b      string
	roundTrip time.Duration
}

// linksAmong returns Condition.allLinked and Condition.slowest for some voters.
func (f Facts) linksAmong(voters []string) (allLinked bool, slowest link) {
	allLinked = f.Faults.Links != nil
	for i, a := range voters {
		for _, b := range voters[i+1:] {
			if f.Faults.Links != nil && !f.Faults.Links(a, b) {
				allLinked = false
				continue
			}
			took := f.Faults.roundTrip(a, b)
			if took >= SlowRoundTrip && took > slowest.roundTrip {
				slowest = link{a, b, took}
			}
		}
	}
	return allLinked, slowest
}

// WithRoundTrip returns the condition with a round trip that one member has measured to another.
func (c Condition) WithRoundTrip(from, to string, took time.Duration) Condition {
	present := Names(c.present())
	isNeeded := slices.Contains(present, from) && slices.Contains(present, to)
	if isNeeded && took >= SlowRoundTrip && took > c.slowest.roundTrip {
		c.slowest = link{min(from, to), max(from, to), took}
	}
	return c
}

// RoundTrips has what voters without a leader have measured of their links. Only a leader does that by itself. The zero
// value is ready. It is safe for concurrent use.
type RoundTrips struct {
	mu    sync.Mutex
	links []link // guarded by mu
}

// Measure has the voters that are in contact try each other. That may take seconds.
func (r *RoundTrips) Measure(ctx context.Context, cluster *client.Client, c Condition) {
	ctx, voters := client.ObserveWaits(ctx, nil), Names(c.present())
	TryLinks(ctx, cluster, voters, voters, func(caller int, check *kvv1.LinkCheck) {
		took := time.Duration(check.GetRoundTripMs()) * time.Millisecond
		r.mu.Lock()
		defer r.mu.Unlock()
		r.links = append(r.links, link{voters[caller], check.GetMember(), took})
	})
}

// TryLinks asks all callers at once to try the ports of the receivers. As soon as a caller has answered, each of its
// results is passed to found, with the caller's index. The calls of found for different callers may overlap.
func TryLinks(
	ctx context.Context, cluster *client.Client, callers, receivers []string, found func(int, *kvv1.LinkCheck),
) {
	var calls sync.WaitGroup
	for i, caller := range callers {
		calls.Go(func() {
			checks, _ := cluster.CheckLinks(ctx, caller, receivers) // after an error, the caller's links are unknown
			for _, check := range checks {
				found(i, check)
			}
		})
	}
	calls.Wait()
}

// AddTo returns a condition with the round trips that have been measured so far.
func (r *RoundTrips) AddTo(c Condition) Condition {
	r.mu.Lock()
	defer r.mu.Unlock()
	for _, l := range r.links {
		c = c.WithRoundTrip(l.a, l.b, l.roundTrip)
	}
	return c
}

// Obstacles returns what was measured to delay an election, as parts of a sentence. It returns nothing unless the
// outlook is NoLeader. An only voter waits for no vote, so it has no obstacles.
func (c Condition) Obstacles() []string {
	if c.Outlook() != NoLeader || c.Voters == 1 || c.isLeaderOutOfReach() {
		return nil
	}
	slow := slices.DeleteFunc(c.present(), func(m Member) bool { return m.Trouble != SlowDisk })
	return append(c.clauses(slow), c.slowLink()...)
}

// slowLink returns the clause about the slowest link, if one is slow.
func (c Condition) slowLink() []string {
	l := c.slowest
	if l.roundTrip == 0 {
		return nil
	}
	return []string{fmt.Sprintf("a round trip between %s and %s takes %s", l.a, l.b, words.Duration(l.roundTrip))}
}

// leaderless describes a majority that has no leader. That its voters answer this client does not show that they reach
// each other.
func (c Condition) leaderless() (sentences []string) {
	isSlow := len(c.Obstacles()) > 0
	switch {
	case c.Reachable == c.Voters:
		sentences = []string{"All voters answer this shell, but they have no leader, so writes wait."}
	case c.allLinked && !isSlow:
		sentences = []string{c.votersLeft() + ", which is enough to elect a leader."}
	case len(c.unseen()) > 0:
		sentences = []string{"This shell reaches " + c.voters() + ", but no leader, so its writes wait."}
	default:
		sentences = []string{c.votersLeft() + ", but they have no leader, so writes wait."}
	}
	if c.Held {
		return append(sentences, "Messages are held, so no election timer runs out by itself.")
	}
	var others []string
	for _, u := range c.Via.Unreachable {
		if m, _ := c.Member(u.Name); m.InContact && !m.justStarted {
			others = append(others, u.Name)
		}
	}
	if len(others) > 0 {
		sentences = append(sentences, c.Via.Member+" cannot connect to "+words.List(others)+".")
	}
	for _, clause := range c.slowLink() {
		sentences = append(sentences, c.Sentence(clause))
	}
	if isSlow {
		sentences = append(sentences, c.Advise(CauseSlowElection))
	}
	return sentences
}
