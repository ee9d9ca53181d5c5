package cluster

import (
	"context"
	"fmt"
	"net/netip"
	"slices"
	"time"

	"kv/client"
	"kv/internal/words"
	"kv/repl/command"
	"kv/repl/condition"

	"kv/repl/print"
)

// This file has the findings of `health` about the links between the members.

// slowLink is the round trip from which a leader with the default -heartbeat-timeout loses its follower.
const slowLink = time.Second

// checkLinks has the members that answer try each member that is known to run.
func (v view) checkLinks(ctx context.Context, env *command.Env) Links {
	answering, running := v.linkEnds()
	return CheckLinks(ctx, env, answering, running)
}

// linkEnds returns the members that answer this client, and all that are known to run.
func (v view) linkEnds() (answering, running []string) {
	for i, own := range v.Own {
		answers := own.Err == nil && own.Value.Role != client.RoleWaiting
		if answers {
			answering = append(answering, v.Members[i].Name)
		}
		isHeard := v.reaches(i) || v.Members[i].Name == v.condition().HeardLeader()
		if answers || (own.Err != nil && isHeard) {
			running = append(running, v.Members[i].Name)
		}
	}
	return answering, running
}

// judgeUnchecked returns a finding if members that run have not tried each other. That is no warning, because it is
// ordinary for a member that this client reaches only through others, and for one with an older release.
func (v view) judgeUnchecked() []finding {
	_, running := v.linkEnds()
	var unchecked []string
	for _, from := range running {
		if slices.ContainsFunc(running, func(to string) bool { return to != from && !v.links.Tried(from, to) }) {
			unchecked = append(unchecked, from)
		}
	}
	if len(unchecked) == 0 {
		return nil
	}
	detail := "the links from " + words.List(unchecked) + " to the other members were not checked"
	return []finding{{ok, "links", print.Visible(detail), ""}}
}

// judgeLinks returns a warning for each port that members do not reach, and for each link that is too slow.
func (v view) judgeLinks() (found []finding) {
	var ports []failedPort
	callers := make(map[failedPort][]string)
	for _, l := range v.links {
		// Of a member that the leader does not reach, it is enough to name the member's own port.
		isAbsent := v.FromLeader && !v.reaches(slices.Index(v.Names(), l.From))
		failsToCaller := func(other Link) bool {
			return other.From == v.Member && other.GetMember() == l.From && other.Failed()
		}
		if !l.Failed() || (isAbsent && slices.ContainsFunc(v.links, failsToCaller)) {
			continue
		}
		port := failedPort{l.GetMember(), l.GetAddress(), l.GetFailure(), l.GetClientPort()}
		if callers[port] == nil {
			ports = append(ports, port)
		}
		callers[port] = append(callers[port], l.From)
	}
	for _, port := range ports {
		found = append(found, v.judgePort(port, callers[port]))
	}
	return slices.Concat(v.judgeLoopback(), found, v.judgeSlowLinks(), v.judgeFarLeader(), v.judgeUnchecked())
}

// failedPort is a port of a member, and the way in which calls to it fail.
type failedPort struct {
	member, address, failure string
	isClientPort             bool
}

func (v view) judgePort(p failedPort, from []string) finding {
	port, cause, callers := "Raft port", condition.CauseRaftPort, words.List(from)
	if p.isClientPort {
		port, cause = "client port", condition.CauseKVPort
	}
	detail := fmt.Sprintf("%s cannot reach the %s of %s at %s: %s", callers, port, p.member, p.address, p.failure)
	if v.Faults.Links != nil && !v.Faults.Links(from[0], p.member) { // the member may have joined from outside
		return finding{warning, "links", print.Visible(detail), v.advise(condition.CauseCutOff)}
	}
	severity, consequence := v.consequenceOf(p, from)
	advice := v.advise(cause, p.member)
	parsed, _ := netip.ParseAddrPort(p.address) // a name has no IP address
	if !parsed.IsValid() {
		advice += " If the name stands for the wrong machine, correct DNS or /etc/hosts for " + callers + "."
	}
	return finding{severity, "links", print.Visible(detail + consequence), advice}
}

// consequenceOf judges a port that some members cannot reach. The text continues the sentence about the port.
func (v view) consequenceOf(p failedPort, from []string) (severity print.State, text string) {
	c := v.condition()
	leader := c.HeardLeader()
	switch {
	case p.isClientPort:
	case p.member == leader:
		isUnserved := func(m condition.Member) bool { return m.Voter && v.failsToCall(m.Name, leader) }
		severity = warning
		if len(c.Where(isUnserved)) >= c.Needed() {
			severity = bad
		}
		return severity, fmt.Sprintf("; so writes and linearizable reads fail at %s", words.List(from))
	case slices.Contains(from, leader):
		return warning, fmt.Sprintf("; so %s gets no data, because the leader must open that connection", p.member)
	}
	return warning, ""
}

