package lessons

import (
	"context"
	"errors"
	"slices"
	"strings"
	"time"

	"github.com/fatih/color"

	"kv/proto/kverr"
	"kv/repl/command"
	"kv/repl/internal/slowmotion"
	"kv/repl/internal/waiting"
	"kv/repl/print"
)

// lookWait bounds the time for which a person waits for a look at the nodes that nothing depends on.
const lookWait = time.Second

// slowWait bounds a command of `learn skip` in slow motion, where some never end, such as `add`. The lesson is then
// played again at full speed.
const slowWait = 45 * time.Second

var errNotDone = errors.New("the commands of this step did not end as they should")

// recipe is the task of a step that has commands.
type recipe struct {
	*turn
	goals []instruction

	// The other fields are guarded by run.mu.

	reached int     // how many of the goals have held
	detours []*deed // the commands that the step has not asked for, and that change the cluster
	// disordered: commands of the lesson have run in another order than its own. That is harmless if the goals hold.
	disordered bool
	done       bool
	// handled are the nodes of the first open command that the person has named in commands of their own, as in
	// `start n1` for `start n1 n3`.
	handled []string
}

func newRecipe(t *turn) *recipe { return &recipe{turn: t, goals: t.step.with(goal)} }

// rest returns what is left to do of the i-th instruction. run.mu is held.
func (r *recipe) rest(i int) instruction {
	in := r.step.script[i]
	if len(r.handled) == 0 || slices.Index(r.open(), i) != 0 {
		return in
	}
	isHandled := func(node string) bool { return slices.Contains(r.handled, node) }
	in.action.Args = slices.DeleteFunc(slices.Clone(in.action.Args), isHandled)
	in.command = in.action.Name + " " + strings.Join(in.action.Args, " ")
	if in.action.Flags["y"] != "" {
		in.command += " -y"
	}
	return in
}

// open returns the indexes of the commands that have not run. run.mu is held.
func (r *recipe) open() []int {
	var open []int
	for i, in := range r.step.script {
		if in.role == act && !r.ran[i] {
			open = append(open, i)
		}
	}
	return open
}

func (r *recipe) take(ctx context.Context, d *deed) {
	r.run.mu.Lock()
	open, spare := r.open(), r.path.spare
	r.run.mu.Unlock()
	at := func(is func(instruction) bool) int {
		return slices.IndexFunc(open, func(i int) bool { return is(r.step.script[i]) })
	}
	if i := at(d.does); i >= 0 && r.answersAsExpected(ctx, r.step.script[open[i]]) {
		r.takeOwn(d, open, i)
		return
	}
	switch {
	case len(open) > 0 && d.doesPartOf(r.step.script[open[0]]):
		r.takePart(d, open)
	case len(open) == 0 && r.takeAhead(d):
		r.run.mu.Lock()
		defer r.run.mu.Unlock()
		r.disordered = r.disordered || d.changes()
	case at(d.isAbout) < 0 && slices.ContainsFunc(spare, d.does):
		r.run.mu.Lock()
		defer r.run.mu.Unlock()
		r.path.follow(d)
		r.path.spare = slices.DeleteFunc(slices.Clone(spare), d.does)
	case at(d.isAbout) < 0:
		r.takeOther(d, r.reminder())
	case r.step.script[open[at(d.isAbout)]].within > 0:
		r.takeOther(d, "Its answer is not yet the one that this step waits for. Try it again in a moment.")
	default:
		r.takeOther(d, "The step expects another result. `learn again` returns to the start of this step.")
	}
}

// answersAsExpected asks a command again that only reads, and compares its answer. That also lets `check` see a read
// that was typed in a form that it does not record.
func (r *recipe) answersAsExpected(ctx context.Context, in instruction) bool {
	if !in.compares() || in.action.changes() || !r.isWatched() {
		return true
	}
	ctx, cancel := context.WithTimeout(ctx, patience)
	defer cancel()
	_, err := r.run.env.Ask(ctx, in.once)
	return err == nil || ctx.Err() != nil // in slow motion, the person has waited long enough for one answer
}

// takePart notes that a deed does the first open command for some of its nodes.
func (r *recipe) takePart(d *deed, open []int) {
	r.run.mu.Lock()
	r.handled = append(r.handled, d.Args...)
	r.path.follow(d)
	isWhole := len(r.rest(open[0]).action.Args) == 0
	r.run.mu.Unlock()
	if isWhole {
		r.takeOwn(d, open, 0)
	} else {
		r.remind(d, r.reminder)
	}
}

