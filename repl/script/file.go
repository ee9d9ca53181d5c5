package script

import (
	"bufio"
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"path/filepath"
	"strings"
	"sync/atomic"
	"time"

	"github.com/fatih/color"

	"kv/internal/textfile"
	"kv/internal/words"
	"kv/repl/advice"
	"kv/repl/print"
	"kv/repl/syntax"
)

// script is a script that runs; nil is the prompt.
type script struct {
	name  string       // "" for standard input
	args  []string     // $1, $2 …
	outer *script      // the one that sources it
	line  atomic.Int64 // the one that runs

	origins map[int]origin // of the arguments, by their numbers
}

func (sc *script) arguments() []string {
	if sc == nil {
		return nil
	}
	return sc.args
}

// place is the beginning of a message about a line, or about the script if that is 0.
func (sc *script) place(line int) string {
	switch {
	case sc == nil || sc.name == "" && line == 0:
		return ""
	case line == 0:
		return sc.name + ": "
	case sc.name == "":
		return fmt.Sprintf("line %d: ", line)
	default:
		return fmt.Sprintf("%s:%d: ", sc.name, line)
	}
}

// runs reports whether a file is this script or one that sources it.
func (sc *script) runs(name string) bool {
	return sc != nil && (sc.name == name || sc.outer.runs(name))
}

// Play runs a script while it is read, so that it may come from a pipe. name is its file, "" for none;
// args are its $1, $2 and so on. It returns the exit code of the first command that failed, which also ends
// the script unless KeepGoing is set.
func (s *Session) Play(ctx context.Context, r io.Reader, name string, args []string) int {
	code, _ := s.play(ctx, r, &script{name: name, args: args, outer: s.script})
	return s.endScript(code)
}

// play also reports whether the session shall end.
func (s *Session) play(ctx context.Context, r io.Reader, of *script) (first int, exit bool) {
	s = s.inner(of)
	lines := bufio.NewScanner(textfile.Interruptible{Context: ctx, Reader: textfile.NewReader(r)})
	lines.Buffer(nil, syntax.MaxBytes)
	var lexer syntax.Lexer
	for number := 1; lexer.Err() == nil && ctx.Err() == nil && lines.Scan() && lines.Err() == nil; number++ {
		line := lines.Text()
		of.line.Store(int64(number))
		if hidesLine(line) && !lexer.Open() {
			const text = "a carriage return does not end this line; save the script with one kind of line end"
			return cmp.Or(first, s.conclude(&syntax.Error{Text: text}, number, "")), false
		}
		if s.Echo && of.outer == nil {
			s.echo(line)
		}
		statements := lexer.Feed(line + "\n")
		if len(statements) == 0 { // as in each of the millions of lines that an open quote may take
			continue
		}
		code, exit := s.runAll(ctx, statements, advice.Origin{Source: line})
		first = cmp.Or(first, code)
		if exit || code != print.ExitOK && !s.KeepGoing {
			return first, exit
		}
	}
	if ctx.Err() != nil {
		return cmp.Or(first, print.ExitFailed), false
	}
	lexer.Finish()
	err := cmp.Or(lexer.Err(), lines.Err())
	switch {
	case errors.Is(err, bufio.ErrTooLong):
		err = &syntax.Error{Text: "a line is longer than 8 MiB"}
	case errors.Is(err, textfile.ErrNotText):
		err = &syntax.Error{Text: err.Error()}
	}
	if err != nil {
		first = cmp.Or(first, s.conclude(err, 0, ""))
	}
	return first, false
}

// hidesLine reports whether a carriage return stands in a comment or between words. An editor shows two lines then.
func hidesLine(line string) bool {
	before, _, found := strings.Cut(strings.TrimSpace(line), "\r")
	return found && (strings.HasPrefix(before, "#") || !strings.ContainsAny(before, `'"`))
}

// echo shows a line of a script before it runs: comments as prose, commands as if typed.
func (s *Session) echo(line string) {
	text, out := strings.TrimSpace(line), *s.Out
	switch {
	case strings.HasPrefix(text, "#!"):
		return
	case strings.HasPrefix(text, "#"):
		text = print.Dim(text)
	case text != "":
		text = color.New(color.Bold).Sprint("> " + text)
		out.Size = nil // a command stays whole
	}
	_ = out.Line(text) // the next answer meets the same error
}

// Verdict prints how many expectations were met since the session began, after a script that ended with an
// exit code. It prints nothing if there were none.
func (s *Session) Verdict(name string, code int, took time.Duration) {
	s.mu.Lock()
	defer s.mu.Unlock()
	met := words.Count(s.met, "expectation")
	switch {
	case code != print.ExitOK:
		_ = s.Err.Line(fmt.Sprintf("%s  %s: exit code %d after %s and %s", color.RedString("FAIL"), filepath.Base(name), code, met, print.Duration(took)))
	case s.met > 0:
		_ = s.Err.Line(fmt.Sprintf("%s  %s: %s met in %s", color.GreenString("PASS"), filepath.Base(name), met, print.Duration(took)))
	}
}
