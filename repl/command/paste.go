package command

import (
	"runtime"
	"slices"
	"strings"

	"kv/internal/words"
	"kv/repl/syntax"
)

// This file quotes the words of a command in advice, which a person may paste at the prompt, or after `kv` in sh,
// bash, zsh or fish.

var (
	// inDoubleQuotes hides the characters that run a command between double quotes, and that syntax.Quote leaves.
	inDoubleQuotes = strings.NewReplacer("`", `\x60`, "!", `\x21`)
	// inSingleQuotes puts quotes and backslashes outside single quotes, because fish reads \' and \\ inside them.
	inSingleQuotes = strings.NewReplacer("'", `'\''`, `\`, `'\\'`)
)

// PasteWord returns a word so that all these shells read it as it is. They have no common form for a word that is not
// printable. Such a word is quoted for the prompt; the other shells read another word then, but run nothing.
func PasteWord(word string) string {
	fitsDoubleQuotes := strings.Contains(word, "'") && !strings.ContainsAny(word, "$`\"\\!") // which read better then
	switch {
	case fitsDoubleQuotes || !syntax.Printable(word):
		return inDoubleQuotes.Replace(syntax.Quote(word))
	case words.ShellWord(word) == word && !strings.Contains(word, `\`):
		return word
	case runtime.GOOS == "windows": // where a path keeps its backslashes
		return "'" + strings.ReplaceAll(word, "'", `'\''`) + "'"
	}
	return "'" + inSingleQuotes.Replace(word) + "'"
}

// needsDashes matches the arguments that need "--" before them: what looks like a flag, or like a wildcard.
var needsDashes = words.Regexp(`^--?([a-zA-Z]|$)|^[^*?]*\*+$`)

// PasteLine returns a command with flags. command is its name, followed by its arguments. start is Env.LineStart:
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

// PasteArgument is PasteWord for an argument that no flag follows. It puts "--" before the word if that is needed.
func PasteArgument(word string) string { return PasteLine("", []string{word}, nil) }

// ShellLine returns the line for sh that runs a program with arguments. A single word is such a line already.
func ShellLine(program []string) string {
	quoted := slices.Clone(program)
	for i := 1; i < len(quoted); i++ {
		quoted[i] = words.ShellWord(quoted[i])
	}
	return strings.Join(quoted, " ")
}
