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

// This file translates the commands and forms of the release with protocol 1.

// rewriteOld returns a statement in today's syntax: `5 put a 1` is `repeat 5 put a 1`.
func rewriteOld(st syntax.Statement) syntax.Statement {
	first := st.Words[0]
	if _, err := command.Uint[uint64](first.Text); err == nil && !first.Literal && len(st.Words) > 1 {
		return replaceStart(st, 0, "repeat ")
	}
	return st
}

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
		s.formatCommand(),
		&command.Command{Name: "repeat", Args: "N COMMAND…", Hidden: true, Help: "Run a command several times.", Translate: s.repeat},
		&command.Command{Name: "unset", Args: "NAME", Hidden: true, Help: "Remove a variable.", Run: s.unset,
			InTransaction: command.BesideTransaction})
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
func oldHelp(f *flag.FlagSet) func(*command.Call) error {
	return func(c *command.Call) error {
		if len(c.Args) == 1 && strings.HasPrefix(c.Args[0], "@") {
			c.Args = nil
		}
		return joinLongWord(f)(c)
	}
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
		st, reader := s.cutReader(args[1])
		all := s.repeated(n, st, given)
		if reader == "" {
			return all(ctx, env, nil)
		}
		return nil, s.run(ctx, env, &call{Command: new(command.Command), run: all, reader: reader}, nil)
	}
	return func(c *command.Call) error {
		c.Run = run
		return nil
	}
}

// cutReader parses the command that is repeated, without its `|` or `>`, which takes all the answers and not each.
func (s *Session) cutReader(text string) (st syntax.Statement, reader string) {
	statements, _ := syntax.Parse(text) // it is the end of a statement
	st = statements[0]
	found, _, _ := s.table.Find(syntax.Texts(st.Words))
	i := slices.IndexFunc(st.Words, func(w syntax.Word) bool { return w.Operator })
	if i <= 0 || found == nil || !found.Redirects() {
		return st, ""
	}
	statements, _ = syntax.Parse(st.Text[:st.Words[i].At])
	return statements[0], st.Text[st.Words[i].At:]
}

// repeated returns what runs a statement n times. given is the format of its answers, "" for that of the session.
func (s *Session) repeated(n uint64, st syntax.Statement, given print.Format) command.Run {
	return func(ctx context.Context, env *command.Env, _ []string) (any, error) {
		format := cmp.Or(given, s.Out.Format)
		if format == print.Table && !env.Screen {
			format = print.Plain
		}
		return print.Stream(func(w io.Writer) error {
			for range n {
				once := *env
				_, err := s.execute(&once, st, nil, func(c *call) error {
					return s.run(ctx, &once, c, func(answer any) error {
						return c.print(print.Printer{Out: w, Format: cmp.Or(c.format, format), Hex: s.Out.Hex}, answer)
					})
				})
				if err != nil || ctx.Err() != nil {
					return cmp.Or(err, ctx.Err())
				}
			}
			return nil
		}), nil
	}
}

// formatCommand sets the format of the following answers, or shows it.
func (s *Session) formatCommand() *command.Command {
	return &command.Command{Name: "format", Args: "[FORMAT]", Hidden: true, Help: "Set the format of the following answers.", New: func(f *flag.FlagSet) command.Run {
		hex := f.Bool("hex", false, command.Hidden)
		return func(_ context.Context, _ *command.Env, args []string) (any, error) {
			if len(args) == 0 && !*hex {
				return chosenFormat{s.Out.Format, s.Out.Hex}, nil
			}
			if len(args) > 0 {
				var format print.Format
				parser := new(flag.FlagSet)
				command.OneOf(parser, &format, "o", print.AllFormats(), "")
				if err := parser.Set("o", args[0]); err != nil {
					return nil, command.Misuse("%q is %v", args[0], err)
				}
				s.Out.Format, s.Err.Format = format, format
				s.formatted.Store(true)
			}
			s.Out.Hex = *hex
			return nil, nil
		}
	}}
}

// chosenFormat is the answer of `format`.
type chosenFormat struct {
	Format print.Format `json:"format"`
	Hex    bool         `json:"hex"`
}

// Draw implements print.Drawer.
func (c chosenFormat) Draw(int) string {
	if c.Hex {
		return string(c.Format) + " -hex"
	}
	return string(c.Format)
}
