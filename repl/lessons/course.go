package lessons

import (
	"context"
	"errors"
	"sync"
	"sync/atomic"

	"kv/repl/command"
	"kv/repl/internal/marks"
	"kv/repl/internal/observe"
)

// course is what a session knows about lessons.
type course struct {
	// acting is held by a command that changes the lesson: the shell and the page run commands at the same time.
	acting  sync.Mutex
	reached *lesson // guarded by acting; the last lesson of the program that was begun, nil for none
	// firstStep is the step, from 1, at which the next lesson begins; 0 for the first one. A link can name it.
	firstStep int // guarded by acting

	interrupt atomic.Pointer[context.CancelFunc] // cancels the command that holds acting
	// run is the lesson that is being taken. A finished one stays until the next one begins, or `learn stop`.
	run  atomic.Pointer[run]
	keys ledger
}

var (
	_ command.Closer   = (*course)(nil)
	_ command.Statuser = (*course)(nil)
	_ observe.Observer = (*course)(nil)
	_ command.Expander = (*course)(nil)
)

var (
	errNoLesson = errors.New("no lesson is running; `learn` lists the lessons")
	errBusy     = errors.New("another `learn` command is still running")
)

// act takes c.acting for a command until it calls done. The context ends with the session, too.
func (c *course) act(ctx context.Context) (_ context.Context, done func(), _ error) {
	if !c.acting.TryLock() {
		return nil, nil, errBusy
	}
	ctx, cancel := context.WithCancel(ctx)
	c.interrupt.Store(&cancel)
	return ctx, func() { cancel(); c.acting.Unlock() }, nil
}

// obey does what `learn WORD` asks for. c.acting is held.
func (c *course) obey(ctx context.Context, env *command.Env, word string) (any, error) {
	r, choice := c.run.Load(), choiceOf(word)
	var change func(*turn) error
	switch {
	case word == "next":
		return nil, c.beginNext(ctx, env)
	case word == "stop":
		return c.stop(ctx, env)
	case word == "skip":
		change = func(t *turn) error { return t.skip(ctx, env) }
	case word == "back":
		change = func(t *turn) error { return t.back(ctx, env) }
	case word == "again":
		change = func(t *turn) error { return t.again(ctx, env) }
	case choice != noChoice:
		change = func(t *turn) error { return t.answer(choice) }
	default:
		step := c.firstStep
		c.firstStep = 0
		l, err := find(env, word)
		if err != nil {
			return nil, err
		}
		return nil, c.begin(ctx, env, l, step)
	}
	switch {
	case r == nil && choice != noChoice:
		return nil, command.NotFound("%v", errNoLesson)
	case r == nil:
		return nil, errNoLesson
	}
	defer r.takeOver()()
	return nil, change(r.current())
}

// begin starts a lesson on a fresh or a repaired cluster, and plays it up to a step. That counts from 1, and 0 is the
// first step, too.
func (c *course) begin(ctx context.Context, env *command.Env, l *lesson, step int) error {
	at := max(step-1, 0)
	switch {
	case l.challenge != nil:
		at = 0
	case at > len(l.steps):
		env.Note("This lesson has no step %d, so it begins with step 1.", step)
		at = 0
	}
	bound := l.bind(env, nil)
	bound.warn(env)
	fresh, err := c.clearTheWay(ctx, env, bound)
	if err != nil {
		return err
	}
	r := newRun(ctx, c, env, bound, fresh)
	if err := r.begin(ctx, at); err != nil {
		r.close()
		return err
	}
	if l.number > 0 {
		c.reached = l
	}
	c.run.Store(r)
	r.watch()
	return nil
}

// beginNext starts the lesson after the last one, or at first the first one that is not done.
func (c *course) beginNext(ctx context.Context, env *command.Env) error {
	if c.reached == nil {
		return c.begin(ctx, env, firstOpen(command.Of[marks.Done](env.State).Names()), 0)
	}
	if c.reached.next() == nil {
		return command.NotFound("the course ends with the %s; `learn` lists the lessons", c.reached.heading())
	}
	return c.begin(ctx, env, c.reached.next(), 0)
}

// current returns the step that the person is at, nil if no lesson is running or it is finished.
func (c *course) current() *turn {
	r := c.run.Load()
	if r == nil {
		return nil
	}
	if t := r.current(); t.task != nil {
		return t
	}
	return nil
}

// hint returns the current step with what helps to do it.
func (c *course) hint() (any, error) {
	t := c.current()
	if t == nil {
		return nil, errNoLesson
	}
	t.run.mu.Lock()
	defer t.run.mu.Unlock()
	return page(t.lesson.task(t.at) + t.task.hint() + dim(t.wayBack())), nil
}

// end ends the lesson, if there is one. c.acting is held.
func (c *course) end() {
	if r := c.run.Swap(nil); r != nil {
		r.close()
	}
}

// Close ends the lesson. The session calls it at its end.
func (c *course) Close() {
	if cancel := c.interrupt.Load(); cancel != nil {
		(*cancel)()
	}
	c.acting.Lock()
	defer c.acting.Unlock()
	c.end()
}

// Status shows the current step in the prompt.
func (c *course) Status() string {
	t := c.current()
	switch {
	case t == nil:
		return ""
	case t.lesson.challenge != nil:
		return "challenge"
	}
	return "learn " + t.lesson.stepLabel(t.at)
}

// Expand lets a person answer a prediction with the letter alone.
func (c *course) Expand(word string) string {
	if t := c.current(); t == nil || t.step.prediction == nil || choiceOf(word) == noChoice {
		return ""
	}
	return answerWith(choiceOf(word))
}
