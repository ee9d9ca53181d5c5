package command

import (
	"regexp"
	"slices"
	"strings"

	"kv/internal/words"
)

// needsDashes matches the arguments that need "--" before them: what looks like a flag, or like a wildcard.
var needsDashes = regexp.MustCompile(`^--?([a-zA-Z]|$)|^[^*?]*\*+$`)

// PasteLine returns a command with flags. command is its name, followed by its arguments. start is command.Env.LineStart:
// unless it is empty, the line is for sh alone.
func PasteLine(start string, command, flags []string) string {
	all, quote := slices.Concat(command, flags), PasteWord
	if i := slices.IndexFunc(command, needsDashes.MatchString); i >= 0 {
		all = slices.Concat(command[:i], flags, []string{"--"}, command[i:])
	}
	if start != "" {
		quote = words.ShellWord
	}
	for i, word := range all {
		all[i] = quote(word)
	}
	return start + strings.Join(all, " ")
}

// PasteArgument is Word for an argument that no flag follows. It puts "--" before the word if that is needed.
func PasteArgument(word string) string { return PasteLine("", []string{word}, nil) }
