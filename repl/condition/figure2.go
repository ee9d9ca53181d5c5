package condition

import (
	"cmp"
	"fmt"
	"strings"

	"kv/client"
)

// This file puts the state of a member into words for `status` and the page. The names are those of figure 2 in the
// Raft paper. Each function returns "" for what a member does not have, and for a nil state.

// VotedFor returns the member that has the vote, or "none".
func VotedFor(r *client.RaftState) string {
	if r == nil {
		return ""
	}
	return cmp.Or(r.VotedFor, "none")
}

// Indexes returns nextIndex and matchIndex of each follower, such as "n2=8 n3=5".
func Indexes(r *client.RaftState) (next, match string) {
	if r == nil {
		return "", ""
	}
	var nexts, matches []string
	for _, f := range r.Followers {
		if f.NextIndex > 0 {
			nexts = append(nexts, fmt.Sprintf("%s=%d", f.Name, f.NextIndex))
		}
		matches = append(matches, fmt.Sprintf("%s=%d", f.Name, f.MatchIndex))
	}
	return strings.Join(nexts, " "), strings.Join(matches, " ")
}

// Votes returns those of a candidate, such as "n1 n2 (2 of 3 needed for term 4)", under their name.
func Votes(r *client.RaftState) (name, text string) {
	if r == nil || r.Candidacy == nil {
		return "", ""
	}
	e, name := r.Candidacy, "votes"
	if e.PreVote {
		name = "pre-votes"
	}
	return name, fmt.Sprintf("%s (%d of %d needed for term %d)", cmp.Or(strings.Join(e.Votes, " "), "none"), len(e.Votes), e.Needed, e.Term)
}
