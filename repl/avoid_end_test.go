//go:build slow

package repl

import (
	"context"
	"time"

	"google.golang.org/grpc"

	kvv1 "kv/proto/kv/v1"
	"kv/repl/session"
)

// avoidEnd returns the context for a command that -timeout or Ctrl-C will end at a known time. With this context, a
// request that would be on its way at that time is delayed until the command has ended.
//
// The client repeats requests after random pauses. Without the delay, a request is sometimes on its way at the end, and
// `put` or `transfer` rightly says that its outcome is unknown, in place of the members' earlier answer.
//
// The context alone delays Put, Get, Delete and Txn. For other requests, the client also needs delayUnaryCalls.
func avoidEnd(ctx context.Context, end time.Time) context.Context {
	return session.WithObserver(context.WithValue(ctx, endKey{}, end), streamCallDelayer{})
}

// endKey is the key of the time that avoidEnd has put into a context.
type endKey struct{}

// delayNearEnd sleeps past the end of the command, if that end is near.
func delayNearEnd(ctx context.Context) {
	const margin = time.Millisecond // more than a round trip
	if end, found := ctx.Value(endKey{}).(time.Time); found && time.Until(end).Abs() < margin {
		time.Sleep(margin)
	}
}

// streamCallDelayer delays a Put, Get, Delete or Txn. These travel on a stream, so no unary interceptor sees them.
type streamCallDelayer struct{}

// Observe implements session.Observer.
func (streamCallDelayer) Observe(ctx context.Context, c *session.Command) context.Context {
	c.OnRequest(func(*kvv1.Call) func(string, bool) {
		return func(_ string, succeeded bool) {
			if !succeeded { // an attempt is about to begin
				delayNearEnd(ctx)
			}
		}
	})
	return ctx
}

// delayUnaryCalls is an interceptor that delays the other requests, such as that of `transfer`.
func delayUnaryCalls(
	ctx context.Context, method string, req, resp any,
	conn *grpc.ClientConn, invoke grpc.UnaryInvoker, opts ...grpc.CallOption,
) error {
	delayNearEnd(ctx)
	return invoke(ctx, method, req, resp, conn, opts...)
}
