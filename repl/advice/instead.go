package advice

import (
	"cmp"
	"errors"
	"slices"
	"strings"

	"kv/internal/words"
	"kv/repl/command"
	"kv/repl/print"
	"kv/repl/syntax"
)

// This file shows the line that works to somebody who typed another one.

// addInstead adds the line that works to an error.
func (l *Line) addInstead(err error) {
	st, before, source := l.Statement, l.Before, l.Source
	var usage *print.UsageError
	var unknown *print.UnknownCommandError
	switch {
	case errors.As(err, &usage):
		if l.endsWithAddress() { // any line would run on another cluster
			usage.Text += "; to choose the cluster, use -addr HOST:PORT"
			return
		}
		if line, given := l.quotedProgram(); given {
			if line != "" {
				usage.Text += ". To pass the program and its arguments as one word, write" + l.suggest(line)
			}
		} else if hint := l.hintForArguments(); hint.Certain {
			usage.Text += "; " + hint.Text
		} else if line := l.quotedLine(st, restOfLine(source, st.Text), false); line != "" {
			usage.Text += ". To pass the text as one word, write" + l.suggest(line)
		}
	case errors.As(err, &unknown):
		_, words := l.splitShared(commandWords(st))
		name, _, _ := strings.Cut(unknown.Name, " ")
		if i := slices.Index(words, name); i >= 0 { // it may follow a command such as `expect`
			unknown.Hint = cmp.Or(l.Table.FindHint(l.Env.LineStart, words[i:]).Text, unknown.Hint)
		}
		if len(before.Words) == 0 || before.Line != st.Line {
			return
		}
		rest := restOfLine(source, before.Text)
		misspelled := strings.HasPrefix(rest, "; ") && commandName.MatchString(st.Words[0].Text)
		if line := l.quotedLine(before, rest, true); line != "" && !misspelled {
			unknown.Hint = "the ; before it has ended a command. To pass the text as one word, write" + l.suggest(line)
		}
	}
}

// hintForArguments returns the hint for a command of kv with the arguments that it has in another tool.
func (l *Line) hintForArguments() command.Hint {
	if l.Command == nil {
		return command.Hint{}
	}
	hint := l.Table.FindHint(l.Env.LineStart, append(strings.Fields(l.Command.Name), l.Args...))
	params := command.ParseSignature(l.Command.Args).Counted()
	isAboutMissing := hint.Args < len(params) && !params[hint.Args].Optional // as that of `revert REV` is
	if isAboutMissing && len(l.Args) > hint.Args {
		return command.Hint{}
	}
	return hint
}

// endsWithAddress reports whether the command has one argument too many, which seems to be meant for -addr. If the
// argument before it has the same host, both are more likely keys, such as user:1000 and user:1001.
func (l *Line) endsWithAddress() bool {
	last := len(l.Args) - 1
	if last < 0 || last != len(command.ParseSignature(l.Command.Args)) || command.Given(l.Flags, "addr", "run") {
		return false
	}
	host, _, _ := strings.Cut(l.Args[last], ":")
	isKey := last > 0 && strings.HasPrefix(l.Args[last-1], host+":")
	addr := l.Flags.Lookup("addr")
	return addr != nil && addr.Usage != command.Hidden && address.MatchString(l.Args[last]) && !isKey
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
func (l *Line) quotedProgram() (line string, given bool) {
	st := l.Statement
	words := commandWords(st)
	from := 1
	for from < len(words) && l.expects(st, from) != "PROGRAM" {
		from++
	}
	if l.Command == nil || from >= len(words) {
		return "", false
	}
	if from+1 < len(words) && words[from+1] == words[from-1] { // the flag is given twice
		return "", true
	}
	for to := from + 2; to <= min(len(words), mostWords); to++ {
		if to < len(words) && !flagWord.MatchString(words[to]) {
			continue
		}
		program := command.ShellLine(words[from:to])
		fixed := slices.Concat(words[len(strings.Fields(l.Command.Name)):from], []string{program}, words[to:])
		if _, _, err := l.Command.Parse(fixed, l.Common); err == nil {
			return st.Text[:st.Words[from].At] + l.spell(program) + st.Text[st.Words[to-1].End:], true
		}
	}
	return "", true
}

// restOfLine returns what follows a statement in its line of source.
func restOfLine(source, statement string) string {
	_, rest, _ := strings.Cut(source, statement)
	rest, _, _ = strings.Cut(rest, "\n")
	return strings.TrimRight(rest, " \t\r")
}

var (
	commandName = words.Regexp(`^[a-zA-Z-]+$`)
	flagWord    = words.Regexp(`^--?[a-zA-Z]`)
	address     = words.Regexp(`^[^\s/]*:\d{4,5}$`) // but not a key such as user:1, or a URL
	// afterValue matches the beginning of a flag, a pipe or a redirection.
	afterValue = words.Regexp(`\s+(--?[a-zA-Z]|[|>])`)
)

// quotedLine returns a statement with quotes around all that was typed in the place of its VALUE or BLOCK; "" if it
// has none, or the quotes change nothing. rest is what follows the statement in its line, which belongs to the value if
// whole is set or there is no other value.
func (l *Line) quotedLine(st syntax.Statement, rest string, whole bool) string {
	if c, _, err := l.Table.Find(syntax.Texts(st.Words)); err != nil || c.Wraps() {
		return ""
	}
	for i := 1; i <= min(len(st.Words), mostWords); i++ {
		name := l.expects(st, i)
		isFlag := i < len(st.Words) && (flagWord.MatchString(st.Words[i].Text) || st.Words[i].Text == "--")
		if (name != "VALUE" && name != "BLOCK") || isFlag {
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
		if word := l.oneWord(value); word != "" {
			return strings.TrimRight(line[:from], " \t") + " " + word + after
		}
		return ""
	}
	return ""
}

// cutValue cuts a text before its first flag, pipe or redirection outside quotes.
func cutValue(text string) (value, after string) {
	for _, at := range afterValue().FindAllStringIndex(text, mostWords) {
		if _, err := syntax.Parse(text[:at[0]]); err == nil {
			return text[:at[0]], text[at[0]:]
		}
	}
	return text, ""
}

// oneWord returns the word that stands for a typed text, "" if the text is one already.
func (l *Line) oneWord(text string) string {
	statements, err := syntax.Parse(text)
	if err != nil || len(statements) != 1 || statements[0].Text != text {
		return l.spell(text)
	}
	words := statements[0].Words
	if _, err := words[0].Expand(l.Env.Value); err == nil && !words[0].Operator && len(words) == 1 {
		return ""
	}
	if l.Single || text[0] == '"' || text[0] == '\'' { // its quotes are meant as such
		text = strings.Join(syntax.Texts(words), " ")
	}
	return l.spell(text)
}
