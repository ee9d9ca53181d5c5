package server

import (
	"sync/atomic"
	"time"

	"google.golang.org/protobuf/proto"

	"kv/node/auth"
	"kv/node/bounds"
	kvv1 "kv/proto/kv/v1"
	"kv/proto/kverr"
	"kv/proto/wire"
)

// call is a request on its way through the gate: a unary call, or one of many on a stream.
type call struct {
	request proto.Message // must not be modified

	// Set by Gate.admit.
	caller   *auth.Caller
	rule     rule
	size     int  // of the request as encoded, in bytes
	memory   int  // of the request as decoded, estimated
	admitted bool // Admission counts it
	forward  bool // the leader must execute it, and this member does not lead

	// When the call has ended, either err or the other results are set. On a stream, the response has a header only
	// if it is from another member.
	response          proto.Message
	revision, applied uint64
	err               error

	// Of a write.
	state   atomic.Uint32
	endScan func() // see KV.beginScan; may be nil

	// What follows is for calls on a stream.
	id       uint64
	deadline time.Time
	// Guarded by callStream.mu.
	cancel  func() // ends the goroutine that executes this call alone; may be nil
	dropped bool   // the client has canceled it or is gone
}

// sizeOf returns the size of a message as encoded.
func sizeOf(m proto.Message) int {
	if fast, ok := m.(wire.Message); ok {
		return fast.SizeVT()
	}
	return proto.Size(m)
}

// resultBytes estimates the memory that a call which has ended keeps until it is answered, beside what Admission counts.
func (c *call) resultBytes() int {
	switch {
	case !c.admitted:
		return c.memory + 2*bounds.Element // the call and its error
	case c.err != nil:
		return 0
	case c.forward: // the values are copies, too
		return resultBytes(c.response) + sizeOf(c.response)
	default:
		return resultBytes(c.response)
	}
}

// executed is called when nothing works on a write any more.
func (c *call) executed() {
	if c.endScan != nil {
		c.endScan()
	}
}

// standIn returns a copy that ends the call with err, while another goroutine may still set the call's own results.
func (c *call) standIn(err error) *call {
	return &call{id: c.id, rule: c.rule, memory: c.memory, admitted: c.admitted, err: err}
}

// States of a write. It is claimed when it is proposed, or abandoned when its caller no longer waits, whichever
// comes first.
const (
	callPending uint32 = iota
	callClaimed
	callAbandoned
)

// claim reports whether a write may be proposed: its caller has not abandoned it.
func (c *call) claim() bool { return c.state.CompareAndSwap(callPending, callClaimed) }

func (c *call) claimed() bool { return c.state.Load() == callClaimed }

// abandon ends the call for its caller, and reports whether it is definitely not done.
func (c *call) abandon() bool {
	if c.cancel != nil {
		c.cancel()
	}
	return c.state.CompareAndSwap(callPending, callAbandoned)
}

// timeout abandons the call and returns its error.
func (c *call) timeout() error {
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
func (c *call) answer() *kvv1.Answer {
	if c.err != nil {
		return &kvv1.Answer{Id: c.id, Result: &kvv1.Answer_Failure{Failure: kverr.ToFailure(c.err)}}
	}
	a := &kvv1.Answer{Id: c.id, Revision: c.revision, AppliedIndex: c.applied}
	switch r := c.response.(type) {
	case *kvv1.PutResponse:
		a.Result = &kvv1.Answer_Put{Put: r}
	case *kvv1.GetResponse:
		a.Result = &kvv1.Answer_Get{Get: r}
	case *kvv1.DeleteResponse:
		a.Result = &kvv1.Answer_Delete{Delete: r}
	case *kvv1.TxnResponse:
		a.Result = &kvv1.Answer_Txn{Txn: r}
	case *kvv1.KeepAliveLeaseResponse:
		a.Revision, a.AppliedIndex = r.GetHeader().GetRevision(), r.GetHeader().GetAppliedIndex()
		a.Result = &kvv1.Answer_TtlMs{TtlMs: r.GetTtlMs()}
	}
	return a
}
