package script

import (
	"errors"
	"flag"
	"regexp"
	"slices"
	"strings"

	"kv/client"
	"kv/repl/command"
	"kv/repl/internal/advised"
	"kv/repl/syntax"
)

// This file shows the line that works to somebody who typed another one.

// mostWords is how many words of a statement are looked at.
const mostWords = 32

// expects returns the name of the argument that a word of a statement stands for, such as KEY; "" if that is not known.
func (s *Session) expects(st syntax.Statement, i int) string {
	if i > mostWords {
		return ""
	}
	return s.table.Expects(syntax.Texts(st.Words[:i]), s.flags(new(call)))
}

// suggest returns a line as the end of a message: for the shell, or for the command line if it came from there.
func (s *Session) suggest(line string) string {
	if s.Single {
		line = "kv " + line
	}
	return suggestion(line)
}

// unquotedJSON matches what the shell of the operating system makes of {"a":1}.
var unquotedJSON = regexp.MustCompile(`^\[?\{\w+:[^"]*\}\]?$`)

// remark notes what a command that is about to run does differently from what its author may expect.
func (s *Session) remark(env *command.Env, st syntax.Statement, c *call) {
	interactive := s.script == nil && (env.Person() || s.Single)
	if c.Name == "set" && interactive && len(c.args) == 2 && !strings.HasPrefix(c.args[1], "=") {
		value := c.args[1]
		if words, _ := syntax.Parse(value); len(words) == 1 && len(words[0].Words) > 1 {
			value = syntax.Quote(strings.Join(syntax.Texts(words[0].Words), " "))
		}
		env.Note("This sets the variable $%s of the shell, not a key. To store a key, write%s", c.args[0],
			s.suggest("put "+syntax.Quote(c.args[0])+" "+value))
	}
	if s.Single && c.Writes && len(c.args) == 2 && unquotedJSON.MatchString(c.args[1]) {
		env.Note("This looks like JSON whose quotes your shell has removed. To keep them, put the value in single quotes: '{\"a\": 1}'")
	}
	for i, w := range st.Words[:min(arguments(st), mostWords)] {
		prefix, starred := strings.CutSuffix(w.Text, "*")
		if !starred || strings.ContainsAny(strings.TrimRight(prefix, "*"), "*?") || i == 0 || hasVariables(w) {
			continue
		}
		at, word := spanOf(st, i), syntax.Quote(strings.TrimRight(prefix, "*"))
		switch name := s.expects(st, i); {
		case name == "KEY" && (c.Name == "get" || c.Name == "delete"):
			if !slices.ContainsFunc(st.Words, func(w syntax.Word) bool { return strings.TrimLeft(w.Text, "-") == "prefix" }) {
				word += " -prefix"
			}
		case name != "PREFIX":
			continue
		}
		env.Note("* is an ordinary character here, not a wildcard. For all keys with this prefix, write%s",
			s.suggest(st.Text[:at.from]+word+st.Text[at.to:]))
	}
}

// advise adds the line that works to the error of a statement. before is the statement before it, or has no words.
// source is the text that both come from.
func (s *Session) advise(c *call, err error, st, before syntax.Statement, source string) {
	var usage *command.UsageError
	var unknown *command.UnknownCommandError
	switch {
	case errors.As(err, &usage):
		var words []string // without flags
		if c.Command != nil {
			words = append(strings.Fields(c.Name), c.args...)
		}
		if c.Command != nil && c.args == nil { // a flag was wrong
			words = commandWords(st)
		}
		if line, given := s.quotedProgram(c, st); given {
			if line != "" {
				usage.Text += ". To pass the program and its arguments as one word, write" + s.suggest(line)
			}
		} else if advice := s.table.Advice(words); advice != "" {
			usage.Text += "; " + advice
		} else if line := s.quotedLine(st, restOfLine(source, st.Text), false); line != "" {
			usage.Text += ". To pass the text as one word, write" + s.suggest(line)
		}
	case errors.As(err, &unknown) && len(before.Words) > 0 && before.Line == st.Line:
		rest := restOfLine(source, before.Text)
		if line := s.quotedLine(before, rest, true); line != "" && (!strings.HasPrefix(rest, "; ") || !commandName.MatchString(st.Words[0].Text)) {
			unknown.Hint = "the ; before it has ended a command. To pass the text as one word, write" + s.suggest(line)
		}
	}
}

// commandWords returns the words of a statement before its pipe or redirection.
func commandWords(st syntax.Statement) []string {
	if i := slices.IndexFunc(st.Words, func(w syntax.Word) bool { return w.Operator }); i >= 0 {
		return syntax.Texts(st.Words[:i])
	}
	return syntax.Texts(st.Words)
}

