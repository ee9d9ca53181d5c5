package repl

import (
	"context"
	"sync"
	"time"

	"kv/repl/command"
	"kv/repl/condition"
	"kv/repl/lessons"
	"kv/repl/news"
	"kv/repl/print"
	"kv/repl/script"
	"kv/repl/session"
)

const (
	// aftermath is how long the cluster takes to show what a command or a lesson has announced.
	aftermath = 3 * time.Second
	// gapWait bounds the wait for the members' events, which tell how long there was no leader.
	gapWait = 400 * time.Millisecond
	// The Teller has missed something if a line has run for longLine, or if it has got no condition for longSilence, as
	// while the process was suspended.
	longLine, longSilence = time.Second, lookEvery + 5*time.Second
)

// newsdesk feeds a news.Teller with the conditions that the prompt sees, and with what the person already knows. It has
// no news while a line is running; afterwards it tells what is different.
type newsdesk struct {
	session *script.Session
	teller  news.Teller // only the goroutine of the prompt uses it
	fedAt   time.Time   // when the teller got its last condition, by the wall clock

	mu     sync.Mutex // guards all below
	lines  int        // counts each beginning and each end of a line, so it is odd while one is running
	hush   *news.Hush // that the last line asks for; nil for none
	missed bool       // a long line has run since the teller got its last condition
}

// running notes that a line is running, until ended is called.
func (d *newsdesk) running() (ended func()) {
	began := time.Now()
	count := func() {
		d.mu.Lock()
		defer d.mu.Unlock()
		d.lines++
		d.missed = d.missed || time.Since(began) >= longLine
	}
	count()
	return count
}

// line returns a number that changes when a line begins or ends.
func (d *newsdesk) line() int {
	d.mu.Lock()
	defer d.mu.Unlock()
	return d.lines
}

// Observe notes that a command at the prompt has changed a playground. Its answer has said what became of the nodes and
// of the majority, but not who leads next.
func (d *newsdesk) Observe(ctx context.Context, c *session.Command) context.Context {
	if !c.Runs() || c.Env.Audience != command.AtPrompt || !c.Parsed.Command.Playground ||
		!session.MayChange(c.Parsed.Command, c.Parsed.Args) {
		return ctx
	}
	hush := news.Hush{Recoveries: aftermath, Leader: -1}
	if c.Env.Playground == nil { // it is in another process, so only the members can show the trouble
		hush.Troubles = aftermath
	}
	c.OnEnd(func(r session.Result) {
		d.mu.Lock()
		defer d.mu.Unlock()
		if r.Err == nil && !r.Declined {
			d.hush = &hush
		}
	})
	return ctx
}

// next is news.Teller.Next. line is the result of d.line from before the look that has found the condition.
func (d *newsdesk) next(ctx context.Context, line int, c condition.Condition) (text string, again time.Duration) {
	d.mu.Lock()
	isOutdated, hush, missed := line != d.lines || line%2 == 1, d.hush, d.missed
	if !isOutdated {
		d.hush, d.missed = nil, false
	}
	d.mu.Unlock()
	if isOutdated {
		return "", 0 // the prompt is refreshed after each line
	}

	if missed || time.Since(d.fedAt) > longSilence {
		d.teller.Missed()
	}
	d.fedAt = time.Now().Round(0) // the monotonic clock stands still while the machine sleeps

	env := d.session.Env
	if lesson := lessons.ProgressOf(env.State); lesson != nil && !lesson.Done { // it says what happens
		hush = &news.Hush{Troubles: aftermath, Recoveries: aftermath, Leader: aftermath}
	}
	if hush != nil {
		d.teller.Hush(*hush)
	}
	said, leader, members := condition.TakeSaid(env)
	d.teller.KnownMembers(members)
	if said != nil {
		d.teller.Known(*said)
	}
	if leader != "" {
		d.teller.KnownLeader(leader)
	}
	text, again = d.teller.Next(time.Now(), c, func() string { return d.gapBefore(ctx, c.Leader) })
	return print.Visible(text), again
}

// gapBefore returns how long there was no leader before the present one, as `why` would say it, or "".
func (d *newsdesk) gapBefore(ctx context.Context, leader string) string {
	ctx, cancel := context.WithTimeout(ctx, gapWait)
	defer cancel()
	answer, _ := d.session.Ask(ctx, "why election") // etcd has no events, and a user may lack the grant
	if why, ok := answer.(interface{ GapBefore(leader string) string }); ok {
		return why.GapBefore(leader)
	}
	return ""
}
