package lessons

import (
	"fmt"
	"slices"
	"time"

	"kv/repl/command"
	"kv/repl/print"
)

// In a lesson whose messages are delivered by hand, each step ends in a state that the next delivery destroys. So the
// course has to see that state before the next command runs, and a delivery too many can make a step impossible.

// stepWait bounds the time for which a command waits until the course has seen that it did the step.
const stepWait = 1500 * time.Millisecond

// moving are the commands that decide which messages arrive.
var moving = []string{"deliver", "discard", "release", "elect"}

// byHand reports whether l is a lesson of the program in which the person delivers messages.
func (l *lesson) byHand() bool {
	delivers := func(h hint) bool { return command.First(commandWords(h.text)) == "deliver" }
	asks := func(s step) bool { return slices.ContainsFunc(s.hint, delivers) }
	return l.number > 0 && l.challenge == nil && slices.ContainsFunc(l.steps, asks)
}

// wayBack says what to do if the nodes have left the path of a lesson.
func (l *lesson) wayBack() string {
	return fmt.Sprintf("If the lesson does not go on as its text says, `learn %s` starts it again.", l.handle())
}

// turn is what a person has done in the current step.
type turn struct {
	began  time.Time
	over   chan struct{} // closed when the step ends
	open   []hint        // commands of the step that have not run
	advice string        // "" unless the step may be impossible
}

// take notes a command. last: all commands of the step have run. astray: it has moved messages that the step did not
// name, or could not move those that it names.
func (t *turn) take(r command.Ran) (last, astray bool) {
	words := commandWords(r.Text)
	i := slices.IndexFunc(t.open, func(h hint) bool { return slices.Equal(commandWords(h.text), words) })
	moves := slices.Contains(moving, command.First(words))
	switch {
	case r.Began.Before(t.began): // it has ended the step before
		return false, false
	case r.Err != nil:
		return false, moves && i == 0
	case i < 0:
		return false, moves
	}
	t.open = slices.Delete(t.open, i, i+1)
	return len(t.open) == 0, false
}

// keepUp follows a command of a person. If that may have done the step, it waits for the end of the step. If the step
// goes on and the person has left the path of the lesson, it shows the way back.
func (c *course) keepUp(r command.Ran) {
	c.mu.Lock()
	l, at, t, above := c.lesson, c.at, c.turn, c.above
	if l == nil || above == nil || !l.byHand() {
		c.mu.Unlock()
		return
	}
	last, astray := t.take(r)
	c.strayed = c.strayed || astray
	strayed := c.strayed
	c.mu.Unlock()
	if !last && !astray {
		return
	}
	if len(l.steps[at].checks) > 0 || last {
		select {
		case <-t.over:
			return
		case <-time.After(stepWait):
		}
	}
	if !strayed {
		return
	}
	advice := l.wayBack()
	if astray && r.Err == nil {
		advice = "This step did not ask for `" + r.Text + "`. " + advice
	}
	c.mu.Lock()
	t.advice = advice
	c.mu.Unlock()
	above(print.Dim(advice) + "\n")
}
