package script

import (
	"errors"
	"slices"
	"strings"

	"kv/repl/command"
	"kv/repl/syntax"
)

// This file notices the name of a command where a key or a file is expected, as in `explain get counter`.

// writtenBy says what the commands write that sound as if they took another command.
var writtenBy = map[string]string{"explain": "key", "backup": "file", "export": "file"}

// checkMistaken refuses such a line at a prompt if it would write. A script keeps its meaning, and gets a warning.
func (s *Session) checkMistaken(env *command.Env, st syntax.Statement, c *call) error {
	what := writtenBy[c.Name]
	watches := c.Name == "watch" && len(c.args) == 1
	if !watches && (what == "" || len(c.args) != 2) {
		return nil
	}
	i := 1 + slices.IndexFunc(st.Words[1:], func(w syntax.Word) bool { return w.Keyword(c.args[0]) })
	other, _, err := s.table.Find(c.args)
	if i == 0 || st.Words[i-1].Keyword("put") || err != nil || other.Args == "" && !watches {
		return nil
	}
	name := c.args[0]
	if watches {
		if _, _, err := other.Parse(nil, nil); err == nil && s.Out.Terminal && s.script == nil {
			text := "This watches the keys that begin with `" + name + "`. To repeat the command, write"
			s.say(text + s.suggest("every 1s "+name)) // a note would come only when the watch ends
		}
		return nil
	}
	text := "`" + name + "` is the name of the " + what + " to write here, not a command."
	if c.Name == "explain" && other.Name == "delete" {
		text += " To explain a deletion, write `explain " + syntax.Quote(c.args[1]) + " -delete`."
	}
	if s.Single { // the shell of the system has removed any quotes
		if !env.Confirm(text + " Continue?") {
			return errors.New("nothing was written")
		}
		env.Note("warning: %s", text)
		return nil
	}
	at := spanOf(st, i)
	text += " If you mean the " + what + ", write" + suggestion(st.Text[:at.from]+"'"+name+"'"+st.Text[at.to:])
	if s.typed() {
		return errors.New(strings.Replace(text, ".", ", so nothing was written.", 1))
	}
	env.Note("%swarning: %s", s.script.place(st.Line), text)
	return nil
}