// takeOwn notes that a deed is the i-th of the open commands.
func (r *recipe) takeOwn(d *deed, open []int, i int) {
	r.run.mu.Lock()
	wasHeld := len(r.holds) > 0
	changes := func(j int) bool { return r.step.script[j].action.changes() }
	r.disordered = r.disordered || (d.changes() && slices.ContainsFunc(open[:i], changes))
	r.ran[open[i]] = true
	if i == 0 {
		r.handled = nil
	}
	r.holds.note(d.action)
	r.path.follow(d)
	if r.run.turn == r.turn {
		slowmotion.Of(d.env).SetImpatient(r.needsTimeouts())
	}
	if len(open) == 1 && r.run.watched {
		r.await(r.reached)
	}
	r.run.mu.Unlock()
	isOffPath := r.survey(r.run.ctx) != ""
	if len(open) == 1 {
		r.letWatcherSee(d, wasHeld)
	}
	if isOffPath {
		r.remind(d, func() string { return r.remarkOn(d, "") })
	} else if len(open) > 1 {
		r.remind(d, r.reminder)
	}
}

// takeOther notes a deed that is no command of the step. It may still be another way to the goals.
func (r *recipe) takeOther(d *deed, reminder string) {
	r.takeDetour(d, reminder)
	if !d.changes() {
		return
	}
	r.run.mu.Lock()
	r.detours, r.reached = append(r.detours, d), 0
	held, done := len(r.holds) > 0, r.done
	if done { // the goals have held before the command has ended
		r.excuseDetours()
	}
	r.run.mu.Unlock()
	if done {
		r.run.current().survey(r.run.ctx)
	} else if len(r.goals) > 0 {
		r.letWatcherSee(d, held)
	}
}

// letWatcherSee waits for a moment for the end of the step, so that a command that is typed ahead belongs to the next
// one. While a lesson holds messages, each step ends in a state that the next delivery destroys, so it waits longer.
func (r *recipe) letWatcherSee(d *deed, held bool) {
	r.run.lookNow()
	if d.late || !r.isWatched() {
		return
	}
	limit := pause
	if held {
		limit = stepWait
	}
	select {
	case <-r.over:
	case <-time.After(limit):
	}
}

// await notes that only the goals from the i-th on are missing. run.mu is held.
func (r *recipe) await(i int) {
	if i < len(r.goals) {
		r.awaitText(r.goals[i].awaited())
	}
}

func (t *turn) awaitText(text string) {
	if t.awaited == "" {
		t.awaitedSince = time.Now()
	}
	t.awaited = text
}

func (r *recipe) isDone(ctx context.Context) bool {
	for {
		r.run.mu.Lock()
		i, typed := r.reached, len(r.open()) == 0
		if typed {
			r.await(i)
		}
		r.done = i == len(r.goals) && (typed || i > 0)
		if r.done {
			r.excuseDetours()
			r.awaitText("")
		}
		// The text of a lesson that holds messages describes each of them, so it would be false after such a detour.
		_, spoiled := r.path.pins[messagesAspect]
		done := r.done && !spoiled
		r.run.mu.Unlock()
		if i == len(r.goals) {
			return done
		}
		if _, err := r.run.env.Ask(ctx, r.goals[i].once); err != nil {
			return false
		}
		r.run.mu.Lock()
		if r.reached == i {
			r.reached++
		}
		r.run.mu.Unlock()
	}
}

// excuseDetours is for a step whose goals hold. If some of its commands have not run, the person has found another way:
// their last detour, and those with the names of the missing commands. run.mu is held.
func (r *recipe) excuseDetours() {
	r.path.spare = nil
	for _, i := range r.open() {
		r.path.spare = append(r.path.spare, r.step.script[i])
	}
	for i, d := range r.detours {
		replaces := func(in instruction) bool { return in.action.Name == d.Name || i == len(r.detours)-1 }
		if slices.ContainsFunc(r.path.spare, replaces) {
			r.path.excuse(d)
		}
	}
}

func (r *recipe) reminder() string {
	r.run.mu.Lock()
	defer r.run.mu.Unlock()
	open := r.open()
	if len(open) == 0 {
		return "" // Progress.Waiting says what is missing
	}
	return "This step waits for `" + strings.TrimSuffix(r.rest(open[0]).command, " -y") + "`."
}

func (r *recipe) hint() string {
	var text string
	for _, line := range commandsOf(r.step.with(act)) {
		text += block("", line)
	}
	return text
}

func (r *recipe) describe(p *Progress) {
	p.Commands = strings.Join(commandsOf(r.step.with(act)), "; ")
	for _, i := range r.open() {
		in := r.step.script[i]
		if in.action.Name == "deliver" || in.action.Name == "elect" {
			p.Delivery = in.command
			if args := in.action.Args; len(args) == 2 {
				p.DeliveryFrom, p.DeliveryTo = args[0], args[1]
			}
			return
		}
	}
}

// skip runs the commands of the step. For a person on a temporary cluster, it first returns to the path if they have
// left it. Since not every detour can be seen, it also returns if the step then fails.
func (r *recipe) skip(ctx context.Context, env *command.Env) error {
	if !env.Person() || !env.Playground.Temporary() {
		return r.playAndFinish(ctx, env, false)
	}
	reason := "The step has not worked from here."
	r.run.mu.Lock()
	disordered := r.disordered
	r.run.mu.Unlock()
	if by := r.survey(ctx); by != "" {
		reason = by + " has taken the cluster off the path of the lesson."
	} else if disordered {
		reason = "The commands have run in another order than the lesson needs."
	} else if err := r.playAndFinish(ctx, env, true); err == nil || ctx.Err() != nil {
		return err
	}
	if err := r.run.replay(ctx, env, r.at, reason); err != nil {
		return err
	}
	if err := r.run.current().task.(*recipe).playAndFinish(ctx, env, false); err != nil {
		return err
	}
	r.run.current().note(reason + " So kv has first played the lesson again up to that step.")
	return nil
}

