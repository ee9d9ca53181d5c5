package syntax

import (
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"strings"

	"kv/internal/words"
)

// besideJSON are the characters that may stand right before and after JSON.
const besideJSON = " \t\r\n;'\""

// QuoteJSON returns a text in which Parse reads each JSON object and array byte for byte, as a person means it who types
// or pastes one. JSON may have several lines, and may stand in quotes. What follows a `|` is left to the program.
//
// JSON that is not closed is an error, and open reports that more lines may close it. Invalid JSON is an error if it
// has several lines outside quotes, since those would be run as commands. The error is an *Error, and the text is then
// returned as it is.
func QuoteJSON(text string) (quoted string, open bool, err error) {
	var l Lexer
	var b strings.Builder
	write := func(piece string) {
		b.WriteString(piece)
		l.Feed(piece)
	}
	lines, written := text+"\n", 0
	for at := 0; at < len(text); at++ {
		if text[at] != '{' && text[at] != '[' || at > 0 && strings.IndexByte(besideJSON, text[at-1]) < 0 {
			continue
		}
		write(text[written:at])
		written = at
		if l.err != nil || l.piped || l.at < len(l.text) { // the last in a comment
			continue
		}
		rest := lines[at:]
		n, wrong := jsonLength(rest)
		switch {
		case l.endsWordIn(rest[:n]):
		case wrong == nil && !l.inWord && len(l.words) == 0:
			return text, false, &Error{Text: "JSON needs a command before it, in the same line"}
		case wrong == nil && strings.IndexByte(besideJSON, rest[n]) >= 0:
			write(l.literal(rest[:n]))
			written += n
		case errors.Is(wrong, io.ErrUnexpectedEOF):
			return text, true, &Error{Text: "the JSON is not closed"}
		case !l.inWord && passesLine(rest, n):
			why := cmp.Or(wrong, errors.New("a blank must follow it"))
			return text, !closes(rest), &Error{Text: fmt.Sprintf("the JSON is not valid in its line %d: %v. "+
				"To pass the text as it is, put it in single quotes", 1+strings.Count(rest[:n], "\n"), why)}
		}
		at += max(0, n-1) // so that the time stays linear
	}
	return b.String() + text[written:], false, nil
}

// jsonLength returns the length of the JSON at the beginning of a text. After an error, it is that of the valid part.
func jsonLength(text string) (int, error) {
	d := json.NewDecoder(strings.NewReader(text))
	err := d.Decode(new(json.RawMessage))
	wrong, isSyntax := errors.AsType[*json.SyntaxError](err)
	switch {
	case isSyntax:
		return int(wrong.Offset) - 1, err
	case err != nil:
		return len(text), err
	}
	return int(d.InputOffset()), nil
}

// passesLine reports whether broken JSON, of which so many bytes are valid, goes on after its first line.
func passesLine(text string, valid int) bool {
	if strings.Contains(text[:valid], "\n") {
		return true
	}
	line, _, _ := strings.Cut(text, "\n")
	line = strings.TrimRight(line, " \t\r")
	return strings.ContainsAny(line[len(line)-1:], ",{[") && !closes(line)
}

// stringOrBracket matches a string of JSON, which ends with its line at the latest, or a bracket.
var stringOrBracket = words.Regexp(`"(?:[^"\\\n]|\\.)*"?|[][{}]`)

// closes reports whether the bracket at the beginning of broken JSON is closed.
func closes(text string) bool {
	depth := 0
	for _, token := range stringOrBracket.FindAllString(text, -1) {
		switch token {
		case "{", "[":
			depth++
		case "}", "]":
			depth--
		}
		if depth == 0 {
			return true
		}
	}
	return false
}

// endsWordIn reports whether a text closes the open quote in order to end the word, or to add a variable to it. Then it
// is no JSON, so words in quotes keep their meaning whatever they hold.
func (l *Lexer) endsWordIn(text string) bool {
	i := strings.IndexByte(text, l.quote)
	return l.quote != 0 && i >= 0 && i+1 < len(text) && strings.IndexByte(" \t\r\n;$", text[i+1]) >= 0
}

// literal returns the piece that adds a text to the word, in whichever quotes are open.
func (l *Lexer) literal(text string) string {
	switch l.quote {
	case '\'':
		return strings.ReplaceAll(text, "'", `'\''`)
	case '"':
		return escapeDouble.Replace(text)
	}
	return Quote(text)
}
