package mux

import (
	"bytes"
	"context"
	"errors"
	"sync"
	"time"

	"google.golang.org/protobuf/encoding/protowire"
	"google.golang.org/protobuf/proto"

	kvv1 "kv/proto/kv/v1"
	"kv/proto/kverr"
	"kv/proto/wire"
)

// Call is a Put, Get, Delete, Txn or KeepAlive. There may be hundreds of thousands of them a second, so all
// that a call needs is in one piece of memory, which is used again: NewCall returns one, Free takes
// it back. The method of the same name, or Set, sets the request.
type Call struct {
	// Cluster is the ID of the cluster that the call is for; members of others refuse it. "" is
	// any.
	Cluster string
	// RequestID is memory for the ID of a write.
	RequestID kvv1.RequestID
	// Obsolete, unless nil, is asked again and again while a call has no answer for long. If it reports
	// true, the call ends as by its timeout. It must not block.
	Obsolete func(began time.Time) bool
	// Response is that of the request. It is set when Do succeeds, and valid until Free.
	Response proto.Message

	message kvv1.Call
	key     [64]byte
	put     struct {
		call     kvv1.Call_Put
		request  kvv1.PutRequest
		response kvv1.PutResponse
	}
	get struct {
		call     kvv1.Call_Get
		request  kvv1.GetRequest
		response kvv1.GetResponse
		kv       kvv1.KeyValue
	}
	header kvv1.Header

	unary    bool
	*waiter            // only while the call is open
	began    time.Time // only with Obsolete or overdue, as is deadline
	deadline time.Time
	overdue  time.Time // when Conn.Start returns although the call is open; zero for never
	err      error

	// What follows is guarded by stream.mu while the call is on a stream.
	batch  *batch
	offset int // of the call in the batch
	size   int
	sent   bool // the member may have received it
}

var calls = sync.Pool{New: func() any { return new(Call) }}

// waiter is what a caller waits for. A timer or channel belongs to the bubble of testing/synctest in which it was made,
// so each Conn has its own waiters.
type waiter struct {
	timer *time.Timer
	done  chan struct{} // gets one element when the call ends; buffered by one
}

func newWaiter() *waiter {
	t := time.NewTimer(time.Hour)
	t.Stop()
	return &waiter{timer: t, done: make(chan struct{}, 1)}
}

// Obsolete is asked after a call has waited for suspectAfter, and then every suspectEvery.
const (
	suspectAfter = 500 * time.Millisecond
	suspectEvery = 50 * time.Millisecond
)

// startTimer begins the wait for the response.
func (c *Call) startTimer(patience, timeout time.Duration) {
	c.deadline, c.overdue = time.Time{}, time.Time{}
	if c.Obsolete == nil && patience >= timeout {
		c.timer.Reset(timeout)
		return
	}
	c.began = time.Now()
	c.deadline = c.began.Add(timeout)
	if patience < timeout {
		c.overdue = c.began.Add(patience)
	}
	c.setTimer(c.began)
}

// setTimer sets the timer to the next moment at which the wait may be over.
func (c *Call) setTimer(now time.Time) {
	wait := c.deadline.Sub(now)
	if !c.overdue.IsZero() {
		wait = min(wait, c.overdue.Sub(now))
	}
	if c.Obsolete != nil {
		wait = min(wait, max(suspectAfter-now.Sub(c.began), suspectEvery))
	}
	c.timer.Reset(wait)
}

// errOverdue ends the wait for a call that stays open.
var errOverdue = errors.New("the call is overdue")

// checkTime is called when the timer has expired. It returns DeadlineExceeded if the call is to end. Otherwise it sets
// the timer again, and returns nil or, once, errOverdue.
func (c *Call) checkTime() (err error) {
	now := time.Now()
	switch {
	case !now.Before(c.deadline):
		return context.DeadlineExceeded
	case c.Obsolete != nil && now.Sub(c.began) >= suspectAfter && c.Obsolete(c.began):
		return context.DeadlineExceeded
	case !c.overdue.IsZero() && !now.Before(c.overdue):
		c.overdue, err = time.Time{}, errOverdue
	}
	c.setTimer(now)
	return err
}

// NewCall returns a call without a request.
func NewCall() *Call { return calls.Get().(*Call) }

// Free ends the use of the call, its request and its response.
func (c *Call) Free() {
	if c.unary {
		return // an interceptor may still have the request
	}
	*c = Call{}
	calls.Put(c)
}

