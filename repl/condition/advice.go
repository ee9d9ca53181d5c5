package condition

import (
	"slices"
	"strings"

	"kv/internal/words"
	"kv/node/playground"
	"kv/repl/command"
)

// This file is the source of all advice that differs between a real cluster and a playground.

// Cause is why something is wrong. It has the advice for a real cluster, and that for a playground.
type Cause struct{ real, played string }

// The causes. To add one, give it a row here, and return it from Condition.causeOf or pass it to Advise. In the advice,
//
//   - WHO is the members, as in "n2 and n3", and NODES is the same as the arguments of a command,
//   - {a|b} is a for one member, and b for several,
//   - FLAG is " -learner" if the member is a permanent learner,
//   - REPAIR is what ends the present faults.
var (
	// These are the states of a node. A real cluster cannot tell all of them apart.
	isStarting = Cause{"Wait until WHO {has|have} started.", "Wait until WHO {has|have} started."}
	isDown     = Cause{"Start WHO.", "`start NODES` starts WHO again."}
	isSilent   = Cause{"Check the network, and whether WHO {runs|run}.",
		"If WHO {is|are} paused, `resume NODES` helps, and otherwise `start NODES`."}
	isPaused   = Cause{played: "`resume NODES` lets WHO go on."}
	hasCrashed = Cause{played: "`heal{ NODES|}` repairs the disk, and then `start NODES` starts WHO again."}
	isRemoved  = Cause{played: "`wipe WHO` and then `add WHO` bring WHO back as a new node."}
	isAbsent   = Cause{played: "`add WHO` starts a new node with that name."}
	isDiverged = Cause{
		played: "It has diverged. If there is a leader, `wipe WHO`, `remove WHO` and `add WHOFLAG` replace it."}

	CauseLostData = Cause{
		"Check that it has its data directory. If the data is gone, a node with -peers replaces the member by itself " +
			"once there is a leader. Without -peers, `remove WHO` and start the node withFLAG -join.",
		"It was wiped. If there is a leader, `remove WHO` and `add WHOFLAG` replace it."}
	CauseNotJoined = Cause{"If that lasts, `remove WHO` and start the node with -join.",
		"An `add` is still running, and says what it is waiting for."}
	CauseStalled = Cause{
		"Unless it is receiving a snapshot, check its disk and the network. `events WHO` may say more.", "REPAIR"}
	CauseSlowDisk   = Cause{"Check the disk of WHO.", "REPAIR"}
	CauseFailedDisk = Cause{"Check the disk and the log of WHO.", "REPAIR"}
	CauseWrongClock = Cause{
		"Synchronize the clocks, as with NTP. Certificates, tokens and the order of events depend on them.", "REPAIR"}

	CauseCutOff   = Cause{"Check the network between the members.", "REPAIR"}
	CauseSlowLink = Cause{"Check the network between WHO.", "REPAIR"}
	CauseMoved    = Cause{"If it has moved, `join` its client address.", "REPAIR"}
	CauseRaftPort = Cause{checkPort + "-advertise-raft ADDRESS.", "REPAIR"}
	CauseKVPort   = Cause{checkPort + "-advertise ADDRESS.", "REPAIR"}
	CauseBadLinks = Cause{
		"Check the network between the members. Very slow links need a longer -heartbeat-timeout.", "REPAIR"}

	CauseSlowWrites = Cause{"Check the disks, the network and the load.", "REPAIR"}
	CauseIdleVoters = Cause{"Check their disks, and that large packets reach them: " +
		"heartbeats are small, and pass a link with a wrong MTU.", "REPAIR"}
	CauseUnseenVoters = Cause{"Check the network, and whether the other voters run.", "Bring back the other voters."}
	CauseFewVoters    = Cause{"Add members until there are three: see `kv help node`.",
		"Add members until there are three: `add` starts one."}
	CauseSlowElection = Cause{
		"If no election succeeds, bring back any missing voters, " +
			"or start the members with a longer -heartbeat-timeout.",
		"If no election succeeds, `heal` ends the faults."}
)

const checkPort = "Check the network and the firewall. If the address is wrong, start WHO with "

// Plays reports whether the cluster is a playground that runs all of some members. Others may have joined from outside.
func (c Condition) Plays(members ...string) bool {
	// A playground in another process shows only by its names.
	hasNames := c.ClusterName == playground.ClusterName && slices.ContainsFunc(Names(c.Members), command.IsNodeName)
	return (c.faults.States != nil || hasNames) && !slices.ContainsFunc(members, func(name string) bool {
		return !command.IsNodeName(name) || (c.faults.States != nil && c.faults.States[name] == "")
	})
}

var byNumber = words.Regexp(`\{([^{|]*)\|([^}]*)\}`)

// Advise returns the advice for a cause, which concerns some members or else the whole cluster.
func (c Condition) Advise(cause Cause, members ...string) string {
	text := cause.real
	if c.Plays(members...) {
		text = cause.played
	}
	text = byNumber.ReplaceAllString(text, verb(len(members), "$1", "$2"))
	flag := ""
	if m, _ := c.Member(command.First(members)); m.StaysLearner {
		flag = " -learner"
	}
	fill := strings.NewReplacer(
		"WHO", words.List(members), "NODES", strings.Join(members, " "), "FLAG", flag, "REPAIR", c.repair())
	text = fill.Replace(text)
	if c.Plays(members...) && c.faults.States == nil && !c.hasRemote && strings.Contains(text, "`") {
		return text + " Type that in the playground's own shell."
	}
	return text
}

// repair says what ends the faults of a playground. Those of another process are not known.
func (c Condition) repair() string {
	const heal, release = "`heal` ends the faults.", "Messages are held: `deliver` or `release` them."
	switch f := c.faults; {
	case f.Held && f.Broken:
		return release + " " + heal
	case f.Held:
		return release
	case f.Broken, f.States == nil:
		return heal
	}
	return "No fault is active, so wait a moment."
}
