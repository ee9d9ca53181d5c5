package trace

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"kv/client"
	"kv/internal/words"
	kvv1 "kv/proto/kv/v1"
	"kv/proto/kverr"
	"kv/repl/command"
	"kv/repl/print"
)

const (
	newestEntries = 20   // that `log MEMBER` lists
	mostEntries   = 1000 // that a member returns
	compared      = 200  // entries of each log that `log` reads; a wider terminal is rare
)

var showLog = &command.Command{
	Name: "log", Args: "[MEMBER] [FROM] [TO]", Help: "Compare the members' logs, or show one.",
	More: "Without arguments, the logs of all members are drawn as rows, with a column for each index. The\n" +
		"numbers are terms. With MEMBER, the newest entries of its log are listed, or those with an index\n" +
		"between FROM and TO, with the beginnings of their values. An entry beyond the member's commit\n" +
		"index is \"not committed\" if a majority of the voters lacks it, and otherwise \"not known to be\n" +
		"committed\".",
	Example:   "log n2 40 60",
	NotOnEtcd: noRaftLog,
	Words: func(_ context.Context, _ *command.Env, name string) []string {
		if name == "MEMBER" {
			return nil
		}
		return []string{} // FROM and TO are indexes here, not keys
	},
	Run: func(ctx context.Context, env *command.Env, args []string) (any, error) {
		if len(args) == 0 {
			return compareLogs(ctx, env.Client)
		}
		r := &kvv1.LogEntriesRequest{Limit: newestEntries, Details: true}
		for i, bound := range []*uint64{&r.From, &r.To} {
			if i+1 >= len(args) {
				break
			}
			n, err := command.Uint[uint64](args[i+1])
			if err != nil || n == 0 {
				return nil, command.Misuse("%q is not an index; the first is 1", args[i+1])
			}
			*bound, r.Limit = n, mostEntries
		}
		if r.To > 0 && r.To < r.From {
			return nil, command.Misuse("TO %d is less than FROM %d", r.To, r.From)
		}
		l, err := env.Client.Log(ctx, args[0], r)
		switch {
		case errors.Is(err, client.ErrMemberNotFound):
			const advice = "`%smembers` lists the members, whose Raft logs this command shows. " +
				"For the changes of keys, write `%[1]shistory KEY` or `%[1]shistory PREFIX -prefix`."
			return nil, kverr.Advise(err, fmt.Sprintf(advice, env.LineStart))
		case err != nil:
			return nil, err
		case len(l.Entries) == 0 && l.LastIndex == 0:
			return nil, command.NotFound("the log is empty; the snapshot covers all entries up to %d", l.SnapshotIndex)
		case len(l.Entries) == 0:
			return nil, command.NotFound("the log has the entries %d to %d only", l.FirstIndex, l.LastIndex)
		case len(l.Entries) == mostEntries && l.Entries[0].Index > max(r.From, l.FirstIndex):
			env.Note("Only the newest %d of these entries are shown.", mostEntries)
		}
		entries, member := entriesOf(l), l.GetHeader().GetMember()
		events, _ := readRecord(ctx, env.Client, member, 0) // the log is of use without them
		events.markLost(member, entries)
		checkUncommitted(ctx, env.Client, member, entries, events)
		return entryList(entries), nil
	},
}

// entry is an entry of a log.
type entry struct {
	Index    uint64      `json:"index" csv:"1"`
	Term     uint64      `json:"term" csv:"2"`
	State    print.State `json:"state" csv:"7"`
	Kind     string      `json:"kind" csv:"3" head:"-"`
	Commands uint32      `json:"commands" csv:"5" head:"-"`
	Size     print.Size  `json:"size" csv:"4"`
	Summary  string      `json:"summary" csv:"6" head:"entry"`
	// Details are its first commands with the beginnings of their values.
	Details []string `json:"details,omitempty" csv:"-" head:"-"`
}

// entryList is the answer of `log MEMBER`.
type entryList []entry

// entryRow is an entry as a person sees it.
type entryRow struct {
	Index   uint64      `json:"index"`
	Term    painted     `json:"term"`
	State   print.State `json:"state"`
	Size    print.Size  `json:"size"`
	Summary string      `json:"summary" head:"entry"`
}

// painted is a text with colors, which a table prints as it is.
type painted string

func (p painted) String() string { return string(p) }

// View returns the entries with their values, and with the colors of their terms.
func (l entryList) View() any {
	var terms []uint64
	for _, e := range l {
		terms = append(terms, e.Term)
	}
	colors := colorsOfTerms(terms)
	rows := make([]entryRow, len(l))
	for i, e := range l {
		term := painted(colors.paint(e.Term, strconv.FormatUint(e.Term, 10)))
		rows[i] = entryRow{Index: e.Index, Term: term, State: e.State, Size: e.Size, Summary: e.Summary}
		switch {
		case len(e.Details) == 0:
		case len(e.Details) == int(e.Commands):
			rows[i].Summary = strings.Join(e.Details, "; ")
		default:
			rows[i].Summary += ": " + strings.Join(e.Details, "; ") + "; …"
		}
	}
	return rows
}

