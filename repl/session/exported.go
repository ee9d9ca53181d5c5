package session

import (
	"context"

	"kv/repl/command"
)

// exported serves command.Observer and command.Follower, which are all that code outside of the shell can implement.
type exported struct{}

// Observe implements Observer.
func (exported) Observe(ctx context.Context, c *Command) context.Context {
	if c.Asked {
		return ctx
	}
	followed := func(error) {}
	if c.Runs() {
		ctx, followed = c.Env.State.Follow(ctx, c.Env, c.Text, c.Parsed)
	}
	c.AfterEnd(func(r Result) {
		if r.Declined {
			followed(command.ErrDeclined)
			return
		}
		c.Env.State.Ran(command.Ran{Text: c.Text, Err: r.Err, Began: r.Began, Parsed: c.Parsed})
		followed(r.Err)
	})
	return ctx
}
