package keys

import (
	"errors"
	"flag"
	"fmt"
	"slices"
	"strings"

	"kv/client/backup"
	"kv/proto/kverr"
	"kv/repl/command"
	"kv/repl/keyfile"
)

// explain turns an error that the user can resolve into a refusal, which shows the lines that do so.
func (f importFile) explain(env *command.Env, given *flag.FlagSet, err error) error {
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
		lines = append(lines, fileLine(env, "import", f.Name, f.prefix, f.flagsWith(given, strings.Fields(choice))))
	}
	return refusal(err, lines)
}

// checkPrune refuses a prefix below which -prune would delete more than the user means.
func (f importFile) checkPrune(env *command.Env, given *flag.FlagSet) error {
	line := func(prefix string) string { return fileLine(env, "import", f.Name, prefix, f.flagsWith(given, nil)) }
	if f.prefix == "" {
		err := command.Misuse("-prune needs a PREFIX, or it would delete all other keys of the cluster")
		flags := slices.DeleteFunc(f.flagsWith(given, []string{"-dry-run"}), func(f string) bool { return f == "-y" })
		example := fileLine(env, "import", f.Name, "app/", flags) // app/ is made up, so the line must change nothing
		return kverr.Advise(err, "`"+example+"` shows what would change below app/.")
	}
	return checkFolder(f.prefix, line)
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

// flagsWith returns the flags of the import, with choice, if there is one, in place of the flag that has its name.
func (f importFile) flagsWith(given *flag.FlagSet, choice []string) (flags []string) {
	values := map[string]string{
		"format": string(f.Format), "encoding": f.Encoding, "key-field": f.KeyField, "document": fmt.Sprint(f.Document),
	}
	given.Visit(func(one *flag.Flag) {
		name := "-" + one.Name
		switch {
		case len(choice) > 0 && name == choice[0]:
		case values[one.Name] != "":
			flags = append(flags, name, values[one.Name])
		case slices.Contains([]string{"-dry-run", "-drop-lease", "-prune", "-y"}, name) && one.Value.String() == "true":
			flags = append(flags, name)
		}
	})
	return append(flags, choice...)
}

// fileLine returns a line of import or export for advice.
func fileLine(env *command.Env, verb, name, prefix string, flags []string) string {
	words := []string{verb, name}
	if prefix != "" {
		words = append(words, prefix)
	}
	if name == "-" { // command.PasteLine would put "--" before it
		rest := strings.TrimPrefix(command.PasteLine(env.LineStart, words[2:], flags), env.LineStart)
		return strings.TrimSpace(env.LineStart + verb + " - " + rest)
	}
	return command.PasteLine(env.LineStart, words, flags)
}

// refusal returns an error with the exit code for misuse, below which the lines are shown.
func refusal(err error, lines []string) error {
	return kverr.Advise(command.Misuse("%v", err), "  "+strings.Join(lines, "\n  "))
}
