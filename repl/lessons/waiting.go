package lessons

import (
	"slices"
	"strings"
	"time"

	"kv/repl/command"
	"kv/repl/internal/slowmotion"
	"kv/repl/print"
)

const (
	// patience is how long a person waits without being told for what.
	patience = 2 * time.Second
	// doubtAfter is how long a person waits for a goal without being told how to go on if it does not come.
	doubtAfter = 15 * time.Second
)

// running is a command that has not ended.
type running struct {
	*deed
	since time.Time // guarded by run.mu; zero while it asks the person a question
}

// expectAnswer notes that a command is running, until ran is called. It leaves out the commands whose time is the
// person's own, such as an editor or a pager, and those that show how far they are.
func (r *run) expectAnswer(d *deed) (ran func()) {
	if (!d.changes() && d.Name != "get") || slices.Contains([]string{"edit", "lock", "chaos"}, d.Name) {
		return func() {}
	}
	c := &running{d, time.Now()}
	setSince := func(since time.Time) {
		r.mu.Lock()
		defer r.mu.Unlock()
		c.since = since
	}
	confirm := d.env.Confirm
	d.env.Confirm = func(question string) bool {
		setSince(time.Time{})
		defer func() { setSince(time.Now()) }()
		return confirm(question)
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	r.slow = append(r.slow, c)
	return func() {
		r.mu.Lock()
		defer r.mu.Unlock()
		r.slow = slices.DeleteFunc(r.slow, func(other *running) bool { return other == c })
	}
}

// waiting returns Progress.Waiting. r.mu is held.
func (r *run) waiting() string {
	t := r.turn
	if r.replaying != "" || t.task == nil {
		return r.replaying
	}
	paused := len(t.holds) == 0 && t.lesson.challenge == nil && isPaused(r.env)
	for _, c := range r.slow {
		if c.since.IsZero() || time.Since(c.since) < patience {
			continue
		}
		givesUp := func(in instruction) bool { return in.fails() && c.fulfils(in.action) }
		switch {
		case slices.ContainsFunc(t.step.script, givesUp):
			return "Waiting until " + code(c.text) + " gives up."
		case paused:
			return "Waiting for " + code(c.text) + ", but messages are held. `release` lets them pass; " +
				"at a prompt, press Ctrl-C first."
		}
		return "Waiting for the answer to " + code(c.text) + "."
	}
	if t.awaited == "" || time.Since(t.awaitedSince) < patience {
		return ""
	}
	switch text := "Waiting " + t.awaited + "."; {
	case paused:
		return text + " Messages are held. `release` lets them pass, and so does Play on the page."
	case r.watched && time.Since(t.awaitedSince) >= doubtAfter:
		return text + " If that does not happen, `learn again` starts this step again."
	default:
		return text
	}
}

// isPaused reports whether messages are held, and no slow motion delivers them.
func isPaused(env *command.Env) bool {
	pace, _ := slowmotion.Of(env).Pace()
	return pace == 0 && env.Playground.Network().Clock().Paused()
}

// narrate prints what kv is waiting for, whenever that is news, until the run ends.
func (r *run) narrate() {
	told := ""
	for ; r.ctx.Err() == nil; sleep(r.ctx, pause) {
		r.mu.Lock()
		now, busy := r.waiting(), r.learning
		isNews := !strings.HasPrefix(told, now) && r.replaying == "" // a replay announces itself
		if len(r.slow) > 0 {
			busy = r.slow[0].env
		}
		r.mu.Unlock()
		if isNews && busy != nil {
			interject(busy, print.Dim(now))
		} else if isNews {
			r.print(dim(now))
		}
		told = now
	}
}

// interject tells a person something while their command is still running. Above would wait for the next prompt. The
// page, which has no Host, shows Progress.Waiting instead.
func interject(env *command.Env, text string) {
	if env.Person() && env.Host != nil {
		_ = env.Print(page(text)) // the answer meets the same error
	}
}

// dim returns a remark as a line for the terminal; "" stays "".
func dim(remark string) string {
	if remark == "" {
		return ""
	}
	return print.Dim(remark) + "\n"
}
