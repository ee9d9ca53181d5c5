package lessons

import (
	"context"
	"fmt"
	"time"

	"kv/repl/command"
	"kv/repl/internal/advised"
	"kv/repl/syntax"
)

// setUp ends the current lesson, gives l a fresh or else a repaired cluster, and runs the commands that stand before
// its first step. c.acting is held.
func (c *course) setUp(ctx context.Context, env *command.Env, l *lesson) error {
	leftovers, fresh := c.leftovers(), false
	if env.Person() && env.Playground.Temporary() {
		c.end()
		calmDown(ctx, env)
		fresh = mayReset(ctx, env)
	}
	if err := context.Cause(ctx); err != nil {
		return err
	}
	prepare := reset
	if !fresh {
		if err := confirmRemoval(env, l.nodes, leftovers); err != nil {
			return err
		}
		c.end()
		calmDown(ctx, env)
		prepare = repair
	}
	if env.Person() {
		defer time.AfterFunc(2*time.Second, func() { env.Above("Preparing the lesson takes some seconds.\n") }).Stop()
	}
	if err := prepare(ctx, env, l.nodes); err != nil {
		return err
	}
	env.History.Reset() // `check` is about this lesson, and so is `why`
	defer env.State.FailedWrite.Store(nil)
	for _, st := range l.preparation(fresh) {
		var err error
		if write, ok := l.unanswered(st.Text); ok {
			err = store(ctx, env, write)
		} else {
			_, err = env.Ask(ctx, st.Text)
		}
		if err != nil {
			err = fmt.Errorf("prepare the lesson: %s: %w", st.Text, err)
			return advised.Error(err, "Faults may be left. Starting a lesson ends them.")
		}
	}
	return nil
}

// preparation returns the commands before the first step. On a fresh cluster, a lesson of the program leaves out the
// deletions at their beginning, which would only add entries that nothing explains.
func (l *lesson) preparation(fresh bool) []syntax.Statement {
	rest := l.prepare
	for fresh && l.number > 0 && len(rest) > 0 && rest[0].Words[0].Text == "delete" {
		rest = rest[1:]
	}
	return rest
}
