package judge

import (
	"slices"
	"time"

	"kv/repl/lessons/lessonfile"
)

// This file judges the commands that have ended.

// report is a command on its way from its end to its Release: first in State.queue, and then in State.waiting.
type report struct {
	*Command
	visit  int    // the Number of the visit that judges it
	caller Caller // nil if the command was released before, because it was kept for a later step

	rechecked, wrongAnswer bool
	until                  time.Time // it waits for the end of its step at most until then
}

// judgeNextCommand judges the first command of the queue, and reports whether it could.
func (d *decision) judgeNextCommand() bool {
	if len(d.queue) == 0 || d.rechecking {
		return false
	}
	r := d.queue[0]
	i := slices.IndexFunc(d.visits, func(v Visit) bool { return v.Number == r.visit })
	if i >= 0 && !r.rechecked && d.recheck(&d.visits[i], r.Command) {
		return false
	}
	d.queue = d.queue[1:]
	if i >= 0 { // otherwise the lesson was played again since the command began
		d.judge(&d.visits[i], &r)
	}
	d.waiting = with(d.waiting, r)
	return true
}

// recheck asks for the answer to a command if the step compares it, and reports whether it has.
func (d *decision) recheck(v *Visit, c *Command) bool {
	i := v.firstOpen(c.does)
	if i < 0 || v.lost || v.challenge != nil || !d.isWatching(v) {
		return false
	}
	if in := v.Step.Script[i]; in.Compares() && !in.Action.Changes() {
		d.rechecking = true
		d.emit(Recheck{in})
	}
	return d.rechecking
}

// judge finds out what a command is to a visit. That may be over, if its goals held before the command ended.
func (d *decision) judge(v *Visit, r *report) {
	v.running, v.due = nil, time.Time{}
	if v.challenge == nil || v.Remark == NotReached { // in a challenge, any other remark says that the attempt is over
		v.Remark = ""
	}
	open, own, attempted := v.open(), v.firstOpen(r.does), v.firstOpen(r.IsAbout)
	switch {
	case v.lost:
		d.tellOnPath(v, "")
	case v.challenge != nil: // any command may be a part of a solution, and the next one may end what it has done
		d.waitForLook(v, r, StepWait)
		d.postpone(v, DoubtAfter, NotReached)
	case own >= 0 && !r.wrongAnswer && v.delivered == 0:
		d.takeOwn(v, r, own)
	case len(open) > 0 && r.doesPartOf(v.Step.Script[open[0]]):
		d.takePart(v, r, open[0])
	case len(open) > 0 && r.deliversPartOf(v.Step.Script[open[0]]):
		d.takeDelivery(v, r, open[0])
	case len(open) == 0 && d.isOfNextStep(v, r.Command):
		d.takeAhead(v, r)
	case v.Step.Prediction != nil:
		d.takeDetour(v, r, v.reminder())
	case attempted < 0 && slices.ContainsFunc(d.path.spare, r.does):
		d.path.follow(r.Command)
		d.path.spare = without(d.path.spare, r.does)
	case attempted < 0:
		d.takeDetour(v, r, v.reminder())
	case v.Step.Script[attempted].Within > 0:
		d.takeDetour(v, r, "Its answer is not yet the one that this step waits for. Try it again in a moment.")
	default:
		d.takeDetour(v, r, "The step expects another result. `learn again` returns to the start of this step.")
	}
}

// takeOwn notes that a command is the i-th instruction of the step.
func (d *decision) takeOwn(v *Visit, r *report, i int) {
	open, limit := v.open(), v.waitLimit()
	firstChange := v.firstOpen(func(in lessonfile.Instruction) bool { return in.Action.Changes() })
	if r.Changes() && firstChange >= 0 && firstChange < i {
		v.disordered = true
	}
	if i == open[0] {
		v.handled, v.delivered = nil, 0
	}
	if v.overtakesHold(r.Command, i) {
		d.path.remember(messages, gone, r.Command)
	}
	v.ran, v.lastRan, v.holds = with(v.ran, i), d.Now, holdsAfter(v.holds, r.Action)
	d.path.follow(r.Command)
	if len(open) > 1 {
		d.remind(v, r.Command, v.reminder())
		return
	}
	d.survey()
	d.waitForLook(v, r, limit)
	d.postpone(v, StepWait, "") // only the way back is left to say
}

