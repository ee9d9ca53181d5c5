package etcd

import (
	"context"
	"slices"

	kvv1 "kv/proto/kv/v1"
)

// withLiftableTimeout returns a context that ends with ctx, or after lift only with the client's call. The timeout of
// a unary call bounds the wait for a leader, not the time that millions of keys take.
func withLiftableTimeout(ctx context.Context) (_ context.Context, lift, release func()) {
	call, unary := ctx.Value(callKey{}).(context.Context)
	if !unary {
		return ctx, func() {}, func() {}
	}
	lifted, cancel := context.WithCancelCause(context.WithoutCancel(ctx))
	endWith := func(parent context.Context) func() bool {
		return context.AfterFunc(parent, func() { cancel(context.Cause(parent)) })
	}
	stopTimeout, stopCall := endWith(ctx), endWith(call)
	return lifted, func() { stopTimeout() }, func() {
		stopTimeout()
		stopCall()
		cancel(nil)
	}
}

// untimedIf lifts the timeout at once for a write that may delete millions of keys. Then an attempt lasts until the leader
// answers or changes, and only retry bounds the wait for a leader.
func untimedIf(ctx context.Context, deletesMany bool) (_ context.Context, release func()) {
	if !deletesMany {
		return ctx, func() {}
	}
	ctx, lift, release := withLiftableTimeout(ctx)
	lift()
	return ctx, release
}

func deletesRange(txn *kvv1.TxnRequest) bool {
	deletes := func(op *kvv1.RequestOp) bool { return op.GetDelete().GetRange() != nil || deletesRange(op.GetTxn()) }
	return slices.ContainsFunc(txn.GetSuccess(), deletes) || slices.ContainsFunc(txn.GetFailure(), deletes)
}
