package lessons

import (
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

// waiting returns Progress.Waiting. r.mu is held.
func (r *run) waiting() string {
	t := r.turn
	if r.replaying != "" || t.task == nil {
		return r.replaying
	}
	paused := len(t.holds) == 0 && t.lesson.challenge == nil && isPaused(r.env)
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

// narrate prints what the step is waiting for, whenever that is news, until the run ends. While a `learn` command takes
// the steps, the waiting line of that command says it.
func (r *run) narrate() {
	told := ""
	for ; r.ctx.Err() == nil; sleep(r.ctx, pause) {
		r.mu.Lock()
		now := r.waiting()
		isNews := !strings.HasPrefix(told, now) && r.replaying == "" && r.watched // a replay announces itself
		r.mu.Unlock()
		if isNews {
			r.print(dim(now))
		}
		told = now
	}
}

// dim returns a remark as a line for the terminal; "" stays "".
func dim(remark string) string {
	if remark == "" {
		return ""
	}
	return print.Dim(remark) + "\n"
}
