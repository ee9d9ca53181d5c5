package safeguard

import (
	"fmt"
	"slices"
	"strings"

	"kv/internal/wait"
	"kv/node/consensus"
	kvv1 "kv/proto/kv/v1"
)

// copiesFile lists the IDs of clusters that were recovered from a copy of a member that has stayed in this cluster.
const copiesFile = "recovered-copies"

// successor is a cluster that `kv recover` has made from a member of this cluster.
type successor struct {
	clusterID string
	survivor  string // the server ID of the member that was recovered
}

// judgeSuccessor gives this member up if the member of another cluster shows that `kv recover` has replaced this
// cluster. It does not if the survivor has run in this cluster since: somebody has then recovered a copy of the
// survivor's data directory, perhaps for practice.
func (f *Forks) judgeSuccessor(other *kvv1.LogSummary) {
	p, later := predecessor(other, f.Identity.ClusterID)
	if p == nil || !f.proves(other, p, later) {
		return
	}
	// Only a member may give up the others.
	others := f.Peers()
	i := slices.IndexFunc(others, func(s consensus.Server) bool { return s.ID == p.GetSurvivor() })
	if i < 0 || f.isFormer(p.GetSurvivor()) {
		return
	}
	f.successorsMu.Lock()
	defer f.successorsMu.Unlock()
	found, known := successor{clusterID: later[0], survivor: p.GetSurvivor()}, f.mark.currentSuccessors()
	if slices.Contains(known, found) || slices.Contains(strings.Fields(f.copies()), found.clusterID) {
		return
	}
	if f.Consensus.Connect(f.reachable(others[i])) == nil {
		f.noteCopy(found)
		return
	}
	if wait.IsClosed(f.ended) { // that may be why the survivor did not answer
		return
	}
	if err := f.mark.setSuccessors(append(known, found)); err != nil {
		f.Logger.Error("cannot mark the data directory: do not restart this member", "error", err)
	}
	f.logGivenUp()
}

// logGivenUp logs why the member serves no clients, if it is given up.
func (f *Forks) logGivenUp() {
	if err := f.mark.givenUp.Load(); err != nil {
		f.Logger.Error(err.Text, "advice", err.Advice)
	}
}

// findSurvivor looks at the answer of a member, which may be nil. If the survivor of some successors has answered as a
// member of this cluster, those successors were recovered from copies. asked are the successors that were known before
// the call: an answer says nothing about a recovery that may have followed it.
//
// Only an answer counts. A call in the survivor's name may come from `kv recover`, which looks for running members.
func (f *Forks) findSurvivor(asked []successor, answer *kvv1.LogSummary) {
	for _, each := range asked {
		if answer.GetMember() == each.survivor && answer.GetLineage().GetClusterId() == f.Identity.ClusterID {
			f.forgetSuccessor(each)
		}
	}
}

// forgetSuccessor takes back that a successor has given this member up, because it was recovered from a copy.
func (f *Forks) forgetSuccessor(copied successor) {
	f.successorsMu.Lock()
	defer f.successorsMu.Unlock()
	known := f.mark.currentSuccessors()
	i := slices.Index(known, copied)
	if i < 0 { // another call was faster
		return
	}
	f.noteCopy(copied)
	if err := f.mark.setSuccessors(slices.Delete(known, i, i+1)); err != nil {
		f.Logger.Warn("cannot update the file "+divergedFile+": after a restart, this member will wait for "+
			"the recovered member again", "member", consensus.Name(copied.survivor), "error", err)
	}
	if f.mark.GivenUp() == nil {
		f.Logger.Info("this member serves clients again")
	}
	f.logGivenUp()
}

// copies returns the content of copiesFile. f.successorsMu is held.
func (f *Forks) copies() string {
	data, _ := f.mark.dir.ReadFile(copiesFile) // most members have none
	return string(data)
}

// noteCopy stores that a successor was recovered from a copy, so that it gives nobody up when the survivor is down
// later. f.successorsMu is held.
func (f *Forks) noteCopy(s successor) {
	name := consensus.Name(s.survivor)
	f.Logger.Warn(fmt.Sprintf("ignoring another cluster: it was recovered from a copy of %q, and the real %[1]q "+
		"still runs in this cluster", name), "member", name, "other-cluster", s.clusterID)
	if err := f.mark.dir.WriteFile(copiesFile, []byte(f.copies()+s.clusterID+"\n")); err != nil {
		f.Logger.Warn(fmt.Sprintf("cannot record the other cluster: stop it, or %q will serve no clients "+
			"whenever %q is down", f.Self.GetName(), name), "other-cluster", s.clusterID, "error", err)
	}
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
