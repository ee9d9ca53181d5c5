package condition

import (
	"cmp"
	"context"
	"slices"
	"time"

	"kv/client"
	"kv/repl/command"
)

// This file decides whose list of the members to believe. A member that has been down may have missed that n4 has
// joined, and a member that is cut off knows of no leader, although the others have one.

// bestInformed returns the status of the member to ask for a list that is better than a given one, if there is such a
// member. That is one that knows the newest leader or, if none knows a leader, the one with the longest log.
func bestInformed(list client.Membership, own []command.Answer[client.Status]) (best client.Status, found bool) {
	for _, a := range own {
		s := a.Value
		if a.Err != nil || s.Role == client.RoleWaiting {
			continue
		}
		if !found || isBetterSource(s, best) {
			best, found = s, true
		}
	}
	if list.FromLeader {
		return best, best.Leader.Term > list.Term
	}
	knowsMore := best.Leader.Name != "" || best.LastLogIndex > authorOf(list).LastLogIndex ||
		isStranger(list, best.ClusterID, best.Self)
	return best, found && knowsMore
}

// isBetterSource reports whether one member is a better source of the list than another. A member that cannot connect
// to its leader would not get the leader's list.
func isBetterSource(s, other client.Status) bool {
	lacksLeader := func(s client.Status) bool {
		isLeader := func(u client.UnreachableMember) bool { return u.Name == s.Leader.Name }
		return slices.ContainsFunc(s.Unreachable, isLeader)
	}
	switch {
	case s.Leader.Term != other.Leader.Term:
		return s.Leader.Term > other.Leader.Term
	case lacksLeader(s) != lacksLeader(other):
		return lacksLeader(other)
	}
	return s.LastLogIndex > other.LastLogIndex
}

// NewestList returns the list of the best informed member if that list has other voters than a given one, and otherwise
// the given one. It is for a caller that has no statuses, and hardly waits for silent members.
func NewestList(ctx context.Context, c *client.Client, list client.Membership) client.Membership {
	if list.FromLeader {
		return list
	}
	asking, cancel := context.WithTimeout(ctx, lastChance)
	defer cancel()
	best, found := bestInformed(list, command.AskMembers(asking, list.Names(), c.Status))
	if !found || best.LastLogIndex <= authorOf(list).LastLogIndex {
		return list
	}
	asking, cancel = context.WithTimeout(ctx, lastChance)
	defer cancel()
	better, err := c.MembersAt(asking, best.Member)
	if err != nil || slices.Equal(better.Voters(), list.Voters()) {
		return list
	}
	return better
}

// authorOf returns the member that has made a list.
func authorOf(list client.Membership) client.MemberStatus {
	for _, m := range list.Members {
		if m.Name == list.Member {
			return m
		}
	}
	return client.MemberStatus{}
}

// isStranger reports whether a node is not the one that a list has under its name, or belongs to another cluster.
// A node names its cluster only once it has applied its log.
func isStranger(list client.Membership, clusterID string, node client.Member) bool {
	if clusterID != "" && list.ClusterID != "" {
		return clusterID != list.ClusterID
	}
	i := slices.Index(list.Names(), node.Name)
	return i >= 0 && list.Members[i].Incarnation != node.Incarnation
}

// newer returns a list that has just arrived, with what an earlier list knows better.
func newer(earlier, list client.Membership) client.Membership {
	author := authorOf(list)
	if isStranger(earlier, list.ClusterID, author.Member) {
		return list
	}
	isBehind := !list.FromLeader && author.LastLogIndex < authorOf(earlier).LastLogIndex
	if isBehind && !slices.Equal(list.Voters(), earlier.Voters()) {
		return withoutView(earlier)
	}
	// Even a restarted leader lacks the ID until its first commit.
	list.ClusterID = cmp.Or(list.ClusterID, earlier.ClusterID)
	for i, m := range list.Members { // a member that has restarted learns the rest of each row from a leader
		if known := slices.Index(earlier.Names(), m.Name); known >= 0 && m.KVAddress == "" {
			list.Members[i].KVAddress = earlier.Members[known].KVAddress
			list.Members[i].StaysLearner = earlier.Members[known].StaysLearner && !m.Voter
		}
	}
	return list
}

// withoutView returns a list without what a leader has said about its followers, which is soon out of date.
func withoutView(list client.Membership) client.Membership {
	list.FromLeader, list.Leader, list.Members = false, client.Leader{}, slices.Clone(list.Members)
	for i, m := range list.Members {
		list.Members[i] = client.MemberStatus{Member: m.Member, Voter: m.Voter, LastLogIndex: m.LastLogIndex}
	}
	return list
}

// lastWords is how long a leader may still hear from a member that has stopped answering this client. A member that
// stops closes its client port first, its last answers take time to arrive, and LastContact is rounded down.
const lastWords = 50 * time.Millisecond

// heardSince reports whether the leader has heard from a member since a time, according to a list that was asked for at
// listedAt. If it has not, a member that has been silent since then is Facts.Unconfirmed.
func heardSince(m client.MemberStatus, listedAt, since time.Time) bool {
	return !listedAt.Add(-m.LastContact).Before(since.Add(lastWords))
}
