package judge

import (
	"errors"
	"fmt"
	"slices"
	"strings"

	"kv/repl/command"
	"kv/repl/lessons/lessonfile"
)

// This file serves `learn skip`, `learn back`, `learn again` and the answer to a prediction. Each takes some of these
// effects, in this order:
//
//	AskConsent, Replay    return to the start of a step
//	Perform, Await        play the step, one instruction at a time
//	Show, Release         end the command

// ErrNoLesson is the error of a `learn` command that needs a step.
var ErrNoLesson = errors.New("no lesson is running; `learn` lists the lessons")

// phase is how far a request is.
type phase int

const (
	noRequest phase = iota
	accepted        // it waits until no other effect uses the cluster
	working         // one of its effects is running
	finishing       // it has ended the step, and waits until the next one has begun
)

// request is a `learn` command that is running.
type request struct {
	Learn
	caller Caller
	phase  phase

	target    int    // the step to which it returns
	remark    string // tells the page what `learn skip` has done besides the step; the terminal has shown that already
	replaying string // the notice of the Replay that is running, or ""
	next      int    // the instruction that it plays next
	strict    bool   // if an instruction fails, it returns to the start of the step, and tries once more
}

func (d *decision) accept(e Learn) {
	d.request = request{Learn: e, caller: d.Caller, phase: accepted}
	if d.looking {
		d.emit(StopLooking{})
	}
}

// serveRequest begins or ends the request if it can, and reports whether it has.
func (d *decision) serveRequest() bool {
	switch {
	case d.looking || d.rechecking || d.wrappingUp != nil:
		return false
	case d.request.phase == accepted:
		d.request.phase = working
		if err := d.beginRequest(); err != nil {
			d.endRequest(err)
		}
		return true
	case d.request.phase == finishing:
		v := d.current()
		v.Remark = strings.TrimSpace(d.request.remark + v.Remark)
		d.endRequest(nil)
		return true
	}
	return false
}

// beginRequest returns an error if the request makes no sense at this step.
func (d *decision) beginRequest() error {
	v := d.current()
	switch word := d.request.Word; {
	case word == "again" && v.End:
		d.returnTo(0, "")
	case word == "again":
		d.returnTo(v.At, "")
	case word == "back" && d.Lesson.Challenge != nil:
		return command.NotFound("a challenge has no steps; `learn again` starts it again")
	case word == "back" && v.At == 0:
		return command.NotFound("this is the first step; `learn again` starts it again")
	case word == "back":
		d.returnTo(v.At-1, "")
	case word == "skip":
		return d.skip(v)
	default:
		return d.answer(v, lessonfile.ChoiceOf(word))
	}
	return nil
}

// endRequest gives the steps back to the person.
func (d *decision) endRequest(err error) {
	d.emit(Release{Caller: d.request.caller, Err: err})
	d.request, d.lookWanted = request{}, true
}

// answer ends a prediction, whether the choice is right or not.
func (d *decision) answer(v *Visit, choice int) error {
	switch p := v.Step.Prediction; {
	case v.End:
		return command.NotFound("%v", ErrNoLesson)
	case p == nil:
		return command.NotFound("this step asks for no prediction; `learn hint` shows what to do")
	case choice >= len(p.Choices):
		return command.NotFound("the choices are %s", p.Span())
	}
	d.request.phase = finishing
	d.finish(choice, true)
	return nil
}

// skip does the step for the person. It first returns to the path if they have left it. Since not every detour can be
// seen, it also returns if the step then fails. In a script, it only plays the step.
func (d *decision) skip(v *Visit) error {
	d.survey()
	switch {
	case v.End:
		return ErrNoLesson
	case v.Step.Prediction != nil:
		return d.answer(v, lessonfile.NoChoice)
	case v.challenge != nil && len(v.Step.Script) == 0:
		return command.NotFound("this challenge comes without a solution; `learn stop` ends it")
	case v.challenge != nil: // its solution may not work after what the person has tried
		d.returnTo(0, "")
	case !d.request.Person:
		d.play(false)
	case v.OffPath != "":
		d.returnTo(v.At, v.OffPath+leftPath)
	case v.disordered:
		d.returnTo(v.At, "The commands have run in another order than the lesson needs.")
	default:
		d.play(true)
	}
	return nil
}

// returnTo begins to play the lesson again up to a step. Nothing changes before the person has agreed.
func (d *decision) returnTo(at int, reason string) {
	d.request.target = at
	if reason != "" {
		d.request.remark = reason + " So kv has first played the lesson again up to that step. "
	}
	d.emit(AskConsent{Reason: reason})
}

func (d *decision) consented(e Consented) {
	if e.Err != nil {
		d.endRequest(e.Err)
		return
	}
	d.request.replaying = fmt.Sprintf("Playing the lesson again up to step %d.", d.request.target+1)
	if d.Lesson.Challenge != nil {
		d.request.replaying = "Starting the challenge again."
	}
	d.emit(Replay{Notice: d.request.replaying, At: d.request.target, Fresh: e.Fresh})
}

// replayed forgets the visits and the path. With them go the commands that were kept for the next step, and those that
// are still running will find no visit to judge them.
func (d *decision) replayed(e Replayed) {
	if e.Err != nil {
		d.current().lose()
		d.endRequest(e.Err)
		return
	}
	v := newVisit(e.Lesson, d.current().Number+1, d.request.target, d.Now)
	d.Lesson, d.visits, d.path, d.request.replaying = e.Lesson, []Visit{v}, path{}, ""
	if d.request.Word == "skip" {
		d.play(false)
		return
	}
	d.emit(Show{Visit: v})
	d.endRequest(nil)
}

const pauseEnded = "The messages were held, so kv has let them pass again."

// play begins to run the instructions of the current step.
func (d *decision) play(strict bool) {
	v, r := d.current(), &d.request
	r.next, r.strict = 0, strict
	if r.Person && d.Paused && !v.Holds() && v.challenge == nil {
		r.remark += pauseEnded + " "
		d.emit(EndPause{Notice: pauseEnded})
	}
	d.playNext()
}

// playNext plays the next instruction, or ends the step. For a person, it leaves out what they have done.
func (d *decision) playNext() {
	v, r := d.current(), &d.request
	if r.next == len(v.Step.Script) {
		d.path.spare, r.phase = nil, finishing
		d.finish(lessonfile.NoChoice, v.challenge == nil)
		return
	}
	i := r.next
	r.next++
	in := v.Step.Script[i]
	if r.Person {
		in = v.rest(i)
	}
	isPast := slices.Contains(v.ran, i) || (in.Role == lessonfile.Wait && len(v.ran) > 0)
	switch {
	case r.Person && isPast:
		d.playNext()
	case r.Person && in.Role == lessonfile.Wait: // the person may have changed what it waits for
		d.emit(Await{Instruction: in, Optional: true})
	case in.Role == lessonfile.Act:
		d.emit(Perform{Instruction: in, Strict: r.strict, MayFail: !r.strict && len(v.Step.With(lessonfile.Goal)) > 0})
	default:
		d.emit(Await{Instruction: in})
	}
}

func (d *decision) played(e Played) {
	switch v := d.current(); {
	case e.Err == nil:
		d.playNext()
	case d.request.strict && !e.Interrupted:
		d.returnTo(v.At, "The step has not worked from here.")
	case v.challenge != nil:
		v.lose()
		d.endRequest(e.Err)
	default:
		d.endRequest(e.Err)
	}
}
