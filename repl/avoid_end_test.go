package repl

import (
	"context"
	"time"

	"google.golang.org/grpc"

	kvv1 "kv/proto/kv/v1"
	"kv/repl/internal/session/observe"
)

// avoidEnd returns the context for a command that -timeout or Ctrl-C will end at a known time. It holds back a request
// that would be on its way just then. The client repeats requests after random pauses, so that happens by chance. Then
// `put` or `transfer` rightly says that its outcome is unknown, in place of what the members have answered before.
//
// This works for each Put, Get, Delete and Txn. For other requests, the client also needs holdUnaryCalls.
func avoidEnd(ctx context.Context, end time.Time) context.Context {
	return observe.With(context.WithValue(ctx, endKey{}, end), streamCallHolder{})
}

// endKey is the key of the time that avoidEnd has put into a context.
type endKey struct{}

// holdNearEnd waits until the command has been ended, if that is about to happen.
func holdNearEnd(ctx context.Context) {
	const margin = time.Millisecond // more than a round trip
	if end, found := ctx.Value(endKey{}).(time.Time); found && time.Until(end).Abs() < margin {
		time.Sleep(margin)
	}
}

// streamCallHolder holds back a Put, Get, Delete or Txn. These travel on a stream, so no unary interceptor sees them.
type streamCallHolder struct{}

// Observe implements observe.Observer.
func (streamCallHolder) Observe(ctx context.Context, c *observe.Command) context.Context {
	c.OnRequest(func(*kvv1.Call) func(string, bool) {
		return func(_ string, succeeded bool) {
			if !succeeded { // an attempt is about to begin
				holdNearEnd(ctx)
			}
		}
	})
	return ctx
}

// holdUnaryCalls is an interceptor that holds back the other requests, such as that of `transfer`.
func holdUnaryCalls(
	ctx context.Context, method string, req, resp any,
	conn *grpc.ClientConn, invoke grpc.UnaryInvoker, opts ...grpc.CallOption,
) error {
	holdNearEnd(ctx)
	return invoke(ctx, method, req, resp, conn, opts...)
}
