package waiting

import (
	"cmp"
	"context"
	"errors"
	"slices"
	"time"

	"kv/client"
	"kv/proto/kverr"
	"kv/repl/command"
	"kv/repl/condition"
	"kv/repl/print"
)

// text says what a wait is for. advice says how the person can end the wait, or is "". l.mu is held.
func (l *Line) text(w *wait) (text, advice string) {
	c := l.condition
	if c == nil && l.isOfSession(w) { // the first look may take a second, and the prompt has looked before
		if last, found := condition.In(l.env).Recent(time.Minute); found && last.Sentences() != nil {
			c = &last
		}
	}
	awaited := ""
	if c != nil && l.isOfSession(w) {
		awaited, w.shown = c.Awaited(w.member), c
	}
	lacksMembers := c != nil && c.Outlook() < condition.NoLeader
	switch held := l.heldMessages(); {
	case w.until != "" && held == "":
		return "waiting " + w.until, ""
	case w.until != "":
		return "waiting " + w.until + ", but messages are held", held
	case held != "" && !lacksMembers:
		return "waiting for held messages", held
	case l.isInSlowMotion() && !lacksMembers:
		return "waiting for messages in slow motion", ""
	case awaited != "" && len(c.Obstacles()) > 0 && !c.Plays():
		return "waiting for " + awaited, "a longer -heartbeat-timeout may help; Ctrl-C cancels"
	}
	return "waiting for " + cmp.Or(awaited, w.member, command.First(w.addresses), "the cluster"), ""
}

func (l *Line) isInSlowMotion() bool {
	motion, isUsed := l.env.State.Motion.Peek().(interface{ Pace() (time.Duration, bool) }) // a lab.Motion
	if !isUsed {
		return false
	}
	pace, on := motion.Pace()
	return on && pace > 0
}

// heldMessages says how to let held messages pass, or is "" if none are waiting for the person. A
// prompt takes no command while one is running, but the page does.
func (l *Line) heldMessages() string {
	switch p := l.env.Playground; {
	case p == nil || !p.Network().Clock().Paused() || l.isInSlowMotion():
		return ""
	case l.env.Audience == command.OnPage:
		return "`deliver` or `release` them"
	}
	return "after Ctrl-C, `deliver` or `release` them"
}

// unavailable are the errors whose cause may lie in the condition of the cluster.
var unavailable = []error{
	client.ErrNoLeader, client.ErrNoQuorum, client.ErrTimeout, client.ErrUnreachable,
	kverr.ErrLostLeadership, kverr.ErrLostConnection, kverr.ErrNotLeader,
}

// Explain returns the error of a command with the cause as its text, if the condition of the cluster shows a cause. The
// reason, the outcome and the exit code stay.
func (l *Line) Explain(ctx context.Context, err error) error {
	if l == nil || err == nil {
		return err
	}
	if errors.Is(err, client.ErrClusterMismatch) && l.metPreparation() {
		const cause = "the playground got a new cluster while this command ran"
		return withCommandCause(err, cause, "Run the command again.")
	}
	l.mu.Lock()
	failed := cmp.Or(l.failed, new(wait))
	l.mu.Unlock()
	c, found := l.conditionBehind(ctx, failed, err)
	if !found {
		return err
	}
	cause, advice := l.roundTrips.AddTo(c).Cause(failed.member)
	if l.isRefusal(c, failed, err) {
		cause, advice = c.Refusal(failed.member), condition.CalledAdvice
		if c.Refusal("") == "" { // only the member that was asked refuses
			advice += " Meanwhile, use another member."
		}
	}
	if cause == "" {
		return err
	}
	condition.Said(l.env, c)
	if w := l.env.State.FailedWrite.Load(); w != nil && errors.Is(err, w.Err) && !w.Ended.Before(failed.ended) {
		forWhy := *w
		forWhy.Err = withCause(w.Err, cause, advice)
		l.env.State.FailedWrite.Store(&forWhy)
	}
	return withCommandCause(err, cause, advice)
}

// withCommandCause is withCause for the error of a whole command, which may have done a part of its work.
func withCommandCause(err error, cause, advice string) error {
	if partial, ok := errors.AsType[*print.PartialError](err); ok {
		partial.Err = withCause(partial.Err, cause, advice)
		return err
	}
	return withCause(err, cause, advice)
}

// conditionBehind returns the condition in which a wait has failed, if that may be the cause of the command's error.
func (l *Line) conditionBehind(ctx context.Context, failed *wait, err error) (c condition.Condition, found bool) {
	isUnavailable := slices.ContainsFunc(unavailable, func(kind error) bool { return errors.Is(err, kind) })
	if errors.Is(err, kverr.ErrTransferring) && l.heldMessages() != "" { // the transfer lasts as long as the hold
		isUnavailable = true
	}
	isUntrusted := errors.Is(err, client.ErrUntrusted) && l.env.Audience.Interactive()
	isMismatch, lookout := errors.Is(err, client.ErrClusterMismatch), condition.In(l.env)
	switch {
	case !l.isOfSession(failed):
		return c, false
	case ctx.Err() != nil && failed.shown != nil: // after Ctrl-C, the person must not have to wait for another look
		return *failed.shown, isUnavailable || errors.Is(err, client.ErrCanceled)
	case !isUnavailable && !isMismatch && !isUntrusted:
		return c, false
	case ctx.Err() != nil:
		return lookout.Recent(time.Minute)
	}
	c, isRecent := lookout.Recent(min(time.Since(failed.began), 2*lookEvery))
	if !isRecent || failed.began.IsZero() {
		c, _ = lookout.Look(ctx, l.env) // the condition says if no member answers
	}
	if isUntrusted {
		return c, failed.member == "" && c.Outlook() == condition.NoAnswer && c.UntrustedNode() != ""
	}
	if l.isRefusal(c, failed, err) {
		return c, true
	}
	if isMismatch {
		return c, c.OtherCluster() != ""
	}
	// An error with advice of its own knows its cause, but an unready member cannot say which others are missing.
	return c, kverr.AdviceOf(err) == "" || (c.IsUnready() && l.env.Audience.Interactive())
}

// isRefusal reports whether a typed command has failed at a member that serves no keys because another cluster calls
// it. A follower passes such an error of its leader on as ErrNoLeader. Scripts get the member's own text, which is
// meant for an operator.
func (l *Line) isRefusal(c condition.Condition, failed *wait, err error) bool {
	isPassedOn := errors.Is(err, client.ErrNoLeader) && c.Outlook() > condition.NoLeader
	isRefused := isPassedOn || errors.Is(err, client.ErrClusterMismatch)
	return isRefused && c.Refusal(failed.member) != "" && l.env.Audience.IsAsked()
}

// explained is an error of the cluster whose text has been replaced by its cause.
type explained struct {
	cause    *kverr.Error
	original error
}

func withCause(err error, cause, advice string) error {
	return &explained{kverr.From(err).Withf("%s", cause).WithAdvice(advice), err}
}

func (e *explained) Error() string { return e.cause.Text }

// Unwrap lets errors.As find the cause first, and still all that the original error wraps.
func (e *explained) Unwrap() []error { return []error{e.cause, e.original} }

// CauseOf returns the cause that Explain has found for an error, or "" if it has found none.
func CauseOf(err error) string {
	if e, ok := errors.AsType[*explained](err); ok {
		return e.cause.Text
	}
	return ""
}
