package syntax

import (
	"errors"
	"io"
	"strings"
)

// QuotePaste returns what to insert for a text that a person pastes after the beginning of a line. Several lines that
// are pasted into a command are data, such as a file, and become one word, byte for byte. Otherwise the command would
// take the first line, and the others would run as commands.
//
// A single line is returned as it is. So are lines that are pasted where a command begins or behind a `|`, and JSON,
// which QuoteJSON reads.
func QuotePaste(before, pasted string) string {
	if !strings.Contains(strings.TrimRight(pasted, "\n"), "\n") {
		return pasted
	}
	before, _, err := QuoteJSON(before)
	if err != nil { // the paste continues a document
		return pasted
	}
	var l Lexer
	l.Feed(before)
	inCommand := len(l.words) > 0 && !l.piped && l.err == nil && l.rest() == "" // the last: not in a comment
	switch {
	case !inCommand, !l.inWord && isJSON(pasted):
		return pasted
	case l.quote != 0:
		return l.literal(pasted)
	case strings.Contains(pasted, "'"):
		return `"` + escapeDouble.Replace(pasted) + `"`
	}
	return "'" + pasted + "'"
}

// isJSON reports whether QuoteJSON takes a text of several lines for one document: it then keeps all of the document,
// waits for the rest, or refuses it.
func isJSON(text string) bool {
	text = strings.TrimLeft(text, " \t")
	if text[0] != '{' && text[0] != '[' {
		return false
	}
	n, wrong := jsonLength(text)
	if wrong == nil {
		return strings.Trim(text[n:], " \t\r\n") == ""
	}
	return errors.Is(wrong, io.ErrUnexpectedEOF) || passesLine(text, n)
}
