package page

import (
	"context"
	"fmt"

	"kv/client"
	kvv1 "kv/proto/kv/v1"
	"kv/repl/condition"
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

// headlineOfStatus returns the headline, from what the members say of themselves. A member that does not answer here
// may still follow, as behind a tunnel. c.mu is held.
func (c *collector) headlineOfStatus(now condition.Condition) string {
	answers, told, term := 0, false, uint64(0)
	for _, s := range c.members {
		if !s.silent && s.log != nil {
			answers++
			told, term = told || s.status.CommitIndex > 0, max(term, s.status.Leader.Term)
		}
	}
	switch all := len(now.Members); {
	case answers == 0:
		return "No member answers."
	case !told:
		return fmt.Sprintf("%d of %d members answer. They name their leader only to the role root.", answers, all)
	case now.Leader == "":
		return fmt.Sprintf("%d of %d members answer, and none of them knows a leader.", answers, all)
	case now.Reachable == now.Voters:
		return fmt.Sprintf("%s leads in term %d. All voters follow.", now.Leader, term)
	}
	return fmt.Sprintf("%s leads in term %d, according to %d of %d voters.",
		now.Leader, term, now.Reachable, now.Voters)
}
