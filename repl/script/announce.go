package script

import (
	"cmp"
	"context"

	"kv/repl/background"
	"kv/repl/command"
	"kv/repl/print"
	"kv/repl/session"
	"kv/repl/waiting"
)

// announce tells the observers that a call begins, and sets up the lines that show its progress and what it is waiting
// for. It returns the context for the call. The caller must end the waiting line.
func (s *Session) announce(
	ctx context.Context, observed *session.Command, c *call, alone bool,
) (context.Context, *waiting.Line) {
	env := observed.Env
	ctx = background.Allow(ctx, alone && s.canRunInBackground(c))
	remarks := *s.Err
	remarks.Format = cmp.Or(c.format, remarks.Format)
	c.out.progress = remarks.Progress()
	ctx, line := waiting.Begin(ctx, new(*env), s.waitingScreen(), waitingStyle(env, remarks.Format))
	c.out.ctx = ctx
	observed.JSON = remarks.Format == print.JSON || remarks.Format == print.JSONLines
	return observed.Begin(context.WithValue(ctx, outputKey{}, c.out), s.Observers), line
}

// waitingScreen returns where a person sees what their command is waiting for, or nil if no person does. In a pipeline
// another program may have the terminal. The programs of kv that have no Global flags, such as `kv node`, draw on the
// terminal themselves.
func (s *Session) waitingScreen() *print.Printer {
	switch {
	case s.Env.Audience == command.OnPage:
		return s.Out
	case s.Env.Audience.Interactive() && s.Err.Terminal,
		s.Single && s.Global != nil && s.Err.Terminal && s.Out.Terminal:
		return s.Err
	}
	return nil
}

// waitingStyle says how the waiting line of a command appears on its waitingScreen. A script may run on a terminal,
// too, and shares it with other programs.
func waitingStyle(env *command.Env, format print.Format) waiting.Style {
	switch {
	case env.Audience.Interactive(), env.Audience == command.Typed && format == print.Table:
		return waiting.Redrawn
	case onWindows && format == print.Table: // Windows cannot tell who has typed a command
		return waiting.Once
	}
	return waiting.Hidden
}

// canRunInBackground reports whether a person has typed a call at the prompt, and its answer goes to the terminal.
func (s *Session) canRunInBackground(c *call) bool {
	isTyped := s.Env.Audience == command.AtPrompt && !s.prompted && s.script == nil
	return isTyped && s.Out.Terminal && c.redirection == "" && s.Env.State.Watches.HasPrompt()
}
