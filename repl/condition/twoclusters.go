package condition

import (
	"cmp"

	"kv/client"
	"kv/internal/words"
)

// This file has the words for a member that another cluster calls, because it takes the member for one of its own.

// TwoClusters is the advice for a person whose cluster has met another one.
const TwoClusters = "Was a node started in the wrong folder, or was its data deleted? " +
	`To keep your keys or to start over, see "Two clusters by mistake" in docs/operate/node.md.`

// UntilLastCall says for how long a member remembers that another cluster has called it.
const UntilLastCall = "This ends a minute after the last call."

// CalledAdvice is the advice for a person whose member is called by another cluster.
const CalledAdvice = UntilLastCall + " " + stopOldNode

const stopOldNode = "If you have started over and the calls go on, an old node still runs: " +
	"repeat that node's command, and the error says how to stop it. " + TwoClusters

// LastCall returns a clause about the last call of another cluster, or "" if the member does not know the caller. A new
// member may have the caller's name, so only the time shows whether the caller still runs.
func LastCall(s client.Status) string {
	if s.WantedByMember == "" {
		return ""
	}
	return "; the last call came from " + s.WantedByMember + ", " + words.Duration(s.WantedBySilence) + " ago"
}

// refusal returns Member.Refusal. The rule is that of the node: a cluster with keys and further members goes on.
func (f Facts) refusal(i int) string {
	own := f.Own[i].Value
	if own.WantedBy == "" || (len(f.Members) > 1 && own.Keys > 0) {
		return ""
	}
	return f.Members[i].Name + " serves no keys, because the members of another cluster take it for one of theirs" +
		LastCall(own)
}

// Refusal returns the Member.Refusal that explains a failed request, or "". asked is the only member to which the
// request went, or "" for any.
func (c Condition) Refusal(asked string) string {
	m, _ := c.Member(asked)
	via, _ := c.Member(c.Via.Member)
	return cmp.Or(m.Refusal, via.Refusal)
}
