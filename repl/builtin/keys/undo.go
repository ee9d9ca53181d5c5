package keys

import (
	"context"
	"time"

	"kv/client/backup"
	"kv/repl/command"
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

// noteOverwritten says how to see the values that the plan has overwritten. arguments is the text that ends the
// advised line, with a space before it.
func (u undoCheck) noteOverwritten(ctx context.Context, env *command.Env, arguments string) {
	if u.isGone(ctx, env) {
		env.Note("The history no longer has the overwritten values.")
		return
	}
	env.Note("`%slist -rev %d%s` shows the overwritten values, until the history is compacted.",
		env.LineStart, u.plan.Present.Revision, arguments)
}
