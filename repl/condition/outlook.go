package condition

import (
	"slices"

	"kv/client"
	"kv/internal/dial"
)

// This file has what follows from a Condition.

// Outlook says whether a cluster can take a write.
type Outlook int

// The outlooks. From NoAnswer on, each is better than the one before.
const (
	// Unknown: the node has no cluster, or etcd does not name its leader to this user.
	Unknown Outlook = iota
	// NoAnswer: no member answers this client.
	NoAnswer
	// NoMajority: too few voters are in contact.
	NoMajority
	// NoLeader: enough voters are in contact, but none of them leads.
	NoLeader
	// Blocked: the leader is in contact with a majority, but too few of those voters store entries.
	Blocked
	// Writable: a write can be committed, although perhaps slowly.
	Writable
)

// Outlook returns whether the cluster can take a write.
func (c Condition) Outlook() Outlook {
	leader, _ := c.Member(c.Leader)
	switch {
	case c.Via.Member == "" && !c.HasLeadersView && !c.IsUnready():
		return NoAnswer
	case c.Voters == 0, c.IsEtcd && c.Via.Role == client.RoleUnknown:
		return Unknown
	case c.IsEtcd && c.Leader != "": // the leader may reach members that this client does not
		return Writable
	case !c.Majority():
		return NoMajority
	case !leader.InContact:
		return NoLeader
	case c.Reachable-len(c.Idle()) < c.Needed():
		return Blocked
	}
	return Writable
}

// IsUnready reports whether the only nodes that answer are Unready.
func (c Condition) IsUnready() bool {
	return c.Via.Member == "" && (c.unready || len(namesWith(c.Members, Unready)) > 0)
}

// MayHideMajority reports whether a majority may be running, although this client cannot see one. A voter that does not
// answer may only be out of this client's reach.
func (c Condition) MayHideMajority() bool {
	return !c.Majority() && !c.IsLeaderAlone() && c.Reachable+len(c.unseen()) >= c.Needed()
}

// MayHideLeader reports whether no leader with a majority is known, but the voters that this client cannot see could
// have one, or members hear a leader that is out of their reach.
func (c Condition) MayHideLeader() bool {
	if c.isLeaderOutOfReach() {
		return true
	}
	return (c.Leader == "" || c.Outlook() == NoMajority) && (c.Voters == 0 || len(c.unseen()) >= c.Needed())
}

// IsLeaderAlone reports whether only the leader is known to lack a majority. Enough voters run, and they may be slow,
// or about to elect another leader.
func (c Condition) IsLeaderAlone() bool {
	running := c.Where(func(m Member) bool {
		return m.Voter && (m.InContact || m.Trouble == Late || (m.Trouble == CutOff && m.state == ""))
	})
	return c.Leader != "" && !c.Majority() && len(running) >= c.Needed()
}

// mayHideSuccessor reports whether the disk of the leader hangs, and a majority does not answer this client. That
// majority may have replaced the leader, which notices that only when its disk lets it.
func (c Condition) mayHideSuccessor() bool {
	leader, _ := c.Member(c.Leader)
	return leader.Took >= hungSync && len(namesWith(c.present(), Hidden))+len(c.unseen()) >= c.Needed()
}

// unseen returns the voters of which nothing is known but that they do not answer this client.
func (c Condition) unseen() []Member {
	return c.Where(func(m Member) bool {
		return m.Voter && !m.InContact && (m.Trouble == Untrusted || (m.Trouble == Silent && !m.Refuses()))
	})
}

// OtherCluster returns the address of a member at which another cluster answers, or "".
func (c Condition) OtherCluster() string { return c.addressWith(Replaced) }

// UntrustedNode returns the address of a member at which this client does not trust the node, or "".
func (c Condition) UntrustedNode() string { return c.addressWith(Untrusted) }

func (c Condition) addressWith(t Trouble) string {
	for _, m := range c.Members {
		if m.Trouble == t {
			return m.Address
		}
	}
	return ""
}

// Member returns the member with a name or a client address.
func (c Condition) Member(name string) (_ Member, found bool) {
	for _, m := range c.Members {
		if name != "" && (m.Name == name || m.Address == name) {
			return m, true
		}
	}
	return Member{}, false
}

// IsMissing reports whether a node is no member, or has a trouble.
func (c Condition) IsMissing(name string) bool {
	m, isMember := c.Member(name)
	return !isMember || m.Trouble != None
}

// Where returns the members that meet a test.
func (c Condition) Where(test func(Member) bool) []Member {
	return slices.DeleteFunc(slices.Clone(c.Members), func(m Member) bool { return !test(m) })
}

// Learners returns the permanent learners.
func (c Condition) Learners() []Member { return c.Where(func(m Member) bool { return m.StaysLearner }) }

// Idle returns the voters that are in contact, but cannot help to commit.
func (c Condition) Idle() []Member { return c.Where(func(m Member) bool { return m.Voter && m.Idle }) }

// holdsWrites reports whether the leader has a majority only with voters whose messages are held.
func (c Condition) holdsWrites() bool {
	free := slices.DeleteFunc(c.present(), func(m Member) bool { return m.held })
	return c.Held && c.Outlook() > NoLeader && len(free) < c.Needed()
}

// present returns the voters that are in contact.
func (c Condition) present() []Member {
	return c.Where(func(m Member) bool { return m.Voter && m.InContact })
}

// missing returns the voters that are not in contact.
func (c Condition) missing() []Member {
	return c.Where(func(m Member) bool { return m.Voter && !m.InContact })
}

// Delaying returns the slow or idle members that each write has to wait for. A slow follower is not among them as long
// as the other voters are a majority.
func (c Condition) Delaying() []Member {
	lags := func(m Member) bool { return m.Voter && m.InContact && (m.Idle || m.Trouble.IsSlow()) }
	if lagging := c.Where(lags); c.Reachable-len(lagging) < c.Needed() {
		return lagging
	}
	return c.Where(func(m Member) bool { return lags(m) && m.Name == c.Leader })
}

// Refuses reports whether nothing listens at the address of a member.
func (m Member) Refuses() bool { return dial.IsRefused(m.err) || m.refusesPeers }

// Names returns the names of members.
func Names(members []Member) (names []string) {
	for _, m := range members {
		names = append(names, m.Name)
	}
	return names
}
