package condition

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"kv/internal/words"
	"kv/node/playground"
)

// This file has the causes of failed requests, and the advice about them.

// Cause says why a request cannot succeed in this condition, and what to do about that. asked is the only member to
// which the request went, or "" for any. The cause is "" if the condition does not explain a failure.
func (c Condition) Cause(asked string) (cause, advice string) {
	join := func(members []Member) string { return strings.Join(c.clauses(members), "; ") }
	m, _ := c.Member(asked)
	switch outlook := c.Outlook(); {
	case m.Trouble == CutOff, m.Trouble == Starting, m.Trouble != None && m.err != nil:
		return join([]Member{m}), c.remedy([]Member{m}, 1, "it")
	case c.Voters == 0 && IsStarting(c.Via):
		return c.Via.Member + " is starting", "Wait until " + c.Via.Member + " has started."
	case c.unready:
		return "the member runs, but needs a leader to check this shell's user",
			"If other members are down, start them. " + readableLater
	case outlook == NoAnswer && c.OtherCluster() != "":
		return join(c.Members), switchAdvice(c.OtherCluster())
	case outlook == NoAnswer && c.UntrustedNode() != "":
		node, _ := c.Member(c.UntrustedNode())
		return node.err.Error(), c.untrustedAdvice() + " Otherwise check the clocks and the certificates."
	case outlook == NoAnswer && len(c.missing()) > 0:
		them := verb(len(c.Members), "it", "them")
		return "no member answers: " + join(c.Members), c.remedy(c.missing(), c.Needed(), them)
	case outlook == NoMajority:
		missing, lacking := c.missing(), c.Needed()-c.Reachable
		which := verb(len(missing), "it", verb(lacking, "one", fmt.Sprint(lacking))+" of them")
		advice = c.remedy(missing, lacking, which) + c.lastResort(missing) + " " + c.Reading()
		hungLeader := c.Where(func(m Member) bool { return m.Name == c.Leader && m.InContact && m.Took >= hungSync })
		return c.noMajority() + ": " + join(append(hungLeader, missing...)), advice
	case outlook == NoLeader && c.Held:
		return "no leader, and messages are held", "`release` lets the election go on. " + c.Reading()
	case len(c.Obstacles()) > 0:
		clauses := append(c.clauses(c.missing()), c.Obstacles()...)
		return "no leader: " + strings.Join(clauses, "; "), c.ElectionAdvice() + " " + c.Reading()
	case outlook == NoLeader:
		return "no leader: " + cmp.Or(join(c.missing()), "all voters answer this shell, but no election has succeeded"),
			"`why` explains the election. " + c.Reading()
	case c.Held:
		return "messages are held", "`deliver` or `release` them."
	case len(c.Delaying()) > 0:
		return join(c.Delaying()), "See `health`."
	}
	return "", ""
}

// noMajority says who is known to lack a majority.
func (c Condition) noMajority() string {
	switch {
	case c.MayHideMajority():
		return "this shell reaches no majority"
	case c.IsLeaderAlone():
		return "the leader hears from no majority"
	}
	return "no majority"
}

const readableLater = "The keys can be read once there is a leader."

// CanReadStale reports whether each member that answers has applied its log, so that any stale read finds the keys.
func (c Condition) CanReadStale() bool {
	lacksKeys := func(m Member) bool { return m.err == nil && !m.readable }
	return c.Via.Member != "" && !slices.ContainsFunc(c.Members, lacksKeys)
}

// Reading says how the keys can be read while there is no leader.
func (c Condition) Reading() string {
	readable := c.Where(func(m Member) bool { return m.readable })
	switch {
	case len(readable) == 0:
		return readableLater
	case c.CanReadStale():
		return "`get -stale` still works."
	}
	return "`get -stale -at " + readable[0].Name + "` still works."
}

// switchAdvice says how to go on with the cluster that has taken the place of this one at an address.
func switchAdvice(address string) string {
	return "`context use " + address + "` switches this shell to the other cluster."
}

func (c Condition) untrustedAdvice() string {
	return "If the cluster was replaced, " + switchAdvice(c.UntrustedNode())
}

// cure is what brings a missing member back. The more certain cures come first.
type cure int

const (
	awaitStart cure = iota
	resumeNode
	startNode
	healFaults
	startProcess
	checkLinks
	checkMachine
	askHealth
)

func (m Member) cure() cure {
	switch {
	case m.Trouble == Starting:
		return awaitStart
	case m.Trouble == Empty, m.Trouble == Replaced, m.Trouble == Untrusted, m.Trouble == Unready:
		return askHealth
	case m.state == playground.Paused:
		return resumeNode
	case m.state == playground.Killed, m.state == playground.Stopped, m.state == playground.Failed:
		return startNode
	case m.state == playground.Running:
		return healFaults
	case m.state != "", m.Trouble == Late, m.Trouble == DiskFailed, m.Trouble == Hidden:
		return askHealth
	case m.Refuses():
		return startProcess
	case m.Trouble == CutOff:
		return checkLinks
	}
	return checkMachine
}

// remedy says how to bring back so many of the missing members. which says how many in words, as in "one of them".
func (c Condition) remedy(missing []Member, lacking int, which string) string {
	var steps []string
	for k := awaitStart; k <= askHealth && lacking > 0; k++ {
		names := Names(slices.DeleteFunc(slices.Clone(missing), func(m Member) bool { return m.cure() != k }))
		switch {
		case k == startProcess && len(names) == len(missing):
			return "Start " + which + "."
		case k == checkMachine && len(names) > 0 && len(steps) > 0: // "they" would be those of the step before
			return strings.Join(steps, " ") + " Check the network, and whether " + words.List(names) +
				verb(len(names), " runs.", " run.")
		case len(names) > 0:
			steps = append(steps, k.advice(names, lacking))
			lacking -= len(names)
		}
	}
	return strings.Join(steps, " ")
}

// advice says how to apply a cure to some members, of which so many are enough.
func (k cure) advice(all []string, enough int) string {
	names := all[:min(len(all), enough)]
	who, arguments := words.List(names), strings.Join(names, " ")
	switch k {
	case awaitStart:
		return "Wait until " + who + verb(len(names), " has", " have") + " started."
	case resumeNode:
		return "`resume " + arguments + "` lets " + who + " go on."
	case startNode:
		return "`start " + arguments + "` starts " + who + " again."
	case healFaults:
		return "`heal` ends the faults."
	case startProcess:
		return "Start " + who + "."
	case checkLinks:
		return "Check the network between the members."
	case checkMachine:
		return "Check the network, and whether " + verb(len(all), "it runs.", "they run.")
	}
	return "`health` says what to do."
}

// lastResort points to recovery if a real cluster may have lost its majority for good.
func (c Condition) lastResort(missing []Member) string {
	isThere := func(m Member) bool { return m.state != "" || (m.err == nil && m.Trouble != Empty) }
	if c.IsEtcd || slices.ContainsFunc(missing, isThere) {
		return ""
	}
	who := verb(len(missing), "it is", "they are")
	if slices.ContainsFunc(missing, func(m Member) bool { return m.cure() != missing[0].cure() }) {
		who = words.List(Names(missing)) + " are" // the advice before has named only some of them
	}
	return " If " + who + " lost for good, see `help recover`."
}
