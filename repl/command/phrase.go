package command

import (
	"slices"
	"strings"
)

// fillers are the words that a person puts before the name of a command, as in `show leader` and `who is the leader?`.
var fillers = []string{
	"show", "display", "print", "view", "describe", "who", "what", "which", "where", "is", "are",
	"me", "the", "all", "current", "cluster", "raft", "please",
}

// phraseHint returns the hint for a phrase that has a command behind its fillers, or "" if words are no such phrase.
func (t Table) phraseHint(start string, words []string) string {
	first := slices.IndexFunc(words, func(word string) bool { return !slices.Contains(fillers, strings.ToLower(word)) })
	if first < 0 {
		return ""
	}
	name, rest := strings.TrimRight(strings.ToLower(words[first]), "?"), words[first+1:]
	listing := []string{strings.TrimSuffix(name, "s"), "list"} // `users` stands for `user list`
	var meant []string
	switch {
	case first > 0 && t.has(slices.Concat([]string{name}, rest)):
		meant = []string{name}
	case name != listing[0] && len(rest) == 0 && slices.Contains(t.family(listing[0]), "list"):
		meant = listing
	default:
		return ""
	}
	for _, word := range rest {
		meant = append(meant, PasteWord(word))
	}
	return "write `" + start + strings.Join(meant, " ") + "`"
}

// has reports whether words begin with the name of a command.
func (t Table) has(words []string) bool {
	c, _ := t.named(words, strings.EqualFold)
	return c != nil
}
