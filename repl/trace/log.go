package trace

import (
	"context"
	"slices"
	"strconv"

	"kv/client"
	kvv1 "kv/proto/kv/v1"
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
		"between FROM and TO.",
	Example: "log n2 40 60",
	Run: func(ctx context.Context, env *command.Env, args []string) (any, error) {
		if len(args) == 0 {
			return compareLogs(ctx, env.Client, 0)
		}
		r := &kvv1.LogEntriesRequest{Limit: newestEntries}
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
		case err != nil:
			return nil, err
		case len(l.Entries) == 0 && l.LastIndex == 0:
			return nil, command.NotFound("the log is empty; the snapshot covers all entries up to %d", l.SnapshotIndex)
		case len(l.Entries) == 0:
			return nil, command.NotFound("the log has the entries %d to %d only", l.FirstIndex, l.LastIndex)
		case len(l.Entries) == mostEntries && l.Entries[0].Index > max(r.From, l.FirstIndex):
			env.Note("Only the newest %d of these entries are shown.", mostEntries)
		}
		return entriesOf(l), nil
	},
}

// entry is an entry of a log.
type entry struct {
	Index    uint64      `json:"index"`
	Term     term        `json:"term"`
	State    print.State `json:"state"`
	Kind     string      `json:"kind" head:"-"`
	Commands uint32      `json:"commands" head:"-"`
	Size     print.Size  `json:"size"`
	Summary  string      `json:"summary" head:"entry"`
}

// term is a term with its color.
type term uint64

func (t term) String() string { return colorTerm(uint64(t), strconv.FormatUint(uint64(t), 10)) }

// entriesOf returns the entries of a log as they are shown.
func entriesOf(l *kvv1.LogEntriesResponse) []entry {
	entries := make([]entry, len(l.GetEntries()))
	for i, e := range l.GetEntries() {
		state := print.State{Word: "not committed", Mood: print.Warning}
		switch {
		case e.Index <= l.AppliedIndex:
			state = print.State{Word: "applied"}
		case e.Index <= l.CommitIndex:
			state = print.State{Word: "committed", Mood: print.Good}
		}
		entries[i] = entry{e.Index, term(e.Term), state, enumName(e.Kind), e.Commands, print.Size(e.Size), e.Summary}
	}
	return entries
}

// memberLog is the end of a member's log.
type memberLog struct {
	Member   string      `json:"member"`
	Answered bool        `json:"answered"`
	Role     client.Role `json:"role,omitempty"`
	Term     uint64      `json:"term,omitempty"`
	First    uint64      `json:"first_index,omitempty"`
	Last     uint64      `json:"last_index,omitempty"`
	Commit   uint64      `json:"commit_index,omitempty"`
	Applied  uint64      `json:"applied_index,omitempty"`
	Snapshot uint64      `json:"snapshot_index,omitempty"`
	Entries  []entry     `json:"entries" head:"-"`
	// Overwritten are the events in which the member replaced entries by those of a leader.
	Overwritten []event `json:"overwritten,omitempty" head:"-"`

	progress []*kvv1.Progress // of the followers, if the member leads
	until    uint64           // the index after which Entries are left out; 0 for none
}

// compareLogs reads the ends of all logs, or their entries up to an index if until is not 0.
func compareLogs(ctx context.Context, c *client.Client, until uint64) (any, error) {
	members, err := c.Members(ctx)
	if err != nil {
		return nil, err
	}
	c.Resolve(ctx)
	answers := command.AskMembers(ctx, members.Names(), func(ctx context.Context, member string) (*kvv1.LogEntriesResponse, error) {
		return c.Log(ctx, member, &kvv1.LogEntriesRequest{To: until, Limit: compared})
	})
	logs := make(logs, len(answers))
	for i, a := range answers {
		logs[i] = logOf(a.Member, a.Value)
		logs[i].Answered, logs[i].until, err = a.Err == nil, until, a.Err
	}
	if logs.leader() == nil {
		return nil, err
	}
	r, _ := readRecord(ctx, c, "", 0) // the logs are of use without the events
	for _, e := range r.events {
		i := slices.IndexFunc(logs, func(m memberLog) bool { return m.Member == e.Member })
		if e.Kind == kvv1.Event_KIND_OVERWRITTEN && i >= 0 {
			logs[i].Overwritten = append(logs[i].Overwritten, eventOf(e))
		}
	}
	return logs, nil
}

func logOf(member string, l *kvv1.LogEntriesResponse) memberLog {
	return memberLog{Member: member, Answered: true, Role: client.RoleOf(l.GetRole()), Term: l.GetHeader().GetTerm(), First: l.GetFirstIndex(),
		Last: max(l.GetLastIndex(), l.GetSnapshotIndex()), Commit: l.GetCommitIndex(), Applied: l.GetAppliedIndex(), Snapshot: l.GetSnapshotIndex(), Entries: entriesOf(l),
		progress: l.GetProgress()}
}
