package advice

import (
	"cmp"
	"fmt"
	"regexp"
	"strings"
	"unicode"
	"unicode/utf8"
)

// This file finds characters that slides, word processors and chat programs put in the place of the shell's syntax.
// They are ordinary text, so the line keeps its meaning, and only gets a warning.

// lookalike is a kind of such characters.
type lookalike struct {
	// in matches a word with the character where syntax would stand. Its group is the character.
	in *regexp.Regexp
	// is says what the character is, and meant what the shell would have taken for syntax.
	is, meant string
}

var lookalikes = []lookalike{
	{regexp.MustCompile(`^-?([^-\P{Pd}]|−)\p{Pd}?[a-zA-Z0-9]`), "a dash, not a hyphen", "-"},
	{regexp.MustCompile(`^([“”„«»＂])`), "a curly quote, which does not join words", `"`},
	{regexp.MustCompile(`([“”«»＂])$`), "a curly quote, which does not join words", `"`},
	{regexp.MustCompile(`^([‘’‚＇])`), "a curly quote, which does not join words", "'"},
	{regexp.MustCompile(`([‘’＇])$`), "a curly quote, which does not join words", "'"},
	{regexp.MustCompile(`([\x{A0}\x{2007}\x{202F}])`), "a no-break space, which does not separate words", " "},
	{regexp.MustCompile(`([^ \PZ])`), "a special space, which does not separate words", " "},
	{regexp.MustCompile(`([\x{AD}\x{200B}\x{200E}\x{200F}\x{2060}\x{FEFF}])`), "an invisible character", ""},
}

// warnOfLookalikes names the first lookalike in a line that a person has typed, and shows the line without any.
// A word in quotes is left alone, except among the arguments of kv, whose quotes another shell has removed.
func (l *Line) warnOfLookalikes() {
	forPerson := l.Typed || (l.Single && l.Err.Terminal)
	if !forPerson {
		return
	}
	var warning string
	var words []string
	for i, w := range l.Words[:min(arguments(l.Statement), mostWords)] {
		at := spanOf(l.Statement, i)
		word := l.Text[at.from:at.to]
		if plain, first := withoutLookalikes(w.Text); first != "" && (l.Single || !w.Literal) {
			word, warning = plain, cmp.Or(warning, first)
		}
		words = append(words, word)
	}
	if warning == "" {
		return
	}
	if n := len(words); n < len(l.Words) {
		words = append(words, l.Text[l.Words[n].At:])
	}
	l.say("warning: " + warning + ". If it came from copying the line, write" + l.suggest(strings.Join(words, " ")))
}

// longestWord is the length of the longest word in which lookalikes are looked for. A longer one is data.
const longestWord = 1000

// withoutLookalikes returns a word with what its lookalikes stand for. first describes the first of them, or is "".
func withoutLookalikes(word string) (plain, first string) {
	if len(word) > longestWord {
		return word, ""
	}
	for _, kind := range lookalikes {
		for at := kind.in.FindStringSubmatchIndex(word); at != nil; at = kind.in.FindStringSubmatchIndex(word) {
			r, _ := utf8.DecodeRuneInString(word[at[2]:])
			name := fmt.Sprintf("%U", r)
			if unicode.IsPrint(r) {
				name = fmt.Sprintf("%c (%U)", r, r)
			}
			first = cmp.Or(first, name+" is "+kind.is)
			word = word[:at[2]] + kind.meant + word[at[3]:]
		}
	}
	return word, first
}