// overtakesHold reports whether the i-th instruction has sent messages that an earlier one was meant to hold.
func (v Visit) overtakesHold(c *Command, i int) bool {
	hold := v.firstOpen(func(in lessonfile.Instruction) bool { return meanings[in.Action.Name].holds })
	return hold >= 0 && hold < i && c.Changes() && !meanings[c.Name].holds
}

// takePart notes that a command does the i-th instruction, the first open one, for some of its nodes.
func (d *decision) takePart(v *Visit, r *report, i int) {
	v.handled = with(v.handled, r.Args...)
	d.path.follow(r.Command)
	if len(v.rest(i).Action.Args) == 0 {
		d.takeOwn(v, r, i)
		return
	}
	d.remind(v, r.Command, v.reminder())
}

// takeDelivery notes that a command delivers some of the messages of the i-th instruction, the first open one.
func (d *decision) takeDelivery(v *Visit, r *report, i int) {
	wanted := countOf(v.Step.Script[i].Action)
	if wanted == 0 { // only the goals tell whether that was the last message on the link
		v.detours = with(v.detours, r.Command)
		d.waitForLook(v, r, LookEvery)
		return
	}
	count := max(countOf(r.Action), len(r.Args)-len(r.nodesAmong(r.Args)), 1) // the other arguments are IDs
	v.delivered += count
	v.disordered = v.disordered || !slices.Equal(r.Args, v.Step.Script[i].Action.Args)
	switch {
	case v.delivered == wanted:
		d.takeOwn(v, r, i)
	case v.delivered > wanted:
		v.delivered -= count
		d.takeDetour(v, r, v.reminder())
	default:
		d.remind(v, r.Command, v.reminder())
	}
}

// isOfNextStep reports whether a command is one of the next step that has commands.
func (d *decision) isOfNextStep(v *Visit, c *Command) bool {
	for _, s := range d.Lesson.Steps[v.At+1:] {
		if s.Prediction == nil {
			return slices.ContainsFunc(s.With(lessonfile.Act), c.does)
		}
	}
	return false
}

// takeAhead keeps a command for the next step. If that has begun meanwhile, it judges the command next.
func (d *decision) takeAhead(v *Visit, r *report) {
	v.disordered = v.disordered || r.Changes()
	now := d.current()
	if now.Number == v.Number {
		v.ahead = with(v.ahead, r.Command)
	} else if !now.End {
		d.queue = with([]report{{Command: r.Command, visit: now.Number, caller: r.caller}}, d.queue...)
		r.caller = nil
	}
}

// takeDetour notes a command that the step has not asked for. It may still be another way to the goals.
func (d *decision) takeDetour(v *Visit, r *report, remark string) {
	d.path.stray(r.Command, v.Holds())
	if r.Changes() && len(v.goals) > 0 {
		v.detours = with(v.detours, r.Command)
		if v.reached == len(v.goals) { // a look has seen the goals before the command ended
			d.excuseDetours(v)
		} else {
			v.reached = 0
			d.waitForLook(v, r, v.waitLimit())
		}
	}
	sameName := func(in lessonfile.Instruction) bool { return in.Action.Name == r.Name }
	if remark != "" && slices.ContainsFunc(v.Step.With(lessonfile.Act), sameName) {
		remark = lessonfile.Code(r.Text) + " has not done it. " + remark
	}
	if !meanings[r.Name].unremarkable {
		d.remind(v, r.Command, remark)
	}
}

// waitLimit returns how long a command waits for the end of its step. While a lesson holds messages, each step ends in
// a state that the next delivery destroys, so it waits longer.
func (v Visit) waitLimit() time.Duration {
	if v.Holds() {
		return StepWait
	}
	return LookEvery
}

// waitForLook begins a look, and keeps a command from returning before the step is over. So a command that is typed
// ahead belongs to the next step.
func (d *decision) waitForLook(v *Visit, r *report, limit time.Duration) {
	d.lookWanted = true
	if r.caller != nil && d.isWatching(v) {
		r.until = d.after(limit)
	}
}

// releaseCommands lets the commands return whose step or time is over. In a challenge, one look is enough.
func (d *decision) releaseCommands() {
	v, all := d.current(), d.waiting
	hasLooked := v.challenge != nil && !d.looking && d.wrappingUp == nil
	d.waiting = nil
	for _, r := range all {
		if r.visit == v.Number && d.Now.Before(r.until) && !hasLooked {
			d.waiting = append(d.waiting, r)
		} else if r.caller != nil {
			d.emit(Release{Caller: r.caller})
		}
	}
}
