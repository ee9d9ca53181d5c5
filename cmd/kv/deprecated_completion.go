package main

import (
	"context"
	"slices"
	"strings"
	"unicode/utf8"

	"kv/repl/command"
	"kv/repl/syntax"
)

// This file answers the completion scripts of kv 0.10.1 and earlier, which people still have installed. The script for
// bash cuts a candidate after the last character of $COMP_WORDBREAKS in the typed word, and quotes the rest with
// `printf %q`. It does not look at the quote that is open.

// answerOldScript runs `completion line TEXT` for bash, which passes the line up to the cursor, and
// `completion words WORD…` for fish and zsh, which pass the words after kv.
func (s streams) answerOldScript(ctx context.Context, env *command.Env, args []string) []string {
	complete := func(words []string, part string) []string {
		c := s.completer(env, words)
		defer c.session.Close()
		isNoLine := func(word string) bool { return strings.ContainsAny(word, "\n\t\x00") }
		return slices.DeleteFunc(c.complete(ctx, part), isNoLine)
	}
	if last := len(args) - 1; args[0] == "words" {
		return complete(args[1:last], args[last])
	}
	var lexer syntax.Lexer
	lexer.Feed(command.First(args[1:]))
	words, part := lexer.Begun()
	found := complete(syntax.Texts(words)[min(1, len(words)):], part)
	found = slices.DeleteFunc(found, func(word string) bool { return mayBecomeCode(word) || isCutAtDash(part, word) })
	return append([]string{part}, found...)
}

// wordBreaks is the default of $COMP_WORDBREAKS.
const wordBreaks = " \t\n\"'@><=;|&(:"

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
	hasSyntax := strings.ContainsAny(word, "$`\"!;&|<>{*?[#") || strings.Contains(word, " -")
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
