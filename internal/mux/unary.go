package mux

import (
	"context"
	"time"

	"kv/proto/kverr"
)

// Unary runs a call that does not travel on the stream, and bounds it as Conn.Do bounds the others: by a timeout, and by
// obsolete, which is as Call.Obsolete. sent reports whether the member may have received it.
func Unary(ctx context.Context, timeout time.Duration, obsolete func(began time.Time) bool, call func(context.Context) error) (sent bool, err error) {
	ctx, cancel := context.WithTimeout(ctx, timeout)
	defer cancel()
	if obsolete != nil {
		ctx, cancel = untilObsolete(ctx, obsolete)
		defer cancel()
	}
	ctx, mark := kverr.WithSentMark(ctx)
	if err = call(ctx); err != nil && ctx.Err() == context.Canceled && context.Cause(ctx) == context.DeadlineExceeded {
		err = context.DeadlineExceeded
	}
	return mark.Sent(), err
}

// untilObsolete returns a context that is canceled, with a timeout as its cause, once obsolete reports true.
func untilObsolete(ctx context.Context, obsolete func(time.Time) bool) (context.Context, context.CancelFunc) {
	ctx, cancel := context.WithCancelCause(ctx)
	began := time.Now()
	suspicion := time.AfterFunc(suspectAfter, func() {
		for tick := time.Tick(suspectEvery); !obsolete(began); {
			select {
			case <-tick:
			case <-ctx.Done():
				return
			}
		}
		cancel(context.DeadlineExceeded)
	})
	return ctx, func() {
		suspicion.Stop()
		cancel(nil)
	}
}
