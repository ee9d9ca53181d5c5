package syntax

import (
	"fmt"
	"strings"
	"unicode"
	"unicode/utf8"
)

// This file knows the characters that slides, word processors and chat programs put in the place of the shell's syntax.

const (
	doubleQuotes = "“”„＂"
	guillemets   = "«»"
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
	case strings.ContainsRune(doubleQuotes, r),
		strings.ContainsRune(guillemets, r) && before == "" && after != "",
		strings.ContainsRune(singleQuotes, r) && (before == "" || before == "{" || before == "["):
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

func isDash(r rune) bool { return unicode.Is(unicode.Pd, r) || r == '−' }

// beginsFlag reports whether a text, after any further dashes, begins with a letter of ASCII.
func beginsFlag(text string) bool {
	text = strings.TrimLeftFunc(text, isDash)
	return text != "" && text[0]|0x20 >= 'a' && text[0]|0x20 <= 'z'
}

// WithoutLookalikes returns a text in which each lookalike is replaced by what it stands for.
func WithoutLookalikes(text string) string {
	return strings.Map(func(r rune) rune {
		switch {
		case strings.ContainsRune(doubleQuotes+guillemets, r):
			return '"'
		case strings.ContainsRune(singleQuotes+"’", r):
			return '\''
		case isDash(r):
			return '-'
		case unicode.Is(unicode.Z, r):
			return ' '
		case strings.ContainsRune(invisible, r):
			return -1
		}
		return r
	}, text)
}
