package keys

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"
	"unicode/utf8"

	"kv/client"
	"kv/client/backup"
	"kv/internal/pki"
	"kv/internal/words"
	kvv1 "kv/proto/kv/v1"
	"kv/repl/command"
	"kv/repl/syntax"
)

// An undo reads the old keys from the history. But a restore, an import or a copy of many transactions can push its own
// first changes out of the history.

// compactionWait is how long after a plan kv tries to find out whether the plan's first changes are compacted. A leader
// begins a compaction within a tenth of a second.
const compactionWait = 500 * time.Millisecond

// undoCheck is what is known about the undo of a plan before the plan runs.
type undoCheck struct {
	*planRun
	// isTooLarge: the plan has several transactions, and more changes than the history holds.
	isTooLarge bool
}

// checkUndo warns at once if a plan replaces or deletes keys that the history may not keep. The warning is no question,
// so scripts go on.
func checkUndo(ctx context.Context, r *planRun) undoCheck {
	p := r.plan
	if p.Atomic() { // the history keeps its newest revision, however large that is
		return undoCheck{planRun: r}
	}
	ctx, cancel := context.WithTimeout(ctx, countWait)
	defer cancel()
	s, err := r.env.Client.Status(ctx, p.Present.Member)
	reverts := uint64(len(r.written.ranges())) // each but the last one writes as much to the history as the plan
	s.MaxHistoryChanges, s.MaxHistoryBytes = (s.MaxHistoryChanges+reverts-1)/reverts, s.MaxHistoryBytes/reverts
	check := undoCheck{r, err == nil && !p.FitsHistory(s)}
	if check.isTooLarge && r.written.losesKeys(p) {
		r.env.Warn("warning: an undo may not be possible, because this changes more than the history holds. " +
			"If you may need the present keys, make a backup first.")
	}
	return check
}

// isGone is called after a plan of several transactions has run or was interrupted. It reports whether a member has
// said that the keys from before the plan are compacted.
func (u undoCheck) isGone(ctx context.Context) bool {
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), compactionWait)
	defer cancel()
	for {
		_, err := countKeys(ctx, u.env, u.written.ranges()[0], read{revision: u.plan.Present.Revision})
		if err != nil || !u.isTooLarge {
			return errors.Is(err, client.ErrCompacted)
		}
		time.Sleep(compactionWait / 10)
	}
}

// announce says how to undo a plan of several transactions before its first write, since kv may be killed afterwards.
func (u undoCheck) announce(ctx context.Context) {
	if u.plan.Present.Revision == 1 && u.plan.Backup.Revision > 1 { // a restore makes a new cluster's revision jump
		return
	}
	u.env.Warn(u.howToUndo(ctx, 0) + " Keep this advice: a second run offers to undo only its own part.")
}

// note says how to undo a plan, also one that stopped on the way.
func (u undoCheck) note(ctx context.Context, r backup.Result) {
	if r.Put+r.Delete == 0 {
		return
	}
	p := u.plan
	var how string
	switch {
	case r.Revision >= p.Present.Revision+kvv1.RevisionGap: // the restore has made the revision jump
		how = "The cluster had no keys before."
	case !p.Atomic() && u.isGone(ctx):
		how = "There is no undo, because the history no longer reaches back to the start of this " + u.verb + "."
	default:
		how = u.howToUndo(ctx, r.Transaction)
	}
	if !u.asks {
		u.env.Note("%s", how)
		return
	}
	u.env.Note("Put %s and deleted %d. %s", words.Count(r.Put, "key"), r.Delete, how)
}

// howToUndo returns the lines that take the plan back. transaction is that of backup.Result.
func (u undoCheck) howToUndo(ctx context.Context, transaction uint64) string {
	p, before := u.plan, u.plan.Present.Revision
	if how := u.written.outgrown(u.env, before); u.isTooLarge && how != "" {
		return how
	}
	hasUndo, limit := offersUndo(ctx, u.env)
	if transaction != 0 && hasUndo {
		return undoLine(u.env, transaction)
	}
	if transaction != 0 { // the revert then spares the writes that came while a person read the question
		before = transaction - 1
	}
	var by string // with it, the revert spares the writes of other users
	if c := u.env.Client.Credentials(); hasUndo && c != nil && c.Identity().Kind == pki.User {
		by = c.Identity().Name
	}
	how := revertLines(u.env, before, by, u.written.ranges()...)
	if p.AddedLeased > 0 && by == "" { // such a revert spares newer keys with a lease
		how += fmt.Sprintf(" It does not delete %s.", words.Count(p.AddedLeased, "expiring key"))
	}
	if p.Detached > 0 {
		how += limit
	}
	return how
}

// noteDeleted says how to get back the n keys of some ranges that the write with a revision has deleted.
func noteDeleted(ctx context.Context, env *command.Env, n, revision uint64, keys ...client.Range) {
	if n == 0 {
		return
	}
	how := undoLine(env, revision)
	if hasUndo, limit := offersUndo(ctx, env); !hasUndo {
		how = revertLines(env, revision-1, "", keys...) + limit
	}
	env.Note("Deleted %s. %s", words.Count(n, "key"), how)
}

func undoLine(env *command.Env, revision uint64) string {
	return fmt.Sprintf("To undo: `%sundo %d`.", env.LineStart, revision)
}

// offersUndo reports whether the cluster has `undo`. Without an answer it assumes so, because an `undo` that fails
// does no harm. limit says, after a space, which keys a revert cannot bring back. It is "" if there are none.
func offersUndo(ctx context.Context, env *command.Env) (hasUndo bool, limit string) {
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), countWait)
	defer cancel()
	if env.Client.IsEtcd(ctx) {
		return false, ""
	}
	s, err := env.Client.Status(ctx, "")
	if err != nil || s.ClusterVersion >= kvv1.Version6 {
		return true, ""
	}
	return false, " Below cluster version 6, it cannot bring back keys that were put with -ttl."
}

// revertLines says how to bring the keys of some ranges back to a revision. Unless by is "", only the changes of that
// user are taken back.
func revertLines(env *command.Env, revision uint64, by string, ranges ...client.Range) string {
	var lines []string
	var warning string
	later := " That also undoes all later writes"
	if by != "" {
		later += " of " + syntax.Quote(by)
	}
	for _, keys := range ranges {
		line, flags := []string{"revert", keys.From, fmt.Sprint(revision)}, []string{"-prefix"}
		switch keys {
		case only(keys.From):
			flags = nil
		case client.Prefix(""):
			warning = later + "."
			if !env.Audience.IsAsked() {
				flags = append(flags, "-y")
			}
		case client.Prefix(keys.From):
			warning = later + " under this prefix."
			flags = append(flags, flagIf(endsInName(keys.From), asIs)...)
		default:
			warning = later + " in this range."
			line, flags = slices.Delete(line, 1, 2), rangeWords(keys)
		}
		if by != "" && keys != only(keys.From) {
			flags = append(flags, "-by", by)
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
