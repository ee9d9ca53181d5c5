package page

import (
	"slices"

	kvv1 "kv/proto/kv/v1"
	"kv/repl/builtin/trace"
)

// logState is the end of a member's log.
type logState struct {
	Last     uint64  `json:"last"`
	Commit   uint64  `json:"commit"`
	Applied  uint64  `json:"applied"`
	Snapshot uint64  `json:"snapshot"`
	Log      []entry `json:"log"`
}

type entry struct {
	Index        uint64   `json:"index"`
	Term         uint64   `json:"term"`
	Text         string   `json:"text"`
	Housekeeping bool     `json:"housekeeping"`
	Commands     uint32   `json:"commands"`
	Details      []string `json:"details,omitempty"` // of the first commands
	Put          *put     `json:"put,omitempty"`     // nil unless that is its only command
	// Voters is nil unless the entry adds or removes a voter.
	Voters *voterChange `json:"voters,omitempty"`
}

// put has the beginnings of a key and a value.
type put struct {
	Key   string `json:"key"`
	Value string `json:"value"`
	Size  uint64 `json:"size"` // of the whole value
	// Conditional is set if applying it may change nothing.
	Conditional bool `json:"conditional"`
}

func logOf(log *kvv1.LogEntriesResponse) logState {
	last := max(log.GetLastIndex(), log.GetSnapshotIndex()) // after a snapshot from the leader the log is empty
	l := logState{last, log.GetCommitIndex(), log.GetAppliedIndex(), log.GetSnapshotIndex(), []entry{}}
	changes := voterChanges(log.GetEntries())
	for _, e := range log.GetEntries() {
		shown := entry{
			Index: e.GetIndex(), Term: e.GetTerm(), Text: shorten(e.GetSummary()), Housekeeping: e.GetHousekeeping(),
			Commands: e.GetCommands(), Details: e.GetDetails(), Voters: changes[e.GetIndex()],
		}
		if e.GetIndex() == 1 && e.GetKind() == kvv1.LogEntry_KIND_COMMAND { // only `arrange` begins a log so
			shown.Text, shown.Housekeeping = "sets up the cluster", true
		}
		if e.GetSize() == 0 { // such as the one that precedes a removal
			shown.Housekeeping = true
		}
		if p := e.GetPut(); p != nil {
			shown.Put = &put{p.GetKey(), p.GetValue(), p.GetValueSize(), p.GetConditional()}
		}
		l.Log = append(l.Log, shown)
	}
	return l
}

// sharedWith returns the part of a log that another member is known to have had: up to the entry that it has confirmed
// to a leader, or that it has created as a leader. Logs that share an entry share all before it (Raft paper §5.3).
func sharedWith(member string, log *kvv1.LogEntriesResponse, leaders []trace.Term) logState {
	last := uint64(0)
	for _, p := range log.GetProgress() {
		if p.GetMember() == member {
			last = p.GetMatchIndex()
		}
	}
	for _, e := range log.GetEntries() {
		if slices.ContainsFunc(leaders, func(t trace.Term) bool { return t.Member == member && t.Term == e.GetTerm() }) {
			last = max(last, e.GetIndex())
		}
	}
	l := logOf(log)
	l.Last, l.Commit, l.Applied, l.Snapshot = last, min(l.Commit, last), min(l.Applied, last), 0
	l.Log = slices.DeleteFunc(l.Log, func(e entry) bool { return e.Index > last })
	return l
}
