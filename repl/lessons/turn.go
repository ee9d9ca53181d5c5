package lessons

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/fatih/color"

	"kv/repl/command"
	"kv/repl/internal/marks"
)

// stepWait bounds the time for which a command waits until the course has seen whether it did the step.
const stepWait = 1500 * time.Millisecond

// task is what a step asks of the person: to follow a recipe, to answer a question, or to attempt a challenge.
type task interface {
	// take judges a command that has run.
	take(ctx context.Context, d *deed)
	// isDone looks at the nodes. It may take as long as a request to them.
	isDone(ctx context.Context) bool
	// skip does the task for the person, and ends the step.
	skip(ctx context.Context, env *command.Env) error
	// reminder says what the task waits for, after a command that has not done it; "" for nothing.
	reminder() string
	// hint returns what `learn hint` adds to the text of the step. run.mu is held.
	hint() string
	// describe completes a Progress. run.mu is held.
	describe(p *Progress)
}

// turn is one visit of a step, or the end of a lesson.
type turn struct {
	run    *run
	lesson *lesson // with the values of its variables
	at     int     // the index of the step
	step   step
	task   task   // nil at the end
	shown  string // see Progress.Explanation
	path   *path
	began  time.Time
	over   chan struct{} // closed when another turn begins

	// The other fields are guarded by run.mu.

	holds   holds
	deeds   int          // how many commands were taken
	ran     map[int]bool // the commands of step.script that have run, by their indexes
	ahead   []*deed      // commands of the next step that were typed before this one was over
	remark  string       // see Progress.Remark
	offPath string       // names the command that has taken the cluster off the path; "" for none
	lost    bool         // a replay was interrupted, so nothing is known about the cluster
	solved  bool         // see Progress.Solved

	awaited      string // what the step waits for although the person has done their part; see instruction.awaited
	awaitedSince time.Time
}

func newTurn(r *run, l *lesson, at int, shown string, p *path) *turn {
	t := &turn{
		run: r, lesson: l, at: at, shown: shown, path: p, began: time.Now(), over: make(chan struct{}), holds: holds{},
		ran: make(map[int]bool),
	}
	if at == len(l.steps) {
		return t
	}
	t.step = l.steps[at]
	for _, in := range l.instructions(at) {
		t.holds.note(in.action)
	}
	switch {
	case l.challenge != nil:
		t.task = newAttempt(t)
	case t.step.prediction != nil:
		t.task = question{t.step.prediction, t}
	default:
		t.task = newRecipe(t)
	}
	return t
}

// needsTimeouts reports whether commands have to give up even in slow motion: the step expects that, or the person has
// to deliver messages afterwards. run.mu is held.
func (t *turn) needsTimeouts() bool {
	return len(t.holds) > 0 || slices.ContainsFunc(t.step.with(act), instruction.fails)
}

// announcement returns what the terminal shows when the turn begins.
func (t *turn) announcement() string {
	if t.task == nil {
		return t.lesson.closing()
	}
	t.run.mu.Lock()
	defer t.run.mu.Unlock()
	return t.lesson.task(t.at) + dim(t.wayBack())
}

// isWatched reports whether this is the current turn, and the person is the one who takes it.
func (t *turn) isWatched() bool {
	t.run.mu.Lock()
	defer t.run.mu.Unlock()
	return t.run.watched && t.run.turn == t
}

// tell makes a remark in the terminal and on the page, if the person is taking this turn.
func (t *turn) tell(remark string) {
	if remark == "" || !t.isWatched() {
		return
	}
	t.run.mu.Lock()
	t.remark = remark
	t.run.mu.Unlock()
	t.run.print(dim(remark))
}

// remind makes a remark about a deed. One that changes the cluster may still turn out to do the step, so its remark
// waits for a moment.
func (t *turn) remind(d *deed, remark func() string) {
	if !d.changes() || len(t.step.with(goal)) == 0 {
		t.tell(remark())
		return
	}
	t.tellIfIdle(stepWait, remark)
}

// tellIfIdle makes a remark after some time, unless another command has been taken by then.
func (t *turn) tellIfIdle(after time.Duration, remark func() string) {
	count := func() int {
		t.run.mu.Lock()
		defer t.run.mu.Unlock()
		return t.deeds
	}
	then := count()
	time.AfterFunc(after, func() {
		if count() == then {
			t.tell(remark())
		}
	})
}

// take lets the task judge a command.
func (t *turn) take(ctx context.Context, d *deed) {
	t.run.mu.Lock()
	t.deeds++
	lost := t.lost
	if t.lesson.challenge == nil || t.remark == notReached { // another remark says that the attempt is over
		t.remark = ""
	}
	t.run.mu.Unlock()
	if lost {
		t.tell(t.remarkOn(d, ""))
		return
	}
	t.task.take(ctx, d)
}

// takeAhead keeps a deed for the next step with commands, if it is one of them, and reports whether it is.
func (t *turn) takeAhead(d *deed) bool {
	later := t.lesson.steps[t.at+1:]
	next := slices.IndexFunc(later, func(s step) bool { return s.prediction == nil })
	if next < 0 || !slices.ContainsFunc(later[next].with(act), d.does) {
		return false
	}
	t.run.mu.Lock()
	now := t.run.turn
	t.ahead = append(t.ahead, d)
	t.run.mu.Unlock()
	if now != t && now.path == t.path && now.task != nil { // that step has begun meanwhile
		now.take(t.run.ctx, d)
	}
	return true
}

