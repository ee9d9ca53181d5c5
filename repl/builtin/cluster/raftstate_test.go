//go:build slow

package cluster

import (
	"strings"
	"testing"

	"kv/client"
	"kv/repl/print"
)

func TestSideBySide(t *testing.T) {
	t.Parallel()
	member := func(name string, role client.Role, state *client.RaftState) client.Status {
		return client.Status{Header: client.Header{Term: 3, AppliedIndex: 6}, Self: client.Member{Name: name}, Role: role, CommitIndex: 7, Raft: state}
	}
	leader := member("n1", client.RoleLeader, &client.RaftState{VotedFor: "n1", Followers: []client.Follower{
		{Name: "n2", NextIndex: 9, MatchIndex: 7}, {Name: "n3"},
	}})
	candidate := member("n2", client.RoleCandidate, &client.RaftState{
		Candidacy: &client.Candidacy{Term: 4, PreVote: true, Votes: []string{"n2"}, Needed: 2},
	})
	older := member("n3", client.RoleFollower, nil)

	drawn := print.Uncolored(sideBySide(rows([]client.Status{leader, candidate, older}, summaryOf)).Draw(36))
	for _, want := range []string{
		"member       n1      n2\n", "votedFor     n1      none\n", "\n\nmember       n3\n", "votedFor     -\n",
		"n1 as leader\nnextIndex    n2=9\nmatchIndex   n2=7 n3=0\n", "n2 as candidate\npre-votes    n2 (1 of 2",
	} {
		if !strings.Contains(drawn, want) {
			t.Errorf("no %q in\n%s", want, drawn)
		}
	}
	for _, c := range []struct {
		status     client.Status
		format     print.Format
		has, lacks string
	}{
		{leader, print.Table, "nextIndex        n2=9\n", "votes"},
		{leader, print.JSON, `"followers":[{"member":"n2","next_index":9,"match_index":7},{"member":"n3","next_index":null,`, `"votes"`},
		{leader, print.CSV, ",txns,", "voted_for"},
		{leader, print.Plain, "n1\tleader\t-\t3\t0\t7\t6\t", "n2"},
		{candidate, print.Table, "pre-votes        n2 (1 of 2 needed for term 4)\n", "nextIndex"},
		{candidate, print.JSON, `"voted_for":null`, "next_index"},
		{older, print.Table, "currentTerm      3\ncommitIndex      7\nlastApplied      6\n", "votedFor"},
		{older, print.JSON, `"txns":0}`, "voted_for"},
	} {
		var printed strings.Builder
		err := (&print.Printer{Out: &printed, Format: c.format}).Value(detailsOf(c.status), 0)
		got := strings.TrimSuffix(printed.String(), "\n")
		if err != nil || !strings.Contains(got, c.has) || strings.Contains(got, c.lacks) {
			t.Errorf("%s as %s: %v; want %q and no %q in\n%s", c.status.Self.Name, c.format, err, c.has, c.lacks, got)
		}
	}
}
