package trace

import (
	"context"
	"slices"
	"time"

	"kv/client"
	"kv/internal/quorum"
	kvv1 "kv/proto/kv/v1"
	"kv/repl/command"
	"kv/repl/print"
)

// An entry beyond a member's commit index may well be committed: a follower learns that after its leader, a deposed
// leader may never learn it, and a restart resets the index. But a committed entry is in the logs of a majority for
// ever. So an entry is called "not committed" only if a majority of the voters has shown a log without it,
// and no node has lied.
var (
	maybeCommitted = print.State{Word: "not known to be committed", Mood: print.Warning}
	notCommitted   = print.State{Word: "not committed", Mood: print.Warning}
	committedLost  = print.State{Word: "committed, but lost", Mood: print.Bad}
)

// otherLogsWait bounds how long `log MEMBER` waits for the other logs. Without them it only knows less.
const otherLogsWait = 500 * time.Millisecond

// lacks reports whether a member has shown that its log does not have an entry.
func (m *memberLog) lacks(e entry) bool {
	own := m.termAt(e.Index)
	return m.Answered && (e.Index > m.Last || (own != 0 && own != e.Term))
}

// markUncommitted marks the entries that a majority of the voters lacks, according to these logs.
func (l logs) markUncommitted(entries []entry, voters []string, r record) {
	if len(r.lies()) > 0 {
		return
	}
	for i, e := range entries {
		lacking := 0
		for _, m := range l {
			if slices.Contains(voters, m.Member) && m.lacks(e) {
				lacking++
			}
		}
		if e.State == maybeCommitted && lacking >= quorum.Majority(len(voters)) {
			entries[i].State = notCommitted
		}
	}
}

// checkUncommitted asks the other voters about the entries that a member does not know to be committed.
func checkUncommitted(ctx context.Context, c *client.Client, member string, entries []entry, events record) {
	first := slices.IndexFunc(entries, func(e entry) bool { return e.State == maybeCommitted })
	if first < 0 {
		return
	}
	ctx, cancel := context.WithTimeout(ctx, otherLogsWait)
	defer cancel()
	members, err := c.Members(ctx)
	if err != nil {
		return
	}
	r := &kvv1.LogEntriesRequest{From: entries[first].Index, To: entries[len(entries)-1].Index, Limit: mostEntries}
	ask := func(ctx context.Context, voter string) (*kvv1.LogEntriesResponse, error) { return c.Log(ctx, voter, r) }
	others := slices.DeleteFunc(members.Voters(), func(voter string) bool { return voter == member })
	var shown logs
	for _, a := range command.AskMembers(ctx, others, ask) {
		shown = append(shown, logOf(a.Member, a.Value))
	}
	shown.markUncommitted(entries, members.Voters(), events)
}
