package route

import (
	"context"
	"errors"
	"time"

	"kv/proto/kverr"
)

// contextLag is how long after its deadline a context may need to report that it has ended.
const contextLag = 100 * time.Millisecond

// WithEnd is withEnd for the error of a call that is not a single request.
func (r *Router) WithEnd(ctx context.Context, err error) error {
	deadline, _ := ctx.Deadline()
	return r.withEnd(ctx, deadline, kverr.From(err))
}

// withEnd returns the error of a request so that errors.Is also finds what has ended the request: its context, its
// deadline or Close. The reason, the text and the outcome of the error stay, since they say why no attempt succeeded.
func (r *Router) withEnd(ctx context.Context, deadline time.Time, e *kverr.Error) *kverr.Error {
	if decide(Read, e) == giveUp {
		return e // more time would not have helped
	}
	end := over(ctx, deadline)
	if _, bounded := ctx.Deadline(); bounded && end != nil {
		// The timer of the request may fire before that of the context. The caller must find ctx.Err() set.
		_ = r.wait(ctx, time.Time{}, contextLag, nil)
	}
	if end == nil && r.ctx.Err() != nil {
		end = ErrClosed
	}
	if end == nil || errors.Is(e, end) {
		return e
	}
	return e.WithCause(endedBy{cause: e.Unwrap(), end: end})
}

// endedBy takes the place of the cause of an error, which may be nil. It matches end, too, and adds no text.
type endedBy struct{ cause, end error }

func (e endedBy) Error() string {
	if e.cause == nil {
		return ""
	}
	return e.cause.Error()
}

func (e endedBy) Unwrap() error { return e.cause }

func (e endedBy) Is(target error) bool { return target == e.end }
