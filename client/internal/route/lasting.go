package route

import (
	"context"
	"time"

	"kv/proto/kverr"
)

// Lasting lets the last attempt at a request of the kind Once go on after the request has ended, so that the caller can
// still learn its outcome. The request itself ends as any other: it returns the same error at the same time, and begins
// no attempt after that. The caller must not change or free the call afterwards.
type Lasting struct {
	// Until ends the attempt.
	Until context.Context
	// Timeout is the least time that an attempt gets.
	Timeout time.Duration

	ended chan struct{} // closed when the last attempt has ended; nil before the first
	reply reply         // of the last attempt; valid once ended is closed
}

// Wait is called after the request has returned. It waits for the last attempt, and reports whether the outcome of that
// attempt is known. The only error is that of ctx.
func (l *Lasting) Wait(ctx context.Context) (known bool, _ error) {
	if l.ended == nil {
		return true, nil
	}
	select {
	case <-l.ended:
		return l.reply.err == nil || !l.reply.sent || kverr.FromStatus(l.reply.err).Outcome == kverr.NotDone, nil
	case <-ctx.Done():
		return false, ctx.Err()
	}
}

// sendLasting makes an attempt on a goroutine, and waits for it as long as the request lasts.
func (r *Router) sendLasting(ctx context.Context, c *conn, q *request) reply {
	if err := q.over(ctx); err != nil {
		return c.reply(nil, false, err)
	}
	l, own, ended := q.Lasting, *q, make(chan struct{})
	started := r.Go(func(context.Context) {
		defer close(ended)
		lasting, cancel := context.WithCancel(context.WithoutCancel(ctx))
		defer cancel()
		defer context.AfterFunc(l.Until, cancel)()
		l.reply = r.send(lasting, c, &own, max(own.timeout(), l.Timeout))
	})
	if !started {
		return c.reply(nil, false, context.Canceled)
	}
	l.ended = ended
	waiting, cancel := context.WithDeadline(ctx, q.end)
	defer cancel()
	select {
	case <-ended:
		return l.reply
	case <-waiting.Done():
		return c.reply(nil, true, waiting.Err())
	}
}