// Message returns the call as it is sent. It is valid until Free.
func (c *Call) Message() *kvv1.Call { return &c.message }

// Key returns a key as bytes, which are valid until Free.
func (c *Call) Key(key string) []byte { return append(c.key[:0], key...) }

// Put makes the call a Put, and returns the empty request.
func (c *Call) Put() *kvv1.PutRequest {
	c.put.call.Put, c.message.Request = &c.put.request, &c.put.call
	return &c.put.request
}

// Get makes the call a Get, and returns the empty request.
func (c *Call) Get() *kvv1.GetRequest {
	c.get.call.Get, c.message.Request = &c.get.request, &c.get.call
	return &c.get.request
}

// Set makes a PutRequest, a DeleteRequest, a TxnRequest or a KeepAliveLeaseRequest the request of the call. It reports
// false for any other message.
func (c *Call) Set(write proto.Message) bool {
	switch r := write.(type) {
	case *kvv1.PutRequest:
		c.put.call.Put, c.message.Request = r, &c.put.call
	case *kvv1.DeleteRequest:
		c.Delete(r)
	case *kvv1.TxnRequest:
		c.Txn(r)
	case *kvv1.KeepAliveLeaseRequest:
		c.KeepAlive(r.GetLease())
	default:
		return false
	}
	return true
}

// Delete makes the call a Delete.
func (c *Call) Delete(r *kvv1.DeleteRequest) { c.message.Request = &kvv1.Call_Delete{Delete: r} }

// Txn makes the call a Txn.
func (c *Call) Txn(r *kvv1.TxnRequest) { c.message.Request = &kvv1.Call_Txn{Txn: r} }

// KeepAlive makes the call the renewal of a lease.
func (c *Call) KeepAlive(lease uint64) { c.message.Request = &kvv1.Call_KeepAlive{KeepAlive: lease} }

// Renews reports whether the call is a KeepAlive. A stream sends its calls in order, so renewals need a Conn of their
// own: behind large writes, they could wait until their leases have ended.
func (c *Call) Renews() bool {
	_, renews := c.message.Request.(*kvv1.Call_KeepAlive)
	return renews
}

// finish sets the response from an answer. header is that of all answers in its message; an answer
// has one of its own if another member has made it.
func (c *Call) finish(a *wire.Answer, header *kvv1.Header) error {
	body := bytes.Clone(a.Body) // gRPC uses the memory of the message again
	if a.Result == wire.AnswerFailure {
		f := new(kvv1.Failure)
		if err := proto.Unmarshal(body, f); err != nil {
			return err
		}
		return kverr.FromFailure(f)
	}
	var (
		response wire.Message
		own      **kvv1.Header
		result   protowire.Number
	)
	switch c.message.Request.(type) {
	case *kvv1.Call_Put:
		c.put.response = kvv1.PutResponse{} // not that of an earlier attempt
		r := &c.put.response
		response, own, result = r, &r.Header, wire.AnswerPut
	case *kvv1.Call_Get:
		c.get.kv = kvv1.KeyValue{}
		c.get.response = kvv1.GetResponse{Kv: &c.get.kv} // a key that exists is decoded into kv
		r := &c.get.response
		response, own, result = r, &r.Header, wire.AnswerGet
	case *kvv1.Call_Delete:
		r := new(kvv1.DeleteResponse)
		response, own, result = r, &r.Header, wire.AnswerDelete
	case *kvv1.Call_Txn:
		r := new(kvv1.TxnResponse)
		response, own, result = r, &r.Header, wire.AnswerTxn
	case *kvv1.Call_KeepAlive:
		r := &kvv1.KeepAliveLeaseResponse{TtlMs: a.TTLMs}
		response, own, result = r, &r.Header, wire.AnswerTTL
	}
	if a.Result != result {
		return kverr.ErrInternal.Withf("the answer does not match the request")
	}
	if err := response.UnmarshalVTUnsafe(body); err != nil { // the answer to a renewal has no body
		return err
	}
	if c.get.kv.ModRevision == 0 {
		c.get.response.Kv = nil
	}
	if *own == nil {
		h := &c.header
		h.ClusterId, h.Member, h.Term, h.Leader = header.ClusterId, header.Member, header.Term, header.Leader
		h.Revision, h.AppliedIndex = a.Revision, a.AppliedIndex
		*own = h
	}
	c.Response = response
	return nil
}