// note makes a remark on the page alone, about something that the terminal has shown already.
func (t *turn) note(remark string) {
	t.run.mu.Lock()
	defer t.run.mu.Unlock()
	t.remark = strings.TrimSpace(remark + " " + t.remark)
}

func (r *recipe) playAndFinish(ctx context.Context, env *command.Env, strict bool) error {
	released := env.Person() && r.endPause(env)
	if err := r.play(ctx, env, strict); err != nil {
		return err
	}
	r.run.mu.Lock()
	r.path.spare = nil
	r.run.mu.Unlock()
	r.finish(noChoice)
	if released {
		r.run.current().note(pauseEnded)
	}
	return nil
}

const pauseEnded = "The messages were held, so kv has let them pass again."

// endPause releases the messages that the person holds, and reports whether there were any. Slow motion goes on.
func (r *recipe) endPause(env *command.Env) bool {
	r.run.mu.Lock()
	held := len(r.holds) > 0
	r.run.mu.Unlock()
	if held || !isPaused(env) {
		return false
	}
	_, _ = env.Playground.Release() // it fails only for an unknown node
	_ = env.Print(page(print.Dim(pauseEnded)))
	return true
}

// play shows and runs the commands of the step where env is, and waits between them as the lesson does. For a person,
// it leaves out the commands that they have run. If strict is set, each command has to end as the lesson expects.
func (r *recipe) play(ctx context.Context, env *command.Env, strict bool) error {
	ctx = r.run.course.keys.noting(ctx)
	r.stopAwaiting()
	for i, in := range r.step.script {
		r.run.mu.Lock()
		ran, begun := r.ran[i], len(r.ran) > 0
		if env.Person() {
			in = r.rest(i)
		}
		r.run.mu.Unlock()
		var err error
		switch {
		case env.Person() && (ran || (in.role == wait && begun)):
		case env.Person() && in.role == wait:
			looking, cancel := context.WithTimeout(ctx, lookWait)
			_ = in.await(looking, env) // the person may have changed what it waits for
			cancel()
		case in.role == act || (in.fails() && in.action.writes()): // such a write is a part of the way
			err = r.perform(ctx, env, in, strict)
		default:
			err = in.await(ctx, env)
		}
		switch {
		case ctx.Err() != nil:
			return context.Cause(ctx)
		case err != nil && env.Person():
			return &command.VerdictError{Text: in.failure(err) + "\n`learn again` returns to the start of this step."}
		case errors.Is(err, errNotDone):
			return err
		case err != nil:
			return kverr.Advise(err, "If the playground is past this step, start the lesson again.")
		}
	}
	return nil
}

// stopAwaiting notes that the step no longer waits for a goal, because a `learn` command plays it.
func (r *recipe) stopAwaiting() {
	r.run.mu.Lock()
	defer r.run.mu.Unlock()
	r.awaitText("")
}

// await waits until an expectation is met, and tells a person what it is waiting for.
func (in instruction) await(ctx context.Context, env *command.Env) error {
	defer waiting.For(ctx, in.awaited())()
	_, err := env.Ask(ctx, in.Text)
	return err
}

// perform shows a command and runs it, once a second until it ends as it should or its time is over.
func (r *recipe) perform(ctx context.Context, env *command.Env, in instruction, strict bool) error {
	if pace, _ := slowmotion.Of(env).Pace(); pace > 0 && strict {
		var cancel context.CancelFunc
		ctx, cancel = context.WithTimeout(ctx, slowWait)
		defer cancel()
	}
	for end := time.Now().Add(in.within); ctx.Err() == nil; sleep(ctx, time.Second) {
		_ = env.Print(page(color.New(color.Bold).Sprint("> " + in.command))) // the answer meets the same error
		failed := env.Run(ctx, in.command) != print.ExitOK
		ok := failed == in.fails()
		if ok && strict && in.compares() && !in.action.changes() {
			_, err := env.Ask(ctx, in.once)
			ok = err == nil
		}
		if ok {
			return nil
		}
		if !time.Now().Before(end) {
			break
		}
	}
	if !strict && len(r.goals) > 0 { // they judge how it has ended
		return nil
	}
	return errNotDone
}

// failure puts the error of an instruction into words for a person, who shall not see an expectation.
func (in instruction) failure(err error) string {
	switch {
	case errors.Is(err, errNotDone):
		return code(in.command) + " has not ended as the lesson expects"
	case in.expects:
		return "kv has waited in vain " + in.awaited()
	}
	return code(in.command) + " has failed: " + print.Describe(err).Error
}
