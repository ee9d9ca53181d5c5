package lessons

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/fatih/color"

	"kv/repl/command"
	"kv/repl/internal/advised"
	"kv/repl/internal/marks"
	"kv/repl/internal/slowmotion"
	"kv/repl/print"
	"kv/repl/script"
)

// pause is the time between two looks whether a step is done.
const pause = 200 * time.Millisecond

// course is the lesson that a session takes. While a person reads or types, a goroutine looks whether
// the current step is done.
type course struct {
	// acting is held by a command that begins, skips or stops: the shell and the page run commands at the same time.
	acting  sync.Mutex
	env     *command.Env       // guarded by acting; of the command that began the lesson
	reached *lesson            // guarded by acting; the last lesson of the program that was begun, nil for none
	cancel  context.CancelFunc // guarded by acting; ends the goroutine; nil if none was started
	ended   chan struct{}      // guarded by acting; closed by the goroutine

	interrupt atomic.Pointer[context.CancelFunc] // cancels the command that holds acting

	mu     sync.Mutex
	lesson *lesson // guarded by mu; nil if none is taken
	// finished is the lesson that was taken to its end last, until the next one begins or `learn stop`.
	finished *lesson           // guarded by mu
	left     []string          // guarded by mu; the nodes at the end of finished
	at       int               // guarded by mu; index of the current step
	shown    string            // guarded by mu; see Progress.Explanation
	missed   string            // guarded by mu; see step.nearMiss; "" once it is told
	typed    []command.Ran     // guarded by mu; commands that were typed in this step
	values   *strings.Replacer // guarded by mu; see lesson.resolve
	turn     *turn             // guarded by mu; nil if no lesson is taken
	attempt  *attempt          // guarded by mu; nil unless the person tries to solve a challenge
	strayed  bool              // guarded by mu; a command in this lesson went astray, see turn.take
	above    func(string)      // guarded by mu; prints to the person; nil unless the goroutine runs

	ask func(context.Context, string) (any, error) // guarded by mu; that of env
}

