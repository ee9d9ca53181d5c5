package lessons

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"time"

	"kv/internal/wait"
	"kv/node/playground"
	"kv/proto/kverr"
	"kv/repl/command"
	"kv/repl/condition"
	"kv/repl/lessons/fresh"
	"kv/repl/lessons/judge"
	"kv/repl/lessons/lessonfile"
	"kv/repl/session"
	"kv/repl/waiting"
)

// One mechanism starts a lesson, goes back, and leads out of every dead end: playUpTo.

// askConsent changes nothing. The lesson gets a fresh cluster if it began on one, or needs one.
func (r *run) askConsent(learner *call, e judge.AskConsent) judge.Consented {
	ctx, env := learner.ctx, learner.env
	if e.Reason != "" {
		learner.notify(e.Reason)
	}
	if !needsFresh(env, r.lesson) && (!r.fresh || !env.Audience.Interactive()) {
		return judge.Consented{Err: consentToRepair(ctx, env, r.lesson, r.leftovers())}
	}
	if !fresh.MayReplace(ctx, env, "The lesson has to start again on an empty cluster.", nil) {
		return judge.Consented{Err: errors.Join(context.Cause(ctx), command.ErrDeclined)}
	}
	return judge.Consented{Fresh: true}
}

func (r *run) replay(learner *call, e judge.Replay) judge.Replayed {
	if learner.env.Audience.Interactive() {
		learner.notify(e.Notice)
	}
	defer waiting.For(learner.ctx, "until the lesson has reached that step")()
	l, err := playUpTo(learner.ctx, learner.env, r.lesson, e.At, e.Fresh)
	r.noteEndOfLogs()
	return judge.Replayed{Lesson: l, Err: err}
}

// playUpTo gives a bound lesson a fresh or else a repaired cluster. Then it runs the preparation and the steps before
// one, and prints nothing. It returns the lesson with the values of its variables.
func playUpTo(ctx context.Context, env *command.Env, l *lesson, at int, isFresh bool) (*lessonfile.Lesson, error) {
	defer env.State.Preparations.Begin()()
	if err := renew(ctx, env, l.Nodes, isFresh); err != nil {
		return nil, err
	}
	ctx = fresh.AsLesson(ctx, env)
	if !isFresh {
		err := deleteOldKeys(ctx, env, l)
		if errors.Is(err, command.ErrDeclined) {
			return nil, errKeysKept
		} else if err != nil {
			return nil, fmt.Errorf("delete the keys of the lesson: %w", err)
		}
	}
	preparation := l.Prepare
	for isFresh && len(preparation) > 0 && preparation[0].Action.Name == "delete" && !preparation[0].Expects {
		preparation = preparation[1:] // it would only add an entry that nothing explains
	}
	env.History.Reset() // `check` is about this lesson
	err := playAll(ctx, env, preparation, false)
	env.State.FailedWrite.Store(nil) // and so is `why`
	if err != nil {
		err = fmt.Errorf("prepare the lesson: %w", err)
		return nil, kverr.Advise(err, "Faults may be left. Starting a lesson ends them.")
	}
	l = l.bind(env, l.Constants(env.Value))
	for i, s := range l.Steps[:at] {
		wait.Sleep(ctx, time.Millisecond) // in virtual time, `check` would otherwise take two steps for concurrent
		if err := playAll(ctx, env, s.Script, true); err != nil {
			return nil, fmt.Errorf("play step %d of the lesson: %w", i+1, err)
		}
	}
	return l.Lesson, nil
}

// playAll runs the instructions of the preparation or of a step, without the waits that have no effect.
func playAll(ctx context.Context, env *command.Env, script []lessonfile.Instruction, ofStep bool) error {
	for _, in := range script {
		isTyped := ofStep && in.Role == lessonfile.Act
		// Later steps rely on no answer that the person only looks at, unless the lesson waits for it.
		onlyLooks := isTyped && !in.Action.Changes() && in.Within == 0
		ctx := ctx
		if isTyped {
			ctx = session.Replaying(ctx, session.Replayed{Step: script[0].Line, Command: in.Command})
		}
		var err error
		switch {
		case onlyLooks && in.Fails() && in.Action.Name == "get": // it would wait for the timeout of the client
		case onlyLooks:
			_, _ = env.Ask(ctx, in.Text)
		case in.Fails() && in.Action.Name == "put" && in.Within == 0:
			err = writeInVain(ctx, env, in)
		case isTyped:
			_, err = env.Ask(ctx, in.Text)
		default:
			_, err = env.Ask(unseen(ctx, env), in.Text)
		}
		switch {
		case ctx.Err() != nil:
			return context.Cause(ctx)
		case err != nil && env.Audience.Interactive():
			return fmt.Errorf("line %d: %s", in.Line, failure(in, err))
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
func writeInVain(ctx context.Context, env *command.Env, in lessonfile.Instruction) error {
	p := env.Playground
	node := cmp.Or(in.Action.Flags["at"], p.Leader())
	before := p.LastIndex(node)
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
			isStuck = (isPaused(env) && p.LastIndex(node) > before) || lacksMajority(p)
		}
	}
	wait.Sleep(ctx, settleTime)
	cancel()
	if err := <-ended; !errors.Is(err, context.Canceled) {
		return err
	}
	return nil
}

// lacksMajority reports whether no node leads, and too few voters can work together to elect one.
func lacksMajority(p *playground.Cluster) bool {
	return p.Leader() == "" && !condition.QuorumOf(p).Majority()
}
