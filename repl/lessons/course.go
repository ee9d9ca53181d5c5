package lessons

import (
	"context"
	"errors"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"kv/repl/command"
	"kv/repl/lessons/judge"
	"kv/repl/lessons/lessonfile"
	"kv/repl/print"
	"kv/repl/session"
	"kv/repl/state"
	"kv/repl/waiting"
)

// course is what a session knows about lessons.
type course struct {
	// acting is held by a command that changes the lesson: the shell and the page run commands at the same time.
	acting  sync.Mutex
	reached *lesson // guarded by acting; the last lesson of the program that was begun, nil for none
	// firstStep is the step, from 1, at which the next lesson begins; 0 for the first one. A link can name it.
	firstStep int // guarded by acting
	consent   keyConsent

	interrupt atomic.Pointer[context.CancelFunc] // cancels the command that holds acting
	// run is the lesson that is being taken. A finished one stays until the next one begins, or `learn stop`.
	run atomic.Pointer[run]
}

var (
	_ state.Closer     = (*course)(nil)
	_ command.Statuser = (*course)(nil)
	_ session.Observer = (*course)(nil)
	_ command.Expander = (*course)(nil)
)

func courseOf(s *command.State) *course { return s.Course.Get[course]() }

// act takes c.acting for a command until it calls done. The context ends with the session, too.
func (c *course) act(ctx context.Context) (_ context.Context, done func(), _ error) {
	if !c.acting.TryLock() {
		return nil, nil, errors.New("another `learn` command is still running")
	}
	ctx, cancel := context.WithCancel(ctx)
	c.interrupt.Store(&cancel)
	return ctx, func() { cancel(); c.acting.Unlock() }, nil
}

// obey does what `learn WORD` asks for. c.acting is held.
func (c *course) obey(ctx context.Context, env *command.Env, word string) (any, error) {
	r, isChoice := c.run.Load(), lessonfile.ChoiceOf(word) != lessonfile.NoChoice
	switch {
	case word == "next":
		return nil, c.beginNext(ctx, env)
	case word == "stop":
		return c.stop(ctx, env)
	case !isChoice && !slices.Contains([]string{"skip", "back", "again"}, word):
		step := c.firstStep
		c.firstStep = 0
		l, err := find(env, word)
		if err != nil {
			return nil, err
		}
		mentionChapter(env, word, l)
		return nil, c.begin(ctx, env, l, step)
	case r == nil && isChoice:
		return nil, command.NotFound("%v", judge.ErrNoLesson)
	case r == nil:
		return nil, judge.ErrNoLesson
	}
	return nil, r.send(ctx, env, judge.Learn{Word: word, Person: env.Audience.Interactive()})
}

// begin starts a lesson on a fresh or a repaired cluster, and plays it up to a step. That counts from 1, and 0 is the
// first step, too.
func (c *course) begin(ctx context.Context, env *command.Env, l *lesson, step int) error {
	at := max(step-1, 0)
	switch {
	case l.Challenge != nil:
		at = 0
	case at > len(l.Steps):
		env.Note("This lesson has no step %d, so it begins with step 1.", step)
		at = 0
	}
	bound := l.bind(env, nil)
	if err := bound.CheckConditions(env.Parse); err != nil {
		return err
	}
	bound.warn(env)
	fresh, err := c.clearTheWay(ctx, env, bound)
	if err != nil {
		return err
	}
	defer waiting.For(ctx, "until the lesson is prepared")()
	played, err := playUpTo(ctx, env, bound, at, fresh)
	if err != nil {
		return err
	}
	if l.number > 0 {
		c.reached = l
	}
	r := &run{env: env, lesson: bound, fresh: fresh}
	r.start(ctx, judge.New(played, at, env.Audience.Interactive(), time.Now()))
	c.run.Store(r)
	return nil
}

// beginNext starts the lesson after the last one, or at first the first one that is not done.
func (c *course) beginNext(ctx context.Context, env *command.Env) error {
	if c.reached == nil {
		return c.begin(ctx, env, firstOpen(env.State.LessonsDone.Names()), 0)
	}
	if c.reached.next() == nil {
		return command.NotFound("the course ends with the %s; `learn` lists the lessons", c.reached.heading())
	}
	return c.begin(ctx, env, c.reached.next(), 0)
}

// current returns the lesson that is being taken and its state, or nil if there is none or it is finished.
func (c *course) current() (*run, *judge.State) {
	if r := c.run.Load(); r != nil {
		if state := r.state.Load(); !state.Current().End {
			return r, state
		}
	}
	return nil, nil
}

// hint returns the current step with what helps to do it.
func (c *course) hint(ctx context.Context, env *command.Env) (any, error) {
	if r, _ := c.current(); r != nil {
		_ = r.send(ctx, env, judge.HintAsked{}) // it fails only if the lesson was stopped
	}
	r, state := c.current()
	if r == nil {
		return nil, judge.ErrNoLesson
	}
	return print.Paragraphs(r.bound().hint(state.Current())), nil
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
	r, state := c.current()
	switch {
	case r == nil:
		return ""
	case r.lesson.Challenge != nil:
		return "challenge"
	}
	return "learn " + r.lesson.stepLabel(state.Current().At)
}

// Expand lets a person answer a prediction with the letter alone.
func (c *course) Expand(word string) string {
	r, state := c.current()
	choice := lessonfile.ChoiceOf(word)
	if r == nil || state.Current().Step.Prediction == nil || choice == lessonfile.NoChoice {
		return ""
	}
	return lessonfile.AnswerWith(choice)
}
