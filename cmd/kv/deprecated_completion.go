package main

import (
	"context"
	"flag"
	"slices"
	"strings"
	"unicode/utf8"

	"kv/repl/command"
	"kv/repl/syntax"
)

// This file answers the completion scripts of kv 0.10.1 and earlier, which people still have installed. The script for
// bash cuts a candidate after the last character of $COMP_WORDBREAKS in the typed word, and quotes the rest with
// `printf %q`. It does not look at the quote that is open.

// oldCompletion adds `completion line` and `completion words`.
func (s streams) oldCompletion(*flag.FlagSet) func(*command.Call) error {
	return func(c *command.Call) error {
		switch {
		case command.First(c.Args) == "line":
			c.Run = s.completeLine
		case command.First(c.Args) == "words" && len(c.Args) > 1:
			c.Run = func(ctx context.Context, env *command.Env, args []string) (any, error) {
				last := len(args) - 1
				return s.completeWords(ctx, env, args[1:last], args[last]), nil
			}
		}
		return nil
	}
}

// completeLine answers bash, which passes the line up to the cursor.
func (s streams) completeLine(ctx context.Context, env *command.Env, args []string) (any, error) {
	var lexer syntax.Lexer
	lexer.Feed(command.First(args[1:]))
	words, part := lexer.Begun()
	found := s.completeWords(ctx, env, syntax.Texts(words)[min(1, len(words)):], part)
	found = slices.DeleteFunc(found, func(word string) bool { return mayBecomeCode(word) || isCutAtDash(part, word) })
	return append([]string{part}, found...), nil
}

// completeWords returns what may follow the words after kv. The scripts read one candidate from each line.
func (s streams) completeWords(ctx context.Context, env *command.Env, words []string, part string) []string {
	c := s.completer(env, words)
	defer c.session.Close()
	return slices.DeleteFunc(c.complete(ctx, part), func(w string) bool { return strings.ContainsAny(w, "\n\t\x00") })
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
