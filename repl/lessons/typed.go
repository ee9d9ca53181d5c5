package lessons

import (
	"cmp"
	"context"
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
		done := func(h hint) bool { return h.fails == (r.Err != nil) && includes(r.Text, h.text) }
		missing = slices.DeleteFunc(missing, done)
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
	same := func(h hint) bool { return includes(last, h.text) && isStale(last) == isStale(h.text) }
	if slices.ContainsFunc(s.hint, same) {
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

// isStale reports whether a command reads from the state of one member.
func isStale(text string) bool { return includes(text, "get -stale") }

// record repeats a read of the current step in its long form, if it was typed in one that `check` does not record, and
// the lesson relies on `check`.
func (c *course) record(r command.Ran) {
	c.mu.Lock()
	l, at, ask := c.lesson, c.at, c.ask
	c.mu.Unlock()
	unrecorded := func(text string) bool { return strings.Contains(text, " @") || includes(text, "get -all") }
	if l == nil || !l.steps[at].recorded || !unrecorded(r.Text) {
		return
	}
	for _, s := range l.steps[at:min(at+2, len(l.steps))] { // a person may type ahead
		for _, h := range s.hint {
			if isStale(h.text) && !unrecorded(h.text) && includes(r.Text, h.text) {
				_, _ = ask(context.Background(), h.text) // the person has seen the answer
			}
		}
	}
}

// includes reports whether a command has all words of another one, in any order.
func includes(typed, wanted string) bool {
	words := commandWords(typed)
	if command.First(words) == "get" && slices.Contains(words, "-all") { // a stale read at each node
		words = slices.Concat(words, []string{"-stale", "-at"}, nodes)
	}
	return !slices.ContainsFunc(commandWords(wanted), func(w string) bool { return !slices.Contains(words, w) })
}

// aliases are the other names of commands.
var aliases = map[string]string{"ls": "list", "del": "delete", "cp": "copy", "mv": "move", "rename": "move"}

// commandWords returns the words of a command in one of the forms that mean the same: its name in lower case, flags with
// one dash and apart from their values, and flags in place of @MEMBER.
func commandWords(text string) []string {
	statements, err := syntax.Parse(text)
	if err != nil || len(statements) == 0 {
		return nil
	}
	written := syntax.Texts(statements[0].Words)
	words := []string{strings.ToLower(written[0])}
	words[0] = cmp.Or(aliases[words[0]], words[0])
	for _, w := range written[1:] {
		switch {
		case w == "-y" || w == "--y": // a person is asked instead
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
