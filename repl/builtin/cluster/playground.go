package cluster

import (
	"fmt"
	"slices"

	"kv/internal/words"
	"kv/node/playground"
	"kv/proto/fault"
	"kv/repl/condition"
)

// This file has the advice of `health` in a playground, where commands of the shell start and repair the nodes.

const newPlayground = "To go on, start a new playground without the data of this one."

// unlessFaulty returns advice about a network, or the command that repairs the faults of a playground's network.
func (v view) unlessFaulty(advice string) string {
	if v.playground != nil && len(v.playground.Network().Faults()) > 0 {
		return "`heal` ends the faults."
	}
	return advice
}

// adviseOnSilence returns the line that follows the verdict of `health` if no node of a playground answers.
func adviseOnSilence(p *playground.Cluster) string {
	for _, n := range p.Nodes() {
		switch n.State {
		case playground.Paused:
			return "\n`resume all` lets the paused nodes go on."
		case playground.Stopped, playground.Killed, playground.Failed:
			return "\n`start all` starts the nodes again."
		case playground.Running, playground.Joining:
			return ""
		}
	}
	return "\nNo election can ever succeed, unless members have joined from outside. " + newPlayground
}

// forNode gives the finding about an absent member other advice, if that member is a node of a playground.
func (v view) forNode(i int, f finding) finding {
	name := v.Members[i].Name
	breaksDisk := func(f fault.Fault) bool { return f.Kind == fault.FailDisk && f.Node == name }
	switch state := v.Faults.States[name]; {
	case state == "": // it has joined from outside
	case v.isLost(i) && v.lostMajority():
		f.Advice = ""
	case state == playground.Wiped:
		f.Advice = fmt.Sprintf("It was wiped. If there is a leader, `remove %s` and `add %[1]s` replace it.", name)
	case state == playground.Diverged:
		f.Advice = fmt.Sprintf("It has diverged. If there is a leader, `wipe %s`, `remove %[1]s` and `add %[1]s` "+
			"replace it.", name)
	case v.isEmpty(i):
		f.Advice = "An `add` is still running, and says what it is waiting for."
	case state == playground.Running, state == playground.Joining, state == playground.Removed: // keep the advice
	case state != playground.Paused && slices.ContainsFunc(v.playground.Faults(), breaksDisk):
		f.Advice = fmt.Sprintf("`heal %s` repairs the disk, and then `start %[1]s` starts %[1]s again.", name)
	default:
		_, f.Advice = v.condition().Cause(name)
	}
	return f
}

// isLost reports whether a member is a node of a playground that never votes again. A member that answers is a node
// from outside, which has taken over the name.
func (v view) isLost(i int) bool {
	state := v.Faults.States[v.Members[i].Name]
	return v.Own[i].Err != nil && (state == playground.Wiped || state == playground.Diverged)
}

// mayListOldVoters reports whether a node of a playground that can still run has got further than the members that
// answer. That node may know that the lost voters have been replaced.
func (v view) mayListOldVoters() bool {
	last := uint64(0)
	for _, own := range v.Own {
		last = max(last, own.Value.LastLogIndex)
	}
	isAhead := func(n playground.NodeInfo) bool {
		return n.AppliedIndex > last && n.State != playground.Diverged && n.State != playground.Removed
	}
	return v.playground != nil && slices.ContainsFunc(v.playground.Nodes(), isAhead)
}

// judgeWipedMajority is judgeLostMajority for a playground.
func (v view) judgeWipedMajority(lost []string) finding {
	backup, newest := "", uint64(0)
	for _, own := range v.Own {
		if s := own.Value; s.Keys > 0 && s.AppliedIndex > newest && condition.Unapplied(s) == 0 {
			backup, newest = "`backup FILE -stale -at "+own.Member+"` saves the keys. ", s.AppliedIndex
		}
	}
	detail := fmt.Sprintf("%v; %s will never vote again", v.quorum(), words.List(lost))
	return finding{bad, "majority", detail, "No election can ever succeed. " + backup + newPlayground}
}
