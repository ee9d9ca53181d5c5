package safeguard

import (
	"fmt"
	"slices"
	"strings"

	"kv/node/auth"
	"kv/node/consensus"
	kvv1 "kv/proto/kv/v1"
)

// copiesFile lists the IDs of clusters that were recovered from a copy of a member that has stayed in this cluster.
const copiesFile = "recovered-copies"

// judgeSuccessor stops this member if the member of another cluster shows that `kv recover` has replaced this cluster.
func (f *Forks) judgeSuccessor(other *kvv1.LogSummary) {
	p, later := predecessor(other, f.Identity.ClusterID)
	if p == nil || (f.guard != nil && !auth.ProvesSuccessor(other, p, later)) {
		return
	}
	// Only a member may give up the others.
	others := f.Peers()
	i := slices.IndexFunc(others, func(s consensus.Server) bool { return s.ID == p.GetSurvivor() })
	if i < 0 || f.isFormer(p.GetSurvivor()) || f.isCopy(others[i], later[0]) {
		return
	}
	select {
	case <-f.ended: // that may be why the survivor did not answer
	default:
		f.stop(divergedError(fmt.Sprintf("the cluster of this member was replaced: kv recover has made the cluster "+
			"%.64s from the member %q, and has given up the other members", later[0], others[i].Name())))
	}
}

// isCopy reports whether the survivor has been seen to run in this cluster since it was recovered into another one.
// Somebody has then recovered a copy of its data directory, perhaps for practice. The answer is stored, so that the
// copy stops nobody when the survivor is down later.
func (f *Forks) isCopy(survivor consensus.Server, successorID string) bool {
	f.copiesMu.Lock()
	defer f.copiesMu.Unlock()
	known, _ := f.dir.ReadFile(copiesFile) // most members have none
	if slices.Contains(strings.Fields(string(known)), successorID) {
		return true
	}
	if f.Consensus.Connect(f.reachable(survivor)) != nil {
		return false
	}
	f.Logger.Warn("another cluster was recovered from a copy of a member that still runs; it is ignored",
		"member", survivor.Name(), "other-cluster", successorID)
	if err := f.dir.WriteFile(copiesFile, fmt.Appendf(known, "%s\n", successorID)); err != nil {
		f.Logger.Warn("cannot record the other cluster: stop it before that member restarts", "error", err)
	}
	return true
}

// predecessor returns the statement that the cluster of a summary has replaced the cluster with an ID, nil for none.
// later are the IDs of the clusters that have followed that one, the oldest first.
func predecessor(s *kvv1.LogSummary, clusterID string) (p *kvv1.Predecessor, later []string) {
	for _, next := range s.GetLineage().GetPredecessors() {
		if p != nil {
			later = append(later, next.GetClusterId())
		} else if next.GetClusterId() == clusterID {
			p = next
		}
	}
	return p, append(later, s.GetLineage().GetClusterId())
}
