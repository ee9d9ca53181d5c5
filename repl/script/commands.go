package script

import (
	"context"
	"flag"
	"fmt"
	"io"
	"path/filepath"
	"strings"
	"time"

	"github.com/fatih/color"

	"kv/internal/wait"
	"kv/repl/command"
	"kv/repl/print"
	"kv/repl/syntax"
	"kv/repl/waiting"
)

// commands returns the commands that are about other commands.
func (s *Session) commands() []*command.Command {
	return []*command.Command{
		{
			Name: "set", Args: "[NAME] [VALUE|=COMMAND…]", Help: "Set a variable, or list the variables.",
			More: "`set n 5` stores text, `set n = list -count` the output of a command. $n or ${n} stands for\n" +
				"the value, also in double quotes. $? is the exit code of the last command.",
			Example: "set who = leader; kill $who", Run: s.set, Remark: notAKey,
			InTransaction: command.BesideTransaction,
		},
		{
			Name: "expect", Args: "COMMAND…", Help: "Fail unless a command answers as expected.",
			More: "The expectation follows the command: == != < <= > >= contains or matches (a regular\n" +
				"expression) with a word, succeeds, fails, or fails with NAME, such as not-found. `within 5s`\n" +
				"at the end retries until the expectation holds. Only unquoted words count as operators.\n" +
				"With @all after the expectation, each member's own state must meet it; with @MEMBER, that of one.",
			Example: "expect get color == red within 5s", Run: s.runExpect,
			InTransaction: command.BesideTransaction,
		},
		{
			Name: "every", Args: "TIME COMMAND…", Help: "Repeat a command until Ctrl-C.",
			Example: "every 1s members", MoreExamples: []string{"every -n 3 1s leader"}, New: s.every,
		},
		{
			Name: "source", Args: "FILE [ARGUMENT…]", Help: "Run the commands of a file.",
			More:    "The file sees the arguments as $1, $2 and so on. A relative name is relative to the file that sources it.",
			Example: "source setup.kv n1", Run: s.source, RunsScript: true,
			InTransaction: command.BesideTransaction,
		},
		{
			Name: "echo", Args: "[TEXT…]", Help: "Print words.", Example: `echo "$who was the leader"`,
			Offline: always, InTransaction: command.BesideTransaction,
			Run: func(_ context.Context, _ *command.Env, args []string) (any, error) {
				return strings.Join(args, " "), nil
			},
		},
		{
			Name: "help", Aliases: []string{"?"}, Args: "[COMMAND [NAME]]", Help: "List the commands, or explain one.", Paged: true,
			More: "On a terminal, `help` shows what fits on a screen, chosen for this cluster. `help GROUP` lists the\n" +
				"commands of a group, such as keys or cluster, and `help all` those of all groups. `help WORD` explains\n" +
				"a word of Raft, such as term, quorum or nextIndex; `help words` lists them. `help PROGRAM`\n" +
				"explains a program of kv, such as node, init or recover.",
			Example: "help put", Run: s.help, Words: s.subjects, Translate: joinLongWord,
			Offline: always, InTransaction: command.BesideTransaction,
		},
		{
			Name: "clear", Help: "Clear the screen.", InTransaction: command.BesideTransaction,
			Run: func(_ context.Context, env *command.Env, _ []string) (any, error) {
				if !s.Out.Terminal || env.Host == nil { // a page shows only the latest answer
					return nil, nil
				}
				_, err := io.WriteString(s.Out.Out, "\x1b[H\x1b[2J")
				return nil, err
			},
		},
		{
			Name: "exit", Aliases: []string{"quit"}, Help: "Leave the shell; Ctrl-D does, too.",
			InTransaction: command.BesideTransaction,
			Run: func(context.Context, *command.Env, []string) (any, error) {
				return nil, &print.ScriptError{Exit: true}
			},
		},
	}
}

func always(*flag.FlagSet) bool { return true }

