// Package judge decides what happens during a lesson. Next is a pure function from a state and an event to a new state
// and effects. It has no lock, no clock and no cluster. Package lessons owns the state, runs the effects, and reports
// how each has ended as another event.
//
// Three rules put commands, looks at the nodes and `learn` into one order:
//
//   - A command belongs to the visit of a step in which it began. Commands are judged in the order in which they end.
//   - Each command waits for its Release, and a shell starts its next command only after that. So a line that is typed
//     ahead in a shell begins in the visit that the command before it has led to.
//   - While a `learn` command runs, nothing else ends a step or makes a remark. When it has played the lesson again,
//     all earlier visits are forgotten. A command that began in one of them, as one from the page can, is not judged.
package judge

import (
	"slices"
	"time"

	"kv/repl/lessons/lessonfile"
)

const (
	// LookEvery is the pause between two looks whether a step is done.
	LookEvery = 200 * time.Millisecond
	// StepWait bounds the time for which a command waits until it is known whether it has done the step.
	StepWait = 1500 * time.Millisecond
	// Patience is how long a person waits without being told for what.
	Patience = 2 * time.Second
	// DoubtAfter is how long a person waits for a goal without being told how to go on if it does not come.
	DoubtAfter = 15 * time.Second
)

// State is all that is known about a lesson that is being taken. It never changes, so any goroutine may read it. Its
// slices are shared with earlier states, and are therefore replaced rather than changed: see with and without.
type State struct {
	Lesson *lessonfile.Lesson // with the values of its variables

	person bool    // a person has begun the lesson; in a script, only `learn skip` takes the steps
	visits []Visit // since the lesson was last played from its start; the last one is the current one
	path   path

	queue   []report // the commands that have ended, and are not judged yet
	waiting []report // the commands that are judged, and wait for the end of their step
	request request  // the `learn` command that is running

	// These are the effects that have not ended. There is at most one of each kind.
	looking, rechecking bool
	wrappingUp          *Conclusion // of the last step

	lookWanted bool      // a look begins as soon as it can
	nextLook   time.Time // when the pause after the last look ends
	lookedFor  int       // the goal or stage that the last look was about
	narrated   string    // the last result of Waiting
}

// New returns the state of a lesson that has just been played up to a step, which counts from 0.
func New(l *lessonfile.Lesson, at int, person bool, now time.Time) State {
	return State{Lesson: l, person: person, visits: []Visit{newVisit(l, 1, at, now)}}
}

// Current returns the visit of the step that the person is at, or the end of the lesson.
func (s State) Current() Visit { return s.visits[len(s.visits)-1] }

// watched reports whether the person takes the steps, and no `learn` command does.
func (s State) watched() bool { return s.person && s.request.phase == noRequest }

// decision is the work of one call of Next: its own copy of the state, and the effects so far.
type decision struct {
	State
	Input
	effects []Effect
}

// Next returns the state after an event, and the effects in the order in which they have to begin.
func Next(s State, in Input) (State, []Effect) {
	s.visits = slices.Clone(s.visits)
	d := &decision{State: s, Input: in}
	d.note(in.Event)
	for d.judgeNextCommand() || d.serveRequest() || d.finishIfDone() {
		// Each of these can make another one possible.
	}
	d.look()
	d.narrate()
	d.releaseCommands()
	return d.State, d.effects
}

// note applies an event itself. Next does what follows from it.
func (d *decision) note(event Event) {
	switch e := event.(type) {
	case CommandBegan:
		d.current().running = &e.Command
		d.emit(Release{Caller: d.Caller})
	case CommandEnded:
		e.Command.After = d.Situation
		d.queue = with(d.queue, report{Command: &e.Command, visit: e.Visit, caller: d.Caller})
	case Rechecked:
		d.rechecking, d.queue = false, slices.Clone(d.queue)
		d.queue[0].rechecked, d.queue[0].wrongAnswer = true, !e.AsExpected
	case LineRefused:
		d.tellOnPath(d.current(), d.current().reminder())
		d.emit(Release{Caller: d.Caller})
	case HintAsked:
		if v := d.current(); v.challenge != nil && v.hints < len(v.challenge.Hints) {
			v.hints++
		}
		d.emit(Release{Caller: d.Caller})
	case TimePassed:
		d.timePassed()
	case Looked:
		d.looked(e)
	case WrappedUp:
		c := *d.wrappingUp
		d.wrappingUp, c.Problem, c.Cluster = nil, e.Problem, e.Cluster
		d.advance(c)
	case Learn:
		d.accept(e)
	case Consented:
		d.consented(e)
	case Replayed:
		d.replayed(e)
	case Played:
		d.played(e)
	}
}

func (d *decision) emit(e Effect) { d.effects = append(d.effects, e) }

func (d *decision) current() *Visit { return &d.visits[len(d.visits)-1] }

// isWatching reports whether a visit is the current one, and the person is the one who takes it.
func (d *decision) isWatching(v *Visit) bool { return d.watched() && v.Number == d.current().Number }

// after returns a time in the future, and makes sure that there is an event then.
func (d *decision) after(wait time.Duration) time.Time {
	d.emit(Wake{After: wait})
	return d.Now.Add(wait)
}

func (d *decision) timePassed() {
	if d.watched() {
		d.survey()
	}
	if !d.looking && !d.Now.Before(d.nextLook) {
		d.lookWanted = true
	}
	d.remindIfDue()
}

// with returns a copy of a list with more elements.
func with[T any](list []T, more ...T) []T { return slices.Concat(list, more) }

// without returns a copy of a list without the unwanted elements.
func without[T any](list []T, unwanted func(T) bool) []T {
	return slices.DeleteFunc(slices.Clone(list), unwanted)
}
