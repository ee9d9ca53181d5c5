package keys

import (
	"context"
	"errors"
	"fmt"
	"time"

	"kv/client"
	"kv/repl/command"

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
	if keys != client.Prefix("") || env.Audience.IsAsked() {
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

// noteTxn is noteDeleted for the ranges that a transaction has deleted.
func noteTxn(ctx context.Context, env *command.Env, b *block, r client.TxnResult) {
	ops := b.Then
	if !r.Succeeded {
		ops = b.Else
	}
	var ranges []client.Range
	deleted := uint64(0)
	for i, result := range r.Results {
		if ops[i].Range != nil && result.Deleted > 0 {
			ranges, deleted = append(ranges, *ops[i].Range), deleted+result.Deleted
		}
	}
	noteDeleted(ctx, env, deleted, r.Revision, ranges...)
}
