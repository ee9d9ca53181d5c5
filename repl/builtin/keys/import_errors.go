package keys

import (
	"context"
	"errors"
	"fmt"
	"strings"

	"kv/client/backup"
	"kv/proto/kverr"
	"kv/repl/command"
	"kv/repl/keyfile"
)

// explain turns an error that the user can resolve into a refusal, which shows the lines that do so.
func (f importFile) explain(env *command.Env, err error) error {
	if errors.Is(err, keyfile.ErrPartial) {
		refusal := command.Misuse("%v, so -prune would delete keys that the source has", keyfile.ErrPartial)
		return kverr.Advise(refusal, "Write the file again without --limit, or leave -prune out.")
	}
	old, found := errors.AsType[*backup.OldElementsError](err)
	if found {
		return askToDelete(env, old)
	}
	needs, found := errors.AsType[*keyfile.FlagError](err)
	if !found {
		return err
	}
	var lines []string
	for _, choice := range needs.Choices {
		flags := append(f.sourceFlags(strings.Fields(choice)), f.flags.words()...)
		lines = append(lines, fileLine(env, "import", f.Name, f.prefix, flags))
	}
	return refusal(err, lines)
}

// check refuses a prefix that is probably not what the user means. isGiven says whether the line has a PREFIX.
func (f importFile) check(ctx context.Context, env *command.Env, isGiven bool) error {
	dryRun := func(prefix string) string {
		return fileLine(env, "import", f.Name, prefix, append(f.sourceFlags(nil), "-dry-run"))
	}
	switch {
	case f.prune && f.prefix == "":
		err := command.Misuse("-prune needs a PREFIX, or it would delete all other keys of the cluster")
		return kverr.Advise(err, "`"+dryRun("app/")+"` shows what would change below app/.") // app/ is made up
	case isGiven && f.prefix == "":
		return refuseEmptyPrefix("import", dryRun(""))
	case f.prune && endsInName(f.prefix) && !f.asIs:
		return refusePrefix(f.prefix, coversOthers(f.prefix), storeHas(ctx, env, 0), f.lineWith(env))
	}
	return f.flags.check()
}

// lineWith returns a function that returns the command with another prefix.
func (f importFile) lineWith(env *command.Env) func(prefix string) string {
	return func(prefix string) string {
		return fileLine(env, "import", f.Name, prefix, append(f.sourceFlags(nil), f.flags.words()...))
	}
}

func askToDelete(env *command.Env, old *backup.OldElementsError) error {
	var lines []string
	for _, key := range old.Keys {
		lines = append(lines, command.PasteLine(env.LineStart, []string{"delete", key}, nil))
	}
	if old.More {
		lines = append(lines, "# There are more. The next import shows them.")
	}
	return refusal(command.Misuse("the cluster has list elements that the file lacks, so the import would mix "+
		"the old lists with the new ones. Delete these elements first:"), lines)
}

// sourceFlags returns the flags that say how the file is read and what it replaces. choice, if there is one, takes the
// place of the flag with its name.
func (f importFile) sourceFlags(choice []string) (flags []string) {
	for _, given := range [][]string{
		flagIf(f.Document != 0, "-document", fmt.Sprint(f.Document)), flagIf(f.DropLease, "-drop-lease"),
		flagIf(f.Encoding != "", "-encoding", f.Encoding), flagIf(f.Format != "", "-format", string(f.Format)),
		flagIf(f.KeyField != "", "-key-field", f.KeyField), flagIf(f.prune, "-prune"), flagIf(f.asIs, asIs),
	} {
		if command.First(given) != command.First(choice) {
			flags = append(flags, given...)
		}
	}
	return append(flags, choice...)
}

// refusal returns an error with the exit code for misuse, below which the lines are shown.
func refusal(err error, lines []string) error {
	return kverr.Advise(command.Misuse("%v", err), "  "+strings.Join(lines, "\n  "))
}
