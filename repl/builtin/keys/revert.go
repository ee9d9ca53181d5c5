package keys

import (
	"context"
	"flag"
	"fmt"

	"kv/client"
	"kv/client/backup"
	"kv/proto/kverr"
	"kv/repl/command"
	"kv/repl/syntax"
)

var revert = &command.Command{
	Name: "revert", Args: "KEY REV", Help: "Put a key, or all keys with a prefix, back as they were.", Writes: true,
	More: "REV is a revision, as `history` shows it, and not a version. If the key did not exist at that revision,\n" +
		"it is deleted; a person is asked first. You can revert this change, too. The key gets the lease that it\n" +
		"had then. If that lease has ended, or the key belongs to a lock or an election, nothing changes.\n" +
		"A revision that is older than the history works only if `history KEY` still lists it.\n\n" +
		"With -prefix, it works as `restore` does: it asks first, puts the keys that differ, and deletes newer\n" +
		"keys unless they have a lease.\n\n" + timeForms,
	Example:      "revert greeting 12",
	MoreExamples: []string{"revert user/ 12 -prefix -dry-run", "revert user/ 1s -prefix -y"},
	Translate:    rangeForKey(2),
	New: func(f *flag.FlagSet) command.Run {
		var flags planFlags
		flags.define(f)
		prefix := f.Bool("prefix", false, "revert all keys that begin with KEY")
		rangeOf := rangeFlags(f)
		return func(ctx context.Context, env *command.Env, args []string) (any, error) {
			to, err := argument("REV", args[1], parseWhen)
			switch {
			case err != nil:
				return nil, err
			case !*prefix && flags.dryRun:
				line := command.PasteLine(env.LineStart, []string{"compare", args[0]}, []string{"-rev", args[1]})
				return nil, kverr.Advise(command.Misuse("-dry-run needs -prefix"),
					"`"+line+"` shows how one key has changed.")
			case !*prefix:
				return revertKey(ctx, env, args[0], to, flags.yes)
			}
			keys, err := rangeOf(args[0])
			if err != nil {
				return nil, err
			}
			return revertRange(ctx, env, keys, to, flags)
		}
	},
}

// revertRange puts the keys of a range back.
func revertRange(ctx context.Context, env *command.Env, keys client.Range, to when, flags planFlags) (any, error) {
	if !flags.yes && !flags.dryRun {
		if err := checkAsked(env, keys, "revert"); err != nil {
			return nil, err
		}
	}
	revision, err := to.announce(ctx, env)
	if err != nil {
		return nil, err
	}
	plan, err := backup.NewRevertPlan(ctx, env.Client, keys, revision, progress(env, "compared"))
	env.Progress("")
	if err != nil {
		return nil, explainDenied(ctx, env, err)
	}
	if plan.Count+plan.Delete+plan.Leased == 0 && keys.From != "" {
		_ = plan.Close() // it has no file
		return nil, command.NotFound("there are no keys %s, neither now nor at revision %d", which(keys), revision)
	}
	return flags.run(ctx, env, plan, func(r backup.Result) any { return restoredOf(plan, r) })
}

// revertKey puts one key back.
func revertKey(ctx context.Context, env *command.Env, key string, to when, yes bool) (any, error) {
	revision, err := to.announce(ctx, env)
	if err != nil {
		return nil, err
	}
	if folder, ok := folderNamed(ctx, env, key, revision); ok { // the revert would succeed, and bring nothing back
		line := command.PasteLine(env.LineStart, []string{"revert", folder, fmt.Sprint(revision)}, []string{"-prefix"})
		return nil, kverr.Advise(command.Misuse("%s is a folder, and not a key", syntax.Quote(key)),
			"To revert all of its keys, write `"+line+"`.")
	}
	isTyped := to.time == nil // so it may be a version
	if !yes {
		confirmed, err := confirmRevert(ctx, env, key, revision, isTyped)
		if !confirmed {
			return command.Unchanged, err
		}
	}
	r, err := unrecorded(env, only(key)).Revert(ctx, key, revision)
	answer := reverted{written: writtenOf(r.Header), There: r.KV != nil}
	if answer.There {
		answer.versioned = &versioned{r.KV.Version}
	} else if err == nil {
		env.Note("The key did not exist at revision %d, so it does not exist now.", revision)
	}
	return answer, adviseOnRevert(ctx, env, key, revision, err)
}

// reverted is the answer to a revert.
type reverted struct {
	written
	There      bool `json:"there" csv:"1"` // the key exists afterwards
	*versioned `head:"-"`
	timed
}

// versioned is a part of an answer about a key that exists.
type versioned struct {
	Version uint64 `json:"version" csv:"2"`
}