// notAKey is the Remark of `set`, which stores a key in Redis.
func notAKey(env *command.Env, args []string, _ *command.Command) (text, instead string) {
	if len(args) != 2 || strings.HasPrefix(args[1], "=") {
		return "", ""
	}
	const format = "This sets the variable $%s of the shell, not a key. To store a key, write `%s%s`."
	var value []string
	if st, err := single(args[1]); err == nil {
		value = syntax.Texts(st.Words)
	}
	return fmt.Sprintf(format, args[0], env.LineStart, command.PutLike(value)), ""
}

// variable is a variable in the list of `set`.
type variable struct {
	Name  string      `json:"name"`
	Value print.Bytes `json:"value"`
}

func (s *Session) set(ctx context.Context, _ *command.Env, args []string) (any, error) {
	switch len(args) {
	case 0:
		all := []variable{}
		for _, name := range s.Variables() {
			value, _ := s.Value(name)
			all = append(all, variable{name, print.Bytes(value)})
		}
		return all, nil
	case 1:
		if !syntax.Name(args[0]) {
			return nil, s.Set(args[0], "") // says so
		}
		return s.Value(args[0])
	}
	if s.Single { // notAKey has named `put`, which a usage error would repeat
		const text = "nothing was stored: a variable lasts only in the shell or in a script, and put stores a key"
		return nil, &print.ScriptError{ExitCode: print.ExitUsage, Text: text}
	}
	text, isCommand := strings.CutPrefix(args[1], "=")
	if !isCommand {
		text = "echo -- " + text
	}
	value, err := s.plain(ctx, text)
	if err != nil {
		return nil, err
	}
	return nil, s.Assign(args[0], Variable{value, s.originOfSet(args[1], value)})
}

func (s *Session) runExpect(ctx context.Context, env *command.Env, args []string) (any, error) {
	e, err := readExpectation(args[0])
	if err == nil {
		err = s.checkJoined(env, e)
	}
	if err != nil {
		return nil, err
	}
	if e.Within > 0 {
		defer waiting.For(ctx, "until the expectation is met")()
	}
	if err := s.await(ctx, env, &e); err != nil {
		return nil, err
	}
	s.addMet()
	if env.Screen {
		return asExpected{}, nil
	}
	return nil, nil
}

// asExpected tells a person that an expectation was met.
type asExpected struct{}

// Text implements print.Texter.
func (asExpected) Text() string { return color.GreenString("as expected") }

func (s *Session) every(f *flag.FlagSet) command.Run {
	n := f.Int("n", 0, "stop after `N` times")
	return func(ctx context.Context, _ *command.Env, args []string) (any, error) {
		if *n < 1 && command.Given(f, "n") {
			return nil, command.Misuse("-n must be at least 1")
		}
		pause, err := command.Seconds(args[0])
		if err != nil {
			return nil, command.Misuse("%q: %v", args[0], err)
		}
		return print.Frames(func(yield func(any, error) bool) {
			for i := 1; ; i++ {
				answer, err := s.Ask(ctx, args[1])
				last := i == *n || ctx.Err() != nil || print.HasName(err, "usage")
				if err != nil && !last { // it may work the next time
					answer, err = "error: "+print.Describe(err).Error, nil
				}
				if !yield(answer, err) || last {
					return
				}
				if !wait.Sleep(ctx, max(pause, time.Microsecond)) { // in a browser tab, time passes only during a wait
					return
				}
			}
		}), nil
	}
}

func (s *Session) source(ctx context.Context, env *command.Env, args []string) (any, error) {
	name := args[0]
	if s.script != nil && !filepath.IsAbs(name) {
		name = filepath.Join(filepath.Dir(s.script.name), name)
	}
	if s.script.runs(name) {
		return nil, fmt.Errorf("%q sources itself", name)
	}
	file, err := env.Host.Open(name)
	if err != nil {
		return nil, err
	}
	defer file.Close()
	sourced := &script{name: name, args: args[1:], outer: s.script, origins: s.originsOf(ctx, args[1:])}
	if code, exit := s.play(ctx, file, sourced); exit || code != print.ExitOK {
		return nil, &print.ScriptError{ExitCode: code, Exit: exit}
	}
	return nil, nil
}
