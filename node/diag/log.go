package diag

import (
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"
	"unicode/utf8"

	"github.com/hashicorp/raft"
	"google.golang.org/protobuf/proto"

	"kv/internal/words"
	"kv/node/fsm"
	"kv/node/storage"
	kvv1 "kv/proto/kv/v1"
	"kv/proto/kverr"
)

// Bounds of one response.
const (
	defaultEntries = 100
	maxEntries     = 1000
	// maxDescribedBytes is the size up to which the commands of an entry are read.
	maxDescribedBytes = 64 << 10
)

// tooLarge is the summary of an entry with more than maxDescribedBytes.
const tooLarge = "more commands than can be shown"

// LogEntries returns the entries that a request asks for, and where the log starts and ends.
// The caller adds the rest. Entries up to the last erasure have no details, because those show values.
// Errors: ErrInvalid, ErrStopping.
func LogEntries(log *storage.Log, req *kvv1.LogEntriesRequest, m *fsm.Machine) (*kvv1.LogEntriesResponse, error) {
	if req.GetTo() != 0 && req.GetFrom() > req.GetTo() {
		return nil, kverr.ErrInvalid.Withf("the range ends at index %d, before its start at %d", req.GetTo(), req.GetFrom())
	}
	first, err := log.FirstIndex()
	last, err2 := log.LastIndex()
	if err := errors.Join(err, err2); err != nil {
		return nil, unreadable(err)
	}
	resp := &kvv1.LogEntriesResponse{FirstIndex: first, LastIndex: last}
	if req.GetTo() != 0 {
		last = min(last, req.GetTo())
	}
	limit := uint64(defaultEntries)
	if req.GetLimit() != 0 {
		limit = min(uint64(req.GetLimit()), maxEntries)
	}
	first = max(first, req.GetFrom(), 1, last-min(last, limit)+1)
	hidden := last // the newest entry without details
	if req.GetDetails() {
		hidden = lastErasure(log, m, first, resp.GetLastIndex())
	}
	for i := last; i >= first; i-- {
		var entry raft.Log
		switch omitted, err := log.GetBrief(i, maxDescribedBytes, &entry); {
		case errors.Is(err, raft.ErrLogNotFound): // it was removed meanwhile
		case err != nil:
			return nil, unreadable(err)
		case omitted > 0:
			resp.Entries = append(resp.Entries, &kvv1.LogEntry{
				Index: i, Term: entry.Term, Size: uint64(omitted), Kind: kvv1.LogEntry_KIND_COMMAND, Summary: tooLarge,
			})
		default:
			if entry.Type == raft.LogCommand && len(entry.Data) <= maxDescribedBytes {
				entry.Data = m.Translate(i, entry.Data)
			}
			resp.Entries = append(resp.Entries, describeEntry(&entry, i > hidden))
		}
	}
	slices.Reverse(resp.Entries)
	return resp, nil
}

// lastErasure returns the index of the newest entry that may have erased values. A member without a leader does not
// apply its log, so lastErasure also searches those entries from first to last that are not yet applied.
func lastErasure(log *storage.Log, m *fsm.Machine, first, last uint64) uint64 {
	applied, _ := m.Applied()
	erased := m.Erased()
	for i := last; i >= first && i > max(applied, erased); i-- {
		var entry raft.Log
		if omitted, err := log.GetBrief(i, maxDescribedBytes, &entry); err != nil || omitted > 0 || mayErase(&entry) {
			return i
		}
	}
	return erased
}

// mayErase reports whether an entry has an erasure, or is too large to be searched for one.
func mayErase(l *raft.Log) bool {
	if l.Type != raft.LogCommand {
		return false
	}
	commands, _ := describeCommands(l.Data)
	return len(l.Data) > maxDescribedBytes ||
		slices.ContainsFunc(commands, func(c *kvv1.Command) bool { return c.GetErase() != nil })
}

func unreadable(err error) error {
	return kverr.ErrStopping.Withf("cannot read the log").WithCause(err)
}

