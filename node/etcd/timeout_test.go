//go:build slow

package etcd

import (
	"context"
	"errors"
	"testing"
	"testing/synctest"
	"time"

	kvv1 "kv/proto/kv/v1"
	"kv/proto/kverr"
)

func TestLiftableTimeout(t *testing.T) {
	errTimeout, errGone := errors.New("timeout"), errors.New("the client is gone")
	for lifted, want := range map[bool]error{false: errTimeout, true: errGone} {
		call, endCall := context.WithCancelCause(t.Context())
		timed, expire := context.WithCancelCause(context.WithValue(call, callKey{}, call))
		ctx, lift, release := withLiftableTimeout(timed)
		if lifted {
			lift()
		}
		expire(errTimeout)
		if lifted {
			endCall(errGone)
		}
		if <-ctx.Done(); context.Cause(ctx) != want {
			t.Errorf("lifted %t: it ends with %v, want %v", lifted, context.Cause(ctx), want)
		}
		release()
		endCall(nil)
	}
}

func TestDeletionOfARangeIsUntimed(t *testing.T) {
	txn := func(op *kvv1.RequestOp) *kvv1.TxnRequest { return &kvv1.TxnRequest{Failure: []*kvv1.RequestOp{op}} }
	deletion := func(r *kvv1.Range) *kvv1.RequestOp {
		return &kvv1.RequestOp{Request: &kvv1.RequestOp_Delete{Delete: &kvv1.DeleteRequest{Range: r}}}
	}
	nested := txn(&kvv1.RequestOp{Request: &kvv1.RequestOp_Txn{Txn: txn(deletion(new(kvv1.Range)))}})
	for req, timed := range map[*kvv1.TxnRequest]bool{txn(deletion(nil)): true, nested: false} {
		call, expire := context.WithCancel(context.WithValue(t.Context(), callKey{}, t.Context()))
		ctx, release := untimedIf(call, deletesRange(req))
		if expire(); (ctx.Err() != nil) != timed {
			t.Errorf("%v: after the timeout the error is %v", req, ctx.Err())
		}
		release()
	}
}

func TestRetryAfterALongAttempt(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		a, attempts := new(api), 0
		_, err := a.retry(t.Context(), func() (any, error) {
			if attempts++; attempts == 1 {
				time.Sleep(time.Minute)
			}
			return nil, kverr.ErrNoLeader
		})
		if attempts < 10 || !errors.Is(err, kverr.ErrNoLeader) {
			t.Errorf("%d attempts: %v", attempts, err)
		}
	})
}
