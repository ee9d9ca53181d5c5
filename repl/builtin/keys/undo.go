package keys

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"time"
	"unicode/utf8"

	"kv/client"
	"kv/client/backup"
	"kv/repl/command"
	"kv/repl/session"
)

// An undo reads the old keys from the history. But a restore, an import or a copy of many transactions can push its own
// first changes out of the history.

// compactionWait is how long after a plan kv tries to find out whether the plan's first changes are compacted. A leader
// begins a compaction within a tenth of a second.
const compactionWait = 500 * time.Millisecond

// undoCheck is what is known about the undo of a plan before the plan runs.
type undoCheck struct {
	plan *backup.Plan
	// isTooLarge: the plan has several transactions, and more changes than the history holds.
	isTooLarge bool
}

// checkUndo warns at once if a plan replaces or deletes keys that the history may not keep. The warning is no question,
// so scripts go on.
func checkUndo(ctx context.Context, env *command.Env, p *backup.Plan, losesKeys bool) undoCheck {
	if p.Atomic() { // the history keeps its newest revision, however large that is
		return undoCheck{plan: p}
	}
	ctx, cancel := context.WithTimeout(ctx, countWait)
	defer cancel()
	s, err := env.Client.Status(ctx, p.Present.Member)
	check := undoCheck{plan: p, isTooLarge: err == nil && !p.FitsHistory(s)}
	if check.isTooLarge && losesKeys {
		env.Warn("warning: an undo may not be possible, because this changes more than the history holds. " +
			"If you may need the present keys, make a backup first.")
	}
	return check
}

// isGone is called after the plan has run or was interrupted. It reports whether a member has said that the keys from
// before the plan are compacted. It reports false if the member does not name the limits of its history.
func (u undoCheck) isGone(ctx context.Context, env *command.Env) bool {
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), compactionWait)
	defer cancel()
	for {
		s, err := env.Client.Status(ctx, u.plan.Present.Member)
		if err != nil || s.MaxHistoryChanges == 0 {
			return false
		}
		isGone := s.OldestRevision > u.plan.Present.Revision+1
		if isGone || !u.isTooLarge {
			return isGone
		}
		time.Sleep(compactionWait / 10)
	}
}

// noteOverwritten says how to undo a plan that has overwritten values, and has changed keys in these ranges.
func (u undoCheck) noteOverwritten(ctx context.Context, env *command.Env, changed ...client.Range) {
	if u.isGone(ctx, env) {
		env.Note("The history no longer has the overwritten values.")
		return
	}
	env.Note("%s", undo(env, u.plan.Present.Revision, changed...))
}

// undo says how to bring the keys of some ranges back to a revision.
func undo(env *command.Env, revision uint64, ranges ...client.Range) string {
	var lines []string
	var warning string
	for _, keys := range ranges {
		line, flags := []string{"revert", keys.From, fmt.Sprint(revision)}, []string{"-prefix"}
		switch keys {
		case only(keys.From):
			flags = nil
		case client.Prefix(""):
			warning = " That also undoes all later writes."
			if !session.IsAsked(env) {
				flags = append(flags, "-y")
			}
		case client.Prefix(keys.From):
			warning = " That also undoes all later writes under this prefix."
		default:
			warning = " That also undoes all later writes in this range."
			line, flags = slices.Delete(line, 1, 2), rangeWords(keys)
		}
		lines = append(lines, "`"+command.PasteLine(env.LineStart, line, flags)+"`")
	}
	return "To undo, until the history is compacted: " + strings.Join(lines, ", then ") + "." + warning
}

// enclosing returns a range that is easy to type, and has all keys from the first to the last of an import: that of
// their common prefix, unless they are one key.
func enclosing(keys client.Range) client.Range {
	prefix := keys.From
	if keys == only(prefix) {
		return keys
	}
	for !strings.HasPrefix(keys.To, prefix) || !utf8.ValidString(prefix) {
		prefix = prefix[:len(prefix)-1]
	}
	return client.Prefix(prefix)
}
