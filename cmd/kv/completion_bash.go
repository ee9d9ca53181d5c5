package main

import (
	"slices"
	"strings"

	"kv/repl/keyspace"
)

// bashLine is a line of bash up to the cursor. bash inserts a candidate as it is, and replaces only the end of the last
// word. So kv has to cut and quote each candidate. `compopt -o filenames` does not help: it leaves $ and ` live.
type bashLine struct {
	words         []string // without their quotes; the last one is unfinished
	kept          int      // how many bytes of the last word bash does not replace
	quote         string   // the quote that is open, or ""
	isRedirection bool     // the last word follows < or >
	// isUnsure: the line has a variable or a substitution, whose value and inner quotes are not known.
	isUnsure bool
}

// The characters that need a backslash in bash.
const (
	specialOutsideQuotes  = " !\"#$&'()*;<>?[\\]^`{|}~"
	specialInDoubleQuotes = "\"$\\`"
)

// readBashLine splits a line into words. breaks is $COMP_WORDBREAKS: bash replaces what follows the last of these
// characters, or else the open quote.
func readBashLine(text, breaks string) bashLine {
	var l bashLine
	word, begun := "", false
	keptOutside := 0 // what l.kept becomes when the quote is closed
	for i := 0; i < len(text); i++ {
		c, next := text[i:i+1], text[i+1:min(i+2, len(text))]
		escapes := l.quote == "" || (l.quote == `"` && strings.Contains(specialInDoubleQuotes, next))
		if (c == "$" || c == "`") && l.quote != "'" && next != "" {
			l.isUnsure = true
		}
		switch {
		case c == l.quote:
			l.quote, l.kept = "", keptOutside
		case c == `\` && escapes:
			word += next
			i++
		case l.quote != "":
			word += c
		case c == `"` || c == "'":
			l.quote, l.kept, keptOutside = c, len(word), l.kept
		case strings.Contains(" \t\n<>", c):
			if begun && !l.isRedirection {
				l.words = append(l.words, word)
			}
			l.isRedirection = c == "<" || c == ">" || (l.isRedirection && !begun)
			word, begun, l.kept = "", false, 0
			continue
		default:
			word += c
			if strings.Contains(breaks, c) {
				l.kept = len(strings.TrimSuffix(word, "@")) // bash replaces an @, too
			}
		}
		begun = true
	}
	l.words = append(l.words, word)
	return l
}

// replies returns what bash has to insert for candidates that begin with the last word.
func (l bashLine) replies(candidates []string) []string {
	if l.isUnsure { // a word without special characters is right in any quotes
		needsQuotes := func(word string) bool { return strings.ContainsAny(word, specialOutsideQuotes) }
		candidates = slices.DeleteFunc(candidates, needsQuotes)
	}
	var replies []string
	for _, word := range candidates {
		reply := l.escape(word)
		if strings.HasSuffix(reply, l.quote) { // otherwise bash closes the quote itself
			reply += l.quote
		}
		replies = append(replies, reply)
	}
	// bash inserts the common start of the replies. That of `a\ b` and `a\$b` is half an escape, so `a` joins them.
	if len(candidates) > 1 {
		start := l.escape(commonStart(candidates))
		if start != commonStart(replies) {
			replies = append(replies, start)
		}
	}
	return replies
}

// escape returns the part of a word that bash replaces, as it is typed after the open quote.
func (l bashLine) escape(word string) string {
	text := ""
	for i := l.kept; i < len(word); i++ {
		c := word[i : i+1]
		switch {
		case l.quote == "'" && c == "'", l.quote == `"` && c == "!": // these have no escape within the quotes
			text += l.quote + `\` + c + l.quote
		case l.quote == `"` && strings.Contains(specialInDoubleQuotes, c),
			l.quote == "" && strings.Contains(specialOutsideQuotes, c):
			text += `\` + c
		default:
			text += c
		}
	}
	if strings.HasPrefix(text, l.quote) { // bash takes a quote at the beginning for the open one
		text = l.quote + text
	}
	return text
}

// commonStart returns the bytes that all texts begin with.
func commonStart(texts []string) string { return keyspace.Shared(slices.Min(texts), slices.Max(texts)) }
