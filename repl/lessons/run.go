package lessons

import (
	"context"
	"sync/atomic"
	"time"

	"kv/repl/command"
	"kv/repl/lab"
	"kv/repl/lessons/fresh"
	"kv/repl/lessons/judge"
	"kv/repl/print"
)

// run is a lesson that is being taken. Its loop is the only goroutine that changes the state. All others send it
// events, and read what it has published. Apart from the last three fields, nothing in a run changes after its start.
type run struct {
	env    *command.Env // of the command that began the lesson
	lesson *lesson      // without the values of its variables
	fresh  bool         // it has begun on a fresh cluster

	ctx    context.Context // ends when the run is closed
	cancel context.CancelFunc
	calls  chan *call
	ended  chan struct{} // closed when the loop has ended

	state atomic.Pointer[judge.State]
	left  atomic.Pointer[[]string] // the nodes that were there when the lesson was finished
	// firstIndex is $first_index: the index after the longest log, when the lesson was last prepared.
	firstIndex atomic.Uint64
}

// call is a command that has sent an event, and waits for its release.
type call struct {
	ctx      context.Context
	env      *command.Env
	event    judge.Event
	released chan error // buffered by one
}

// start shows the first step, and starts the loop. The run lasts longer than ctx.
func (r *run) start(ctx context.Context, state judge.State) {
	r.ctx, r.cancel = context.WithCancel(fresh.AsLesson(context.WithoutCancel(ctx), r.env))
	r.calls, r.ended = make(chan *call), make(chan struct{})
	r.noteEndOfLogs()
	r.publish(state)
	r.print(r.bound().opening() + r.bound().announcement(state.Current()))
	l := &loop{run: r, results: make(chan judge.Event)}
	go l.serve()
}

// send hands an event of a command to the loop, and returns when the command is released, or the run is closed.
func (r *run) send(ctx context.Context, env *command.Env, event judge.Event) error {
	c := &call{ctx: ctx, env: env, event: event, released: make(chan error, 1)}
	select {
	case r.calls <- c:
	case <-r.ended:
	}
	select {
	case err := <-c.released:
		return err
	case <-r.ended:
		return judge.ErrNoLesson
	}
}

// close ends the run, and waits for its effects. The cluster stays as it is.
func (r *run) close() {
	r.cancel()
	<-r.ended
	lab.MotionOf(r.env).KeepUsualTimeout(false)
}

// publish makes a state the one that all goroutines see, and updates the two things that follow from it.
func (r *run) publish(state judge.State) {
	old, visit := r.state.Load(), state.Current()
	if visit.End && (old == nil || !old.Current().End) {
		r.left.Store(new(r.env.Playground.Names()))
	}
	lab.MotionOf(r.env).KeepUsualTimeout(visit.NeedsTimeouts())
	r.state.Store(&state)
}

// bound returns the lesson with the values of its variables.
func (r *run) bound() *lesson { return r.lesson.with(r.state.Load().Lesson) }

// print prints a text above the line that the person types.
func (r *run) print(text string) {
	if r.env.Audience.Interactive() {
		r.env.Above(text)
		return
	}
	_ = r.env.Print(print.Paragraphs(text)) // the next answer meets the same error
}

// loop is what only the goroutine of a run uses. That goroutine waits for nothing but the next event: each effect that
// takes time runs in a goroutine of its own, which may use the run, but not the loop.
type loop struct {
	*run
	learner     *call // the last `learn` command, in whose session its effects run
	results     chan judge.Event
	running     int // how many effects have not sent their result
	stopLooking context.CancelFunc
}

// serve handles events until the run is closed and all of its effects have ended.
func (l *loop) serve() {
	defer close(l.ended)
	var ticks <-chan time.Time
	if l.env.Audience.Interactive() {
		ticks = time.Tick(judge.LookEvery)
		l.handle(judge.TimePassed{}, nil)
	}
	for closed := l.ctx.Done(); closed != nil || l.running > 0; {
		select {
		case c := <-l.calls:
			if _, isLearn := c.event.(judge.Learn); isLearn {
				l.learner = c
			}
			l.handle(c.event, c)
		case event := <-l.results:
			l.running--
			l.handle(event, nil)
		case <-ticks:
			l.handle(judge.TimePassed{}, nil)
		case <-closed:
			closed, ticks = nil, nil
		}
	}
}

// handle publishes the state after an event before it begins the effects. So the page is never behind the terminal.
func (l *loop) handle(event judge.Event, caller judge.Caller) {
	state, effects := judge.Next(*l.state.Load(), judge.Input{
		Event: event, Caller: caller, Now: time.Now(), Paused: isPaused(l.env), Situation: situationOf(l.env),
	})
	l.publish(state)
	for _, effect := range effects {
		l.begin(effect)
	}
}

// background runs an effect that takes time, and hands its result to the loop.
func (l *loop) background(effect func() judge.Event) {
	l.running++
	go func() { l.results <- effect() }()
}
