package lessons

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	"kv/repl/command"
	"kv/repl/print"
)

// lasting is the time after which a goal has to hold again. The nodes are not asked at one instant, so the old and the
// new leader of a transfer could otherwise count as two.
const lasting = time.Second

// notReached is for a person who has stopped typing, and may be waiting for a verdict.
const notReached = "The goal is not reached yet. " +
	"`learn hint` gives a hint, and `learn again` starts the challenge again."

// attempt is the task of a challenge.
type attempt struct {
	*challenge
	turn  *turn
	env   *command.Env
	given int // guarded by run.mu; how many hints were given

	looking chan struct{} // has an element during a look at the nodes
	stage   int           // guarded by looking; the number of stages that were reached
	broken  bool          // guarded by looking; a forbidden condition has held
}

func newAttempt(t *turn) *attempt {
	return &attempt{challenge: t.lesson.challenge, turn: t, env: t.run.env, looking: make(chan struct{}, 1)}
}

// look asks the nodes how far the attempt has come. It reports whether the goal is reached, and returns what is new
// for the person otherwise.
func (a *attempt) look(ctx context.Context) (won bool, news string) {
	select {
	case a.looking <- struct{}{}:
		defer func() { <-a.looking }()
	case <-ctx.Done():
		return false, ""
	}
	for !a.broken && a.stage < len(a.stages) {
		reached := a.reached(ctx)
		for _, cond := range a.forbidden { // afterwards, so that no goal counts that was reached in a forbidden way
			if a.holds(ctx, cond) {
				a.broken = true
				return false, cmp.Or(cond.reason, "That is against the rules of this challenge.")
			}
		}
		if !reached || ctx.Err() != nil {
			return false, ""
		}
		a.stage++
	}
	return !a.broken, ""
}

// reached reports whether the conditions of the current stage hold. Those of the last one have to last.
func (a *attempt) reached(ctx context.Context) bool {
	unmet := func(cond condition) bool { return !a.holds(ctx, cond) }
	if slices.ContainsFunc(a.stages[a.stage], unmet) {
		return false
	}
	if a.stage < len(a.stages)-1 {
		return true
	}
	sleep(ctx, lasting)
	return !slices.ContainsFunc(a.stages[a.stage], unmet)
}

// holds reports whether a condition holds now.
func (a *attempt) holds(ctx context.Context, cond condition) bool {
	ask := func(ctx context.Context, node string) (any, error) {
		elapsed := fmt.Sprintf("%dms", time.Since(a.turn.began).Milliseconds()+1)
		values := strings.NewReplacer("$node", node, "$elapsed", elapsed)
		return a.env.Ask(ctx, "expect "+values.Replace(cond.expectation))
	}
	if cond.nodes == 0 {
		_, err := ask(ctx, "")
		return err == nil
	}
	count := 0
	for _, answer := range command.AskMembers(ctx, runningNodes(a.env.Playground), ask) {
		if answer.Err == nil {
			count++
		}
	}
	return count >= cond.nodes
}

// isDone tells the person how to begin again if they have broken a rule.
func (a *attempt) isDone(ctx context.Context) bool {
	won, news := a.look(ctx)
	if news != "" {
		a.turn.tell(news + " `learn again` starts the challenge again.")
	}
	return won
}

// take looks at the nodes at once, because the next command may end the state that this one has made.
func (a *attempt) take(ctx context.Context, _ *deed) {
	if !a.turn.isWatched() {
		return
	}
	ctx, cancel := context.WithTimeout(ctx, stepWait)
	defer cancel()
	a.isDone(ctx)
	a.turn.tellIfIdle(doubtAfter, func() string {
		a.turn.run.mu.Lock()
		defer a.turn.run.mu.Unlock()
		if a.turn.remark != "" { // the attempt is over
			return ""
		}
		return notReached
	})
}

func (*attempt) reminder() string { return "" } // any command may be a part of a solution

// hint returns one more hint than the last time.
func (a *attempt) hint() string {
	a.given = min(a.given+1, len(a.hints))
	var text string
	for _, hint := range a.givenHints() {
		text += "\n" + block("", hint)
	}
	if a.given == len(a.hints) {
		text += print.Dim("There are no more hints. `learn skip` shows a solution.") + "\n"
	}
	return text
}

func (a *attempt) givenHints() []string {
	var given []string
	for i, hint := range a.hints[:a.given] {
		given = append(given, fmt.Sprintf("Hint %d of %d: %s", i+1, len(a.hints), hint))
	}
	return given
}

func (a *attempt) describe(p *Progress) {
	p.Explanation = strings.TrimSpace(p.Explanation + "\n\n" + strings.Join(a.givenHints(), "\n\n"))
}

// skip starts the challenge again and runs its solution, which may not work after what the person has tried. The
// challenge does not count as done.
func (a *attempt) skip(ctx context.Context, env *command.Env) error {
	if len(a.turn.step.script) == 0 {
		return command.NotFound("this challenge comes without a solution; `learn stop` ends it")
	}
	r := a.turn.run
	if err := r.replay(ctx, env, 0, ""); err != nil {
		return err
	}
	t := r.current()
	if err := newRecipe(t).play(ctx, env, false); err != nil {
		t.lose()
		return err
	}
	t.conclude(noChoice, false)
	return nil
}
