package main

import (
	"slices"
	"strings"
	"unicode/utf8"
)

// This file protects the people who still have the bash script of kv 0.10.1 or earlier. That script cuts a candidate
// after the last character of $COMP_WORDBREAKS in the typed word, and quotes the rest with `printf %q`. It does not
// look at the quote that is open.

// wordBreaks is the default of $COMP_WORDBREAKS.
const wordBreaks = " \t\n\"'@><=;|&(:"

// safeForOldBash returns the candidates for part that the old script can insert neither as code nor as a flag.
func safeForOldBash(part string, candidates []string) []string {
	return slices.DeleteFunc(candidates, func(word string) bool { return mayBecomeCode(word) || isCutAtDash(part, word) })
}

// mayBecomeCode reports whether bash may find syntax in a word that `printf %q` has quoted.
//
// printf puts a backslash before each special character of printable ASCII, which is safe in any quotes. But if a word
// has a control character, or an accent in the C locale, printf writes $'…' around it. After an open quote, that
// protects nothing.
func mayBecomeCode(word string) bool {
	if !utf8.ValidString(word) { // `read` may take the next candidate for the rest of a character
		return true
	}
	getsDollarQuotes := strings.ContainsFunc(word, func(r rune) bool { return r < ' ' || r > '~' })
	hasSyntax := strings.ContainsAny(word, "$`\"!;&|<>{*?[") || strings.Contains(word, " -")
	return getsDollarQuotes && hasSyntax
}

// isCutAtDash reports whether the old script may cut a candidate right before a dash. After an open quote or an escaped
// space, bash puts the rest in place of the whole word: "svc: becomes -run=id, if svc:-run=id is a key.
func isCutAtDash(part, word string) bool {
	for i := range len(part) {
		if strings.IndexByte(wordBreaks, part[i]) >= 0 && strings.HasPrefix(word[i+1:], "-") {
			return true
		}
	}
	return false
}
