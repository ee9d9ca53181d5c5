package route

import (
	"context"
	"slices"
	"sync"
	"time"

	"kv/internal/mux"
	"kv/internal/requestid"
	"kv/proto/kverr"
)

// This file hedges requests. A hedged request is sent to a second member while the first one may still answer.
//
// A member that has not answered may be paused, or only slow, and the client cannot tell which. So when an attempt has
// used half of the request's time, the next attempt begins at another member, and the first one stays open. A Put, Get,
// Delete or Txn waits no longer than maxHedgeDelay for a follower. The first success ends the request.
//
// Why that is safe:
//
//   - A request of the kind Once is never hedged; see request.hedgeDelay.
//   - All attempts at a Write have the same request ID, so the store executes one of them and gives its result to the
//     others. The ID is not renewed while an attempt is open: the store would execute the write under both IDs.
//   - A refusal by one member proves nothing about an attempt that is open at another. So a write fails only after all
//     of its attempts have ended, and its outcome is "not done" only if that is the outcome of each. The exception is a
//     result that the store keeps with the ID, such as CONFLICT, because every other attempt gets that result, too.
//   - No attempt outlives its request, so none reads the caller's memory after the call has returned. A caller can
//     ask for an exception; see Lasting.
//
// The goroutine of an open attempt only sends and waits. The caller's goroutine draws all conclusions.

// openAttempts are the attempts of a request that run on goroutines of their own. The methods that only ask also work
// on nil, which is what a request has as long as its attempts run on the caller's goroutine.
type openAttempts struct {
	ctx    context.Context // of the attempts
	cancel context.CancelFunc
	// addresses are those of the attempts whose replies the caller has not taken yet.
	addresses []string
	// hedged: an attempt was left open, so that the next one could begin.
	hedged bool

	mu        sync.Mutex         // guards what follows
	replies   []reply            // that the caller has not taken yet
	interrupt context.CancelFunc // ends the context of untilReply; nil before its first call
}

func (o *openAttempts) count() int {
	if o == nil {
		return 0
	}
	return len(o.addresses)
}

// without returns the addresses that have no open attempt.
func (o *openAttempts) without(addresses []string) []string {
	if o.count() == 0 {
		return addresses
	}
	return slices.DeleteFunc(slices.Clone(addresses), func(a string) bool { return slices.Contains(o.addresses, a) })
}

// untilReply returns a context that also ends as soon as there is a reply to take. It is valid until the next call.
func (o *openAttempts) untilReply(ctx context.Context) context.Context {
	if o.count() == 0 {
		return ctx
	}
	o.mu.Lock()
	defer o.mu.Unlock()
	if o.interrupt != nil {
		o.interrupt()
	}
	ctx, o.interrupt = context.WithCancel(ctx)
	if len(o.replies) > 0 {
		o.interrupt()
	}
	return ctx
}

// take returns the reply of an attempt that has ended. It reports false if there is none.
func (o *openAttempts) take() (reply, bool) {
	if o == nil {
		return reply{}, false
	}
	o.mu.Lock()
	defer o.mu.Unlock()
	if len(o.replies) == 0 {
		return reply{}, false
	}
	first := o.replies[0]
	o.replies = o.replies[1:]
	o.addresses = slices.DeleteFunc(o.addresses, func(a string) bool { return a == first.address })
	return first, true
}

// await waits until an attempt has ended, and returns its reply. At least one attempt must be open. Each one ends with
// the time of its request, with its context and with the Router.
func (o *openAttempts) await() reply {
	<-o.untilReply(context.Background()).Done()
	first, _ := o.take()
	return first
}

// run runs an attempt on a goroutine.
func (o *openAttempts) run(address string, attempt func(context.Context) reply) {
	o.addresses = append(o.addresses, address)
	go func() {
		ended := attempt(o.ctx)
		o.mu.Lock()
		defer o.mu.Unlock()
		o.replies = append(o.replies, ended)
		if o.interrupt != nil {
			o.interrupt()
		}
	}()
}

