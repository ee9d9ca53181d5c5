package script

import (
	"cmp"
	"context"
	"slices"
	"strings"
	"time"

	"kv/repl/command"
	"kv/repl/condition"
	"kv/repl/syntax"
)

// This file answers the questions of a line editor about a line that is being typed.

const (
	// tabWait is the longest that the Tab key waits to learn whether the cluster is etcd.
	tabWait = 100 * time.Millisecond
	// recentLook is for how long the Tab key relies on a look at the cluster. A prompt looks more often than that.
	recentLook = 3 * time.Second
)

// Complete returns the words that may follow words and begin with part. Of the commands, it offers those that work on
// the cluster.
func (s *Session) Complete(ctx context.Context, words []string, part string) []string {
	env := *s.Env
	env.Client = s.Connection().Client
	if c, found := condition.In(&env).Recent(recentLook); found && c.Outlook() == condition.NoAnswer {
		env.Client = nil // asking for keys or members would only hold up the person
	}
	brief, cancel := context.WithTimeout(ctx, cmp.Or(env.TabWait, tabWait))
	defer cancel()
	return s.tableFor(s.audience(brief), s.offered()).Complete(ctx, &env, words, part, s.flags(new(call)))
}

// tableFor returns a table in which the commands that do not work on a cluster are hidden.
func (s *Session) tableFor(a audience, table command.Table) command.Table {
	table = slices.Clone(table)
	for i, g := range table {
		table[i].Commands = slices.Clone(g.Commands)
		for j, c := range g.Commands {
			if s.lacksPlayground(c) || (a.etcd && c.NotOnEtcd != "") || (a.open && g.Title == "Users") {
				hidden := *c
				hidden.Hidden = true
				table[i].Commands[j] = &hidden
			}
		}
	}
	return table
}

// lacksPlayground reports whether a command needs a playground, and neither this process nor another one has one.
func (s *Session) lacksPlayground(c *command.Command) bool {
	return c.Playground && s.Env.Playground == nil && s.Env.Remote == nil
}

// Hint returns what may follow the words of a line.
func (s *Session) Hint(words []string) string { return s.offered().Hint(words, s.flags(new(call))) }

// HelpLine returns the help of a command or flag that Complete has offered after words, and "" for any other word.
func (s *Session) HelpLine(words []string, word string) string {
	return s.offered().HelpLine(words, word, s.flags(new(call)))
}

// Unknown returns where the text of a statement has the name of a command that the session cannot run; from equals to
// if it has none. If the last word is unfinished, the beginning of a command counts as known. Unknown sends no request.
func (s *Session) Unknown(st syntax.Statement, unfinished bool) (from, to int) {
	meant := s.expand(withoutKV(st))
	name := s.unknownName(meant.Words, unfinished)
	if name == nil {
		return 0, 0
	}
	shift, last := len(st.Text)-len(meant.Text), name[len(name)-1] // only the beginning of the text was rewritten
	return name[0].At + shift, last.At + len(last.Text) + shift
}

// unknownName returns the words that stand in the place of a command's name and are none, or nil.
func (s *Session) unknownName(words []syntax.Word, unfinished bool) []syntax.Word {
	first, texts, table := words[0], syntax.Texts(words), s.offered()
	if first.Literal || strings.HasPrefix(first.Text, "-") { // a command may follow a flag
		return nil
	}
	found, _, err := table.Find(texts)
	if err == nil && !s.lacksPlayground(found) {
		for i := 1; found.Wraps() && i < len(words); i++ {
			if table.Expects(texts[:i], s.flags(new(call))) == command.CommandParam &&
				!strings.HasPrefix(texts[i], "-") {
				return s.unknownName(words[i:], unfinished)
			}
		}
		return nil
	}
	for n := 1; n <= len(words); n++ { // a name may have two words
		typed := strings.ToLower(strings.Join(texts[:n], " "))
		if n < len(words) || !unfinished {
			typed += " "
		}
		if words[n-1].Literal {
			break
		}
		if !s.beginsName(typed) {
			return words[:n]
		}
	}
	return nil
}

// beginsName reports whether a text is the beginning of a name under which a command can run.
func (s *Session) beginsName(text string) bool {
	names := []string{"kv", "./kv"} // see withoutKV
	for _, c := range s.offered().WithHidden() {
		if !s.lacksPlayground(c) {
			names = append(append(names, c.Name), c.Aliases...)
		}
	}
	return slices.ContainsFunc(names, func(name string) bool { return strings.HasPrefix(name+" ", text) })
}