// DescribeEntry describes an entry of an AppendEntries, with its details.
func DescribeEntry(e *kvv1.Entry) *kvv1.LogEntry {
	return describeEntry(&raft.Log{Index: e.GetIndex(), Term: e.GetTerm(), Type: raft.LogType(e.GetType()), Data: e.GetData()}, true)
}

func describeEntry(l *raft.Log, details bool) *kvv1.LogEntry {
	e := &kvv1.LogEntry{Index: l.Index, Term: l.Term, Size: uint64(len(l.Data)), Housekeeping: true}
	switch l.Type {
	case raft.LogCommand:
		e.Kind = kvv1.LogEntry_KIND_COMMAND
		var commands []*kvv1.Command
		commands, e.Summary = describeCommands(l.Data)
		e.Commands, e.Housekeeping = uint32(len(commands)), isHousekeeping(commands)
		if details {
			e.Details, e.Put = detailsOf(commands), putOf(commands)
		}
	case raft.LogConfiguration:
		e.Kind, e.Summary = kvv1.LogEntry_KIND_CONFIGURATION, describeConfiguration(l.Data)
	case raft.LogBarrier:
		e.Kind, e.Summary = kvv1.LogEntry_KIND_BARRIER, "barrier"
	default:
		e.Kind, e.Summary = kvv1.LogEntry_KIND_NOOP, fmt.Sprintf("start of term %d", l.Term)
	}
	return e
}

// describeConfiguration names the members. The library has written data, and writes only
// what it can decode.
func describeConfiguration(data []byte) string {
	var names []string
	for _, s := range raft.DecodeConfiguration(data).Servers {
		name, _, _ := strings.Cut(string(s.ID), "@")
		if s.Suffrage != raft.Voter {
			name += " (learner)"
		}
		names = append(names, name)
	}
	return "members " + strings.Join(names, ", ")
}

// describeCommands decodes the commands of an entry. It describes a single one, and counts several by kind.
func describeCommands(data []byte) (commands []*kvv1.Command, summary string) {
	if len(data) > maxDescribedBytes {
		return nil, tooLarge
	}
	if len(data) == 0 {
		return nil, "check which members store entries"
	}
	var batch kvv1.Batch
	if err := proto.Unmarshal(data, &batch); err != nil || len(batch.GetCommands()) == 0 {
		return nil, "unknown command"
	}
	if len(batch.GetCommands()) == 1 {
		_, text := describe(batch.GetCommands()[0])
		return batch.GetCommands(), text
	}
	counts := make(map[string]int)
	var kinds []string
	for _, c := range batch.GetCommands() {
		kind, _ := describe(c)
		if counts[kind]++; counts[kind] == 1 {
			kinds = append(kinds, kind)
		}
	}
	slices.SortStableFunc(kinds, func(a, b string) int { return counts[b] - counts[a] })
	for i, kind := range kinds {
		kinds[i] = words.Count(counts[kind], kind)
	}
	return batch.GetCommands(), strings.Join(kinds, ", ")
}