// entriesOf returns the entries of a log as they are shown.
func entriesOf(l *kvv1.LogEntriesResponse) []entry {
	entries := make([]entry, len(l.GetEntries()))
	for i, e := range l.GetEntries() {
		state := maybeCommitted
		switch {
		case e.Index <= l.AppliedIndex:
			state = print.State{Word: "applied"}
		case e.Index <= l.CommitIndex:
			state = print.State{Word: "committed", Mood: print.Good}
		}
		entries[i] = entry{
			e.Index, e.Term, state, words.Enum(e.Kind), e.Commands, print.Size(e.Size), e.Summary, e.Details,
		}
	}
	return entries
}

// memberLog is the end of a member's log.
type memberLog struct {
	Member    string      `json:"member" csv:"1"`
	Answered  bool        `json:"answers" csv:"2"`
	Role      client.Role `json:"role" csv:"3" print:"null"`
	Term      uint64      `json:"term" csv:"4" print:"null"`
	First     uint64      `json:"first_index" csv:"5" print:"null"`
	Last      uint64      `json:"last_index" csv:"6" print:"null"`
	Commit    uint64      `json:"commit_index" csv:"7" print:"null"`
	Applied   uint64      `json:"applied_index" csv:"8" print:"null"`
	Snapshot  uint64      `json:"snapshot_index" csv:"9" print:"null"`
	*reported `head:"-"`
	Entries   []entry `json:"entries" csv:"11"`
	// Overwritten are the events in which the member replaced entries by those of a leader.
	Overwritten []event `json:"overwritten" csv:"12"`
	Match       []match `json:"match" csv:"10"` // of the followers, if the member leads
	// Damage is what lies have done to the cluster. Only the log that the others are compared with has it.
	Damage []event `json:"damage,omitempty" csv:"-" head:"-"`
}

// reported replaces the numbers of a memberLog if the member has answered, so that 0 is not taken for null.
type reported struct {
	Term     uint64 `json:"term" csv:"4"`
	First    uint64 `json:"first_index" csv:"5"`
	Last     uint64 `json:"last_index" csv:"6"`
	Commit   uint64 `json:"commit_index" csv:"7"`
	Applied  uint64 `json:"applied_index" csv:"8"`
	Snapshot uint64 `json:"snapshot_index" csv:"9"`
}

// match is the last entry that a follower is known to have.
type match struct {
	Index  uint64 `json:"index"`
	Member string `json:"member"`
}

// compareLogs reads the ends of all logs.
func compareLogs(ctx context.Context, c *client.Client) (any, error) {
	members, err := c.Members(ctx)
	if err != nil {
		return nil, err
	}
	c.Resolve(ctx)
	answers := command.AskMembers(ctx, members.Names(), func(ctx context.Context, member string) (*kvv1.LogEntriesResponse, error) {
		return c.Log(ctx, member, &kvv1.LogEntriesRequest{Limit: compared, Details: true})
	})
	logs := make(logs, len(answers))
	for i, a := range answers {
		logs[i], err = logOf(a.Member, a.Value), a.Err
	}
	if logs.leader() == nil {
		return nil, err
	}
	r, _ := readRecord(ctx, c, "", 0) // the logs are of use without the events
	for _, m := range logs {
		r.markLost(m.Member, m.Entries)
		logs.markUncommitted(m.Entries, members.Voters(), r)
	}
	logs.leader().Damage = eventsOf(r.damage())
	for _, e := range r.events {
		i := slices.IndexFunc(logs, func(m memberLog) bool { return m.Member == e.Member })
		if e.Kind == kvv1.Event_KIND_OVERWRITTEN && i >= 0 {
			logs[i].Overwritten = append(logs[i].Overwritten, eventOf(e))
		}
	}
	return logs, nil
}

// logOf returns the log in the answer of a member, which is nil if it gave none.
func logOf(member string, l *kvv1.LogEntriesResponse) memberLog {
	m := memberLog{
		Member: member, Role: client.RoleOf(l.GetRole()), Term: l.GetHeader().GetTerm(), Entries: entriesOf(l),
		First: l.GetFirstIndex(), Last: max(l.GetLastIndex(), l.GetSnapshotIndex()),
		Commit: l.GetCommitIndex(), Applied: l.GetAppliedIndex(), Snapshot: l.GetSnapshotIndex(),
	}
	if l == nil {
		return m
	}
	m.Answered, m.Overwritten = true, []event{}
	m.reported = &reported{m.Term, m.First, m.Last, m.Commit, m.Applied, m.Snapshot}
	for _, p := range l.Progress {
		m.Match = append(m.Match, match{p.MatchIndex, p.Member})
	}
	return m
}
