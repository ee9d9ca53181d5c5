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

// attempt is a challenge that a person has begun.
type attempt struct {
	*challenge
	env   *command.Env
	began time.Time
	given int // guarded by course.mu; how many hints were given

	looking chan struct{} // has an element during a look at the nodes
	stage   int           // guarded by looking; the number of stages that were reached
	broken  bool          // guarded by looking; a forbidden condition has held
}

func newAttempt(c *challenge, env *command.Env) *attempt {
	return &attempt{challenge: c, env: env, began: time.Now(), looking: make(chan struct{}, 1)}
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
		elapsed := fmt.Sprintf("%dms", time.Since(a.began).Milliseconds()+1)
		values := strings.NewReplacer("$node", node, "$elapsed", elapsed)
		return a.env.Ask(ctx, "expect "+values.Replace(cond.expectation))
	}
	if cond.nodes == 0 {
		_, err := ask(ctx, "")
		return err == nil
	}
	var running []string
	for _, name := range a.env.Playground.Names() {
		if a.env.Playground.Node(name) != nil {
			running = append(running, name)
		}
	}
	count := 0
	for _, answer := range command.AskMembers(ctx, running, ask) {
		if answer.Err == nil {
			count++
		}
	}
	return count >= cond.nodes
}

// judge looks at the current attempt, and reports whether it has reached its goal. If it has broken a rule, the person
// learns how to begin again.
func (c *course) judge(ctx context.Context) bool {
	c.mu.Lock()
	l, a, t, above := c.lesson, c.attempt, c.turn, c.above
	c.mu.Unlock()
	if a == nil || above == nil {
		return false
	}
	won, news := a.look(ctx)
	if news != "" {
		advice := fmt.Sprintf("%s `learn %s` starts the challenge again.", news, l.name)
		if l.number == 0 {
			advice = news + " Start the challenge again."
		}
		c.mu.Lock()
		t.advice = advice
		c.mu.Unlock()
		above(advice + "\n")
	}
	return won
}

// nextHint returns the goal of a challenge, and one more hint than the last time. c.mu is held.
func (c *course) nextHint() page {
	a, text := c.attempt, c.lesson.task(0)
	a.given = min(a.given+1, len(a.hints))
	var given []string
	for i, hint := range a.hints[:a.given] {
		given = append(given, fmt.Sprintf("Hint %d of %d: %s", i+1, len(a.hints), hint))
		text += "\n" + block("", given[i])
	}
	c.shown = strings.TrimSpace(c.lesson.goal + "\n\n" + strings.Join(given, "\n\n"))
	if a.given == len(a.hints) {
		text += print.Dim("There are no more hints. `learn skip` shows a solution.") + "\n"
	}
	return page(text)
}

// solve starts a challenge again and runs its solution, which may not work after what the person has tried. The
// challenge does not count as done.
func (c *course) solve(ctx context.Context, env *command.Env, l *lesson) error {
	if len(l.steps[0].commands) == 0 {
		return command.NotFound("this challenge comes without a solution; `learn stop` ends it")
	}
	c.mu.Lock()
	c.attempt, c.left = nil, env.Playground.Names()
	c.mu.Unlock()
	if err := c.setUp(ctx, env, l); err != nil {
		return err
	}
	c.enter(l, 0, l.goal)
	if err := l.steps[0].play(ctx, env); err != nil {
		c.enter(nil, 0, "")
		return err
	}
	c.finish(l, 0, noChoice)
	return nil
}