// quotedProgram reports whether a statement has a flag that takes a PROGRAM. It returns the statement with quotes
// around that program and as few of the words after it as make the statement valid; "" if no quotes do.
func (s *Session) quotedProgram(c *call, st syntax.Statement) (line string, given bool) {
	words := commandWords(st)
	from := 1
	for from < len(words) && s.expects(st, from) != "PROGRAM" {
		from++
	}
	if c.Command == nil || from >= len(words) {
		return "", false
	}
	for to := from + 2; to <= min(len(words), mostWords); to++ {
		if to < len(words) && !flagWord.MatchString(words[to]) {
			continue
		}
		program := command.ShellLine(words[from:to])
		fixed := slices.Concat(words[len(strings.Fields(c.Name)):from], []string{program}, words[to:])
		if _, _, err := c.Parse(fixed, s.flags(new(call))); err == nil {
			return st.Text[:spanOf(st, from).from] + s.spell(program) + st.Text[spanOf(st, to-1).to:], true
		}
	}
	return "", true
}

// adviseStale keeps a read with -stale that fails for lack of a leader from the usual advice, which is -stale.
func adviseStale(flags *flag.FlagSet, err error) error {
	if !errors.Is(err, client.ErrNoLeader) && !errors.Is(err, client.ErrNoQuorum) {
		return err
	}
	if f := flags.Lookup("stale"); f == nil || f.Value.String() != "true" {
		return err
	}
	return advised.Error(err, "Even a stale read needs a leader here, as for a login to etcd. See `health`.")
}

// restOfLine returns what follows a statement in its line of source.
func restOfLine(source, statement string) string {
	_, rest, _ := strings.Cut(source, statement)
	rest, _, _ = strings.Cut(rest, "\n")
	return strings.TrimRight(rest, " \t\r")
}

var (
	commandName = regexp.MustCompile(`^[a-zA-Z-]+$`)
	flagWord    = regexp.MustCompile(`^--?[a-zA-Z]`)
	// afterValue matches the beginning of a flag, a pipe or a redirection.
	afterValue = regexp.MustCompile(`\s+(--?[a-zA-Z]|[|>])`)
)

// quotedLine returns a statement with quotes around all that was typed in the place of its VALUE or BLOCK; "" if it
// has none, or the quotes change nothing. rest is what follows the statement in its line, which belongs to the value if
// whole is set or there is no other value.
func (s *Session) quotedLine(st syntax.Statement, rest string, whole bool) string {
	if c, _, err := s.table.Find(syntax.Texts(st.Words)); err != nil || c.Wraps() {
		return ""
	}
	for i := 1; i <= min(len(st.Words), mostWords); i++ {
		name := s.expects(st, i)
		if name != "VALUE" && name != "BLOCK" || i < len(st.Words) && flagWord.MatchString(st.Words[i].Text) {
			continue
		}
		line, from := st.Text, len(st.Text)
		if i < len(st.Words) {
			from = st.Words[i].At
		} else if !strings.HasPrefix(strings.TrimSpace(rest), "#") {
			return ""
		}
		if whole || i == len(st.Words) || name == "BLOCK" {
			line += rest
		}
		value, after := strings.TrimSpace(line[from:]), ""
		if name == "VALUE" {
			value, after = cutValue(value)
		}
		if word := s.oneWord(value); word != "" {
			return strings.TrimRight(line[:from], " \t") + " " + word + after
		}
		return ""
	}
	return ""
}

// cutValue cuts a text before its first flag, pipe or redirection outside quotes.
func cutValue(text string) (value, after string) {
	for _, at := range afterValue.FindAllStringIndex(text, mostWords) {
		if _, err := syntax.Parse(text[:at[0]]); err == nil {
			return text[:at[0]], text[at[0]:]
		}
	}
	return text, ""
}

// oneWord returns the word that stands for a typed text, "" if the text is one already.
func (s *Session) oneWord(text string) string {
	statements, err := syntax.Parse(text)
	if err != nil || len(statements) != 1 || statements[0].Text != text {
		return s.spell(text)
	}
	words := statements[0].Words
	if _, err := words[0].Expand(s.Value); err == nil && !words[0].Operator && len(words) == 1 {
		return ""
	}
	if s.Single || text[0] == '"' || text[0] == '\'' { // its quotes are meant as such
		text = strings.Join(syntax.Texts(words), " ")
	}
	return s.spell(text)
}
