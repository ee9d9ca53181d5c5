// Package paste quotes the words of a command in advice, which a person may paste at the prompt or after `kv` in sh.
package paste

import (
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
	return words.ShellWord(word)
}
