package page

import (
	"fmt"
	"slices"

	"kv/client"
	"kv/node/playground/faultnet"
	"kv/repl/internal/figure2"
)

// fact is a line of what a click on a member or a message shows. Names are those of figure 2 in the Raft paper.
type fact struct {
	Name  string `json:"name"`
	Value string `json:"value"`
}

func factsOfMember(s client.Status) []fact {
	votesName, votes := figure2.Votes(s.Raft)
	next, match := figure2.Indexes(s.Raft)
	return known([]fact{
		{"currentTerm", fmt.Sprint(s.Term)}, {"votedFor", figure2.VotedFor(s.Raft)}, {votesName, votes},
		{"commitIndex", fmt.Sprint(s.CommitIndex)}, {"lastApplied", fmt.Sprint(s.AppliedIndex)},
		{"nextIndex", next}, {"matchIndex", match},
	})
}

func factsOfMessage(m faultnet.Message) []fact {
	facts := []fact{{"call", m.RPC}}
	if m.Response {
		facts[0].Name = "reply to"
	}
	for _, f := range m.Fields() {
		facts = append(facts, fact{f.Name, f.Text})
	}
	return known(append(facts, fact{"reason", m.Reason}))
}

// known removes the facts that have no value.
func known(facts []fact) []fact {
	return slices.DeleteFunc(facts, func(f fact) bool { return f.Value == "" })
}
