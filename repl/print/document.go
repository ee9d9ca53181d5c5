package print

import (
	"slices"
	"strings"

	"github.com/fatih/color"
)

// valueTexter is a Texter whose text has whole values. TextWith is Text with each value as show returns it. Its last
// line has no value, and only that line is broken between words.
type valueTexter interface {
	TextWith(show func(Bytes) string) string
}

// readyText is a text that is ready for a person.
type readyText string

// Text implements Texter.
func (s readyText) Text() string { return string(s) }

// withDocuments returns an answer whose JSON values are laid out, if a person reads it on a terminal.
func (p *Printer) withDocuments(v any) any {
	if answer, ok := v.(valueTexter); ok && p.Terminal {
		return readyText(answer.TextWith(laidOut))
	}
	return v
}

// The colors of JSON. Punctuation has none.
var (
	nameColor   = color.New(color.FgCyan)
	stringColor = color.New(color.FgGreen)
	otherColor  = color.New(color.FgYellow)
)

// laidOut returns a value for a terminal: Visible, and indented and colored if it is a JSON object or array.
func laidOut(value Bytes) string {
	indented, ok := IndentJSON(value)
	if !ok {
		return Visible(string(value))
	}
	var b strings.Builder
	tokens := slices.Collect(JSONTokens(string(indented)))
	for i, token := range tokens {
		switch {
		case strings.Contains("{}[],: \n", token):
			b.WriteString(token)
		case token[0] != '"':
			b.WriteString(otherColor.Sprint(token))
		case tokens[i+1] == ":": // a bracket is the last token
			b.WriteString(nameColor.Sprint(Visible(token)))
		default:
			b.WriteString(stringColor.Sprint(Visible(token)))
		}
	}
	return b.String()
}
