// Package paste quotes the words of a command in advice, which a person may paste at the prompt or after `kv` in sh.
package paste

import (
	"runtime"
	"strings"

	"kv/proto/words"
	"kv/repl/syntax"
)

// Word returns a word so that both shells read it as it is. They have no common form for a word with control
// characters, so that one is quoted for the prompt.
func Word(word string) string {
	fitsDoubleQuotes := strings.Contains(word, "'") && !strings.ContainsAny(word, "$`\"\\!") // which read better then
	if fitsDoubleQuotes || !syntax.Printable(word) {
		return syntax.Quote(word)
	}
	quoted := words.ShellWord(word)
	if runtime.GOOS == "windows" && (quoted != word || strings.Contains(word, `\`)) {
		return "'" + strings.ReplaceAll(word, "'", `'\''`) + "'" // the prompt does not read the quoting of cmd.exe
	}
	return quoted
}
