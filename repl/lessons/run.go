package lessons

import (
	"context"
	"slices"
	"sync"
	"time"

	"kv/repl/command"
	"kv/repl/internal/slowmotion"
	"kv/repl/internal/waiting"
)

// pause is the time between two looks whether a step is done.
const pause = 200 * time.Millisecond

// run is a lesson that is being taken. While a person reads or types, a goroutine looks whether the current step is
// done, and another one says what kv is waiting for.
type run struct {
	course *course
	env    *command.Env // of the command that began the lesson
	lesson *lesson      // without the values of its variables
	fresh  bool         // it has begun on a fresh cluster
	ctx    context.Context
	cancel context.CancelFunc
	wake   chan struct{} // makes the goroutine look at once

	endWatch func() // guarded by course.acting; ends the goroutine that looks

	mu        sync.Mutex // also guards what the turns and their tasks change
	turn      *turn      // guarded by mu; never nil once the run has begun
	watched   bool       // guarded by mu; the person takes the steps, and no `learn` command does
	replaying string     // guarded by mu; says to which step the lesson is being played, or is ""
	left      []string   // guarded by mu; the nodes that were there when the lesson was finished
}

// newRun returns a run that has not begun. It lasts longer than ctx.
func newRun(ctx context.Context, c *course, env *command.Env, l *lesson, fresh bool) *run {
	r := &run{course: c, env: env, lesson: l, fresh: fresh, wake: make(chan struct{}, 1), endWatch: func() {}}
	r.ctx, r.cancel = context.WithCancel(c.keys.noting(context.WithoutCancel(ctx)))
	return r
}

// begin gets the cluster ready for a step, and shows that step.
func (r *run) begin(ctx context.Context, at int) error {
	defer waiting.For(ctx, "until the lesson is prepared")()
	l, err := r.course.playUpTo(ctx, r.env, r.lesson, at, r.fresh)
	if err != nil {
		return err
	}
	t := newTurn(r, l, at, l.textBefore(at), newPath())
	r.enter(t)
	r.print(l.opening() + t.announcement())
	if r.env.Person() {
		go r.narrate()
	}
	return nil
}

// enter makes a turn the current one, and returns what was typed ahead in the last one.
func (r *run) enter(t *turn) (ahead []*deed) {
	names := r.env.Playground.Names()
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.turn != nil {
		close(r.turn.over)
		ahead = slices.Clone(r.turn.ahead)
	}
	r.turn = t
	if t.task == nil {
		r.left = names
	}
	slowmotion.Of(r.env).SetImpatient(t.needsTimeouts())
	return ahead
}

func (r *run) current() *turn {
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.turn
}

// leftovers returns the nodes that the lesson uses or has left, which another lesson may remove without a question.
func (r *run) leftovers() []string {
	if r == nil {
		return nil
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	used := slices.Concat(r.left, nodes[:r.lesson.nodes])
	for _, in := range r.lesson.instructions(len(r.lesson.steps)) {
		if in.action.Name == "add" {
			used = append(used, in.action.Args...)
		}
	}
	return used
}

// watch starts the goroutine that looks, if there is a person. In a script, `learn skip` takes the steps.
func (r *run) watch() {
	if !r.env.Person() {
		return
	}
	ctx, cancel := context.WithCancel(r.ctx)
	ended := make(chan struct{})
	r.endWatch = func() { cancel(); <-ended }
	r.setWatched(true)
	go func() {
		defer close(ended)
		for t := r.current(); t.task != nil && ctx.Err() == nil; t = r.current() {
			if t.isDone(ctx) {
				t.finish(noChoice)
				continue
			}
			select {
			case <-time.After(pause):
			case <-r.wake:
			case <-ctx.Done():
			}
		}
	}()
}

// unwatch ends that goroutine.
func (r *run) unwatch() {
	r.endWatch()
	r.setWatched(false)
}

func (r *run) setWatched(watched bool) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.watched = watched
}

// takeOver lets a `learn` command take the steps in place of the person, until giveBack is called.
func (r *run) takeOver() (giveBack func()) {
	r.unwatch()
	return r.watch
}

// lookNow makes the goroutine look without its pause.
func (r *run) lookNow() {
	select {
	case r.wake <- struct{}{}:
	default:
	}
}

// close ends the run. The cluster stays as it is.
func (r *run) close() {
	r.cancel()
	r.unwatch()
	slowmotion.Of(r.env).SetImpatient(false)
}

// print prints a text above the line that the person types.
func (r *run) print(text string) {
	if r.env.Person() {
		r.env.Above(text)
		return
	}
	_ = r.env.Print(page(text)) // the next answer meets the same error
}
