package script

import (
	"cmp"
	"context"
	"errors"
	"time"

	"kv/repl/advice"
	"kv/repl/command"
	"kv/repl/print"
	"kv/repl/session"
	"kv/repl/syntax"
	"kv/repl/waiting"
)

// do runs a command and prints its answer, its notes and its error. It returns the exit code, and whether the session
// shall end. alone says that the command is the only one of its line.
func (s *Session) do(ctx context.Context, st syntax.Statement, from *advice.Origin, alone bool) (code int, exit bool) {
	defer waiting.Hold(ctx)() // of a command that runs this one
	out := s.newOutput(ctx)
	result := session.Result{Began: time.Now()}
	env := *s.Env
	env.Client = s.Connection().Client
	env.Output, env.Person = out, questioned{env.Person, out, &result}
	env.Screen = s.Out.Format == print.Table

	observed := &session.Command{Env: &env, Text: st.Text, Refused: true}
	c, err := s.execute(ctx, &env, st, from, func(c *call) error {
		observed.Parsed, observed.Refused, c.out = c.parsed, false, out
		ctx := session.AllowBackground(ctx, alone && s.canRunInBackground(c))
		return s.attend(ctx, observed, c, func() time.Duration { return time.Since(result.Began) })
	})
	if observed.Refused {
		observed.Parsed = c.parsed
		observed.Begin(ctx, s.Observers)
	}
	s.spoilBlock(err)
	for _, note := range out.notes {
		_ = s.Err.Line(print.Visible(note)) // there is nowhere else to report it
	}
	result.Answer, result.Err = c.answer, err
	defer observed.End(result) // what the observers print follows the error
	if stopped := new(command.ScriptError); errors.As(err, &stopped) && stopped.Exit {
		return stopped.ExitCode, true
	}
	return s.conclude(err, st.Line, c.format), false
}

// attend runs a call and prints its answer. Meanwhile it shows the call's progress, or what it is waiting for. took
// returns the time that the call has taken.
func (s *Session) attend(ctx context.Context, observed *session.Command, c *call, took func() time.Duration) error {
	env := observed.Env
	remarks := *s.Err
	remarks.Format = cmp.Or(c.format, remarks.Format)
	c.out.progress = remarks.Progress()
	ctx, line := waiting.Begin(ctx, new(*env), s.waitingScreen(), waitingStyle(env, remarks.Format))
	defer line.End()
	c.out.ctx = ctx
	ctx = context.WithValue(ctx, outputKey{}, c.out)
	observed.JSON = remarks.Format == print.JSON || remarks.Format == print.JSONLines
	ctx = observed.Begin(ctx, s.Observers)

	err := s.runPaged(ctx, env, c, func(p print.Printer, answer any) error {
		p.Format = cmp.Or(c.format, p.Format)
		if goesOn, ok := answer.(session.BackgroundAnswer); ok {
			return session.WatchesIn(env).Start(env, goesOn, p)
		}
		if s.Env.Interactive() || p.Format != print.Table {
			return p.Value(answer, took())
		}
		return p.Value(answer, 0)
	})
	if observed.JSON {
		return err
	}
	return line.Explain(ctx, err)
}

// waitingScreen returns where a person sees what their command is waiting for, or nil if no person does. In a pipeline
// another program may have the terminal. The programs of kv that have no Global flags, such as `kv node`, draw on the
// terminal themselves.
func (s *Session) waitingScreen() *print.Printer {
	switch {
	case s.Env.IsGuest() && s.Env.Interactive():
		return s.Out
	case s.Env.Interactive() && s.Err.Terminal, s.Single && s.Global != nil && s.Err.Terminal && s.Out.Terminal:
		return s.Err
	}
	return nil
}

// waitingStyle says how the waiting line of a command appears on its waitingScreen. A script may run on a terminal,
// too, and shares it with other programs.
func waitingStyle(env *command.Env, format print.Format) waiting.Style {
	switch {
	case env.Interactive(), env.Typed() && format == print.Table:
		return waiting.Redrawn
	case onWindows && format == print.Table: // Windows cannot tell who has typed a command
		return waiting.Once
	}
	return waiting.Hidden
}

// canRunInBackground reports whether a person has typed a call at the prompt, and its answer goes to the terminal.
func (s *Session) canRunInBackground(c *call) bool {
	isTyped := s.Env.AtPrompt() && !s.prompted && s.script == nil
	return isTyped && s.Out.Terminal && c.reader == "" && session.WatchesIn(s.Env).HasPrompt()
}

// execute parses a statement, and hands the call to run in the step of advice. from is nil for a statement that another
// command runs.
func (s *Session) execute(
	ctx context.Context, env *command.Env, st syntax.Statement, from *advice.Origin, run func(*call) error,
) (*call, error) {
	if err := s.checkLimits(st); err != nil {
		return new(call), err
	}
	st = s.keepBackslashes(st)
	parse := s.parse
	if from != nil && s.collects(st) {
		parse = s.collect
	}
	c, err := parse(env, st)
	line := advice.Line{
		Statement: st, Origin: from, Command: c.Command, Args: c.args, Flags: c.flags,
		Table: s.table, Common: s.flags(new(call)), Env: env, Err: s.Err,
		Typed: s.typed(), Single: s.Single, NoNode: s.Connection().NoNode,
	}
	return c, line.Run(ctx, err, func() error { return run(c) })
}
