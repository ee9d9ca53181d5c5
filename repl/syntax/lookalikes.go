package syntax

import (
	"fmt"
	"strings"
	"unicode"
	"unicode/utf8"
)

// This file knows the characters that slides, word processors and chat programs put in the place of the shell's syntax.

const (
	doubleQuotes = "“”„＂«»"
	singleQuotes = "‘‚＇" // but not ’, which is mostly an apostrophe
	invisible    = "\u00ad\u200b\u200e\u200f\u2060\ufeff"
)

// FindLookalike describes the first character of a word that looks like syntax, or returns "".
func FindLookalike(word string) string {
	for at, r := range word {
		if r < utf8.RuneSelf {
			continue
		}
		_, size := utf8.DecodeRuneInString(word[at:])
		is := looksLike(word[:at], r, word[at+size:])
		switch {
		case is == "":
		case unicode.IsPrint(r):
			return fmt.Sprintf("%c (%[1]U) is %s", r, is)
		default:
			return fmt.Sprintf("%U is %s", r, is)
		}
	}
	return ""
}

// looksLike describes a character between other parts of its word, or returns "" if it is ordinary text.
func looksLike(before string, r rune, after string) string {
	switch {
	case strings.ContainsRune(doubleQuotes+singleQuotes, r) && mayOpenQuote(before) && (r != '»' || after != ""):
		return "a curly quote, not a quote of the shell"
	case isDash(r) && (before == "" || before == "-") && beginsFlag(after):
		return "a dash, not a hyphen"
	case r == '\u00a0':
		return "a no-break space, which does not separate words"
	case unicode.Is(unicode.Z, r):
		return "a special space, which does not separate words"
	case strings.ContainsRune(invisible, r):
		return "an invisible character"
	}
	return ""
}

// mayOpenQuote reports whether a quote after this part of a word would begin a text, as in name=“Rome”. After a letter
// or a digit it is punctuation, as in 他说“你好” and 5”.
func mayOpenQuote(before string) bool {
	return before == "" || strings.IndexByte("{[=:,/", before[len(before)-1]) >= 0
}

func isDash(r rune) bool { return unicode.Is(unicode.Pd, r) || r == '−' }

// beginsFlag reports whether a text, after any further dashes, begins with a small letter of ASCII.
func beginsFlag(text string) bool {
	text = strings.TrimLeftFunc(text, isDash)
	return text != "" && text[0] >= 'a' && text[0] <= 'z'
}

// WithoutLookalikes returns a word in which each lookalike, and each closing quote, is replaced by what it stands for.
func WithoutLookalikes(word string) string {
	var b strings.Builder
	for at, r := range word {
		_, size := utf8.DecodeRuneInString(word[at:])
		next, _ := utf8.DecodeRuneInString(word[at+size:])
		switch {
		case strings.ContainsRune(doubleQuotes, r):
			b.WriteByte('"')
		case strings.ContainsRune(singleQuotes+"’", r) && (mayOpenQuote(word[:at]) || !unicode.IsLetter(next)):
			b.WriteByte('\'')
		case looksLike(b.String(), r, word[at+size:]) == "":
			b.WriteRune(r)
		case isDash(r):
			b.WriteByte('-')
		case unicode.Is(unicode.Z, r):
			b.WriteByte(' ')
		}
	}
	return b.String()
}
