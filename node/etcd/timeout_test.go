package etcd

import (
	"context"
	"errors"
	"testing"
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
