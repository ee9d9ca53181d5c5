package keys

import (
	"context"
	"flag"
	"unicode"
	"unicode/utf8"

	"kv/client/backup"
	"kv/proto/kverr"
	"kv/repl/command"
	"kv/repl/syntax"
)

// This file has what the commands share that make a range of keys equal to a file or to its own past: `restore`,
// `import -prune` and `revert -prefix`.

// planFlags say how a plan is run.
type planFlags struct{ dryRun, yes bool }

func (p *planFlags) define(f *flag.FlagSet) {
	f.BoolVar(&p.dryRun, "dry-run", false, "only show what would change")
	f.BoolVar(&p.yes, "y", false, "do not ask")
}

// words returns the flags as they were given.
func (p planFlags) words() (flags []string) {
	if p.dryRun {
		flags = append(flags, "-dry-run")
	}
	if p.yes {
		flags = append(flags, "-y")
	}
	return flags
}

// run shows a plan, or asks, applies it and says how to undo it. It closes the plan.
func (p planFlags) run(
	ctx context.Context, env *command.Env, plan *backup.Plan, answer func(backup.Result) any,
) (any, error) {
	check := checkUndo(ctx, env, plan, plan.Changes() > plan.Added)
	if p.dryRun {
		env.Note("%s", summary(plan))
		if plan.IsImport() {
			return additions(plan), nil
		}
		return differences(plan), nil
	}
	defer plan.Close() // an error concerns a temporary file that was deleted already
	if plan.Changes() > 0 && !p.yes {
		confirmed, err := confirmPlan(env, plan)
		if !confirmed {
			return command.Unchanged, err
		}
	}
	r, err := apply(ctx, env, plan)
	noteRestored(ctx, env, check, r)
	return answer(r), err
}

// checkFolder refuses a prefix that ends within a name, because the command would delete keys of other names that begin
// alike. line returns the command with another prefix.
func checkFolder(prefix string, line func(prefix string) string) error {
	last, _ := utf8.DecodeLastRuneInString(prefix)
	if !unicode.In(last, unicode.Letter, unicode.Digit, unicode.Mark) {
		return nil
	}
	err := command.Misuse("PREFIX must end with a separator such as /, because %s also covers keys such as %s",
		syntax.Quote(prefix), syntax.Quote(prefix+"2/x"))
	return kverr.Advise(err, "Write `"+line(prefix+"/")+"`.")
}
