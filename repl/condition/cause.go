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
		return join([]Member{m}), c.AdviceOn(m.Name)
	case c.isLeaderOutOfReach(), c.Leader != "" && m.blockage.leader == c.Leader:
		return c.blockedClause(), c.Advise(CauseRaftPort, c.HeardLeader())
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
		return "no leader: " + strings.Join(clauses, "; "), c.Advise(CauseSlowElection) + " " + c.Reading()
	case outlook == NoLeader:
		return "no leader: " + cmp.Or(join(c.missing()), "all voters answer this shell, but no election has succeeded"),
			"`why` explains the election. " + c.Reading()
	case c.Held:
		return "messages are held", "`deliver` or `release` them."
	case len(c.Delaying()) > 0 && c.Plays():
		return join(c.Delaying()), c.Advise(CauseSlowWrites)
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

// Reading says how the keys can be read while there is no leader.
func (c Condition) Reading() string {
	readable := c.Where(func(m Member) bool { return m.readable })
	lacksKeys := func(m Member) bool { return m.err == nil && !m.readable }
	switch {
	case len(readable) == 0:
		return readableLater
	case !slices.ContainsFunc(c.Members, lacksKeys): // any stale read finds the keys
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

// causeOf returns why a member does not take part. It is zero if only `health` can tell.
func (c Condition) causeOf(name string) Cause {
	m, isMember := c.Member(name)
	switch state := c.faults.States[name]; {
	case state == playground.Paused:
		return isPaused
	case state == playground.Starting:
		return isStarting
	case state == playground.Wiped && isMember:
		return CauseLostData
	case !isMember && (state == playground.Wiped || state == ""):
		return isAbsent
	case state == playground.Diverged:
		return isDiverged
	case state == playground.Removed:
		return isRemoved
	case c.faults.Stop(name) && slices.Contains(c.faults.FailedDisks, name):
		return hasCrashed
	case c.faults.Stop(name), state == "" && m.Refuses():
		return isDown
	case m.Trouble == Starting:
		return isStarting
	case m.Trouble == Empty:
	case m.Trouble == CutOff, state != "", m.err == nil && c.Plays(name):
		return CauseCutOff
	case m.Trouble == Down, m.Trouble == Silent, c.Plays(name):
		return isSilent
	}
	return Cause{}
}

// AdviceOn says how to bring back a member, or a node of a playground that is no member.
func (c Condition) AdviceOn(name string) string {
	return cmp.Or(c.Advise(c.causeOf(name), name), askHealth)
}

const askHealth = "`health` says what to do."

// curable are the causes that can be cured without a majority. The more certain cures come first.
var curable = []Cause{isStarting, isPaused, isDown, hasCrashed, CauseCutOff, isSilent}

// remedy says how to bring back so many of the missing members. which says how many in words, as in "one of them".
func (c Condition) remedy(missing []Member, lacking int, which string) string {
	var steps []string
	for _, cause := range curable {
		names := slices.DeleteFunc(Names(missing), func(name string) bool { return c.causeOf(name) != cause })
		switch {
		case len(names) == 0 || lacking <= 0:
			continue
		case cause == isDown && len(names) == len(missing) && !c.Plays():
			return c.Advise(cause, which)
		case cause != isSilent: // it is not known which of the silent ones can come back
			names = names[:min(len(names), lacking)]
		}
		steps = append(steps, c.Advise(cause, names...))
		lacking -= len(names)
	}
	if lacking > 0 {
		steps = append(steps, askHealth)
	}
	return strings.Join(slices.Compact(steps), " ")
}

// MayNeedRecovery reports whether a real cluster that has no majority may have lost it for good.
func (c Condition) MayNeedRecovery() bool {
	isThere := func(m Member) bool { return c.Plays(m.Name) || (m.err == nil && m.Trouble != Empty) }
	return !c.IsEtcd && !slices.ContainsFunc(c.missing(), isThere)
}

// lastResort points to recovery if the cluster may need it.
func (c Condition) lastResort(missing []Member) string {
	if !c.MayNeedRecovery() {
		return ""
	}
	who := verb(len(missing), "it is", "they are")
	if slices.ContainsFunc(missing, func(m Member) bool { return c.causeOf(m.Name) != c.causeOf(missing[0].Name) }) {
		who = words.List(Names(missing)) + " are" // the advice before has named only some of them
	}
	return " If " + who + " lost for good, see `help recover`."
}
