package server

import (
	"sync/atomic"
	"time"

	"google.golang.org/protobuf/proto"

	"kv/node/auth"
	kvv1 "kv/proto/kv/v1"
	"kv/proto/kverr"
	"kv/proto/wire"
)

// Call is a call of the service KV in flight: a unary one, or one of many on a stream.
type Call struct {
	// Request is valid and must not be modified.
	Request wire.Message
	// When the call has ended, either Err or the other results are set. The response has a header only if it is
	// from another member.
	Response               proto.Message
	Revision, AppliedIndex uint64
	Err                    error

	caller *auth.Caller
	size   int           // of the request, in bytes
	state  atomic.Uint32 // of a write

	// What follows is for calls on a stream.
	id       uint64
	deadline time.Time
	rule     rule
	admitted bool   // and counted by Admission
	cancel   func() // of a forwarded call; guarded by callStream.mu
}

// States of a write. It is claimed when it is proposed, or abandoned when its caller no longer waits, whichever
// comes first.
const (
	callPending uint32 = iota
	callClaimed
	callAbandoned
)

// claim reports whether a write may be proposed: its caller has not abandoned it.
func (c *Call) claim() bool { return c.state.CompareAndSwap(callPending, callClaimed) }

func (c *Call) claimed() bool { return c.state.Load() == callClaimed }

// abandon ends the call for its caller, and reports whether it is definitely not done.
func (c *Call) abandon() bool {
	if c.cancel != nil {
		c.cancel()
	}
	return c.state.CompareAndSwap(callPending, callAbandoned)
}

// timeout abandons the call and returns its error.
func (c *Call) timeout() error {
	if c.abandon() {
		return notStarted(kverr.ErrTimeout)
	}
	return kverr.ErrTimeout
}

// notStarted returns the error of a write that ended before it was proposed.
func notStarted(err *kverr.Error) error {
	return err.Withf("the call ended before the member started to work on it").WithOutcome(kverr.NotDone)
}

// answer returns the result of the call as a message of the stream.
func (c *Call) answer() *kvv1.Answer {
	if c.Err != nil {
		return &kvv1.Answer{Id: c.id, Result: &kvv1.Answer_Failure{Failure: kverr.ToFailure(c.Err)}}
	}
	a := &kvv1.Answer{Id: c.id, Revision: c.Revision, AppliedIndex: c.AppliedIndex}
	switch r := c.Response.(type) {
	case *kvv1.PutResponse:
		a.Result = &kvv1.Answer_Put{Put: r}
	case *kvv1.GetResponse:
		a.Result = &kvv1.Answer_Get{Get: r}
	case *kvv1.DeleteResponse:
		a.Result = &kvv1.Answer_Delete{Delete: r}
	case *kvv1.TxnResponse:
		a.Result = &kvv1.Answer_Txn{Txn: r}
	}
	return a
}
