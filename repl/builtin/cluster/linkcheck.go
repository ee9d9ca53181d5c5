package cluster

import (
	"context"
	"slices"
	"time"

	kvv1 "kv/proto/kv/v1"
	"kv/repl/command"
	"kv/repl/condition"
	"kv/repl/waiting"
)

// This file finds out which members reach each other. While a cluster has a leader, only the leader's links are in
// use, so a broken link between two followers shows only when the members are asked to try it.

const (
	// checkWait is a little more than a member may take to try its links.
	checkWait = 10 * time.Second
	// scriptWait is the time for the check in a script without -timeout. A monitor may give up after a few seconds.
	scriptWait = 2 * time.Second
)

// Link is the result of a call from one member to a port of another member.
type Link struct {
	From string
	*kvv1.LinkCheck
}

// RoundTrip returns how long the answer of a Raft port took, 0 if there was none.
func (l Link) RoundTrip() time.Duration { return time.Duration(l.GetRoundTripMs()) * time.Millisecond }

// Failed reports whether the member has not answered.
func (l Link) Failed() bool { return l.GetFailure() != "" }

// Links are the calls that members have tried. Nothing is known about a link that is missing.
type Links []Link

// CheckLinks asks each of the callers to try the ports of the receivers. It takes seconds if a port is silent, so
// members that may be dead or frozen should be left out.
func CheckLinks(ctx context.Context, env *command.Env, callers, receivers []string) Links {
	defer waiting.For(ctx, "until the members have tried to reach each other")()
	ctx, cancel := context.WithTimeout(waiting.Off(ctx), timeFor(env))
	defer cancel()
	found := make([]Links, len(callers))
	condition.TryLinks(ctx, env.Client, callers, receivers, func(caller int, check *kvv1.LinkCheck) {
		found[caller] = append(found[caller], Link{callers[caller], check})
	})
	return slices.Concat(found...)
}

// timeFor returns how long a check may take in a command.
func timeFor(env *command.Env) time.Duration {
	switch timeout, isGiven := env.Client.Timeout(); {
	case isGiven:
		return min(timeout, checkWait)
	case env.Audience.IsAsked():
		return checkWait
	}
	return scriptWait
}

// AddTo returns a condition with the round trips of the calls.
func (all Links) AddTo(c condition.Condition) condition.Condition {
	for _, l := range all {
		c = c.WithRoundTrip(l.From, l.GetMember(), l.RoundTrip())
	}
	return c
}

// Tried reports whether a member has tried the Raft port of another one.
func (all Links) Tried(from, to string) bool {
	return slices.ContainsFunc(all.Between(from, to), func(l Link) bool { return l.From == from })
}

// Between returns the calls of two members to each other's Raft ports.
func (all Links) Between(a, b string) (found Links) {
	for _, l := range all {
		isBetween := (l.From == a && l.GetMember() == b) || (l.From == b && l.GetMember() == a)
		if isBetween && !l.GetClientPort() {
			found = append(found, l)
		}
	}
	return found
}

// Work reports whether each of two members has reached the other one's Raft port.
func (all Links) Work(a, b string) bool {
	calls := all.Between(a, b)
	return len(calls) == 2 && !slices.ContainsFunc(calls, Link.Failed)
}
