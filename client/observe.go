package client

import (
	"context"

	"kv/client/internal/route"
	kvv1 "kv/proto/kv/v1"
)

// ObserveCalls returns a context with which each Put, Get, Delete and Txn shows its request to observe. The function
// that observe returns is called with the address of a member before each attempt, and again if that attempt succeeds.
// Neither function may block, and the request is valid only until observe returns.
func ObserveCalls(ctx context.Context, observe func(*kvv1.Call) func(address string, succeeded bool)) context.Context {
	return route.Observe(ctx, observe)
}
