package advice

import (
	"errors"
	"regexp"
	"runtime"
	"slices"
	"strings"

	"kv/repl/command"
	"kv/repl/internal/lang/signature"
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

// checkOverwrite implements command.Command.Overwrites. A script keeps its meaning, and gets a warning.
func (l *Line) checkOverwrite() error {
	if !l.Command.Overwrites || len(l.Args) != 2 {
		return nil
	}
	other, i := l.named()
	if other == nil || other.Args == "" {
		return nil
	}
	first := signature.Parse(l.Command.Args)[0].Name
	if here := l.expects(l.Statement, i); here != "" && here != first { // another form, in which a word comes before it
		return nil
	}
	name, what := l.Args[0], strings.ToLower(first)
	text := "`" + name + "` is the name of the " + what + " to write here, not a command."
	if l.Command.Remark != nil {
		if more, _ := l.Command.Remark(l.Env, l.Args, other); more != "" {
			text += " " + more
		}
	}
	if l.Single { // the shell of the system has removed any quotes
		if !l.Env.Confirm(text + " Continue?") {
			return errors.New("nothing was written")
		}
		l.Env.Note("warning: %s", text)
		return nil
	}
	at := spanOf(l.Statement, i)
	text += " If you mean the " + what + ", write" + suggestion(l.Text[:at.from]+"'"+name+"'"+l.Text[at.to:])
	if l.Typed {
		return errors.New(strings.Replace(text, ".", ", so nothing was written.", 1))
	}
	l.Env.Note("%swarning: %s", l.Place, text)
	return nil
}

// unquotedJSON matches what the shell of the operating system makes of {"a":1}.
var unquotedJSON = regexp.MustCompile(`^\[?\{\w+:[^"]*\}\]?$`)

// remark says what a command that is about to run does differently from what its author may expect.
func (l *Line) remark() {
	c := l.Command
	if c.Remark != nil && !c.Overwrites && (l.Typed || l.Single) {
		other, _ := l.named()
		switch text, instead := c.Remark(l.Env, l.Args, other); {
		case instead != "":
			l.say(text + l.suggest(instead))
		case text != "":
			l.say(text)
		}
	}
	if l.Single && c.Writes && len(l.Args) == 2 && unquotedJSON.MatchString(l.Args[1]) {
		remedy := `put the value in single quotes: '{"a": 1}'`
		if runtime.GOOS == "windows" { // where cmd.exe and the versions of PowerShell each have their own rules
			remedy = "type the command at the prompt of `kv repl`, or use `kv put KEY -file FILE`"
		}
		l.Env.Note("This looks like JSON whose quotes your shell has removed. To keep them, %s", remedy)
	}
	l.noteStars()
	l.warnOfNoProgram()
}

// warnOfUnusedFlags warns of a context beside an address.
func (l *Line) warnOfUnusedFlags() {
	if l.Flags == nil || (l.JSON && !l.Err.Terminal) {
		return
	}
	isSet := func(name string) bool {
		return l.Flags.Lookup(name) != nil && l.Flags.Lookup(name).Value.String() != ""
	}
	hasAddress := isSet("addr") || (l.Command.Args == "[HOST:PORT…]" && command.First(l.Args) != "")
	if hasAddress && isSet("context") && command.Given(l.Flags, "addr", "context") { // not in each line of `kv source`
		l.say(l.Place + "warning: -context and its credentials are not used, because an address is given.")
	}
}

// warnOfNoProgram warns of a -- at the end of a command that can run a program, as from `watch app/ -- $UNSET`.
func (l *Line) warnOfNoProgram() {
	if l.Flags == nil || l.Flags.Lookup("run") == nil || command.Given(l.Flags, "run") || len(l.Args) != 1 {
		return
	}
	words := commandWords(l.Statement)
	if slices.Index(words, "--") == len(words)-1 {
		l.say(l.Place + "warning: no program follows --, so none runs. If you mean that, leave out --.")
	}
}

// noteStars notes each key or prefix that ends with a star, which is no wildcard there.
func (l *Line) noteStars() {
	st := l.Statement
	for i, w := range st.Words[:min(arguments(st), mostWords)] {
		prefix := strings.TrimRight(w.Text, "*")
		if prefix == w.Text || strings.ContainsAny(prefix, "*?") || i == 0 || hasVariables(w) {
			continue
		}
		at, word := spanOf(st, i), syntax.Quote(prefix)
		switch name := l.expects(st, i); {
		case name == signature.Key && l.Flags != nil && l.Flags.Lookup("prefix") != nil:
			if !command.Given(l.Flags, "prefix") {
				word += " -prefix"
			}
		case name != signature.Prefix:
			continue
		case l.Command.Writes || l.Command.Overwrites: // a second line could fail, because the user or the file exists
			l.Env.Note("* is an ordinary character here, not a wildcard. Write each prefix without the *.")
			return
		}
		l.Env.Note("* is an ordinary character here, not a wildcard. For all keys with this prefix, write%s",
			l.suggest(st.Text[:at.from]+word+st.Text[at.to:]))
	}
}
