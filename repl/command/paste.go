package command

import (
	"runtime"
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
