package requests

import (
	"context"

	kvv1 "kv/proto/kv/v1"
)

type tapKey struct{}

// Tap returns a context in which commands show each of their requests for keys to see, in place of any earlier tap. The
// function that see returns is called if the request succeeds. Neither may block, and the request is valid only until
// see returns.
func Tap(ctx context.Context, see func(*kvv1.Call) (succeeded func())) context.Context {
	return context.WithValue(ctx, tapKey{}, see)
}

// observer is the argument of client.ObserveCalls.
type observer = func(*kvv1.Call) func(address string, succeeded bool)

// withTap returns an observer that also serves the tap of a context.
func withTap(ctx context.Context, observe observer) observer {
	see, tapped := ctx.Value(tapKey{}).(func(*kvv1.Call) func())
	if !tapped {
		return observe
	}
	return func(call *kvv1.Call) func(string, bool) {
		onSuccess, attempted := see(call), observe(call)
		return func(address string, succeeded bool) {
			if succeeded {
				onSuccess()
			}
			if attempted != nil {
				attempted(address, succeeded)
			}
		}
	}
}
