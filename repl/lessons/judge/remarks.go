package judge

import (
	"strings"
	"time"
)

// NotReached is the remark for a person who has stopped typing in a challenge, and may be waiting for a verdict.
const NotReached = "The goal is not reached yet. " +
	"`learn hint` gives a hint, and `learn again` starts the challenge again."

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
	if v.End {
		return v.OffPath + leftPath + " `learn back` returns to its last step."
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

// remind makes a remark on a command that has not done the step. Off the path, the way back takes its place. A command
// that changes the cluster may still turn out to do the step, so its remark waits for a moment.
func (d *decision) remind(v *Visit, c *Command, remark string) {
	d.survey()
	if c.Changes() && len(v.goals) > 0 {
		d.postpone(v, StepWait, remark)
		return
	}
	d.tellOnPath(v, remark)
}

// tellOnPath is tell for a remark that is useless off the path. There the person is told the way back instead, but only
// once: they may have left the lesson on purpose, and the prompt still shows it.
func (d *decision) tellOnPath(v *Visit, remark string) {
	switch {
	case v.OffPath == "":
		d.tell(v, remark)
	case v.OffPath != d.path.told && d.isWatching(v):
		d.path.told = v.OffPath
		d.tell(v, v.WayBack())
	}
}

// postpone reminds the person after some time, unless another command has been judged or the step is over by then.
func (d *decision) postpone(v *Visit, wait time.Duration, remark string) {
	if d.isWatching(v) {
		v.postponed, v.due = remark, d.after(wait)
	}
}

func (d *decision) remindIfDue() {
	v := d.current()
	if v.due.IsZero() || d.Now.Before(v.due) || v.broken {
		return
	}
	v.due = time.Time{}
	d.tellOnPath(v, v.postponed)
}

// Waiting returns a sentence that says what kv has been waiting for since some seconds, or "". paused is as in Input.
func (s State) Waiting(now time.Time, paused bool) string {
	if !s.watched() {
		return s.request.replaying
	}
	v := s.Current()
	waited := now.Sub(v.lastRan)
	awaitsGoal := v.challenge == nil && !v.lost && len(v.open()) == 0 && v.reached < len(v.goals)
	if !awaitsGoal || waited < Patience || s.path.find(messages) >= 0 { // without its messages, no wait ends the step
		return ""
	}
	text := "Waiting " + v.goals[v.reached][0].Awaited() + "."
	switch {
	case paused && !v.Holds():
		return text + " Messages are held. `release` lets them pass, and so does Play on the page."
	case v.disordered:
		return text + " The commands have run in another order, so that may never happen. " +
			"`learn again` starts this step again."
	case waited >= DoubtAfter:
		return text + " If that does not happen, `learn again` starts this step again."
	}
	return text
}

// narrate says what the step is waiting for, if that is news. A `learn` command has a waiting line of its own.
func (d *decision) narrate() {
	if !d.watched() {
		return
	}
	text := d.Waiting(d.Now, d.Paused)
	if !strings.HasPrefix(d.narrated, text) {
		d.emit(Say{text})
	}
	d.narrated = text
}
