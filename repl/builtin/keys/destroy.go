package keys

import (
	"context"
	"errors"
	"fmt"
	"io"
	"time"

	"kv/client"
	"kv/client/backup"
	"kv/repl/command"

	"kv/internal/words"
	"kv/repl/print"
	"kv/repl/session"
	"kv/repl/syntax"
)

// A command that deletes or replaces several keys asks first, with their number. Afterwards it says how to undo that.

// countWait bounds a count that only the question needs. The write does not depend on it: the user may lack the
// grant to read.
const countWait = 2 * time.Second

// confirmDelete reports whether to delete the n keys of a range.
func confirmDelete(env *command.Env, keys client.Range, n uint64) bool {
	if keys == client.Prefix("") && n > 0 {
		return env.Confirm(fmt.Sprintf("The prefix is empty. Delete all keys (%d)?", n))
	}
	return n <= 1 || env.Confirm(fmt.Sprintf("Delete the %d keys %s?", n, which(keys)))
}

// checkAsked refuses to change all keys if nobody can be asked, because an empty prefix may be an unset variable.
func checkAsked(env *command.Env, keys client.Range, verb string) error {
	if keys != client.Prefix("") || session.IsAsked(env) {
		return nil
	}
	return command.Misuse("the prefix is empty, so this would %s all keys. If you mean that, add -y", verb)
}

func which(keys client.Range) string {
	if keys != client.Prefix(keys.From) {
		return "in this range"
	}
	return "that begin with " + syntax.Quote(keys.From)
}

// confirmTxn reports whether to run operations that may delete ranges.
func confirmTxn(ctx context.Context, env *command.Env, ops []client.Op) (bool, error) {
	for _, op := range ops {
		if op.Kind != client.KindDelete || op.Range == nil {
			continue
		}
		err := checkAsked(env, *op.Range, "delete")
		if err == nil {
			err = session.NeedMajority(ctx, env)
		}
		if err != nil {
			return false, err
		}
		counting, cancel := context.WithTimeout(ctx, countWait)
		found, err := countKeys(counting, env, *op.Range, read{})
		cancel()
		if (err != nil && !env.Confirm("Delete all keys "+which(*op.Range)+"?")) ||
			(err == nil && !confirmDelete(env, *op.Range, found.Count)) {
			return false, nil
		}
	}
	return true, nil
}

// confirmRevoke reports whether to revoke a lease.
func confirmRevoke(ctx context.Context, env *command.Env, id client.LeaseID) (bool, error) {
	err := session.NeedMajority(ctx, env)
	if err != nil {
		return false, err
	}
	ctx, cancel := context.WithTimeout(ctx, countWait)
	defer cancel()
	l, err := env.Client.LeaseInfo(ctx, id)
	mayOnlyWrite := errors.Is(err, client.ErrPermissionDenied) && env.Client.IsEtcd(ctx)
	switch {
	case print.IsLasting(err) && !mayOnlyWrite, errors.Is(err, client.ErrCanceled): // the revocation fails, too
		return true, nil
	case err != nil:
		return env.Confirm(fmt.Sprintf("Revoke lease %d and delete its keys?", id)), nil
	}
	return l.KeyCount <= 1 || env.Confirm(fmt.Sprintf("Revoke lease %d and delete its %d keys?", id, l.KeyCount)), nil
}

// noteDeleted says how to get back the keys of a range that the write with a revision has deleted.
func noteDeleted(ctx context.Context, env *command.Env, n uint64, keys client.Range, revision uint64) {
	if n > 0 {
		how := undo(env, revision-1, keys) + beyondUndo(ctx, env, keys, revision-1)
		env.Note("Deleted %s. %s", words.Count(n, "key"), how)
	}
}

// noteTxn is noteDeleted for each range that a transaction has deleted.
func noteTxn(ctx context.Context, env *command.Env, b *block, r client.TxnResult) {
	ops := b.Then
	if !r.Succeeded {
		ops = b.Else
	}
	for i, result := range r.Results {
		if ops[i].Range != nil {
			noteDeleted(ctx, env, result.Deleted, *ops[i].Range, r.Revision)
		}
	}
}

// revisionJump is how far a restore at least advances a cluster that never had a key, if it does. That compacts all
// earlier revisions; see client.AdvanceRevision.
const revisionJump = 1_000_000_000_000

// noteRestored says how to undo a restore, a revert or an import, also one that stopped on the way.
func noteRestored(ctx context.Context, env *command.Env, check undoCheck, r backup.Result) {
	if r.Put+r.Delete == 0 {
		return
	}
	p := check.plan
	keys := p.Keys
	how := undo(env, p.Present.Revision, keys)
	if p.AddedLeased > 0 { // a revert spares newer keys with a lease
		how += fmt.Sprintf(" It does not delete %s.", words.Count(p.AddedLeased, "expiring key"))
	}
	switch {
	case r.Revision >= p.Present.Revision+revisionJump:
		how = "The cluster had no keys before."
	case check.isGone(ctx, env):
		verb, _ := verbs(p)
		how = "There is no undo, because the history no longer reaches back to the start of this " + verb + "."
	case p.Detached > 0:
		how += beyondUndo(ctx, env, keys, p.Present.Revision)
	}
	env.Note("Put %s and deleted %d. %s", words.Count(r.Put, "key"), r.Delete, how)
}

// beyondUndo says, after a space, how many keys of a revision an undo cannot bring back, because their leases have
// ended. It is "" if there are none.
func beyondUndo(ctx context.Context, env *command.Env, keys client.Range, revision uint64) string {
	ctx, cancel := context.WithTimeout(ctx, countWait)
	defer cancel()
	o := backup.Options{Keys: keys, Read: backup.Read{Revision: revision}}
	s, err := backup.Write(ctx, backup.Of(env.Client), io.Discard, o)
	switch {
	case err != nil:
		return " It cannot bring back keys that were put with -ttl."
	case s.LeftOut > 0:
		return fmt.Sprintf(" It cannot bring back %s.", words.Count(s.LeftOut, "expiring key"))
	}
	return ""
}
