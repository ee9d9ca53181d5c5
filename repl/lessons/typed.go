package lessons

import (
	"slices"
	"strings"

	"kv/repl/command"
	"kv/repl/syntax"
)

// typed returns the commands of the hint that a person has not typed yet, and what they typed after the others.
func (s step) typed(all []command.Ran) (missing []hint, after []command.Ran) {
	missing = slices.Clone(s.hint)
	for i, r := range all {
		before := len(missing)
		missing = slices.DeleteFunc(missing, func(h hint) bool { return h.fails == (r.Err != nil) && s.accepts(r.Text, h) })
		if len(missing) < before {
			after = all[i+1:]
		}
	}
	return missing, after
}

// nearMiss returns the command that a step waits for, if the last one that was typed has its name but not its
// arguments. Otherwise it returns "".
func (s step) nearMiss(all []command.Ran) string {
	if len(all) == 0 || len(s.checks) > 0 {
		return ""
	}
	last := all[len(all)-1].Text
	if slices.ContainsFunc(s.hint, func(h hint) bool { return s.accepts(last, h) }) {
		return ""
	}
	missing, _ := s.typed(all)
	for _, h := range missing {
		if command.First(commandWords(h.text)) == command.First(commandWords(last)) {
			return h.text
		}
	}
	return ""
}

// accepts reports whether a command does the same as one of the hint.
func (s step) accepts(typed string, h hint) bool {
	unrecorded := func(text string) bool { return strings.Contains(text, " @") || includes(text, "get -all") }
	if s.recorded && unrecorded(typed) && !unrecorded(h.text) {
		return false
	}
	return includes(typed, h.text)
}

// includes reports whether a command has all words of another one, in any order.
func includes(typed, wanted string) bool {
	words := commandWords(typed)
	if command.First(words) == "get" && slices.Contains(words, "-all") { // a stale read at each node
		words = slices.Concat(words, []string{"-stale", "-at"}, nodes)
	}
	return !slices.ContainsFunc(commandWords(wanted), func(w string) bool { return !slices.Contains(words, w) })
}

// commandWords returns the words of a command in one of the forms that mean the same: its name in lower case, flags with
// one dash and apart from their values, and flags in place of @MEMBER.
func commandWords(text string) []string {
	statements, err := syntax.Parse(text)
	if err != nil || len(statements) == 0 {
		return nil
	}
	written := syntax.Texts(statements[0].Words)
	words := []string{strings.ToLower(written[0])}
	if words[0] == "ls" {
		words[0] = "list"
	}
	for _, w := range written[1:] {
		switch {
		case w == "@all":
			words = append(words, "-all")
		case strings.HasPrefix(w, "@"):
			words = append(words, "-stale", "-at", w[1:])
		case strings.HasPrefix(w, "-"):
			words = append(words, strings.SplitN("-"+strings.TrimLeft(w, "-"), "=", 2)...)
		default:
			words = append(words, w)
		}
	}
	return words
}