var (
	errNoLesson = errors.New("no lesson is running; `learn` lists the lessons")
	errNotDone  = errors.New("the commands of this step did not end as they should")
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

// begin starts a lesson on a fresh or a repaired cluster.
func (c *course) begin(ctx context.Context, env *command.Env, l *lesson) error {
	if err := c.setUp(ctx, env, l); err != nil {
		return err
	}
	l, values, err := l.resolve(env.Value)
	if err != nil {
		return err
	}
	c.env = env
	if l.number > 0 {
		c.reached = l
	}
	c.mu.Lock()
	c.values, c.strayed, c.ask = values, false, env.Ask
	if l.challenge != nil {
		c.attempt = newAttempt(l.challenge, env)
	}
	c.mu.Unlock()
	c.enter(l, 0, l.goal)
	c.print(l.opening() + l.task(0))
	c.watch(ctx)
	return nil
}

// beginNext starts the lesson after the last one, or at first the first one that is not done.
func (c *course) beginNext(ctx context.Context, env *command.Env) error {
	if c.reached == nil {
		return c.begin(ctx, env, firstOpen(command.Of[marks.Done](env.State).Names()))
	}
	if c.reached.next() == nil {
		return command.NotFound("the course ends with %s; `learn` lists the lessons", c.reached.heading())
	}
	return c.begin(ctx, env, c.reached.next())
}

// leftovers returns the nodes that the current lesson began with, or that the finished one has left.
func (c *course) leftovers() []string {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.lesson != nil {
		return slices.Concat(c.left, nodes[:c.lesson.nodes])
	}
	return c.left
}

// enter makes a step the current one. A nil lesson ends the course, as finished unless at is 0.
func (c *course) enter(l *lesson, at int, shown string) {
	c.mu.Lock()
	defer c.mu.Unlock()
	var ahead []command.Ran
	if l != nil && at > 0 { // a person may type ahead
		_, ahead = l.steps[at-1].typed(c.typed)
		if l.steps[at-1].prediction != nil {
			ahead = c.typed
		}
	}
	if c.finished, c.left = nil, nil; l == nil && at > 0 {
		c.finished, c.left = c.lesson, c.env.Playground.Names()
	}
	c.lesson, c.at, c.typed, c.shown, c.missed = l, at, ahead, shown, ""
	if c.turn != nil {
		close(c.turn.over)
	}
	if c.env != nil {
		slowmotion.Of(c.env).SetImpatient(l != nil && l.awaitsTimeout())
	}
	c.turn = nil
	if l == nil {
		c.attempt = nil
	} else {
		c.turn = &turn{began: time.Now(), over: make(chan struct{}), open: slices.Clone(l.steps[at].hint)}
	}
}

// current returns the lesson, nil if none is taken, and the index of the current step.
func (c *course) current() (*lesson, int) {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.lesson, c.at
}

// watch starts the goroutine if there is a person. In a script, `learn skip` takes the steps.
func (c *course) watch(ctx context.Context) {
	if !c.env.Person() {
		return
	}
	ctx, c.cancel = context.WithCancel(context.WithoutCancel(ctx))
	c.ended = make(chan struct{})
	c.mu.Lock()
	c.above = c.env.Above
	c.mu.Unlock()
	go func() {
		defer close(c.ended)
		for l, at := c.current(); l != nil && ctx.Err() == nil; l, at = c.current() {
			if c.done(ctx, l, at) {
				c.finish(l, at, noChoice)
				continue
			}
			c.remind()
			sleep(ctx, pause)
		}
	}()
}

// remind says what the step waits for, if the person has typed something similar.
func (c *course) remind() {
	c.mu.Lock()
	missed := c.missed
	c.missed = ""
	c.mu.Unlock()
	if missed != "" {
		c.print(print.Dim("This step waits for `"+missed+"`.") + "\n")
	}
}

// unwatch ends the goroutine.
func (c *course) unwatch() {
	if c.cancel != nil {
		c.cancel()
		<-c.ended
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	c.above = nil
}

// done reports whether the current step is done.
func (c *course) done(ctx context.Context, l *lesson, at int) bool {
	if l.challenge != nil {
		return c.judge(ctx)
	}
	return c.check(ctx, l.steps[at]) == nil
}

// check returns nil if the current step, which is s, is done.
func (c *course) check(ctx context.Context, s step) error {
	for _, expectation := range s.checks {
		if _, err := c.env.Ask(ctx, expectation); err != nil {
			return err
		}
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	if missing, _ := s.typed(c.typed); (len(missing) > 0 && len(s.checks) == 0) || s.prediction != nil {
		return errNotDone
	}
	return nil
}

// finish explains a step that is done, and starts the next one. After the last one the cluster stays as the
// explanation describes it. choice is the answer to a prediction.
func (c *course) finish(l *lesson, at, choice int) {
	mark, shown := color.GreenString("✓"), l.steps[at].explanation
	if p := l.steps[at].prediction; p != nil {
		shown = strings.TrimSpace(p.verdict(choice) + "\n\n" + shown)
		if choice != p.right {
			mark = color.YellowString("→")
		}
	}
	c.mu.Lock()
	earned := l.challenge == nil || c.attempt != nil
	c.mu.Unlock()
	if !earned {
		mark = color.YellowString("→")
	}
	done := "\n" + block(mark, shown)
	if at++; at < len(l.steps) {
		c.enter(l, at, shown)
		c.print(done + l.task(at))
		return
	}
	if l.number > 0 && earned {
		if err := command.Of[marks.Done](c.env.State).Add(l.name); err != nil {
			done += fmt.Sprintf("\nThe next shell will not know that this lesson is done: %v\n", err)
		}
	}
	c.enter(nil, at, shown)
	c.print(done + l.closing())
}

// print prints a text above the line that the person types.
func (c *course) print(text string) {
	if c.env.Person() {
		c.env.Above(text)
		return
	}
	_ = c.env.Print(page(text)) // the next answer meets the same error
}

// hint returns the current step with commands that do it.
func (c *course) hint() (any, error) {
	c.mu.Lock()
	defer c.mu.Unlock()
	l, at := c.lesson, c.at
	switch {
	case l == nil:
		return nil, errNoLesson
	case c.attempt != nil:
		return c.nextHint(), nil
	}
	text := l.task(at)
	for _, h := range l.steps[at].hint {
		text += block("", h.text)
	}
	if l.byHand() {
		text += print.Dim(l.wayBack()) + "\n"
	}
	return page(text), nil
}

// skip types the commands of the current step where env is, and waits between them as the lesson does.
func (c *course) skip(ctx context.Context, env *command.Env) error {
	c.unwatch()
	l, at := c.current()
	if l == nil {
		return errNoLesson
	}
	defer c.watch(ctx)
	s := l.steps[at]
	switch {
	case l.challenge != nil:
		return c.solve(ctx, env, l)
	case s.prediction != nil:
	case len(s.checks) == 0:
		for _, h := range s.hint {
			h.run(ctx, env)
		}
		if err := c.check(ctx, s); err != nil {
			return err
		}
	default:
		if err := s.play(ctx, env); err != nil {
			return advised.Error(err, "If the playground is past this step, start the lesson again.")
		}
	}
	c.finish(l, at, noChoice)
	return nil
}

// play shows and runs the commands of a step, and waits for its expectations.
func (s step) play(ctx context.Context, env *command.Env) error {
	for _, st := range s.commands {
		text, fails, _ := script.Expected(strings.TrimPrefix(st.Text, "expect ")) // parse has checked it
		switch {
		case !slices.Contains(s.checks, st.Text):
			hint{text: st.Text}.run(ctx, env) // the expectations judge how it ended
		case fails && includes(text, "put"): // it is a part of the way, not a look at the result
			hint{text: text, fails: true, within: within(st.Words)}.run(ctx, env)
		default:
			if _, err := env.Ask(ctx, st.Text); err != nil {
				return err
			}
		}
	}
	return nil
}

// run shows a command and runs it, once a second until it ends as it should or its time is over.
func (h hint) run(ctx context.Context, env *command.Env) {
	for end := time.Now().Add(h.within); ctx.Err() == nil; sleep(ctx, time.Second) {
		_ = env.Print(page(color.New(color.Bold).Sprint("> " + h.text))) // the answer meets the same error
		if failed := env.Run(ctx, h.text) != print.ExitOK; failed == h.fails || !time.Now().Before(end) {
			return
		}
	}
}

// sleep returns after d, or when ctx ends.
func sleep(ctx context.Context, d time.Duration) {
	select {
	case <-time.After(d):
	case <-ctx.Done():
	}
}

// stop ends the lesson and repairs the cluster.
func (c *course) stop(ctx context.Context, env *command.Env) (any, error) {
	p := c.progress()
	if p == nil {
		return nil, errNoLesson
	}
	if p.Done { // the user may have added nodes since
		if err := confirmRemoval(env, usualSize, c.leftovers()); err != nil {
			return nil, err
		}
	}
	c.end()
	calmDown(ctx, env)
	return page(repaired), repair(ctx, env, usualSize)
}

// end ends the lesson. c.acting is held.
func (c *course) end() {
	c.unwatch()
	c.enter(nil, 0, "")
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
	l, at := c.current()
	if l == nil {
		return ""
	}
	if l.challenge != nil {
		return "challenge"
	}
	return fmt.Sprintf("learn %d/%d", at+1, len(l.steps))
}

// Ran notes a command that was typed.
func (c *course) Ran(r command.Ran) {
	c.record(r)
	c.mu.Lock()
	if c.lesson != nil && c.lesson.challenge == nil {
		r.Text = c.values.Replace(r.Text)
		c.typed = append(c.typed, r)
		c.missed = c.lesson.steps[c.at].nearMiss(c.typed)
	}
	c.mu.Unlock()
	c.keepUp(r)
	ctx, cancel := context.WithTimeout(context.Background(), stepWait)
	defer cancel()
	c.judge(ctx) // the next command may end the state that this one has made
}
