package session

import (
	"context"

	"kv/repl/command"
	"kv/repl/print"
)

// This file counts the commands of a line that change something. The undo of a browser tab needs that: a line
// without such a command, such as `get city` or a typo, is not a step that it could take back.

// CountChanges returns a context for a line. add gets 1 when a command of the line begins that may change something,
// also one that another command runs. It gets -1 if that command turns out to have changed nothing.
func CountChanges(ctx context.Context, add func(difference int)) context.Context {
	return WithObserver(ctx, ObserverFunc(func(ctx context.Context, c *Command) context.Context {
		if !c.Runs() || !MayChange(c.Parsed.Command, c.Parsed.Args) {
			return ctx
		}
		add(1)
		c.OnEnd(func(r Result) {
			if r.Answer == command.Unchanged || (ctx.Err() == nil && isRefusal(c.Parsed.Command, r.Err)) {
				add(-1)
			}
		})
		return ctx
	}))
}

// MayChange reports whether a command can change the cluster, its faults or the lesson with some arguments.
func MayChange(c *command.Command, args []string) bool {
	if c.Changes != nil {
		return c.Changes(args)
	}
	return c.Writes || c.Playground
}

// isRefusal reports whether an error means that a command was not carried out. A write with an unknown outcome may have
// been, and `chaos` gives its verdict after its faults.
func isRefusal(c *command.Command, err error) bool {
	if err != nil && c.Writes {
		err = &print.WriteError{Err: err}
	}
	switch print.Describe(err).ExitCode {
	case print.ExitOK, print.ExitUnknown, print.ExitViolated, print.ExitNoAnswer:
		return false
	}
	return true
}
