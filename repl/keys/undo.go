package keys

import (
	"context"
	"fmt"

	"kv/client"
	"kv/client/backup"
	"kv/repl/command"
)

// An undo reads the old keys from the history. But a restore, an import or a copy of many transactions can push its own
// first changes out of the history.

// undoCheck is what is known about the undo of a plan before the plan runs.
type undoCheck struct {
	plan *backup.Plan
	// isTooLarge: the plan has several transactions, and more changes than the history holds.
	isTooLarge bool
}

// checkUndo warns at once if a plan replaces or deletes keys that the history may not keep. The warning is no question,
// so scripts go on.
func checkUndo(ctx context.Context, env *command.Env, p *backup.Plan, losesKeys bool) undoCheck {
	check := undoCheck{plan: p}
	if p.Atomic() { // the history keeps its newest revision, however large that is
		return check
	}
	s, known := check.history(ctx, env)
	check.isTooLarge = known && !p.FitsHistory(s)
	if check.isTooLarge && losesKeys && env.Warn != nil {
		env.Warn(fmt.Sprintf("warning: an undo may not be possible, because this changes more than the history holds. "+
			"To keep the present keys, first run `%sbackup FILE`.", env.LineStart))
	}
	return check
}

// history returns the status of a member, and whether that has the limits of the history.
func (u undoCheck) history(ctx context.Context, env *command.Env) (_ client.Status, known bool) {
	ctx, cancel := context.WithTimeout(ctx, countWait)
	defer cancel()
	s, err := env.Client.Status(ctx, u.plan.Present.Member)
	return s, err == nil && s.MaxHistoryChanges > 0
}

// isGone is called after the plan has run. It reports whether the keys from before the plan are known to be compacted,
// or to be compacted within a moment.
func (u undoCheck) isGone(ctx context.Context, env *command.Env) bool {
	if u.isTooLarge {
		ctx = context.WithoutCancel(ctx) // Ctrl-C may have come too late
	}
	s, known := u.history(ctx, env)
	exceeds := func(n, limit uint64) bool { return n > limit+limit/10 } // as package compactor decides
	isFull := exceeds(s.HistoryChanges, s.MaxHistoryChanges) || exceeds(s.HistoryBytes, s.MaxHistoryBytes)
	return known && (s.OldestRevision > u.plan.Present.Revision+1 || (u.isTooLarge && isFull))
}

// noteOverwritten says how to see the values that the plan has overwritten. list is the rest of that command.
func (u undoCheck) noteOverwritten(ctx context.Context, env *command.Env, list string) {
	if u.isGone(ctx, env) {
		env.Note("The history no longer has the overwritten values.")
		return
	}
	env.Note("`%slist -rev %d%s` shows the overwritten values, until the history is compacted.",
		env.LineStart, u.plan.Present.Revision, list)
}
