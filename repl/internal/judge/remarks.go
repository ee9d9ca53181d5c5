package judge

import (
	"strings"
	"time"
)

// NotReached is the remark for a person who has stopped typing in a challenge, and may be waiting for a verdict.
const NotReached = "The goal is not reached yet. " +
	"`learn hint` gives a hint, and `learn again` starts the challenge again."

// reminder is a remark on a command that has not done the step.
type reminder struct {
	text      string
	orWayBack bool      // if the cluster is off the path, the way back takes the place of the text
	due       time.Time // if it is postponed
}

// reminder says what the step waits for. It is "" if all commands have run, since Waiting says what is missing then.
func (v Visit) reminder() string {
	open := v.open()
	switch {
	case v.Step.Prediction != nil:
		return "This step waits for your prediction: " + v.Step.Prediction.Span() + "."
	case v.challenge != nil || len(open) == 0:
		return ""
	}
	return "This step waits for `" + strings.TrimSuffix(v.rest(open[0]).Command, " -y") + "`."
}

// WayBack says how to return to the path, or returns "" on the path.
func (v Visit) WayBack() string {
	if v.OffPath == "" {
		return ""
	}
	return v.OffPath + leftPath + " `learn again` returns to the start of this step."
}

const leftPath = " has taken the cluster off the path of the lesson."

// tell makes a remark in the terminal and on the page, if the person is taking this visit.
func (d *decision) tell(v *Visit, remark string) {
	if remark != "" && d.isWatching(v) {
		v.Remark = remark
		d.emit(Say{remark})
	}
}

// remind makes a remark on a command. One that changes the cluster may still turn out to do the step, so its remark
// waits for a moment.
func (d *decision) remind(v *Visit, c *Command, r reminder) {
	if c.Changes() && len(v.goals()) > 0 {
		d.postpone(v, StepWait, r)
		return
	}
	d.tell(v, r.textFor(v))
}

// postpone makes a remark after some time, unless another command has been judged by then.
func (d *decision) postpone(v *Visit, wait time.Duration, r reminder) {
	if d.isWatching(v) {
		r.due = d.after(wait)
		v.postponed = r
	}
}

func (d *decision) remindIfDue() {
	v := d.current()
	if d.Now.Before(v.postponed.due) {
		return
	}
	if !v.broken {
		d.tell(v, v.postponed.textFor(v))
	}
	v.postponed = reminder{}
}

func (r reminder) textFor(v *Visit) string {
	if r.orWayBack && v.OffPath != "" {
		return v.WayBack()
	}
	return r.text
}

// Waiting returns a sentence that says what kv has been waiting for since some seconds, or "". paused is as in Input.
func (s State) Waiting(now time.Time, paused bool) string {
	v := s.Current()
	waited, text := now.Sub(v.awaitedSince), "Waiting "+v.awaited+"."
	switch {
	case s.request.replaying != "":
		return s.request.replaying
	case v.awaited == "" || waited < Patience || s.path.find(messages) >= 0: // then no wait would end the step
		return ""
	case paused && !v.Holds():
		return text + " Messages are held. `release` lets them pass, and so does Play on the page."
	case s.watched() && v.disordered:
		return text + " The commands have run in another order, so that may never happen. " +
			"`learn again` starts this step again."
	case s.watched() && waited >= DoubtAfter:
		return text + " If that does not happen, `learn again` starts this step again."
	}
	return text
}

// narrate says what the step is waiting for, if that is news. A `learn` command has a waiting line of its own.
func (d *decision) narrate() {
	text := d.Waiting(d.Now, d.Paused)
	if d.watched() && !strings.HasPrefix(d.narrated, text) {
		d.emit(Say{text})
	}
	d.narrated = text
}