// takeDetour notes a command that the step has not asked for, and reminds the person of the step.
func (t *turn) takeDetour(d *deed, reminder string) {
	t.run.mu.Lock()
	t.path.stray(d, len(t.holds) > 0)
	t.run.mu.Unlock()
	t.survey(t.run.ctx)
	if d.Name != "clear" && d.Name != "exit" {
		t.remind(d, func() string { return t.remarkOn(d, reminder) })
	}
}

// remarkOn returns the remark on a command that has not done the step.
func (t *turn) remarkOn(d *deed, reminder string) string {
	t.run.mu.Lock()
	defer t.run.mu.Unlock()
	if t.offPath != "" {
		return t.wayBack()
	}
	sameName := func(in instruction) bool { return in.action.Name == d.Name }
	if reminder != "" && slices.ContainsFunc(t.step.with(act), sameName) {
		return code(d.text) + " has not done it. " + reminder
	}
	return reminder
}

// wayBack says how to return to the path, or returns "" on the path. run.mu is held.
func (t *turn) wayBack() string {
	if t.offPath == "" {
		return ""
	}
	return t.offPath + " has taken the cluster off the path of the lesson. `learn again` returns to the start of " +
		"this step."
}

// survey finds out whether the cluster is off the path, and returns turn.offPath.
func (t *turn) survey(ctx context.Context) string {
	t.run.mu.Lock()
	strayed := len(t.path.pins) > 0
	t.run.mu.Unlock()
	var now situation
	if strayed {
		now = situationOf(ctx, t.run.env)
	}
	t.run.mu.Lock()
	defer t.run.mu.Unlock()
	if t.lost || ctx.Err() != nil {
		return t.offPath
	}
	old := t.wayBack()
	t.offPath = ""
	if d := t.path.culprit(now, t); d != nil {
		t.offPath = code(d.text)
	}
	if t.remark == old {
		t.remark = "" // Progress has the way back anyway, as long as it is true
	}
	return t.offPath
}

// lose notes that the cluster is in no known state. The step is not judged until the lesson is played again.
func (t *turn) lose() {
	t.run.mu.Lock()
	defer t.run.mu.Unlock()
	t.lost, t.offPath, t.remark, t.awaited = true, "An unfinished `learn` command", "", ""
}

func (t *turn) isDone(ctx context.Context) bool {
	t.survey(ctx)
	t.run.mu.Lock()
	lost := t.lost
	t.run.mu.Unlock()
	return !lost && t.task.isDone(ctx)
}

// finish ends a step that is done. choice is the answer to a prediction.
func (t *turn) finish(choice int) { t.conclude(choice, true) }

// conclude explains a step, and starts the next one. After the last one, the cluster stays as the explanation describes
// it. Unless the step is earned, the lesson does not count as done.
func (t *turn) conclude(choice int, earned bool) {
	r, l := t.run, t.lesson
	mark, shown := color.GreenString("✓"), t.step.conclusion(choice)
	if p := t.step.prediction; !earned || (p != nil && choice != p.right) {
		mark = color.YellowString("→")
	}
	text := "\n" + block(mark, shown)
	if t.at+1 == len(l.steps) && l.number > 0 && earned {
		if err := command.Of[marks.Done](r.env.State).Add(l.name); err != nil {
			text += fmt.Sprintf("\nThe next shell will not know that this lesson is done: %v\n", err)
		}
	}
	next := newTurn(r, l, t.at+1, shown, t.path)
	if next.task == nil {
		next.remark = r.leaveHealthy()
		text += "\n" + cmp.Or(next.remark, "The playground stays as it is; `learn stop` repairs it.") + "\n"
	}
	next.solved = earned && l.challenge != nil
	r.mu.Lock()
	lost := t.lost
	r.mu.Unlock()
	if lost {
		next.lose()
	}
	next.survey(r.ctx)
	ahead := r.enter(next)
	r.print(text + next.announcement())
	for _, d := range ahead {
		d.late = true
		next.take(r.ctx, d)
	}
}

// answer ends a prediction, whether the choice is right or not.
func (t *turn) answer(choice int) error {
	switch p := t.step.prediction; {
	case t.task == nil:
		return command.NotFound("%v", errNoLesson)
	case p == nil:
		return command.NotFound("this step asks for no prediction; `learn hint` shows what to do")
	case choice >= len(p.choices):
		return command.NotFound("the choices are %s", p.span())
	}
	t.finish(choice)
	return nil
}

func (t *turn) skip(ctx context.Context, env *command.Env) error {
	if t.task == nil {
		return errNoLesson
	}
	return t.task.skip(ctx, env)
}

// back returns to the previous step.
func (t *turn) back(ctx context.Context, env *command.Env) error {
	switch {
	case t.lesson.challenge != nil:
		return command.NotFound("a challenge has no steps; `learn again` starts it again")
	case t.at == 0:
		return command.NotFound("this is the first step; `learn again` starts it again")
	}
	return t.run.returnTo(ctx, env, t.at-1)
}

// again returns to the beginning of this step, or of a lesson that is finished.
func (t *turn) again(ctx context.Context, env *command.Env) error {
	if t.task == nil {
		return t.run.returnTo(ctx, env, 0)
	}
	return t.run.returnTo(ctx, env, t.at)
}

// commandsOf returns the commands of instructions.
func commandsOf(script []instruction) []string {
	var commands []string
	for _, in := range script {
		commands = append(commands, in.command)
	}
	return commands
}
