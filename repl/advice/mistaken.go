package advice

import (
	"cmp"
	"errors"
	"runtime"
	"slices"
	"strings"

	"kv/internal/words"
	"kv/repl/command"
	"kv/repl/syntax"
)

// This file is about lines that are valid, but may not mean what their author thinks.

// named returns the command whose name the arguments begin with, and the index of that word. The command is nil if
// there is none, or if the word is quoted.
func (l *Line) named() (*command.Command, int) {
	if len(l.Args) == 0 {
		return nil, 0
	}
	i := 1 + slices.IndexFunc(l.Words[1:], func(w syntax.Word) bool { return w.Keyword(l.Args[0]) })
	if i == 0 {
		return nil, 0
	}
	other, _, _ := l.Table.Find(l.Args) // nil after an error
	return other, i
}

// isAfterDashes reports whether -- stands before a word, which says that the word is meant as it is.
func (l *Line) isAfterDashes(i int) bool { return slices.Contains(syntax.Texts(l.Words[:i]), "--") }

// literally returns the line with its flags first, then --, and then its arguments.
func (l *Line) literally() string {
	flags, _ := command.SplitFlags(l.Flags, commandWords(l.Statement))
	words := slices.Concat(strings.Fields(l.Command.Name), flags, []string{"--"}, l.Args)
	for i, word := range words {
		words[i] = syntax.Quote(word)
	}
	return strings.Join(words, " ")
}

// verbAndFile matches two arguments such as `verify all.kv`.
var verbAndFile = words.Regexp(`^[a-z]+ \S*[^/]\.(kv|json|env|ya?ml|csv)$`)

// checkOverwrite implements command.Command.Overwrites.
func (l *Line) checkOverwrite() error {
	if !l.Command.Overwrites || len(l.Args) != 2 {
		return nil
	}
	other, i := l.named()
	first := command.ParseSignature(l.Command.Args)[0].Name
	isCommand := other != nil && other.Args != ""
	isVerb := first == command.File && verbAndFile.MatchString(l.Args[0]+" "+l.Args[1])
	if i == 0 || l.isAfterDashes(i) || (!isCommand && !isVerb) {
		return nil
	}
	if here := l.expects(l.Statement, i); here != "" && here != first { // another form, in which a word comes before it
		return nil
	}
	name, what, w := l.Args[0], strings.ToLower(first), l.Words[i]
	text := "`" + name + "` is the name of the " + what + " to write here, not a command, so nothing was written."
	switch {
	case isCommand && command.ParseSignature(other.Args)[0].Name == command.File:
		text += " To run " + other.Name + ", write" + l.suggest(other.Name+l.Text[w.End:]) + "\n"
	case isVerb:
		text += " See `help " + l.Command.Name + "`. "
	default:
		text += " "
	}
	if l.Command.Remark != nil {
		if more, _ := l.Command.Remark(l.Env, l.Args, other); more != "" {
			text += more + " "
		}
	}
	line := l.Text[:w.At] + "'" + name + "'" + l.Text[w.End:]
	if l.Single { // the shell of the system removes quotes
		line = l.literally()
	}
	return refusal(text + "If you mean the " + what + ", write" + l.suggest(line))
}

// unquotedJSON matches what the shell of the operating system makes of {"a":1}.
var unquotedJSON = words.Regexp(`^\[?\{\w+:[^"]*\}\]?$`)

// doubtArguments is checkLoss for the arguments of kv. Another shell has removed their quotes, so they may well be
// meant as they are. Therefore kv asks a person who has typed them, and otherwise only remarks.
func (l *Line) doubtArguments(err error) error {
	doubt := ""
	for _, w := range l.Words[:min(len(l.Words), mostWords)] {
		if !strings.ContainsAny(w.Text, " \n") { // such a word was in quotes
			doubt = cmp.Or(doubt, syntax.FindLookalike(w.Text))
		}
	}
	lacksQuotes := err == nil && l.Command.Writes && len(l.Args) == 2 && unquotedJSON.MatchString(l.Args[1])
	if lacksQuotes {
		doubt = `The value looks like JSON whose quotes your shell has removed. To keep them, use single quotes`
		if runtime.GOOS == "windows" { // where cmd.exe and the versions of PowerShell each have their own rules
			doubt = "The value looks like JSON whose quotes your shell has removed. To keep them, use -file FILE"
		}
	}
	switch {
	case doubt == "":
	case err == nil && l.Env.Audience == command.Typed:
		if !l.Env.Confirm(doubt + ". Continue?") {
			return errors.New("nothing was done")
		}
	case lacksQuotes || l.Err.Terminal:
		l.say(doubt + ".")
	}
	return err
}

// remark says what a command that is about to run does differently from what its author may expect.
func (l *Line) remark() {
	c := l.Command
	if c.Remark != nil && !c.Overwrites && (l.Interactive || l.Single) {
		other, _ := l.named()
		switch text, instead := c.Remark(l.Env, l.Args, other); {
		case instead != "":
			l.say(text + l.suggest(instead))
		case text != "":
			l.say(text)
		}
	}
	if line, ok := l.withoutStars(); ok && !c.Writes { // `get` fails by itself if there is no such key
		l.Env.Note("%s", starIsText+l.suggest(line))
	}
}