// closeAttempts cancels the attempts that are still open, and waits for them. Their replies are no longer needed.
func (q *request) closeAttempts() {
	if q.open == nil {
		return
	}
	q.open.cancel()
	for q.open.count() > 0 {
		q.open.await().discard()
	}
	q.open = nil
}

// maxHedgeDelay keeps a long timeout from making a call slower. A follower that hears its leader but cannot reach it
// holds a call for as long as the caller allows, while the other members could serve that call. The limit does
// not apply at the leader: another member would only forward the call to that leader, which would log a write twice.
const maxHedgeDelay = 10 * time.Second

// hedgeDelay returns how long a request waits for an attempt before it begins the next, or 0 if it waits to the end.
// others says whether another member is left in this round.
func (q *request) hedgeDelay(others bool, atLeader func() bool) time.Duration {
	if q.AttemptTimeout > 0 || q.Kind == Once || (!others && q.open.count() == 0) {
		return 0
	}
	half := max(time.Until(q.end)/2, 1)
	if q.call != nil && half > maxHedgeDelay && !atLeader() {
		return maxHedgeDelay
	}
	return half
}

// isFinal reports whether the error of one attempt decides a request although other attempts are open.
func (q *request) isFinal(e *kverr.Error) bool {
	if q.Kind == Write {
		return requestid.IsResult(e)
	}
	return decide(q.Kind, e) == giveUp
}

// sendHedged begins an attempt, and returns the first reply to this or an earlier attempt. If none comes within
// the delay, it reports false, and the attempt stays open.
func (r *Router) sendHedged(ctx context.Context, c *conn, q *request, delay time.Duration) (reply, bool) {
	overdue := time.Now().Add(delay)
	var rest func(context.Context) reply
	if q.call != nil && q.open.count() == 0 && r.isChecked(c) {
		// This is the path of nearly all calls. It needs no goroutine unless the call is overdue.
		var ended reply
		if ended, rest = r.sendCall(ctx, c, q, delay); rest == nil {
			return ended, true
		}
	} else {
		rest = r.sendLater(c, q)
	}
	if q.open == nil {
		q.open = new(openAttempts)
		q.open.ctx, q.open.cancel = context.WithCancel(ctx)
	}
	q.open.run(c.address, rest)

	untilOverdue, cancel := context.WithDeadline(context.Background(), overdue)
	defer cancel()
	<-q.open.untilReply(untilOverdue).Done()
	ended, ok := q.open.take()
	if !ok {
		q.open.hedged = true
		r.noteSilence(c.address) // other requests need not wait there as well
	}
	return ended, ok
}

// sendCall sends a call, and waits for the delay at most. It returns the reply or, if the attempt is not over, a
// function that waits for the reply.
func (r *Router) sendCall(ctx context.Context, c *conn, q *request, delay time.Duration) (
	reply, func(context.Context) reply,
) {
	call := q.call
	var e *kverr.Error
	if call.Cluster, call.Obsolete, e = r.bounds(q); e != nil {
		return c.reply(nil, false, e), nil
	}
	rest, sent, err := r.calls(c, call).Start(ctx, delay, q.timeout(), call)
	if rest == nil {
		return c.callReply(call, sent, err), nil
	}
	return reply{}, func(ctx context.Context) reply {
		sent, err := rest(ctx)
		return c.callReply(call, sent, err)
	}
}

// sendLater returns a function that makes an attempt. It shares with other attempts only what none of them changes.
func (r *Router) sendLater(c *conn, q *request) func(context.Context) reply {
	own := *q
	if q.call != nil && q.open.count() > 0 {
		own.call = mux.NewCall() // which is not freed, because its response may become that of the request
		own.call.Message().Request = q.call.Message().Request
	}
	return func(ctx context.Context) reply { return r.send(ctx, c, &own, own.timeout()) }
}