// describe returns what kind of command it is, as a noun for words.Count, and what it does.
func describe(c *kvv1.Command) (kind, text string) {
	switch op := c.GetOp().(type) {
	case *kvv1.Command_Put:
		return "put", "put " + shownKey(op.Put.GetKey())
	case *kvv1.Command_Delete:
		if r := op.Delete.GetRange(); r != nil {
			return "delete", "delete " + shownRange(r)
		}
		return "delete", "delete " + shownKey(op.Delete.GetKey())
	case *kvv1.Command_Txn:
		return "transaction", "transaction"
	case *kvv1.Command_Revert:
		return "revert", fmt.Sprintf("revert %s to revision %d", shownKey(op.Revert.GetKey()), op.Revert.GetRevision())
	case *kvv1.Command_Compact:
		if op.Compact.GetAdvance() {
			return "restore", fmt.Sprintf("continue far above revision %d if the store is new", op.Compact.GetRevision())
		}
		return "compaction", fmt.Sprintf("compact the history before revision %d", op.Compact.GetRevision())
	case *kvv1.Command_Archive:
		return "compaction", fmt.Sprintf("compact the history before revision %d", op.Archive.GetRevision())
	case *kvv1.Command_Erase:
		if r := op.Erase.GetRange(); r != nil {
			return "erasure", "erase the old values of " + shownRange(r)
		}
		return "erasure", "erase the old values of " + shownKey(op.Erase.GetKey())
	case *kvv1.Command_CleaningMarker:
		return "cleaning", "let members remove erased values from their files"
	case *kvv1.Command_Tick:
		return "tick", fmt.Sprintf("let the history age by %s", time.Duration(op.Tick.GetElapsedMs())*time.Millisecond)
	case *kvv1.Command_GrantLease:
		return "new lease", fmt.Sprintf("grant a lease of %s", time.Duration(op.GrantLease.GetTtlMs())*time.Millisecond)
	case *kvv1.Command_RevokeLease:
		return "ended lease", fmt.Sprintf("end lease %d", op.RevokeLease.GetLease())
	case *kvv1.Command_SetQuota:
		return "quota", "set the quota"
	case *kvv1.Command_SetHistoryLimits:
		return "history limit", "set the limits of the history"
	case *kvv1.Command_CheckpointLeases:
		return "lease checkpoint", "record the time that leases have left"
	case *kvv1.Command_SetMember:
		if row := op.SetMember.GetMember(); row.GetStaysLearner() {
			return "learner", "register learner " + shownName(row.GetName())
		}
		return "member", "register member " + shownName(op.SetMember.GetMember().GetName())
	case *kvv1.Command_RemoveMember:
		return "removed member", "remove member " + shownName(op.RemoveMember.GetName())
	case *kvv1.Command_AddUser:
		return "new user", "add user " + shownName(op.AddUser.GetName())
	case *kvv1.Command_SetGrants:
		return "changed user", "set the grants of user " + shownName(op.SetGrants.GetName())
	case *kvv1.Command_RemoveUser:
		return "removed user", "remove user " + shownName(op.RemoveUser.GetName())
	case *kvv1.Command_AddToken:
		return "new token", "create a token"
	case *kvv1.Command_RedeemToken:
		return "used token", "use a token"
	case *kvv1.Command_SetCluster:
		return "cluster name", "name the cluster " + shownName(op.SetCluster.GetName())
	case *kvv1.Command_TermMarker:
		return "new leader", "leader ready"
	default:
		return "unknown command", "unknown command"
	}
}

func shownRange(r *kvv1.Range) string {
	switch from, to := r.GetFrom(), r.GetTo(); {
	case string(from) <= "\x00" && len(to) == 0:
		return "all keys"
	case len(from) == 0:
		return "keys before " + shownKey(to)
	case len(to) == 0:
		return "keys from " + shownKey(from)
	default:
		return "keys from " + shownKey(from) + " to " + shownKey(to)
	}
}

// maxShownKey is how many bytes of a key are shown. maxShownName has room for any host name.
const maxShownKey, maxShownName = 32, 256

// shownKey returns a key in one line: what is not printable is escaped, the end of a long key
// left out.
func shownKey(key []byte) string { return shown(key, maxShownKey) }

// shownName is shownKey for the name of a member, a user or a cluster.
func shownName(name string) string { return shown([]byte(name), maxShownName) }

func shown(key []byte, most int) string {
	end := ""
	if len(key) > most {
		cut := most
		for cut > 0 && !utf8.RuneStart(key[cut]) {
			cut--
		}
		key, end = key[:cut], "…"
	}
	plain, quoted := string(key), fmt.Sprintf("%q", key)
	if words.Shown(plain) == len(plain) { // %q would take a joined emoji apart
		quoted = `"` + strings.NewReplacer(`"`, `\"`, `\`, `\\`).Replace(plain) + `"`
	}
	if quoted == `"`+plain+`"` && plain != "" && !strings.Contains(plain, " ") {
		return plain + end
	}
	return quoted + end
}
