package keyspace

import (
	"errors"
	"regexp"
	"regexp/syntax"
	"strings"
	"unicode/utf8"

	"kv/internal/words"
)

// Wildcards are the characters that make a pattern a glob.
const Wildcards = "*?["

// Pattern matches keys or values.
type Pattern struct {
	// Prefix begins all texts that match.
	Prefix string
	// Index returns where the first match begins in a text, -1 if there is none.
	Index func(text string) int
}

// Text returns the pattern of the texts that contain part.
func Text(part string) Pattern {
	return Pattern{Index: func(text string) int { return strings.Index(text, part) }}
}

// Regexp returns the pattern of the texts that contain a match of a regular expression.
func Regexp(expression string) (Pattern, error) {
	re, err := regexp.Compile(expression)
	if err != nil {
		return Pattern{}, err
	}
	return Pattern{Prefix: anchoredPrefix(expression), Index: func(text string) int {
		if at := re.FindStringIndex(text); at != nil {
			return at[0]
		}
		return -1
	}}, nil
}

// anchoredPrefix returns the literal text behind the ^ that begins an expression.
func anchoredPrefix(expression string) string {
	re, err := syntax.Parse(expression, syntax.Perl)
	if err != nil || re.Op != syntax.OpConcat || len(re.Sub) < 2 || re.Sub[0].Op != syntax.OpBeginText {
		return ""
	}
	literal := re.Sub[1]
	if literal.Op != syntax.OpLiteral || literal.Flags&syntax.FoldCase != 0 {
		return ""
	}
	prefix, _, _ := strings.Cut(string(literal.Rune), string(utf8.RuneError)) // which matches each byte that is not UTF-8
	return prefix
}

// Glob returns the pattern of the texts that match a glob as a whole. * stands for any text, also with separators, ? for
// one character, and [a-c] or [!a-c] for one of a set. A backslash takes the next character as it is. A glob without
// Wildcards is a Text.
func Glob(glob string) (Pattern, error) {
	if !strings.ContainsAny(glob, Wildcards) {
		return Text(glob), nil
	}
	if utf8.ValidString(glob) {
		return compileGlob(glob)
	}
	// Package regexp knows only UTF-8, so each byte becomes a character.
	p, err := compileGlob(widen(glob))
	return Pattern{Prefix: glob[:strings.IndexAny(glob, Wildcards+`\`)], Index: func(text string) int { return p.Index(widen(text)) }}, err
}

func widen(text string) string {
	runes := make([]rune, len(text))
	for i := range runes {
		runes[i] = rune(text[i])
	}
	return string(runes)
}

// globPart matches a character with a backslash before it, a set, or another character.
var globPart = words.Regexp(`(?s)\\(.)|\[([!^]?)((?:\\.|[^\\])(?:\\.|[^]\\])*)\]|.`)

// setPart matches a character of a set, with the backslash that may stand before it.
var setPart = words.Regexp(`(?s)\\.|.`)

func compileGlob(glob string) (Pattern, error) {
	expression := "(?s)^"
	for _, match := range globPart().FindAllStringSubmatch(glob, -1) {
		switch part, escaped, negated, set := match[0], match[1], match[2] != "", match[3]; {
		case part == "*":
			expression += ".*"
		case part == "?":
			expression += "."
		case part == "[":
			return Pattern{}, errors.New(`a [ is not closed; for the character, write \[`)
		case escaped != "":
			expression += regexp.QuoteMeta(escaped)
		case set == "":
			expression += regexp.QuoteMeta(part)
		case negated:
			expression += "[^" + setPart().ReplaceAllStringFunc(set, quoteInSet) + "]"
		default:
			expression += "[" + setPart().ReplaceAllStringFunc(set, quoteInSet) + "]"
		}
	}
	p, err := Regexp(expression + "$")
	if wrong, ok := errors.AsType[*syntax.Error](err); ok { // its text would quote the expression
		err = errors.New(wrong.Code.String())
	}
	return p, err
}

func quoteInSet(character string) string {
	if character == `\-` {
		return character
	}
	return regexp.QuoteMeta(strings.TrimPrefix(character, `\`))
}
