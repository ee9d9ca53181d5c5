package keys

import (
	"bytes"
	"context"
	"encoding/base64"
	"errors"
	"flag"
	"fmt"
	"io/fs"
	"regexp"
	"runtime"
	"slices"
	"strings"

	"kv/repl/command"
	"kv/repl/job"
	"kv/repl/print"
	"kv/repl/syntax"
)

// The exit codes of sh for a program that cannot be executed or found.
const exitNotExecutable, exitNotFound = 126, 127

// program is the value of -run. At most one of line and args is set.
type program struct {
	line   string     // for sh
	args   []string   // the words after --
	series job.Series // of runForEach or runForStates
}

func programFlag(f *flag.FlagSet, help string) *program {
	p := new(program)
	f.Var(p, "run", help)
	return p
}

// Set implements flag.Value.
func (p *program) Set(line string) error {
	if strings.TrimSpace(line) == "" {
		return errors.New("the command is empty")
	}
	p.line = line
	return nil
}

// String implements flag.Value.
func (p *program) String() string { return p.line }

func (p *program) given() bool { return p.line != "" || p.args != nil }

// programAfterDashes is the translation of `NAME -- PROGRAM ARGUMENT…`, for a command with one argument and a
// programFlag. A -- before NAME only ends the flags. It refuses a missing program, as from
// `lock nightly -- $UNSET`, which would hold the lock for ever.
func programAfterDashes(f *flag.FlagSet) func(*command.Call) error {
	p := f.Lookup("run").Value.(*program)
	return func(c *command.Call) error {
		endsWithDashes := len(c.Args) == 1 && c.Args[0] != "--" && c.Words[len(c.Words)-1] == "--"
		if endsWithDashes && !command.Given(f, "run") {
			return command.Misuse("the command after -- is empty")
		}
		if len(c.Args) < 2 {
			return nil
		}
		words := c.Args[1:]
		dashes := len(c.Words) - len(words) - 1
		switch {
		case len(words) == 1 && strings.HasPrefix(words[0], "@"): // a member, as in `watch a -- @n1`
			return nil
		case c.Words[dashes] == "--" && slices.Equal(c.Words[dashes+1:], words):
		case words[0] == "--" && len(words) > 1: // the second one, as in `lock -- -name -- true`
			words = words[1:]
		default:
			return nil
		}
		if p.line != "" {
			return command.Misuse("give -run or a program after --, not both")
		}
		p.args, c.Args = slices.Clone(words), c.Args[:1]
		return nil
	}
}

// check refuses a program where none can run, before the command waits for anything.
func (p *program) check(env *command.Env) error {
	if !p.given() {
		return nil
	}
	if _, err := env.Host.Shell(p.line); err != nil {
		return err
	}
	if runtime.GOOS == "windows" {
		return errors.New("on Windows, lock and watch cannot run a program; leave it out, or run kv in WSL")
	}
	return nil
}

// run runs the program with the other settings of how. If it cannot start, the error has the exit code of sh.
func (p *program) run(ctx context.Context, env *command.Env, how command.Program) (code int, err error) {
	how.Line, how.Args = p.line, p.args
	code, err = env.Program(ctx, how)
	failed, isOfPath := errors.AsType[*fs.PathError](err)
	if p.args == nil || !isOfPath {
		return code, err
	}
	code = exitNotExecutable
	if errors.Is(failed, fs.ErrNotExist) {
		code = exitNotFound
	}
	text := fmt.Sprintf("cannot run %s: %v", syntax.Quote(p.args[0]), failed.Err)
	return 0, &print.ScriptError{ExitCode: code, Text: text}
}

// runForEach runs the program for one change after the other, until it fails or ctx ends. It asks for a change only
// when the program has ended, so those that are still to come wait in the history of the cluster.
func (p *program) runForEach(ctx context.Context, env *command.Env, events print.Live[event]) error {
	defer p.series.Close()
	for e, err := range events {
		switch {
		case ctx.Err() != nil: // Ctrl-C is how a watch ends
			return nil
		case err != nil:
			return err
		case e.Key == nil: // a notice of -progress
			continue
		}
		code, err := p.runFor(ctx, env, e)
		if failed, ok := errors.AsType[*print.ScriptError](err); ok {
			failed.Text += fmt.Sprintf("; to continue with this change, add -from-rev %d", e.Revision)
			return failed
		}
		if err != nil {
			return fmt.Errorf("%v; to continue with this change, add -from-rev %d", err, e.Revision)
		}
		if code != 0 {
			return &print.ScriptError{ExitCode: code, Text: fmt.Sprintf(
				"the program ended with exit code %d for the %s of %s; to continue with that change, add -from-rev %d",
				code, e.Type.Word, brief(syntax.Quote(string(e.Key)), longValue), e.Revision)}
		}
	}
	return nil
}

// runFor runs the program for one change. It refuses if the program names a variable that cannot be set, because the
// program would take that variable for empty.
func (p *program) runFor(ctx context.Context, env *command.Env, e event) (code int, err error) {
	how := command.Program{In: bytes.NewReader(e.Value), Series: &p.series}
	for _, v := range e.variables() {
		switch {
		case v.value == nil:
			how.Variables = append(how.Variables, v.name)
		case v.fits():
			how.Variables = append(how.Variables, v.name+"="+string(v.value))
		case p.names(v.name):
			const format = "the program was not run for %s, because $%s cannot hold more than 32 KiB or a NUL byte; %s"
			return 0, fmt.Errorf(format, brief(syntax.Quote(string(e.Key)), longValue), v.name, v.instead)
		default:
			how.Variables = append(how.Variables, v.name)
		}
	}
	return p.run(ctx, env, how)
}

// names reports whether the line or an argument has the name of a variable as a word.
func (p *program) names(variable string) bool {
	return regexp.MustCompile(`\b` + variable + `\b`).MatchString(p.line + " " + strings.Join(p.args, " "))
}

// variable is a part of a change that a program gets in its environment.
type variable struct {
	name    string
	value   []byte // nil leaves it unset
	instead string // how a program gets a value that does not fit
}

// maxVariable is the size of the largest key or value in a variable. Linux takes 128 KiB for each, and other systems
// 256 KiB for all.
const maxVariable = 32 << 10

// fits reports whether an environment can hold the whole value.
func (v variable) fits() bool { return len(v.value) <= maxVariable && bytes.IndexByte(v.value, 0) < 0 }

// variables describes a change to a program.
func (e event) variables() []variable {
	var previous print.Bytes
	if e.Previous != nil {
		previous = e.Previous.Value
	}
	return []variable{
		{"KV_WATCH_TYPE", []byte(e.Type.Word), ""},
		{"KV_WATCH_REV", fmt.Append(nil, e.Revision), ""},
		{"KV_WATCH_KEY", e.Key, "use $KV_WATCH_KEY_BASE64"},
		{"KV_WATCH_KEY_BASE64", base64.StdEncoding.AppendEncode(nil, e.Key), "read the output of `watch -o json`"},
		{"KV_WATCH_VALUE", e.Value, "read the value from standard input"},
		{"KV_WATCH_PREV", previous, "read the previous value with `get KEY -rev REV`"},
	}
}
