package cluster

import (
	"fmt"
	"slices"

	"kv/internal/words"
	"kv/node/playground"
	"kv/repl/condition"
)

// This file has the findings of `health` about a playground that cannot go on.

const newPlayground = "To go on, start a new playground without the data of this one."

// adviseOnSilence returns the line that follows the verdict of `health` if no node of a playground answers.
func adviseOnSilence(p *playground.Cluster) string {
	for _, n := range p.Nodes() {
		switch n.State {
		case playground.Paused:
			return "\n`resume all` lets the paused nodes go on."
		case playground.Stopped, playground.Killed, playground.Failed:
			return "\n`start all` starts the nodes again."
		case playground.Running, playground.Joining, playground.Starting:
			return ""
		}
	}
	return "\nNo election can ever succeed, unless members have joined from outside. " + newPlayground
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
