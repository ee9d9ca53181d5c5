// Package advice tells the author of a line what it does differently from what they may expect, and shows the line
// that works. It knows no command by name: it goes by signatures, flags and the fields of command.Command.
package advice

import (
	"context"
	"flag"
	"slices"

	"kv/repl/command"
	"kv/repl/print"
	"kv/repl/syntax"
)

// Line is a statement, what the shell has made of it, and where it comes from.
type Line struct {
	syntax.Statement
	// Origin is nil for a line that another command runs, such as the `get a` in `expect get a == 1`.
	// Such a line gets no warnings and no corrected line, because the shell gives those for the whole line.
	*Origin

	// Command, Args and Flags are what could be parsed. Each may be nil.
	Command *command.Command
	Args    []string
	Flags   *flag.FlagSet

	Table command.Table
	// Common defines the flags that all commands take.
	Common func(*flag.FlagSet)
	Env    *command.Env
	// Err prints warnings.
	Err *print.Printer
	// Interactive: a person has typed the line at the prompt or on the page. Single: the line is the arguments of kv.
	Interactive, Single bool
	// NoNode is that of the session's script.Connection.
	NoNode func() string

	shared []string // the flags that Check has taken out of a single command
}

// Origin is the text around a statement.
type Origin struct {
	// Before is the statement before this one, or has no words.
	Before syntax.Statement
	// Source is the text that both statements come from, or its last line.
	Source string
	// Unquoted is Source as it was typed, if the shell has put JSON in quotes; otherwise "".
	Unquoted string
}

// Check is called before a line runs, with the error of parsing it. It returns nil if the line may run. It refuses
// words that would lose characters (quoting.go), and a valid line that is probably a mistake (mistaken.go, stars.go).
// On other valid lines it may print a remark. A nil Line gives no advice.
func (l *Line) Check(ctx context.Context, unparsed error) error {
	if l == nil {
		return unparsed
	}
	if l.Origin != nil {
		l.warnOfVariables()
	}
	if l.Single && l.Origin != nil { // all further advice keeps the cluster, because it never sees these flags
		var own []string
		l.shared, own = l.splitShared(syntax.Texts(l.Words))
		rest, _ := syntax.Parse(command.PasteLine("", nil, own)) // quoted words are one statement
		l.Statement, l.Origin = rest[0], &Origin{Source: rest[0].Text}
		l.Env.LineStart = command.KVLine(l.shared...) + " "
	}
	err := l.checkLoss(unparsed)
	if err == nil {
		err = l.checkOverwrite()
	}
	if err == nil {
		err = l.checkStars(ctx)
	}
	if l.Single && l.Origin != nil {
		err = l.doubtArguments(err)
	}
	if err == nil && l.Origin != nil {
		l.remark()
	}
	l.explainShellFlag(unparsed)
	return err
}

// AddTo adds advice to the error of Check or of the command, which may be nil:
//
//   - the line that works instead (instead.go, shell.go),
//   - why the cluster has no leader (leaderless.go), or how to start a node if none runs (nonode.go),
//   - that other members may still answer, if the shell knows only one address (shell.go).
func (l *Line) AddTo(err error) error {
	if l == nil {
		return err
	}
	if l.Origin != nil {
		l.addInstead(err)
	}
	return l.adviseOtherMember(l.adviseStart(l.adviseLeaderless(err)))
}

// say prints a remark at once. A note would come only when the command ends, which a watch never does.
func (l *Line) say(text string) {
	_ = l.Err.Line(print.Visible(text)) // there is nowhere else to report it
}

// mostWords is how many words of a statement are looked at.
const mostWords = 32

// expects returns the name of the argument that a word of a statement stands for, such as KEY; "" if that is not known.
func (l *Line) expects(st syntax.Statement, i int) string {
	if i > mostWords {
		return ""
	}
	return l.Table.Expects(syntax.Texts(st.Words[:i]), l.Common)
}

// suggest returns a line as the end of a message: for the shell, or for the command line if it came from there.
func (l *Line) suggest(line string) string {
	statements, err := syntax.Parse(line)
	if !l.Single || err != nil || len(statements) != 1 {
		return suggestion(line)
	}
	shared, own := l.splitShared(syntax.Texts(statements[0].Words))
	if l.shared != nil { // they include any that line has
		shared = l.shared
	}
	if slices.Contains(own, "--") { // a flag after it would be an argument
		return "\n  " + command.KVLine(slices.Concat(shared, own)...)
	}
	return "\n  " + command.KVLine(slices.Concat(own, shared)...)
}

// splitShared divides words into the flags that all commands take, such as -addr, and the others. A flag between the
// words of a program is that program's own, as in `lock job kubectl --context b get pods`.
func (l *Line) splitShared(words []string) (shared, own []string) {
	f := new(flag.FlagSet)
	l.Common(f)
	from, to := l.findProgram(words)
	shared, own = command.SplitFlags(f, words[:from])
	sharedAfter, ownAfter := command.SplitFlags(f, words[to:])
	shared, own = append(shared, sharedAfter...), slices.Concat(own, words[from:to], ownAfter)
	if l.Flags == nil || l.Flags.Lookup("format") == nil {
		return shared, own
	}
	// For import and export, -format is a flag of their own, and not another name of -o.
	only := new(flag.FlagSet)
	only.String("format", "", "")
	format, shared := command.SplitFlags(only, shared)
	return shared, slices.Insert(own, slices.Index(append(own, "--"), "--"), format...)
}

// findProgram returns the range of the words that are meant for -run, without the flags of kv at their end. The range
// is empty if there are none.
func (l *Line) findProgram(words []string) (from, to int) {
	if l.Flags == nil || l.Flags.Lookup("run") == nil || slices.Contains(words, "--") {
		return 0, 0
	}
	for ; from < min(len(words), mostWords); from++ {
		name := l.Table.Expects(words[:from], l.Common)
		if name == "PROGRAM" || (name == "" && !flagWord.MatchString(words[from])) {
			break
		}
	}
	for to = from; to < len(words); to++ {
		if _, others := command.SplitFlags(l.Flags, words[to:]); len(others) == 0 {
			break
		}
	}
	return from, to
}
