package page

import (
	"context"
	"fmt"

	"kv/client"
	kvv1 "kv/proto/kv/v1"
)

// This file has what differs if members tell only their status, as those of etcd do: no log, no events, no contacts of the
// leader, and no number of keys.

const (
	// To list or count, such a member visits each key of the range while its writers wait. So the keys are followed only
	// in a database of up to smallBytes, or as long as they are known to be at most fewKeys.
	smallBytes = 2 << 20
	fewKeys    = 10_000
)

// logOfStatus returns what a status says of a log: its indexes, but no entries.
func logOfStatus(s client.Status) *kvv1.LogEntriesResponse {
	log := &kvv1.LogEntriesResponse{
		Header:    &kvv1.Header{Term: s.Term, Revision: s.Revision},
		LastIndex: s.LastLogIndex, CommitIndex: s.CommitIndex, AppliedIndex: s.AppliedIndex,
	}
	switch {
	case s.Role == client.RoleLeader:
		log.Role = kvv1.Role_ROLE_LEADER
	case s.Role == client.RoleLearner:
		log.Role = kvv1.Role_ROLE_LEARNER
	case s.Leader.Name != "":
		log.Role = kvv1.Role_ROLE_FOLLOWER
	}
	return log
}

// askFewKeys is askKeys for a member that does not know the number of its keys. It lists them only where that is cheap.
func (c *collector) askFewKeys(ctx context.Context, ahead client.Status) {
	c.mu.Lock()
	listed, count := c.listed, c.keys.KeyCount
	c.mu.Unlock()
	if listed > 0 && listed == ahead.Revision {
		return
	}
	keys, revision := unlistedKeys(), uint64(0)
	few, small := listed > 0 && count <= fewKeys, ahead.LiveBytes <= smallBytes
	if ahead.Revision > 0 && (few || small) {
		if top, err := topOfTree(ctx, c.env.Client, ahead.Member, 0); err == nil { // else Browse says why
			keys, revision = top, ahead.Revision
		}
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	c.keys, c.listed = keys, revision
}

// assessStatus returns the quorum and the headline, from what the members say of themselves. It takes those as
// reachable that name the newest leader. A member that does not answer here may still follow, as behind a tunnel.
// c.mu is held.
func (c *collector) assessStatus(all []member) (quorum, string) {
	var leader client.Leader
	answers, told := 0, false
	for i, m := range all {
		s := c.members[m.Name]
		if s.silent || s.log == nil {
			all[i].State = "silent"
			continue
		}
		answers++
		told = told || s.status.CommitIndex > 0
		if s.status.Leader.Term > leader.Term {
			leader = s.status.Leader
		}
	}
	for i, m := range all {
		all[i].Reachable = m.State == "running" && c.members[m.Name].status.Leader == leader
		if m.State == "running" && !all[i].Reachable {
			all[i].Absence = "no contact"
		}
	}
	q := quorumOf(all)
	switch {
	case answers == 0:
		return q, "No member answers."
	case !told:
		return q, fmt.Sprintf("%d of %d members answer. They name their leader only to the role root.", answers, len(all))
	case leader.Name == "":
		return q, fmt.Sprintf("%d of %d members answer, and none of them knows a leader.", answers, len(all))
	case q.Reachable == q.Voters:
		return q, fmt.Sprintf("%s leads in term %d. All voters follow.", leader.Name, leader.Term)
	}
	return q, fmt.Sprintf("%s leads in term %d, according to %d of %d voters.", leader.Name, leader.Term, q.Reachable, q.Voters)
}
