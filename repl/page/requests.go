package page

import (
	"cmp"
	"context"
	"sync"
	"time"

	kvv1 "kv/proto/kv/v1"
	"kv/repl/command"
	"kv/repl/session"
)

// This file remembers the last request for keys that a command of the session has sent, so that the page can
// draw the client.

// keptBytes is how much of a key or a value is remembered.
const keptBytes = 256

// RequestState says what has become of a request.
type RequestState string

// The states of a request.
const (
	Waiting   RequestState = "waiting"
	Succeeded RequestState = "succeeded"
	Failed    RequestState = "failed" // the command has ended without a success; a write may have happened all the same
)

// Request is a put, get, delete or txn.
type Request struct {
	// ID counts up from 1.
	ID        uint64
	Operation string
	// Key and Value are the first bytes of those in the request, and ValueSize is the size of the whole value.
	Key, Value string
	ValueSize  int
	// Address is that of the member that was asked last. After a failure, it is that of the member that was asked
	// first: the client has only looked for a leader at the others.
	Address string
	first   string
	// Attempts counts how often the client has sent the request, or has tried to.
	Attempts int
	State    RequestState
	Began    time.Time
}

// RequestLog has the last request of a session. Its methods are safe for concurrent use.
type RequestLog struct {
	mu   sync.Mutex
	last Request // guarded by mu
}

// RequestsOf returns the log of a session.
func RequestsOf(env *command.Env) *RequestLog { return env.State.Requests.Get[RequestLog]() }

// Last returns the last request. Its ID is 0 if there was none.
func (l *RequestLog) Last() Request {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.last
}

var _ session.Observer = (*RequestLog)(nil)

// Observe notes the requests of a command. What the command leaves running, such as a load, is not followed after its
// end. Nobody sees the answer of a get that another command has asked for, so that is left out, too.
func (l *RequestLog) Observe(ctx context.Context, c *session.Command) context.Context {
	ended, own := false, uint64(0) // guarded by l.mu; own is the ID of the command's last request
	c.OnRequest(func(call *kvv1.Call) func(string, bool) {
		l.mu.Lock()
		defer l.mu.Unlock()
		isProbe := call.GetTxn() != nil && len(call.GetTxn().GetSuccess())+len(call.GetTxn().GetFailure()) == 0
		if ended || isProbe || (call.GetGet() != nil && c.Asked) {
			return nil
		}
		r := describeRequest(call)
		r.ID, r.State, r.Began = l.last.ID+1, Waiting, time.Now()
		l.last, own = r, r.ID
		return func(address string, succeeded bool) { l.attempted(r.ID, address, succeeded) }
	})
	c.OnEnd(func(session.Result) {
		l.mu.Lock()
		defer l.mu.Unlock()
		ended = true
		if l.last.ID == own && l.last.State == Waiting {
			l.last.State, l.last.Address = Failed, l.last.first
		}
	})
	return ctx
}

// attempted records an attempt of the request with an ID.
func (l *RequestLog) attempted(id uint64, address string, succeeded bool) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.last.ID != id {
		return
	}
	l.last.Address, l.last.first = address, cmp.Or(l.last.first, address)
	if succeeded {
		l.last.State = Succeeded
	} else {
		l.last.Attempts++
	}
}

func describeRequest(call *kvv1.Call) Request {
	kept := func(data []byte) string { return string(data[:min(len(data), keptBytes)]) }
	switch m := call.GetRequest().(type) {
	case *kvv1.Call_Put:
		value := m.Put.GetValue()
		return Request{Operation: "put", Key: kept(m.Put.GetKey()), Value: kept(value), ValueSize: len(value)}
	case *kvv1.Call_Get:
		return Request{Operation: "get", Key: kept(m.Get.GetKey())}
	case *kvv1.Call_Delete:
		return Request{Operation: "delete", Key: kept(m.Delete.GetKey())}
	default:
		return Request{Operation: "txn"}
	}
}
