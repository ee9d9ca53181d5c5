package lessons

import (
	"context"
	"errors"
	"fmt"
	"time"

	"kv/node/playground"
	"kv/proto/kverr"
	"kv/repl/command"
	conditions "kv/repl/internal/condition"
	"kv/repl/internal/waiting"
	"kv/repl/print"
)

// One mechanism starts a lesson, goes back, and leads out of every dead end: playUpTo.

// returnTo plays the lesson again up to a step, and shows that step.
func (r *run) returnTo(ctx context.Context, env *command.Env, at int) error {
	if err := r.replay(ctx, env, at, ""); err != nil {
		return err
	}
	r.print(r.current().announcement())
	return nil
}

// replay starts the lesson again, and plays it up to a step. It first asks about the user's keys, and returns
// command.ErrDeclined after a no. reason is a sentence that says why, or "" if the person has asked for it.
func (r *run) replay(ctx context.Context, env *command.Env, at int, reason string) error {
	if reason != "" {
		_ = env.Print(page(print.Dim(reason))) // the next answer meets the same error
	}
	fresh, err := r.course.consentToReplay(ctx, env, r)
	if err != nil {
		return err
	}
	doing := fmt.Sprintf("Playing the lesson again up to step %d.", at+1)
	if r.lesson.challenge != nil {
		doing = "Starting the challenge again."
	}
	if env.Person() {
		_ = env.Print(page(print.Dim(doing)))
	}
	r.setReplaying(doing)
	defer r.setReplaying("")
	defer waiting.For(ctx, "until the lesson has reached that step")()
	l, err := r.course.playUpTo(ctx, env, r.lesson, at, fresh)
	if err != nil {
		r.current().lose()
		return err
	}
	r.enter(newTurn(r, l, at, l.textBefore(at), newPath()))
	return nil
}

func (r *run) setReplaying(text string) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.replaying = text
}

// playUpTo gives a bound lesson a fresh or else a repaired cluster. Then it runs the preparation and the steps before
// one, and prints nothing. It returns the lesson with the values of its variables.
func (c *course) playUpTo(ctx context.Context, env *command.Env, l *lesson, at int, fresh bool) (*lesson, error) {
	if err := c.renew(ctx, env, l.nodes, fresh); err != nil {
		return nil, err
	}
	ctx = c.keys.noting(ctx)
	preparation := l.prepare
	for fresh && len(preparation) > 0 && preparation[0].action.Name == "delete" && !preparation[0].expects {
		preparation = preparation[1:] // it would only add an entry that nothing explains
	}
	env.History.Reset() // `check` is about this lesson
	err := playAll(ctx, env, preparation, false)
	env.State.FailedWrite.Store(nil) // and so is `why`
	if err != nil {
		err = fmt.Errorf("prepare the lesson: %w", err)
		return nil, kverr.Advise(err, "Faults may be left. Starting a lesson ends them.")
	}
	l = l.bind(env, l.constants(env))
	for i, s := range l.steps[:at] {
		sleep(ctx, time.Millisecond) // in virtual time, `check` would otherwise take two steps for concurrent
		if err := playAll(ctx, env, s.script, true); err != nil {
			return nil, fmt.Errorf("play step %d of the lesson: %w", i+1, err)
		}
	}
	return l, nil
}

// playAll runs the instructions of the preparation or of a step, without the waits that have no effect.
func playAll(ctx context.Context, env *command.Env, script []instruction, ofStep bool) error {
	for _, in := range script {
		// Later steps rely on no answer that the person only looks at, unless the lesson waits for it.
		onlyLooks := ofStep && in.role == act && !in.action.changes() && in.within == 0
		var err error
		switch {
		case onlyLooks && in.fails() && in.action.Name == "get": // it would wait for the timeout of the client
		case onlyLooks:
			_, _ = env.Ask(ctx, in.Text)
		case in.fails() && in.action.Name == "put" && in.within == 0:
			err = writeInVain(ctx, env, in)
		default:
			_, err = env.Ask(ctx, in.Text)
		}
		switch {
		case ctx.Err() != nil:
			return context.Cause(ctx)
		case err != nil && env.Person():
			return fmt.Errorf("line %d: %s", in.Line, in.failure(err))
		case err != nil:
			return fmt.Errorf("%s: %w", in.Text, err)
		}
	}
	return nil
}

// settleTime is how long a write that cannot succeed goes on, so that its entry is sent or its failure has a reason.
const settleTime = 100 * time.Millisecond

// writeInVain runs a put that is expected to fail. A script waits seconds for the timeout of the client. This ends the
// put as soon as more time would change nothing: when it has reached a log while messages are held, or if no majority
// runs.
func writeInVain(ctx context.Context, env *command.Env, in instruction) error {
	p := env.Playground
	node := in.action.Flags["at"]
	if node == "" {
		node = p.Leader()
	}
	before := lastIndex(p, node)
	writing, cancel := context.WithCancel(ctx)
	defer cancel()
	ended := make(chan error, 1)
	go func() {
		_, err := env.Ask(writing, in.Text)
		ended <- err
	}()
	for isStuck := false; !isStuck; {
		select {
		case err := <-ended:
			return err
		case <-time.After(settleTime / 10):
			isStuck = (isPaused(env) && lastIndex(p, node) > before) || lacksMajority(p)
		}
	}
	sleep(ctx, settleTime)
	cancel()
	if err := <-ended; !errors.Is(err, context.Canceled) {
		return err
	}
	return nil
}

// lastIndex returns the index of the last entry in the log of a node, 0 if the node does not run.
func lastIndex(p *playground.Cluster, name string) uint64 {
	n := p.Node(name)
	if n == nil {
		return 0
	}
	return n.Stats().Status.GetLastLogIndex()
}

// lacksMajority reports whether no node leads, and too few voters can work together to elect one.
func lacksMajority(p *playground.Cluster) bool {
	return p.Leader() == "" && !conditions.QuorumOf(p).Majority()
}
