package command

import (
	"slices"
	"strings"
)

// Hint is the answer to a line of another tool, such as `setnx a 1` of Redis; see Group.Hints.
type Hint struct {
	// Name is the typed words that name the other tool's command, such as "setnx" or "member list".
	Name string
	// Text names kv's own command. It is "" if there is no hint.
	Text string
	// Certain: the hint is for a line of several words, and at least as many were typed. So the hint is right even if
	// the first word has a meaning of its own, as get has in `get a b`.
	Certain bool
	// Args is the number of arguments in the line that the hint is for.
	Args int
}

// FindHint returns the hint with the longest name that words begin with. start is Env.LineStart, which goes before each
// command in the hint, so that the command reaches the same cluster.
func (t Table) FindHint(start string, words []string) Hint {
	var best Hint
	for _, g := range t {
		for line, text := range g.Hints {
			all := strings.Fields(line)
			name := slices.DeleteFunc(slices.Clone(all),
				func(word string) bool { return word == strings.ToUpper(word) })
			typed := strings.Join(words[:min(len(name), len(words))], " ")
			if strings.EqualFold(typed, strings.Join(name, " ")) && len(typed) > len(best.Name) {
				text = strings.Replace(text, "`put KEY VALUE`", "`"+PutLike(words[min(2, len(words)):])+"`", 1)
				isCertain := len(all) > 1 && len(words) >= len(all)
				best = Hint{typed, t.startCommands(start, text), isCertain, len(all) - len(name)}
			}
		}
	}
	return best
}

// startCommands puts start before each command that a text has in backquotes. `help` needs no cluster, and stays.
func (t Table) startCommands(start, text string) string {
	parts := strings.Split(text, "`")
	for i := 1; i < len(parts); i += 2 {
		c, _ := t.named(strings.Fields(parts[i]), strings.EqualFold)
		if c != nil && c.Name != "help" {
			parts[i] = start + parts[i]
		}
	}
	return strings.Join(parts, "`")
}