// failsToCall reports whether a member has tried the Raft port of another one in vain.
func (v view) failsToCall(from, to string) bool {
	return slices.ContainsFunc(v.links.Between(from, to), func(l Link) bool { return l.From == from && l.Failed() })
}

func isSlow(l Link) bool { return l.RoundTrip() >= slowLink }

// judgeSlowLinks returns a warning for each two members whose link is slow.
func (v view) judgeSlowLinks() (found []finding) {
	names := v.Names()
	for i, a := range names {
		for _, b := range names[i+1:] {
			calls := v.links.Between(a, b)
			slow := slices.IndexFunc(calls, isSlow)
			if slow < 0 {
				continue
			}
			took := print.Duration(calls[slow].RoundTrip())
			found = append(found, finding{warning, "links",
				fmt.Sprintf("a round trip between %s and %s takes %v", a, b, took), v.advise(condition.CauseBadLinks)})
		}
	}
	return found
}

// judgeFarLeader returns a warning if writes wait for slow links of the leader, while another voter has fast links to a
// majority. Raft keeps such a leader, because its heartbeats still arrive in time.
func (v view) judgeFarLeader() []finding {
	c := v.condition()
	isBehindSlowLink := func(m condition.Member) bool { return m.Trouble == condition.SlowLink }
	if c.Outlook() != condition.Writable || c.Held || !slices.ContainsFunc(c.Delaying(), isBehindSlowLink) {
		return nil
	}
	sound := condition.Names(c.Where(func(m condition.Member) bool {
		return m.Voter && m.InContact && !m.Idle && (m.Trouble == condition.None || isBehindSlowLink(m))
	}))
	isFar := func(l Link) bool { return l.RoundTrip() >= condition.SlowRoundTrip }
	areNear := condition.Links(func(a, b string) bool {
		return v.links.Work(a, b) && !slices.ContainsFunc(v.links.Between(a, b), isFar)
	})
	for _, name := range sound {
		if name != c.Leader && len(areNear.ReachedBy(name, sound)) >= c.Needed() {
			detail := fmt.Sprintf("the leader %s is far from a majority, but %s is near one", c.Leader, name)
			advice := fmt.Sprintf("`transfer %s` makes writes faster.", name)
			return []finding{{warning, "links", print.Visible(detail), print.Visible(advice)}}
		}
	}
	return nil
}

// mayBeLinked reports whether nothing is known to be wrong with the link between two members.
func (v view) mayBeLinked(a, b string) bool {
	if v.Faults.Links != nil && !v.Faults.Links(a, b) {
		return false
	}
	isBad := func(l Link) bool { return l.Failed() || isSlow(l) }
	return !slices.ContainsFunc(v.links.Between(a, b), isBad)
}

// judgeTolerance returns the finding about a majority that has some voters to spare. text counts the voters.
func (v view) judgeTolerance(text string, spare int) finding {
	c := v.condition()
	voters := condition.Names(c.Where(func(m condition.Member) bool { return m.Voter && m.InContact && !m.Idle }))
	tolerated := min(spare, LinksTolerated(voters, c.Needed(), v.mayBeLinked))
	claim := fmt.Sprintf("%s; %s tolerated", text, words.Count(tolerated, "more failure"))
	const because, advice = ", because of the links between them", "Each voter must reach all other voters."
	switch {
	case tolerated == 0:
		return finding{warning, "majority", text + "; the next failure may stop the cluster" + because, advice}
	case tolerated < spare:
		return finding{warning, "majority", claim + because, advice}
	case v.Faults.Links == nil && LinksTolerated(voters, c.Needed(), v.links.Work) < spare:
		claim = text + "; it is unknown how many more failures are tolerated, because not all links were checked"
	}
	return finding{ok, "majority", claim, ""}
}

// unreachedPort returns more advice for a member that waits for a leader although the cluster has one, or else "". Such
// a member may be starting, so its ports are not tried.
func (v view) unreachedPort(i int) string {
	if !v.FromLeader || v.reaches(i) {
		return ""
	}
	return " If that lasts, check the firewall: the leader has not reached its Raft port at " +
		print.Visible(v.Members[i].RaftAddress) + "."
}

// unprovenPorts returns more advice for a silent learner on another machine, or else "". A node can join from behind a
// firewall that closes both of its ports, and then looks as if it did not run.
func (v view) unprovenPorts(i int) string {
	m := v.Members[i]
	if m.Voter || m.RaftAddress == "" || onLoopback(m.RaftAddress) {
		return ""
	}
	return print.Visible(" If it runs, check that the firewall lets the members reach " +
		m.RaftAddress + " and " + m.KVAddress + ".")
}
