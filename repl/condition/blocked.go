package condition

import (
	"slices"
	"strings"

	"kv/internal/words"
)

// This file is about members that hear their leader, but cannot connect to it, as behind a firewall that blocks one
// direction. Such a member serves no writes and no linearizable reads, although it starts no election.

// blockage is a member's failure to connect to a leader that it hears.
type blockage struct{ leader, address string }

// blockageOf returns the zero value unless a member has heard its leader after it began to fail to connect to it. A
// member whose leader has just died has also failed to connect, but has heard nothing since.
func (f Facts) blockageOf(i int) blockage {
	own := f.Own[i].Value
	if !f.answers(i) || own.Freshness.NeverContacted || own.Freshness.LastContact > answerWait {
		return blockage{}
	}
	for _, u := range own.Unreachable {
		if u.Name == own.Leader.Name && own.Freshness.LastContact+lastWords < u.FailingFor {
			return blockage{u.Name, u.Address}
		}
	}
	return blockage{}
}

// Blocked returns the members that hear the leader, but cannot connect to it. If no Leader is known, it is the leader
// of the highest term that such a member hears.
func (c Condition) Blocked() []Member {
	leader := c.HeardLeader()
	return c.Where(func(m Member) bool { return leader != "" && m.blockage.leader == leader })
}

// HeardLeader returns the Leader or, without one, the leader that is known only because blocked members hear it. It
// returns "" if there is neither.
func (c Condition) HeardLeader() string {
	i := slices.IndexFunc(c.Members, func(m Member) bool { return m.blockage.leader != "" && m.term == c.Term })
	if c.Leader != "" || i < 0 {
		return c.Leader
	}
	if heard, _ := c.Member(c.Members[i].blockage.leader); heard.err == nil { // it says that it does not lead
		return ""
	}
	return c.Members[i].blockage.leader
}

// isLeaderOutOfReach reports whether a leader is heard, but neither this client nor a member that answers reaches it.
func (c Condition) isLeaderOutOfReach() bool { return c.Leader == "" && c.HeardLeader() != "" }

// blockedClause says what is wrong with the Blocked members, of which there must be one or more.
func (c Condition) blockedClause() string {
	blocked := c.Blocked()
	n, b := len(blocked), blocked[0].blockage
	return strings.Join([]string{
		words.List(Names(blocked)), verb(n, "hears", "hear"), "the leader", b.leader + ",",
		"but cannot connect to its Raft port at", b.address + ",",
		verb(n, "so it serves", "so they serve"), "no writes",
	}, " ")
}
