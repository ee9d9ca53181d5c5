package script

import (
	"cmp"
	"context"
	"flag"
	"io"
	"slices"
	"strings"

	"kv/repl/command"
	"kv/repl/print"
	"kv/repl/syntax"
)

// This file translates the commands and forms of release e01555d.

// withOldCommands adds the old commands and flags to the commands of this package.
func (s *Session) withOldCommands(all []*command.Command) []*command.Command {
	for _, c := range all {
		switch c.Name {
		case "source":
			c.Translate = s.oldSource
		case "help":
			c.Translate = oldHelp
		}
	}
	for _, name := range []string{"ghost", "hints", "pager", "timing"} {
		all = append(all, &command.Command{Name: name, Args: "[on|off]", Hidden: true, Help: "Do nothing.", Run: ignore})
	}
	return append(all,
		&command.Command{Name: "repeat", Args: "N COMMAND…", Hidden: true, Help: "Run a command several times.", Translate: s.repeat},
		&command.Command{Name: "unset", Args: "NAME", Hidden: true, Help: "Remove a variable.", Run: s.unset})
}

func ignore(_ context.Context, env *command.Env, _ []string) (any, error) {
	if env.Person() {
		env.Note("This setting has no effect.")
	}
	return nil, nil
}

func (s *Session) unset(_ context.Context, _ *command.Env, args []string) (any, error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	delete(s.variables, args[0])
	return nil, nil
}

// oldSource defines -k, which keeps going after a command of the file has failed.
func (s *Session) oldSource(f *flag.FlagSet) func(*command.Call) error {
	keepGoing := f.Bool("k", false, command.Hidden)
	return func(c *command.Call) error {
		if *keepGoing {
			going := *s
			going.KeepGoing, c.Run = true, going.source
		}
		return nil
	}
}

// oldHelp answers `help @GROUP` with all groups.
func oldHelp(*flag.FlagSet) func(*command.Call) error {
	return func(c *command.Call) error {
		if len(c.Args) == 1 && strings.HasPrefix(c.Args[0], "@") {
			c.Args = nil
		}
		return nil
	}
}

// parseOld is parse for a statement that may be `5 put a 1` or `commit`.
func (s *Session) parseOld(env *command.Env, st syntax.Statement) (*call, error) {
	first := st.Words[0]
	if _, err := command.Uint[uint64](first.Text); err == nil && !first.Literal && len(st.Words) > 1 {
		st = replaceStart(st, 0, "repeat ")
	}
	if b := s.block.Load(); b != nil && first.Keyword("commit") {
		return s.parseCommit(env, st, b)
	}
	c, err := s.parse(env, st)
	if err == nil && c.Name == "repeat" { // `|` and `>` take all its answers, not each of them
		inner := replaceStart(st, len(st.Text)-len(c.args[1]), "")
		found, _, _ := s.table.Find(syntax.Texts(inner.Words))
		if i := slices.IndexFunc(inner.Words, func(w syntax.Word) bool { return w.Operator }); i > 0 && found != nil && found.Redirects() {
			c.args[1], c.reader = inner.Text[:inner.Words[i].At], inner.Text[inner.Words[i].At:]
		}
	}
	return c, err
}

// repeat runs a command N times, or until it fails. Its answer is theirs, one after the other.
func (s *Session) repeat(f *flag.FlagSet) func(*command.Call) error {
	var given print.Format
	command.Reword(f, "o", func(format string) (string, error) {
		given = print.Format(format)
		return format, nil
	})
	run := func(ctx context.Context, env *command.Env, args []string) (any, error) {
		n, err := command.Uint[uint64](args[0])
		if err != nil || n == 0 {
			return nil, command.Misuse("N is %q, but must be a whole number from 1", args[0])
		}
		format := cmp.Or(given, s.Out.Format)
		if format == print.Table && !env.Screen {
			format = print.Plain
		}
		statements, _ := syntax.Parse(args[1]) // it is the end of a statement
		return print.Stream(func(w io.Writer) error {
			for ; n > 0 && err == nil; n-- {
				var c *call
				once := *env
				if c, err = s.parseOld(&once, statements[0]); err == nil {
					err = cmp.Or(s.run(ctx, &once, c, func(answer any) error {
						return c.print(print.Printer{Out: w, Format: cmp.Or(c.format, format), Hex: s.Out.Hex}, answer)
					}), ctx.Err())
				}
			}
			return err
		}), nil
	}
	return func(c *command.Call) error {
		c.Run = run
		return nil
	}
}

// oldSubject returns the text that `expect $a > $b` compares: a variable or a quoted word in the place of the command.
func (s *Session) oldSubject(e *expectation) (text string, ok bool, err error) {
	statements, _ := syntax.Parse(e.command) // it is a part of a statement
	words := statements[0].Words
	if _, _, unknown := s.table.Find([]string{words[0].Text}); unknown == nil || len(words) > 1 || !words[0].Literal || comparisons[e.operator] == nil {
		return "", false, nil
	}
	text, err = words[0].Expand(s.Value)
	return text, true, err
}
