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

// ObserveWaits returns a context whose calls tell observe whenever they begin to wait for a cluster: for the answer to
// a request, with all its attempts, or for the next page of a list. A watch that waits for the next change does not
// count. member is the name or address of the only member that is asked, or "" for any. addresses are those of the
// cluster, and must not be changed. The function that observe returns is called when the wait ends, with its error.
//
// A nil observe ends the observation of an outer context.
func ObserveWaits(
	ctx context.Context, observe func(member string, addresses []string) (ended func(error)),
) context.Context {
	return route.ObserveWaits(ctx, observe)
}
